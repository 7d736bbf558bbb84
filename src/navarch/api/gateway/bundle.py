"""All definitions of Gateway API's standard channel."""

from __future__ import annotations

from navarch.api.gateway import (
    backendtlspolicy,
    gateway,
    gatewayclass,
    grpcroute,
    httproute,
    listenerset,
    referencegrant,
    tcproute,
    tlsroute,
    udproute,
)
from navarch.machinery.types import Obj


def definitions() -> list[Obj]:
    routes = httproute, grpcroute, tlsroute, tcproute, udproute
    return [
        kind.definition() for kind in (gatewayclass, gateway, listenerset, *routes, referencegrant, backendtlspolicy)
    ]
