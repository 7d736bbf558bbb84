"""Keeps the Services that a cluster's own parts are found by: kube-dns, and those by which monitoring finds the controllers, the
scheduler and the proxies.

The parts run in the nodes' processes, so the endpoints are nodes. Each node has a slice of its own, because ports differ from
machine to machine, and a hint in it leads the node's pods to their own node.

Who installs servers behind such a Service (CoreDNS, say) takes it over as soon as one of them is ready, and gives it back when
none is left."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from navarch.api.objects import node_addresses
from navarch.api.well_known import SERVICE_NAME, SKIP_MIRROR
from navarch.client.backends import endpoints
from navarch.client.interface import Resource
from navarch.client.resources import ENDPOINT_SLICES, ENDPOINTS, NODES, SERVICES
from navarch.cluster.state import MAX_CLUSTERS
from navarch.controlloop.plan import Action, Caches, Create, Delete, Patch, Plan, Watch
from navarch.host.hostname import family
from navarch.machinery.clock import World
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of
from navarch.node.config import INDEX
from navarch.node.layout import MachineLayout
from navarch.node.spec import ClusterSpec

PAUSE_SECONDS = 0.2
"""Between the deletion of a Service and its return: who replaces it is not raced."""
DNS_NAME, NAMESPACE = "kube-dns", "kube-system"
DNS_LABELS = {"k8s-app": "kube-dns", "kubernetes.io/cluster-service": "true", "kubernetes.io/name": "CoreDNS"}
MANAGED_BY, MANAGER = "endpointslice.kubernetes.io/managed-by", "navarch"
FIRST = MachineLayout()


class Port(NamedTuple):
    name: str
    protocol: str
    port: int
    usual: int
    """Where the server listens in the first cluster of a machine."""


class Server(NamedTuple):
    """A node whose parts have started."""

    node: str
    address: str
    layout: MachineLayout


class Addon(NamedTuple):
    name: str
    labels: Mapping[str, str]
    cluster_ip: str
    ports: Sequence[Port]
    node: str = ""
    """The one node that serves it; empty: all do."""

    def service(self) -> Obj:
        """Its ports name no target, which servers that take it over would inherit."""
        ports = [{"name": port.name, "port": port.port, "protocol": port.protocol} for port in self.ports]
        return _object(self.name, self.labels) | {"spec": {"clusterIP": self.cluster_ip, "ports": ports}}

    def slice(self, server: Server, service: Obj) -> Obj:
        """Returns a node as an endpoint of the Service, whatever its ports are called."""
        place = {"nodeName": server.node, "hints": {"forNodes": [{"name": server.node}]}}
        return _object(f"{self.name}-{server.node}", {SERVICE_NAME: self.name, MANAGED_BY: MANAGER}) | {
            "addressType": f"IPv{family(server.address)}",
            "endpoints": [{"addresses": [server.address], "conditions": {"ready": True}, **place}],
            "ports": self._ports(server, service),
        }

    def endpoints(self, servers: Iterable[Server], service: Obj) -> Obj:
        """Returns the same for those who look for endpoints the old way; no further slice is to be made of it."""
        labels = {**self.labels, SKIP_MIRROR: "true"}
        subsets = [
            {"addresses": [{"ip": s.address, "nodeName": s.node}], "ports": self._ports(s, service)} for s in servers
        ]
        return _object(self.name, labels) | {"subsets": subsets}

    def _ports(self, server: Server, service: Obj) -> list[Obj]:
        own = {port.port: server.layout.port(port.usual) for port in self.ports}
        return [
            {"name": port.get("name", ""), "port": own[port["port"]], "protocol": port["protocol"]}
            for port in service["spec"].get("ports") or ()
            if port["port"] in own
        ]


def addons(spec: ClusterSpec, first_node: str) -> Iterator[Addon]:
    dns = Port("dns", "UDP", 53, FIRST.dns_port), Port("dns-tcp", "TCP", 53, FIRST.dns_port)
    yield Addon(DNS_NAME, DNS_LABELS, spec.dns_ip, (*dns, Port("metrics", "TCP", 9153, FIRST.dns_metrics_port)))
    for name, port_name, port, node in (
        ("kube-controller-manager", "https-metrics", FIRST.controller_manager_port, first_node),
        ("kube-scheduler", "https-metrics", FIRST.scheduler_port, first_node),
        ("kube-proxy", "metrics", FIRST.proxy_metrics_port, ""),
    ):
        labels = {"app.kubernetes.io/name": name, "k8s-app": name}
        yield Addon(name, labels, "None", (Port(port_name, "TCP", port, port),), node)


def server_of(node: Obj | None) -> Server | None:
    """Returns None for a node that is not Navarch's, has not started, or has no address that an endpoint may have."""
    index = get(node or {}, "metadata", "annotations", INDEX, default="")
    if node is None or not index:
        return None
    addresses = node_addresses(node, "InternalIP")
    try:
        found = Server(node["metadata"]["name"], addresses[0], MachineLayout(index=int(index)))
        fits = found.layout.index in range(MAX_CLUSTERS) and not ipaddress.ip_address(found.address).is_loopback
        return found if fits else None
    except (IndexError, ValueError):
        return None


@dataclass(frozen=True, slots=True)
class Observed:
    addon: Addon
    servers: Sequence[Server]
    service: Obj | None
    slices: Sequence[Obj]
    endpoints: Obj | None
    pause: float


class AddonServiceController:
    name = "addon-service-controller"

    def __init__(self, spec: ClusterSpec, first_node: str, world: World) -> None:
        self._addons = {Key(NAMESPACE, addon.name): addon for addon in addons(spec, first_node)}
        self._world, self._paused_until = world, 0.0
        self.watches: Sequence[Watch] = (
            Watch(NODES, lambda old, new, caches: self._addons if not old or server_of(old) != server_of(new) else ()),
            Watch(SERVICES, self._service_keys),
            Watch(ENDPOINTS, self._keys),
            Watch(ENDPOINT_SLICES, self._keys),
        )

    def _keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Sequence[Key]:
        obj = new or old or {}
        key = Key(obj["metadata"]["namespace"], _label(obj, SERVICE_NAME) or obj["metadata"]["name"])
        return [key] if key in self._addons else ()

    def _service_keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Sequence[Key]:
        if (keys := self._keys(old, new, caches)) and new is None:
            self._paused_until = self._world.monotonic() + PAUSE_SECONDS
        return keys

    def observe(self, key: Key, caches: Caches) -> Observed:
        addon = self._addons[key]
        servers = sorted(s for s in map(server_of, caches[NODES].list()) if s and addon.node in ("", s.node))
        slices = [each for each in caches[ENDPOINT_SLICES].list(NAMESPACE) if _label(each, SERVICE_NAME) == key.name]
        pause = self._paused_until - self._world.monotonic()
        return Observed(addon, servers, caches[SERVICES].get(*key), slices, caches[ENDPOINTS].get(*key), pause)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        addon, service = observed.addon, observed.service
        if service is None:
            if observed.pause > 0:
                return Plan(requeue_after=observed.pause, reasons=["somebody may be about to replace the Service"])
            return Plan([Create(SERVICES, addon.service())], reasons=["the Service is missing"])
        actions: list[Action] = []
        if not service["spec"].get("selector"):  # one that selects pods is somebody else's, and stays as it is
            actions += _written(SERVICES, service, addon.service())
            actions += _written(ENDPOINTS, observed.endpoints, addon.endpoints(observed.servers, service))
        ours = {key_of(each): each for each in observed.slices if _label(each, MANAGED_BY) == MANAGER}
        answered = any(end.ready for each in observed.slices if key_of(each) not in ours for end in endpoints(each))
        for wanted in () if answered else (addon.slice(server, service) for server in observed.servers):
            actions += _written(ENDPOINT_SLICES, ours.pop(key_of(wanted), None), wanted)
        actions += [Delete(ENDPOINT_SLICES, key) for key in ours]
        why = "somebody else's server is ready" if answered else f"{len(observed.servers)} nodes serve it"
        return Plan(actions, keep_going=True, reasons=[why])


def _written(resource: Resource, found: Obj | None, wanted: Obj) -> list[Action]:
    """Returns the write after which the object says what is wanted; whatever else it says is left alone."""
    if found is None:
        return [Create(resource, wanted)]
    metadata = {**wanted["metadata"], "resourceVersion": found["metadata"]["resourceVersion"]}
    return [] if _says(found, wanted) else [Patch(resource, key_of(wanted), {**wanted, "metadata": metadata})]


def _says(found: Any, wanted: Any) -> bool:
    if isinstance(wanted, dict):
        return all(_says((found or {}).get(name), value) for name, value in wanted.items())
    if isinstance(wanted, list):
        return len(found or ()) == len(wanted) and all(map(_says, found or (), wanted))
    return found == wanted or not (found or wanted)


def _object(name: str, labels: Mapping[str, str]) -> Obj:
    return {"metadata": {"name": name, "namespace": NAMESPACE, "labels": dict(labels)}}


def _label(obj: Obj, name: str) -> str:
    return get(obj, "metadata", "labels", name, default="")
