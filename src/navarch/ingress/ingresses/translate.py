"""Translates the Ingresses of one class into the listeners of its proxy."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

from navarch.controlloop.plan import Caches
from navarch.ingress.budget import MAX_RULES, OVER_BUDGET
from navarch.ingress.gateway.fields import Problem, seniority
from navarch.ingress.ingresses.challenges import fold_challenges
from navarch.ingress.ingresses.hosts import Host, merge
from navarch.ingress.ingresses.reading import Reading
from navarch.ingress.model import ANY_HOST, Access, Listener, RouteTable, Rule, Server, Source, VirtualHost
from navarch.ingress.options import Options
from navarch.machinery.types import Key, Obj, key_of

MAX_COPIED_RULES = 10_000
"""Rules without a host are copied to each wildcard, and the default backend to each host."""
_NOT_COPIED = Problem("TooLarge", "the rules without a host are too large to take what all other hosts leave")


class Copying(NamedTuple):
    """Whether the rules without a host, and the default backend, are small enough to be copied."""

    rules: bool = True
    default: bool = True


class Member(NamedTuple):
    """An Ingress of the class, whether it is served or not."""

    seniority: tuple[str, str]
    key: Key
    ingress: Obj


@dataclass(frozen=True, slots=True)
class Translation:
    listeners: tuple[Listener, ...] = ()
    readings: dict[Key, Reading] = field(default_factory=dict)
    hosts: dict[str, Host] = field(default_factory=dict)
    left_out: tuple[Key, ...] = ()
    """The Ingresses for which their namespaces have no budget left."""
    members: tuple[Member, ...] = ()

    def problems(self) -> dict[Key, list[Problem]]:
        found = {key: list(dict.fromkeys(each.problems)) for key, each in self.readings.items()}
        for host in self.hosts.values():
            for key, problem in host.problems:
                found[key].append(problem)
        if not all(_copying(self.hosts)):
            for reading in self.hosts[ANY_HOST].readings:
                found[reading.key].insert(0, _NOT_COPIED)
        return found | {key: [OVER_BUDGET] for key in self.left_out}


def translate(
    class_name: str,
    ingresses: Iterable[Obj],
    caches: Caches,
    last: Translation | None = None,
    options: Options = Options(),
    changed: Collection[Key] = (),
) -> Translation:
    """Adds `ingresses` to those of `last`, of which the `changed` are dropped first."""
    last = last or Translation()
    members = [each for each in last.members if each.key not in changed]
    members += [Member(seniority(each), key_of(each), each) for each in ingresses]
    members.sort(key=lambda each: each.seniority)
    readings: dict[Key, Reading] = {}
    spent, left_out = Counter[str](), list[Key]()
    for _, key, ingress in members:
        if spent[key.namespace] >= MAX_RULES:
            left_out.append(key)
            continue
        old = None if key in changed else last.readings.get(key)
        readings[key] = reading = old or Reading(ingress, caches)
        spent[key.namespace] += reading.charge
    by_host = defaultdict[str, list[Reading]](list)
    for reading in readings.values():
        for name in reading.rules | reading.certificates:
            by_host[name].append(reading)
    hosts: dict[str, Host] = {}
    for name, named in by_host.items():
        kept = last.hosts.get(name)
        hosts[name] = kept if kept and kept.readings == named else merge(name, named)
    has_default = ANY_HOST in hosts and hosts[ANY_HOST].has_default
    copying = _copying(hosts)
    plain = _table("http", {name: each.plain for name, each in hosts.items()}, copying, has_default=has_default)
    secure = _table("https", {name: each.secure for name, each in hosts.items()}, copying, has_default=has_default)
    keep = options.keep_escaped_slashes
    plain_server = Server(source=Source("IngressClass", "", class_name), handler=plain)
    listeners = [Listener(port=80, servers=(plain_server,), keep_escaped_slashes=keep)]
    if servers := tuple(
        Server(source=each.tls[0], server_name=name, tls=each.tls[1], handler=secure)
        for name, each in hosts.items()
        if each.tls
    ):
        listeners.append(
            Listener(port=443, transport="tls", servers=servers, http3=options.http3, keep_escaped_slashes=keep)
        )
    return Translation(tuple(listeners), readings, hosts, tuple(left_out), tuple(members))


def _copying(hosts: dict[str, Host]) -> Copying:
    if (hostless := hosts.get(ANY_HOST)) is None:
        return Copying()
    sizes = [_size(each) for each in hostless.secure.rules]
    expressions = sum(each.programs for each in hostless.readings) // 25
    return Copying(
        rules=(sum(sizes) + expressions) * sum(each.startswith("*.") for each in hosts) <= MAX_COPIED_RULES,
        default=not hostless.has_default or (sizes[-1] - 1) * len(hosts) <= MAX_COPIED_RULES,
    )


def _size(rule: Rule) -> int:
    """Returns what a copy costs, in plain rules. Five ranges, users or origins cost about as much as one."""
    access = rule.access or Access()
    users, origins = access.basic_auth.users if access.basic_auth else (), rule.cors.origins if rule.cors else ()
    guards = len(access.allowed_cidrs) + len(access.denied_cidrs) + len(users) + len(origins)
    return 1 + guards // 5 + len(rule.match.path.value) // 25


def _table(name: str, hosts: dict[str, VirtualHost], copying: Copying, *, has_default: bool) -> RouteTable:
    """Makes a route table. A wildcard falls back on the rules without a host, other hosts on the default backend."""
    hostless = hosts[ANY_HOST].rules if ANY_HOST in hosts else ()
    default = hostless[-1:] if has_default and copying.default else ()
    if not copying.rules:
        hostless = default

    def completed(host: VirtualHost) -> VirtualHost:
        rest = hostless if host.hostname.startswith("*.") else default
        return VirtualHost(host.hostname, host.rules + rest) if rest and host.hostname != ANY_HOST else host

    return fold_challenges(RouteTable(name, tuple(completed(each) for each in hosts.values() if each.rules)))
