"""Pure functions from Services, EndpointSlices and pods to what one node forwards.

A `Port` is a frontend with its endpoints, already chosen by readiness, traffic policy and topology (KEP-1669, KEP-2086,
KEP-2433, KEP-4444). Every address in it has been parsed, and is in canonical form.
"""

from __future__ import annotations

import socket
from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum
from typing import NamedTuple

from navarch.api.objects import pod_ips
from navarch.api.well_known import HEADLESS, SERVICE_PROXY_NAME, SOURCE_RANGES
from navarch.client import backends
from navarch.client.backends import ServicePort
from navarch.machinery.names import parse_cidr, parse_ip
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

MAX_ENDPOINTS = 0x7000
"""Of one port, so that their indexes fit into the packet mark. Further ones get no traffic."""


class Family(NamedTuple):
    """An IP family, as the API, nftables and sockets name it."""

    name: str
    nft: str
    number: int
    unspecified: str
    loopback: str


IPV4 = Family("IPv4", "ip", socket.AF_INET, "0.0.0.0", "127.0.0.0/8")
IPV6 = Family("IPv6", "ip6", socket.AF_INET6, "::", "::1")


Endpoint = tuple[str, int]
"""An address and a port."""


class Frontend(NamedTuple):
    """An address and port where traffic arrives. An empty address is any of the node's own, except loopback."""

    address: str
    protocol: str
    port: int


class Kind(IntEnum):
    """The kind of a frontend. Where several owners want one frontend, the lowest kind gets it."""

    CLUSTER_IP = 0
    NODE_PORT = 1
    LOAD_BALANCER = 2
    EXTERNAL_IP = 3
    HOST_PORT = 4


class Affinity(NamedTuple):
    """Session affinity by the client's address. Frontends of one scope remember their clients together."""

    scope: str
    seconds: int


class Port(NamedTuple):
    front: Frontend
    kind: Kind
    endpoints: tuple[Endpoint, ...]
    serving: tuple[Endpoint, ...] = ()
    """Where flows that exist may go on to, whatever the policies say. Empty: clients are refused."""
    hairpins: tuple[str, ...] = ()
    """Addresses of the endpoints that may be on this node, and so may be led to themselves."""
    affinity: Affinity | None = None
    created: str = ""
    """When its owner was. Of two owners of one kind the older gets the frontend."""
    external: tuple[Endpoint, ...] | None = None
    """With externalTrafficPolicy Local: the endpoints for all clients but the node and its pods."""
    source_ranges: tuple[str, ...] = ()
    """The clients that are let in; empty: all."""


class NodeView(NamedTuple):
    """A proxy's view of its own node, and of the nodes that do not answer it."""

    name: str
    ips: tuple[str, ...] = ()
    zone: str = ""
    silent: frozenset[str] = frozenset()
    behind: frozenset[str] = frozenset()
    """The nodes whose gateway it is. Their replies pass it anyway, so for load balancers their endpoints count as local."""


def family_of(address_or_range: str) -> Family:
    return IPV6 if ":" in address_or_range else IPV4


def is_ours(obj: Obj) -> bool:
    """Whether this proxy forwards for the Service, or to the slice's endpoints, at all."""
    labels = obj["metadata"].get("labels") or ()
    return SERVICE_PROXY_NAME not in labels and HEADLESS not in labels


def service_ports(service: Obj, slices: Iterable[Obj], node: NodeView, family: Family) -> list[Port]:
    """Returns all that a node forwards for a Service in one family."""
    spec = service["spec"]
    cluster_ips = _addresses(spec.get("clusterIPs") or [spec.get("clusterIP") or ""], family)
    if not cluster_ips or spec.get("type") == "ExternalName" or not is_ours(service):
        return []
    found = backends.by_port(s for s in slices if s.get("addressType") == family.name and is_ours(s))
    ports: list[Port] = []
    for port in spec.get("ports") or ():
        name = ServicePort(port.get("name") or "", port.get("protocol") or "TCP")
        candidates = _answering(found.get(name, ()), node)
        usable = _usable(candidates, node)
        serving = [c for c in candidates if c.serving or c.ready] if 0 < len(usable) < len(candidates) else usable
        endpoints = _endpoints(usable, family)
        cluster = Port(
            Frontend(cluster_ips[0], name.protocol.lower(), port["port"]),
            Kind.CLUSTER_IP,
            endpoints,
            endpoints if serving is usable else _endpoints(serving, family),
            _addresses([c.address for c in serving if c.node in (node.name, "")], family),
            _affinity(service, name),
            service["metadata"].get("creationTimestamp") or "",
        )
        internal = external = balanced = cluster
        if spec.get("internalTrafficPolicy") == "Local":
            internal = cluster._replace(endpoints=_local(candidates, node, family))
        if spec.get("externalTrafficPolicy") == "Local":
            external = cluster._replace(external=_local(candidates, node, family))
            balanced = cluster._replace(external=_local(candidates, node, family, node.behind))
        ports.append(internal)
        if spec.get("type") != "ClusterIP" or spec.get("externalIPs"):
            ports += _external_ports(service, port.get("nodePort"), external, balanced, node, family)
    return ports


def _external_ports(
    service: Obj, node_port: int | None, port: Port, balanced: Port, node: NodeView, family: Family
) -> Iterator[Port]:
    """Repeats a port at the frontends that clients outside the cluster use; `balanced` at those of load balancers."""
    _, protocol, number = port.front
    if node_port:
        yield port._replace(front=Frontend("", protocol, node_port), kind=Kind.NODE_PORT)
    if ingress := get(service, "status", "loadBalancer", "ingress"):
        for address in _addresses((i.get("ip") or "" for i in ingress if i.get("ipMode") != "Proxy"), family):
            front, ranges = Frontend(address, protocol, number), _source_ranges(service, address, node)
            yield balanced._replace(front=front, kind=Kind.LOAD_BALANCER, source_ranges=ranges)
    for address in _addresses(service["spec"].get("externalIPs") or (), family):
        yield port._replace(front=Frontend(address, protocol, number), kind=Kind.EXTERNAL_IP)


def _source_ranges(service: Obj, address: str, node: NodeView) -> tuple[str, ...]:
    """Returns who may use a load balancer's address. A node that holds the address has it as its source, too."""
    annotated = get(service, "metadata", "annotations", SOURCE_RANGES, default="").split(",")
    parsed = (parse_cidr(text.strip()) for text in service["spec"].get("loadBalancerSourceRanges") or annotated)
    ranges = [found for found in parsed if found and family_of(str(found)) == family_of(address)]
    from_node = any(ip in found for ip in map(parse_ip, node.ips) if ip for found in ranges)
    return (*map(str, ranges), *([str(parse_ip(address))] if from_node else []))


def _affinity(service: Obj, port: ServicePort) -> Affinity | None:
    if service["spec"].get("sessionAffinity") != "ClientIP":
        return None
    seconds = get(service, "spec", "sessionAffinityConfig", "clientIP", "timeoutSeconds", default=10800)
    return Affinity(f"{service['metadata']['namespace']}/{service['metadata']['name']}:{port.name}", seconds)


def _answering(candidates: Sequence[backends.Endpoint], node: NodeView) -> Sequence[backends.Endpoint]:
    """Leaves out the endpoints on silent nodes, unless none would be left: then it may be the probes that are lost."""
    if not node.silent:
        return candidates
    others = [c for c in candidates if c.node not in node.silent]
    return others if _usable(others) else candidates


def _local(
    candidates: Sequence[backends.Endpoint], node: NodeView, family: Family, also: frozenset[str] = frozenset()
) -> tuple[Endpoint, ...]:
    return _endpoints(_usable([c for c in candidates if c.node == node.name or c.node in also]), family)


def _usable(candidates: Sequence[backends.Endpoint], near: NodeView | None = None) -> Sequence[backends.Endpoint]:
    """Picks the ready endpoints, or else those that still serve while they terminate."""
    if ready := [c for c in candidates if c.ready]:
        return _near(ready, near) if near else ready
    return [c for c in candidates if c.serving and c.terminating]


def _near(ready: Sequence[backends.Endpoint], node: NodeView) -> Sequence[backends.Endpoint]:
    """Picks the endpoints meant for this node, else for its zone; all, where one has no hint or none is for here."""
    if "hints" not in ready[0].data:
        return ready
    if all(c.for_nodes for c in ready) and (found := [c for c in ready if node.name in c.for_nodes]):
        return found
    if all(c.for_zones for c in ready) and (found := [c for c in ready if node.zone in c.for_zones]):
        return found
    return ready


def host_ports(pod: Obj, family: Family) -> list[Port]:
    """Returns the host ports of a running pod. Those without an address answer on IPv4's loopback address too."""
    addresses = _addresses(pod_ips(pod), family)
    if not addresses or pod["spec"].get("hostNetwork"):
        return []
    everywhere = ("", "127.0.0.1") if family == IPV4 else ("",)
    containers = [*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"]]
    found: list[Port] = []
    for port in (port for container in containers for port in container.get("ports") or () if port.get("hostPort")):
        hosts = _addresses([port.get("hostIP") or family.unspecified], family)
        endpoints = ((addresses[0], port["containerPort"]),)
        for host in everywhere if family.unspecified in hosts else hosts:
            front = Frontend(host, (port.get("protocol") or "TCP").lower(), port["hostPort"])
            found.append(Port(front, Kind.HOST_PORT, endpoints, endpoints, addresses))
    return found


def _endpoints(chosen: Iterable[backends.Endpoint], family: Family) -> tuple[Endpoint, ...]:
    """Sorts endpoints, and leaves out those that no packet can go to: the API lets a slice have any number as a port."""
    found = {(ip, c.port) for c in chosen if 0 < c.port <= 0xFFFF and (ip := _canonical(c.address, family))}
    return tuple(sorted(found)[:MAX_ENDPOINTS])


def _addresses(texts: Iterable[str], family: Family) -> tuple[str, ...]:
    return tuple([address for text in texts if (address := _canonical(text, family))])


def _canonical(text: str, family: Family) -> str:
    """Returns an address as the kernel's tools write it, or "" where the text is no address of the family."""
    try:
        packed = socket.inet_pton(family.number, text)
    except (OSError, ValueError):
        return ""
    return text if family is IPV4 else socket.inet_ntop(family.number, packed)
