"""Everything that AWS has for one Service, as values that can be compared; and calls as data."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from navarch.cloud.aws import tags
from navarch.cloud.aws.security_groups import Rule
from navarch.machinery.types import Obj, key_of

NETWORK, CLASSIC, APPLICATION = "network", "classic", "application"
SERVICE_NAME, SERVICE_UID = "kubernetes.io/service-name", "navarch.io/service-uid"
SECURITY_GROUP, BALANCER, HOSTNAME = "security-group", "balancer", "hostname"
"""Names of what AWS gives. The others are those of target groups, and the ports of listeners."""
MARK_LENGTH = 10


def digest(*parts: object) -> str:
    return hashlib.sha256("/".join(map(str, parts)).encode()).hexdigest()


class Owner(NamedTuple):
    """A Service, as AWS knows it. `name` is that of its security group, and ends with a mark that no other Service has."""

    name: str
    tags: Mapping[str, str]

    @property
    def mark(self) -> str:
        return self.name[-MARK_LENGTH:]

    @property
    def uid(self) -> str:
        return self.tags.get(SERVICE_UID, self.name)

    @staticmethod
    def of(service: Obj, cluster: str, cluster_uid: str) -> Owner:
        key, uid = key_of(service), service["metadata"]["uid"]
        namespace, name = (each.replace("-", "")[:8] for each in key)
        own = {**tags.owned_by(cluster, cluster_uid), SERVICE_NAME: f"{key.namespace}/{key.name}", SERVICE_UID: uid}
        return Owner(f"k8s-{namespace}-{name}-{digest(cluster_uid, uid)[:MARK_LENGTH]}", own)


class Opening(NamedTuple):
    """A rule in a security group of nodes that lets the load balancer in."""

    group: str
    protocol: str
    first: int
    last: int


@dataclass(frozen=True, slots=True, kw_only=True)
class TargetGroup:
    protocol: str
    port: int
    target_type: str
    health: Obj
    """The parameters of ModifyTargetGroup."""
    attributes: Mapping[str, str] = field(default_factory=dict[str, str])
    targets: frozenset[tuple[str, int]] = frozenset()
    outside: frozenset[str] = frozenset()
    """Addresses of targets that are in no subnet of the VPC."""
    version: str = ""
    """The version of HTTP."""


class ListenerRule(NamedTuple):
    """As CreateRule takes it."""

    conditions: list[Obj]
    actions: list[Obj]
    priority: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Listener:
    protocol: str
    to: str
    """The name of a target group; of a classic load balancer, the instances' protocol and port, as in TCP:30080."""
    certificates: tuple[str, ...] = ()
    """The default one, and the others in order."""
    ssl_policy: str = ""
    alpn: str = ""
    actions: list[Obj] = field(default_factory=list[Obj])
    rules: Mapping[str, ListenerRule] = field(default_factory=dict[str, ListenerRule])
    """A listener of HTTP or HTTPS has these two, and no `to`. The rules are in their order, by name."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Balancer:
    name: str
    kind: str
    scheme: str
    subnets: frozenset[str]
    security_groups: frozenset[str]
    """The Service's own is called SECURITY_GROUP."""
    ip_type: str = "ipv4"
    allocations: Mapping[str, str] = field(default_factory=dict[str, str])
    """Elastic addresses by subnet."""
    tags: Mapping[str, str] = field(default_factory=dict[str, str])
    attributes: Mapping[str, Any] = field(default_factory=dict[str, Any])
    listeners: Mapping[int, Listener] = field(default_factory=dict[int, Listener])
    health: Obj = field(default_factory=dict[str, Any])
    instances: frozenset[str] = frozenset()
    proxied: frozenset[int] = frozenset()
    """The instances' ports that get the proxy protocol. Only a classic load balancer has these three."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Shape:
    """Without arguments: nothing."""

    vpc: str = ""
    rules: frozenset[Rule] | None = None
    """The rules of the Service's security group; None where it has none."""
    openings: frozenset[Opening] = frozenset()
    groups: Mapping[str, TargetGroup] = field(default_factory=dict[str, TargetGroup])
    balancer: Balancer | None = None


class Found(NamedTuple):
    shape: Shape
    ids: Mapping[str, str]
    """The ids that AWS has given, by our names for the things."""


class Given(NamedTuple):
    """Stands for an ID in the parameters of a call. An earlier call may be the one that brings it."""

    name: str


class Call(NamedTuple):
    service: str
    operation: str
    params: Obj
    brings: tuple[tuple[str, tuple[str | int, ...]], ...] = ()
    """The names of IDs, each with its place in the answer."""
    done_if: str = ""
    """The code of an error that says that there was nothing to do."""


def resolved(value: Any, ids: Mapping[str, str]) -> Any:
    """Returns parameters with the IDs in them."""
    if isinstance(value, Given):
        return ids[value.name]
    if isinstance(value, dict):
        return {key: resolved(each, ids) for key, each in value.items()}
    return [resolved(each, ids) for each in value] if isinstance(value, list) else value


def covers(found: Mapping[str, Any], wanted: Mapping[str, Any]) -> bool:
    """Whether `found` has all that is wanted. AWS adds defaults of its own."""
    return all(found.get(key) == value for key, value in wanted.items())


def group_ids(groups: frozenset[str]) -> list[str | Given]:
    return [Given(each) if each == SECURITY_GROUP else each for each in sorted(groups)]
