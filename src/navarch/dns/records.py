"""From Services and EndpointSlices to what a name leads to: pure functions (the Kubernetes DNS specification, version 1.1.0,
as CoreDNS' kubernetes plugin reads it)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple, Protocol

from navarch.client.backends import Endpoint, endpoints, service_of
from navarch.dns import wire
from navarch.dns.corefile import Kubernetes
from navarch.machinery.types import Obj

NAME_SERVER = ("kube-system", "kube-dns")
"""The Service that leads to cluster DNS."""


class Objects(Protocol):
    """The objects that names are made of."""

    @property
    def revision(self) -> int:
        """The newest that is known."""
        ...

    @property
    def synced(self) -> bool:
        """Whether all of them have been listed."""
        ...

    def service(self, namespace: str, name: str) -> Obj | None: ...

    def slices(self, namespace: str, name: str) -> Sequence[Obj]:
        """The EndpointSlices of a Service."""
        ...

    def services_at(self, address: str) -> Sequence[Obj]:
        """The Services that have a cluster IP."""
        ...

    def slices_at(self, address: str) -> Sequence[Obj]:
        """The EndpointSlices with an endpoint of that address."""
        ...

    def has_namespace(self, name: str) -> bool: ...

    def has_pod(self, namespace: str, address: str) -> bool: ...


class Target(NamedTuple):
    """An address that a name leads to. `host` is the name that has this address alone; `port` 0: none is declared."""

    host: str
    address: str
    port: int = 0


class Alias(NamedTuple):
    """The name that an ExternalName Service stands for."""

    name: str


Found = Sequence[Target] | Alias | None
"""None: there is no such name; empty: it is there, and leads nowhere."""


class Zone:
    """The names of a cluster's domain, and of the addresses in it."""

    def __init__(self, domain: str, objects: Objects, options: Kubernetes) -> None:
        self.ttl = options.ttl
        self._options = options
        self.domain = domain
        self._objects = objects
        self._suffix = f".{domain}"

    @property
    def serial(self) -> int:
        """A number that grows with the zone's changes."""
        return self._objects.revision & 0xFFFFFFFF

    def look_up(self, name: str) -> Found:
        """Returns what a name of the domain leads to."""
        match name[: -len(self._suffix)].split(".") if name != self.domain else []:
            case [] | ["svc"] | ["pod"]:
                return ()
            case ["ns", "dns"]:
                return [Target(name, target.address) for target in self.name_servers()]
            case [namespace, "svc" | "pod"]:
                return () if self._objects.has_namespace(namespace) else None
            case [*before, service, namespace, "svc"]:
                return self._service(before, service, namespace)
            case [dashed, namespace, "pod"]:
                address = _address_of(dashed)
                return [Target(name, address)] if address and self._names_pod(namespace, address) else None
            case _:
                return None

    def name_servers(self) -> Sequence[Target]:
        """Cluster DNS itself."""
        found = self._service([], NAME_SERVER[1], NAME_SERVER[0])
        return [] if found is None or isinstance(found, Alias) else found

    def names_of(self, address: str) -> list[str]:
        """The Service that has the address, or else the endpoints that do."""
        for service in self._objects.services_at(address):
            return [self._owner(service["metadata"]["namespace"], service["metadata"]["name"])]
        names: dict[str, None] = {}
        for piece in self._objects.slices_at(address):
            if owner := service_of(piece):
                for endpoint in _ready(piece):
                    if endpoint.address == address:
                        names[f"{self._host(endpoint)}.{self._owner(*owner)}"] = None
        return list(names)

    def _names_pod(self, namespace: str, address: str) -> bool:
        if self._options.pods == "verified":
            return self._objects.has_pod(namespace, address)
        return self._options.pods == "insecure" and self._objects.has_namespace(namespace)

    def _owner(self, namespace: str, name: str) -> str:
        return f"{name}.{namespace}.svc{self._suffix}"

    def _service(self, before: Sequence[str], name: str, namespace: str) -> Found:
        """Returns what `before`, in front of a Service's name, leads to: nothing, an endpoint's name, or a port and its protocol."""
        service = self._objects.service(namespace, name)
        if service is None or len(before) > 2:
            return None
        spec, owner = service["spec"], self._owner(namespace, name)
        if spec.get("type") == "ExternalName":
            target: str = (spec.get("externalName") or "").rstrip(".").lower()
            return Alias(target) if wire.is_name(target) and not before and not wire.canonical_address(target) else None
        port, protocol = (label.removeprefix("_") for label in before) if len(before) > 1 else ("", "")
        if spec.get("clusterIP") in ("None", "", None) or len(before) == 1:
            wanted = before[0] if len(before) == 1 else ""
            return list(self._endpoints(self._objects.slices(namespace, name), owner, wanted, port, protocol)) or None
        numbers = [p["port"] for p in spec.get("ports") or () if _matches(p, port, protocol)]
        addresses = spec.get("clusterIPs") or [spec["clusterIP"]]
        return [Target(owner, address, number) for number in numbers for address in addresses] or None

    def _endpoints(self, slices: Iterable[Obj], owner: str, wanted: str, port: str, protocol: str) -> Iterable[Target]:
        for piece in slices:
            ports = piece.get("ports") or ()
            numbers = [p.get("port") or 0 for p in ports if _matches(p, port, protocol)]
            if not ports and not port:
                numbers = [0]
            for endpoint in _ready(piece) if numbers else ():
                host = self._host(endpoint)
                if wanted in ("", host):
                    yield from (Target(f"{host}.{owner}", endpoint.address, number) for number in numbers)

    def _host(self, endpoint: Endpoint) -> str:
        """Returns an endpoint's label below its Service: its hostname, or its address with dashes."""
        if endpoint.hostname:
            return endpoint.hostname.lower()
        if self._options.endpoint_pod_names:
            pod: str = (endpoint.target or {}).get("name", "")
            if pod.isascii() and "." not in pod and wire.is_name(pod):
                return pod.lower()
        dashed = endpoint.address.replace(".", "-").replace(":", "-")
        return f"{dashed}0" if dashed.endswith("-") else dashed


def addresses_of(piece: Obj) -> list[str]:
    """All addresses of an EndpointSlice."""
    return [endpoint.address for endpoint in _ip_endpoints(piece)]


def _ip_endpoints(piece: Obj) -> list[Endpoint]:
    return [] if piece.get("addressType") == "FQDN" else endpoints(piece, all_addresses=True)


def _ready(piece: Obj) -> Iterable[Endpoint]:
    """The endpoints that have names. Services that publish endpoints which are not ready have them marked as ready."""
    return (endpoint for endpoint in _ip_endpoints(piece) if endpoint.ready)


def _matches(port: Obj, name: str, protocol: str) -> bool:
    named = not name or (port.get("name") or "").lower() == name
    return named and (not protocol or port.get("protocol", "TCP").lower() == protocol)


def _address_of(label: str) -> str:
    """The address in a pod's name, `10-244-0-7`; empty where there is none."""
    four = label.count("-") == 3 and "--" not in label
    text = label.replace("-", "." if four else ":")
    return wire.canonical_address(text)
