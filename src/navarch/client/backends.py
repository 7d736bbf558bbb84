"""One view of what stands behind a Service: its EndpointSlices as endpoints, with upstream's meaning of what they leave out.

The service proxy, DNS, the API server and ingress all read it. Source: discovery/v1's types.go, kube-proxy's endpointslicecache.go.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

import orjson

from navarch.api.well_known import POD_NETWORK, SERVICE_NAME
from navarch.client import resources
from navarch.client.informer import InformerFactory
from navarch.machinery.types import Key, Obj, key_of

NOBODY: frozenset[str] = frozenset()


class ServicePort(NamedTuple):
    """A port of a Service, as its EndpointSlices call it."""

    name: str = ""
    protocol: str = "TCP"


class Endpoint(NamedTuple):
    """An address behind a Service, at one port. What is said of it is read when somebody asks: most ask little."""

    address: str
    port: int
    """0 where endpoints are looked at whatever their port."""
    data: Obj
    """The endpoint as its EndpointSlice has it."""

    @property
    def ready(self) -> bool:
        """Whether new connections may go there. Not said: they may."""
        return (self.data.get("conditions") or {}).get("ready") is not False

    @property
    def serving(self) -> bool:
        """Whether it answers, be it terminating or not. Not said: it does."""
        return (self.data.get("conditions") or {}).get("serving") is not False

    @property
    def terminating(self) -> bool:
        return (self.data.get("conditions") or {}).get("terminating") is True

    @property
    def node(self) -> str:
        return self.data.get("nodeName") or ""

    @property
    def zone(self) -> str:
        return self.data.get("zone") or ""

    @property
    def hostname(self) -> str:
        return self.data.get("hostname") or ""

    @property
    def target(self) -> Obj | None:
        """A reference to the object that has the address, most often a Pod."""
        return self.data.get("targetRef")

    @property
    def for_nodes(self) -> frozenset[str]:
        """The nodes that are to use it; empty: any."""
        return self._hints("forNodes")

    @property
    def for_zones(self) -> frozenset[str]:
        """The zones that are to use it; empty: any."""
        return self._hints("forZones")

    def _hints(self, field: str) -> frozenset[str]:
        hints = self.data.get("hints")
        return frozenset(hint["name"] for hint in hints.get(field) or ()) if hints else NOBODY


def endpoints(piece: Obj, port: int = 0, *, all_addresses: bool = False) -> list[Endpoint]:
    """Returns an EndpointSlice's endpoints at `port`. Traffic goes to the first address of each; only DNS names all."""
    return [
        Endpoint(address, port, endpoint)
        for endpoint in piece.get("endpoints") or ()
        for address in (endpoint.get("addresses") or ())[: None if all_addresses else 1]
    ]


def by_port(slices: Iterable[Obj]) -> dict[ServicePort, list[Endpoint]]:
    """Returns a Service's endpoints, from all its EndpointSlices. Slices that give a port no number lead nowhere."""
    found: dict[ServicePort, list[Endpoint]] = {}
    for piece in slices:
        for port in piece.get("ports") or ():
            if 0 < (number := port.get("port") or 0) <= 65535:  # the API takes any number
                name = ServicePort(port.get("name") or "", port.get("protocol") or "TCP")
                found.setdefault(name, []).extend(endpoints(piece, number))
    return found


def service_name(labels: Mapping[str, str]) -> str:
    """Returns the name of the Service that an EndpointSlice with these labels belongs to; "" where it is nobody's."""
    return labels.get(SERVICE_NAME) or ""


def service_of(piece: Obj) -> Key | None:
    """Returns the Service that an EndpointSlice belongs to."""
    name = service_name(piece["metadata"].get("labels") or {})
    return Key(piece["metadata"]["namespace"], name) if name else None


def gateway_of(node: Obj | None) -> str:
    """Returns the node by which the world reaches this one's endpoints; "" where it reaches them directly."""
    try:
        return str(orjson.loads(node["metadata"]["annotations"][POD_NETWORK])["behind"]) if node else ""
    except (KeyError, TypeError, ValueError):
        return ""


class Backends:
    """Services and their EndpointSlices, from informers that this makes and does not start."""

    def __init__(self, informers: InformerFactory) -> None:
        self.services = informers[resources.SERVICES]
        self.slices = informers[resources.ENDPOINT_SLICES]
        self.slices.add_index("service", _index)

    def service(self, key: Key) -> Obj | None:
        return self.services.get(key.namespace, key.name)

    def slices_of(self, key: Key) -> Sequence[Obj]:
        """Returns a Service's EndpointSlices."""
        return self.slices.by_index("service", str(key))

    def on_change(self, handler: Callable[[Key], None]) -> list[Callable[[], None]]:
        """Calls `handler` with every Service that is there or has endpoints, then whenever it, or one of its slices, changes.

        Returns how to unsubscribe."""

        def service_changed(old: Obj | None, new: Obj | None) -> None:
            if changed := new or old:
                handler(key_of(changed))

        def slice_changed(old: Obj | None, new: Obj | None) -> None:
            for key in {service_of(piece) for piece in (old, new) if piece}:
                if key is not None:
                    handler(key)

        return [self.services.add_handler(service_changed), self.slices.add_handler(slice_changed)]


def _index(piece: Obj) -> Iterable[str]:
    return (str(key),) if (key := service_of(piece)) else ()
