"""EndpointSlices as the endpoints of a cluster (EDS)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from navarch.client.backends import Endpoint, ServicePort, by_port
from navarch.ingress.envoy.messages import socket_address
from navarch.ingress.model import Upstream
from navarch.machinery.types import Obj


def load_assignment(name: str, upstream: Upstream, slices: Sequence[Obj]) -> Obj:
    """Returns where new requests go. Envoy finishes those that it has sent to an endpoint which is no longer named."""
    return assignment(name, sorted({(each.address, each.port) for each in usable_endpoints(upstream, slices)}))


def usable_endpoints(upstream: Upstream, slices: Sequence[Obj]) -> list[Endpoint]:
    """Returns the ready endpoints, or else those that still serve while they terminate.

    They are of one address family, so that a pod with two addresses counts once.
    """
    port = ServicePort(upstream.port_name, "UDP" if upstream.protocol == "udp" else "TCP")
    families = [
        by_port(piece for piece in slices if piece.get("addressType") == family).get(port, [])
        for family in ("IPv4", "IPv6")
    ]
    ready = [[each for each in family if each.ready] for family in families]
    terminating = [[each for each in family if each.serving and each.terminating] for family in families]
    return next((choice for choice in ready + terminating if choice), [])


def assignment(name: str, addresses: Iterable[tuple[str, int]]) -> Obj:
    endpoints = [{"endpoint": {"address": socket_address(address, port)}} for address, port in addresses]
    return {"cluster_name": name, "endpoints": [{"lb_endpoints": endpoints}]}
