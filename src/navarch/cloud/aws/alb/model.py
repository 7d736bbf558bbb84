"""The wanted state of an Application Load Balancer. Ingresses and Gateways both become this; `stack.py` makes it so."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

from navarch.machinery.types import Key, Obj

MAX_VALUES, MAX_VALUE_LENGTH, MAX_TARGET_GROUPS = 5, 128, 5
"""AWS's limits for one rule."""
MAX_RULES = 1000
"""The most rules of one load balancer. An account's quota is 100 at first."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Backend:
    """A port of a Service, as a target group."""

    service: Key
    port: int
    port_name: str = ""
    node_port: int = 0
    """The port at which instances are the targets; 0 where pods are."""
    protocol: str = "HTTP"
    version: str = "HTTP1"
    health: tuple[tuple[str, str | int], ...] = ()
    """As CreateTargetGroup names the settings."""
    codes: str = "200"
    attributes: tuple[tuple[str, str], ...] = ()
    owner: Key | None = None
    """The object whose annotations count: two Ingresses of a group may check one Service differently."""


class Forward(NamedTuple):
    backends: tuple[tuple[Backend, int], ...]
    """With their weights."""
    sticky_seconds: int = 0


class Redirect(NamedTuple):
    status: int = 301
    protocol: str = "#{protocol}"
    host: str = "#{host}"
    port: str = "#{port}"
    path: str = "/#{path}"
    query: str = "#{query}"


class Respond(NamedTuple):
    status: int
    body: str = ""
    content_type: str = "text/plain"


Action: TypeAlias = Forward | Redirect | Respond
NOT_FOUND = Respond(404)


class Condition(NamedTuple):
    """Holds where any of its values matches. `*` and `?` are wildcards."""

    field: str
    values: tuple[str, ...]
    names: tuple[str, ...] = ()
    """The name of an `http-header`; of a `query-string`, the key of each value."""


class Rule(NamedTuple):
    conditions: tuple[Condition, ...]
    action: Action


@dataclass(frozen=True, slots=True, kw_only=True)
class Listener:
    port: int
    certificates: tuple[str, ...] = ()
    """ARNs, the default one first. It speaks HTTPS if it has any."""
    ssl_policy: str = ""
    sources: tuple[str, ...] = ("0.0.0.0/0",)
    rules: tuple[Rule, ...] = ()
    """The first that matches counts."""
    default: Action = NOT_FOUND


@dataclass(frozen=True, slots=True, kw_only=True)
class Balancer:
    listeners: tuple[Listener, ...] = ()
    name: str = ""
    """The name that the user has chosen, if any."""
    scheme: str = "internal"
    subnets: tuple[str, ...] = ()
    security_groups: tuple[str, ...] = ()
    """The groups that the user has named. Without any, it gets one of its own, which the nodes let in."""
    opens_nodes: bool = False
    """The nodes let it in although it has `security_groups`."""
    attributes: Mapping[str, str] = field(default_factory=dict[str, str])
    tags: Mapping[str, str] = field(default_factory=dict[str, str])

    @property
    def backends(self) -> list[Backend]:
        actions = (action for each in self.listeners for action in (each.default, *(r.action for r in each.rules)))
        return [*{backend: None for each in actions if isinstance(each, Forward) for backend, _ in each.backends}]


class Target(NamedTuple):
    id: str
    port: int


class Wanted(NamedTuple):
    """A load balancer together with what stands behind it now."""

    balancer: Balancer
    targets: Mapping[Backend, frozenset[Target]]
    nodes: Sequence[Obj]
    """No more of each than its provider ID."""


def prefix_patterns(path: str) -> tuple[str, ...]:
    """Returns the patterns for a prefix of whole segments."""
    return (stem, f"{stem}/*") if (stem := path.rstrip("/")) else ("/*",)


def check_rule(rule: Rule) -> Rule:
    """Raises ValueError where AWS would refuse the rule."""
    values = [value for each in rule.conditions for value in each.values]
    if len(values) > MAX_VALUES:
        raise ValueError(f"a rule of an ALB compares at most {MAX_VALUES} values, and a prefix counts as two")
    if not all(0 < len(each) <= MAX_VALUE_LENGTH for each in values):
        raise ValueError(f"a rule of an ALB compares values of 1 to {MAX_VALUE_LENGTH} characters")
    if isinstance(rule.action, Forward) and len(rule.action.backends) > MAX_TARGET_GROUPS:
        raise ValueError(f"a rule of an ALB has at most {MAX_TARGET_GROUPS} backends")
    return rule


def check_size(balancer: Balancer) -> Balancer:
    if sum(len(each.rules) for each in balancer.listeners) > MAX_RULES:
        raise ValueError(f"it would have more than {MAX_RULES} rules")
    return balancer
