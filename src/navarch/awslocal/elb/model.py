"""The load balancers of all three kinds as plain data. A classic one has a target group for each port of its instances."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Network, ip_address
from typing import NamedTuple

from navarch.machinery.types import Obj

ENCRYPTED = ("TLS", "SSL", "HTTPS")
WEB = ("HTTP", "HTTPS")


class Target(NamedTuple):
    id: str
    """That of an instance, or an address."""
    port: int
    address: str
    """Empty where it has none, like an instance that does not run."""

    @property
    def is_instance(self) -> bool:
        return self.id.startswith("i-")


@dataclass(frozen=True, slots=True, kw_only=True)
class Check:
    protocol: str = "TCP"
    port: int = 0
    """0: the target's own."""
    path: str = "/"
    codes: str = "200"
    """Such as `200,300-399`."""
    interval: float = 30
    timeout: float = 5
    healthy_after: int = 5
    unhealthy_after: int = 2
    proxy_protocol: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Group:
    targets: tuple[Target, ...] = ()
    check: Check = Check()
    proxy_protocol: int = 0
    """Its version; 0: none."""
    encrypted: bool = False
    in_use: bool = True
    """Whether a listener leads to it. Only then is it checked."""
    drain_seconds: float = 300
    cuts: bool = True
    """Whether connections end when their target has drained."""
    sticky: bool = False
    """Whether a client's address chooses the target."""


@dataclass(frozen=True, slots=True)
class Certificate:
    names: tuple[str, ...]
    pem: bytes = field(repr=False)
    """With its chain and its key."""


class Rule(NamedTuple):
    """Conditions and the action that answers, as AWS's API has them."""

    conditions: tuple[Obj, ...]
    action: Obj


class Socket(NamedTuple):
    address: str
    port: int
    transport: str
    """`tcp` or `udp`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Listener:
    protocol: str
    name: str
    """The DNS name of its load balancer."""
    rules: tuple[Rule, ...]
    """By priority; the last has no conditions."""
    certificates: tuple[Certificate, ...] = ()
    """The first is the default."""
    clients: tuple[IPv4Network, ...] | None = None
    """Who the security groups let in; None: there are no groups."""
    idle_seconds: float = 60
    attributes: Mapping[str, str] = field(default_factory=dict[str, str])

    def admits(self, client: str) -> bool:
        return self.clients is None or any(ip_address(client) in each for each in self.clients)


@dataclass(slots=True)
class Model:
    names: dict[str, str] = field(default_factory=dict[str, str])
    """DNS name -> address."""
    listeners: dict[Socket, Listener] = field(default_factory=dict[Socket, Listener])
    groups: dict[str, Group] = field(default_factory=dict[str, Group])


def classic_group(region: str, balancer: str, port: int = 0) -> str:
    """Returns the key of a classic load balancer's instances at one port; without a port, as its health check sees them."""
    return f"{region}/{balancer}:{port}"


def weights(action: Obj) -> dict[str, int]:
    """Returns the target groups that an action forwards to."""
    if groups := (action.get("ForwardConfig") or {}).get("TargetGroups"):
        return {each["TargetGroupArn"]: int(each.get("Weight", 1)) for each in groups}
    return {action["TargetGroupArn"]: 1} if action.get("TargetGroupArn") else {}
