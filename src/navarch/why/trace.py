"""The way of a connection from a pod: the address that it dials, the Service behind that, and where it ends."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import cached_property
from ipaddress import ip_address
from typing import Literal, NamedTuple
from urllib.parse import urlsplit

from navarch.api.objects import labels_of, node_addresses, pod_ips
from navarch.api.settings import kube_proxy
from navarch.api.well_known import ZONE
from navarch.client import backends
from navarch.client.resources import CONFIG_MAPS, EVENTS, NODES, PODS, SERVICES
from navarch.dns import wire
from navarch.machinery.names import ip_family
from navarch.machinery.types import Obj, key_of
from navarch.proxy import services
from navarch.why import names
from navarch.why.engine import Facts, Unknown

MAX_DESTINATIONS = 20
"""Endpoints that are looked at: each costs two requests."""
DEFAULT_PORTS = {"http": 80, "https": 443}


class Target(NamedTuple):
    kind: Literal["name", "pod", "address"]
    host: str
    """For a pod: NAME or NAMESPACE/NAME."""
    port: int
    protocol: str


class Destination(NamedTuple):
    address: str
    port: int
    pod: Obj | None = None

    def __str__(self) -> str:
        return f"pod {key_of(self.pod)}" if self.pod else self.address


def parse_target(text: str, protocol: str) -> Target:
    """Reads NAME:PORT, service/NAME:PORT, pod/[NAMESPACE/]NAME:PORT, ADDRESS:PORT or a URL. Raises ValueError."""
    if "://" in text:
        url = urlsplit(text)
        text = f"{url.hostname or ''}:{url.port or DEFAULT_PORTS.get(url.scheme, '')}"
    host, _, port = text.lower().rpartition(":")
    if not (text.isascii() and port.isdecimal() and 0 < int(port) < 65536):
        raise ValueError(f"{text} does not end in the number of a port, as web:80 does")
    if address := wire.canonical_address(host.strip("[]")):
        return Target("address", address, int(port), protocol)
    match host.split("/"):
        case ["pod" | "pods" | "po", *where] if len(where) in (1, 2) and all(where):
            return Target("pod", "/".join(where), int(port), protocol)
        case ["service" | "services" | "svc", name] | [name] if wire.is_name(name.removesuffix(".")):
            return Target("name", name, int(port), protocol)
        case _:
            raise ValueError(f"{text} is none of SERVICE:PORT, pod/NAME:PORT and ADDRESS:PORT")


class Trace:
    """The state that a connection's checks share. It follows from the facts, and raises Unknown where they are hidden."""

    def __init__(self, facts: Facts, source: Obj, target: Target) -> None:
        self.facts, self.source, self.target = facts, source, target
        self.namespace: str = source["metadata"]["namespace"]
        self.node: str = source["spec"].get("nodeName", "")

    @cached_property
    def lookup(self) -> names.Lookup:
        return names.look_up(self.facts, self.source, self.target.host)

    @cached_property
    def target_pod(self) -> Obj | None:
        namespace, _, name = self.target.host.rpartition("/")
        return self.facts.get(PODS, name, namespace or self.namespace)

    @cached_property
    def addresses(self) -> Sequence[str]:
        """The addresses that the source dials: the target's, of the first family that both have."""
        if self.target.kind == "address":
            found = [self.target.host]
        elif self.target.kind == "pod":
            found = pod_ips(self.target_pod) if self.target_pod else []
        elif self.lookup.forwarded:
            raise Unknown(f"the address of {self.lookup.name} is not known")
        else:
            found = self.lookup.addresses
        by_family = ([each for each in found if ip_family(each) == ip_family(own)] for own in pod_ips(self.source))
        return next(filter(None, by_family), found)

    @property
    def loopback(self) -> bool:
        """Whether the connection stays inside the source."""
        return any(ip_address(address).is_loopback for address in self.addresses)

    def source_for(self, address: str) -> str:
        """Returns the source's address in the family of another; empty where it has none."""
        if self.loopback:
            return address
        return next((own for own in pod_ips(self.source) if ip_family(own) == ip_family(address)), "")

    @cached_property
    def service(self) -> Obj | None:
        """The Service that the target stands for."""
        if self.target.kind == "name" and self.lookup.service and not self.lookup.forwarded:
            return self.lookup.service
        if self.target.kind == "pod" or self.loopback or self._pod_at(self.addresses[0], self.namespace):
            return None
        for namespace in (self.namespace, ""):  # the user may have a right to the first alone
            for service in self.facts.list(SERVICES, namespace):
                if self.addresses[0] in (service["spec"].get("clusterIPs") or ()) or self.port_of(service):
                    return service
        return None

    @cached_property
    def slices(self) -> Sequence[Obj]:
        return names.slices_of(self.facts, *key_of(self.service)) if self.service else ()

    @cached_property
    def proxied(self) -> bool:
        """Whether the proxy chooses the destination, as it does for all Services that are not headless."""
        return self.service is not None and self.service["spec"].get("clusterIP") != "None"

    def port_of(self, service: Obj, slices: Sequence[Obj] = ()) -> services.Port | None:
        """Returns what the proxy of the source's node makes of the connection, where it is one to this Service."""
        return self._dialled(services.service_ports(service, slices, self._view, services.family_of(self.addresses[0])))

    def _host_port(self) -> services.Port | None:
        if self.service or self.target.kind == "pod" or self.loopback or self._owner(address := self.addresses[0]):
            return None
        there = self.facts.list(PODS, fieldSelector=f"spec.nodeName={node}") if (node := self._node_at(address)) else ()
        return self._dialled(port for pod in there for port in services.host_ports(pod, services.family_of(address)))

    def _dialled(self, ports: Iterable[services.Port]) -> services.Port | None:
        address, wanted = self.addresses[0], (self.target.protocol.lower(), self.target.port)
        for port in ports:
            front = port.front
            if front[1:] == wanted and (front.address == address if front.address else self._node_at(address)):
                return port
        return None

    def _node_at(self, address: str) -> str:
        return next((key_of(node).name for node in self.facts.list(NODES) if address in node_addresses(node)), "")

    def node_port_ranges(self) -> Sequence[str]:
        """Returns where the dialled node has its node ports, in the dialled family; nothing where that is everywhere."""
        address, ranges = self.addresses[0], ()
        with suppress(Unknown, ValueError):  # few may read the settings
            settings = self.facts.get(CONFIG_MAPS, kube_proxy.KEY.name, kube_proxy.KEY.namespace)
            ranges = kube_proxy.read(settings).node_port_addresses
        if ranges == (kube_proxy.PRIMARY,):
            own = node_addresses(self.facts.get(NODES, self._node_at(address)) or {})
            return [each for each in own if ip_family(each) == ip_family(address)][:1]
        return [each for each in ranges if (":" in each) == (":" in address)]

    def masqueraded(self, end: Destination) -> str:
        """Returns the node's address that a destination's policies see in place of the source's; empty where they see that."""
        port = self.port_of(self.service) if self.service and self.proxied else None
        if not port or port.kind is services.Kind.CLUSTER_IP or port.external is not None or not end.pod:
            return ""
        entry = self.node if port.front.address else self._node_at(self.addresses[0])
        if entry == end.pod["spec"].get("nodeName"):
            return ""
        own = node_addresses(self.facts.get(NODES, entry) or {})
        return next((ip for ip in own if ip_family(ip) == ip_family(end.address)), "")

    @cached_property
    def _view(self) -> services.NodeView:
        with suppress(Unknown):  # then all endpoints are looked at, near or not
            if node := self.facts.get(NODES, self.node):
                return services.NodeView(self.node, zone=labels_of(node).get(ZONE, ""), silent=self.silent_nodes)
        return services.NodeView(self.node)

    @cached_property
    def silent_nodes(self) -> frozenset[str]:
        """The nodes that do not answer the source's node, by its events since it last started."""
        selector = f"involvedObject.kind=Node,involvedObject.name={self.node}"
        events = self.facts.list(EVENTS, "default", fieldSelector=selector)
        silent: set[str] = set()
        for event in sorted(events, key=lambda event: int(event["metadata"]["resourceVersion"])):
            match event.get("reason"), event.get("message", "").split():
                case "PeerSilent", ["Node", name, *_]:
                    silent.add(name)
                case "PeerAnswers", ["Node", name, *_]:
                    silent.discard(name)
                case "Starting", _:
                    silent.clear()
                case _:
                    pass
        return frozenset(silent)

    @cached_property
    def endpoints(self) -> Sequence[tuple[str, int]]:
        """The addresses and ports where the connection may end."""
        if self.service and self.proxied:
            port = self.port_of(self.service, self.slices)
            return port.endpoints if port else ()
        with suppress(Unknown):  # then it counts as going to the node
            if port := self._host_port():
                return port.endpoints
        return [(address, self.target.port) for address in self.addresses]

    @cached_property
    def destinations(self) -> Sequence[Destination]:
        """The first of the endpoints, with their pods."""
        return [Destination(ip, port, self._owner(ip)) for ip, port in self.endpoints[:MAX_DESTINATIONS]]

    def _owner(self, address: str) -> Obj | None:
        if self.target.kind == "pod":
            return self.target_pod
        if self.loopback:
            return self.source
        for endpoint in (endpoint for piece in self.slices for endpoint in backends.endpoints(piece)):
            if endpoint.address == address and (target := endpoint.target) and target.get("kind") == "Pod":
                return self.facts.get(PODS, target.get("name", ""), target.get("namespace", ""))
        return self._pod_at(address, self.namespace) or self._pod_at(address, "")

    def _pod_at(self, address: str, namespace: str) -> Obj | None:
        pods = self.facts.list(PODS, namespace)
        return next((pod for pod in pods if address in pod_ips(pod) and not pod["spec"].get("hostNetwork")), None)
