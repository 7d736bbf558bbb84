"""Describes an implementation of Gateways: Envoy, or a cloud's load balancer."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from navarch.ingress.gateway.features import EXPERIMENTAL_FEATURES, FEATURES
from navarch.ingress.gateway.fields import Problem
from navarch.ingress.model import CONTROLLER, Match, Rule
from navarch.machinery.types import Obj


@dataclass(frozen=True, slots=True, kw_only=True)
class Implementation:
    controller: str
    route_kinds: Mapping[str, tuple[str, ...]]
    """By the protocols that its listeners may have."""
    features: tuple[str, ...]
    experimental_features: tuple[str, ...]
    check_match: Callable[[Match], None] = lambda match: None
    check_rule: Callable[[Rule], None] = lambda rule: None
    """Both raise ValueError for what it cannot do."""
    outside_tls: Callable[[Obj], Problem | None] | None = None
    """Where its certificates are no Secrets: says what a Gateway lacks for them."""


ENVOY = Implementation(
    controller=CONTROLLER,
    route_kinds={
        "HTTP": ("HTTPRoute", "GRPCRoute"),
        "HTTPS": ("HTTPRoute", "GRPCRoute"),
        "TLS": ("TLSRoute",),
        "TCP": ("TCPRoute",),
        "UDP": ("UDPRoute",),
    },
    features=FEATURES,
    experimental_features=EXPERIMENTAL_FEATURES,
)
