"""Compiles policies into the nftables chains of one node.

Tiers, priorities and overlaps are settled here, so that the kernel only looks up the pod, then its peer, then the port.
It goes by a packet's connection: the source as it was, and the destination as it was translated. Connections that are
allowed are remembered in a set, which every change replaces with an empty one, so that they are judged again.
"""

from __future__ import annotations

import hashlib
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from typing import NamedTuple, TypeAlias, TypeVar

from navarch.netpol.evaluate import decide, rules_of
from navarch.netpol.intervals import Interval, partition
from navarch.netpol.inventory import DNS_PORT, IPV4, IPV6, Inventory, Pod, numbers_of, ports_of, text_of
from navarch.netpol.policies import (
    LAST_PORT,
    PEERS_FIELD,
    Direction,
    NamedPort,
    Policy,
    PolicyName,
    PortRange,
    Rule,
)

T = TypeVar("T")
Chains: TypeAlias = dict[str, tuple[str, ...]]
FAMILIES = {"ip": IPV4, "ip6": IPV6}
CLIENT, SERVER = "ct original {} saddr", "ct reply {} saddr"
ALLOW = "return"
NEIGHBOUR_DISCOVERY = (
    "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, mld-listener-report, mld2-listener-report }"
)
MAX_COMBINATIONS, MAX_CHAINS = 200_000, 2_000
"""Of peers and ports, and of different lists of ports, for one pod and direction. One namespace must not take up the node's memory and time."""
OVERLAPS = 50
"""So many rules that cover one interval take as long to settle as one combination, and count as one."""


class Settings(NamedTuple):
    node_name: str
    bridge: str
    pod_cidrs: tuple[str, ...]
    """Of the whole cluster."""
    dns_ips: tuple[str, ...]


class Blame(NamedTuple):
    """The policies whose drops a counter counts."""

    policies: tuple[PolicyName, ...]
    direction: Direction
    path: str


@dataclass(slots=True)
class Ruleset:
    chains: Chains = field(default_factory=Chains)
    sets: dict[str, str] = field(default_factory=dict[str, str])
    counters: dict[str, Blame] = field(default_factory=dict[str, Blame])
    selected: set[int] = field(default_factory=set[int])
    """The addresses of the node's pods that some policy applies to."""
    oversized: set[PolicyName] = field(default_factory=set[PolicyName])
    """Policies that together exceed the limits for a pod, which is cut off instead."""


class _Match(NamedTuple):
    """A rule that applies to a peer: its place among the pod's rules, and its ports there; none means all."""

    place: int
    ports: tuple[PortRange, ...]


class _TooLarge(Exception):
    pass


def compile_rules(settings: Settings, policies: Collection[Policy], inventory: Inventory) -> Ruleset:
    """Returns the node's chains. An address on its bridge that is no known pod's is cut off."""
    ruleset = Ruleset()
    local = {address: pod for address, pod in sorted(inventory.pods.items()) if pod.node == settings.node_name}
    for direction in PEERS_FIELD:
        selecting = defaultdict[int, list[Policy]](list)
        for policy in policies:
            if direction in policy.rules:
                for address in local.keys() & inventory.select(policy.subject):
                    selecting[address].append(policy)
        ruleset.selected.update(selecting)
        compiler = _Compiler(settings, inventory, direction, ruleset)
        verdicts = {address: compiler.verdict(pod, tuple(selecting[address])) for address, pod in local.items()}
        ruleset.chains[direction] = tuple(_by_pod(direction, verdicts))
    allowed = _name("allowed", [ruleset.chains[direction] for direction in PEERS_FIELD])
    ruleset.sets[allowed] = "typeof ct id; size 65536; flags dynamic, timeout; timeout 10s;"
    ruleset.chains |= _hooks(settings.bridge, allowed)
    return ruleset


def _hooks(bridge: str, allowed: str) -> Chains:
    """Returns the chains that packets enter by. What the node itself opens is not judged, so probes always pass."""
    from_pod, to_pod = f'iifname "{bridge}"', f'oifname "{bridge}"'
    hooks = {
        "forward": (
            f"ct state established ct id @{allowed} accept",
            f"{from_pod} {NEIGHBOUR_DISCOVERY} ip6 hoplimit {{ 1, 255 }} {to_pod} accept",
            f"{from_pod} ct state invalid,untracked drop",
            f"{to_pod} ct state invalid,untracked drop",
            f"{from_pod} ct direction vmap {{ original : jump egress, reply : jump ingress }}",
            f"{to_pod} ct direction vmap {{ original : jump ingress, reply : jump egress }}",
            f"{from_pod} ct state established add @{allowed} {{ ct id }} accept",
            f"{to_pod} ct state established add @{allowed} {{ ct id }}",
        ),
        "input": (
            f'iifname != "{bridge}" accept',
            "ct direction reply accept",
            f"{NEIGHBOUR_DISCOVERY} accept",
            "jump egress",
        ),
        "output": (f"{to_pod} ct direction reply jump egress",),
    }
    return {hook: (f"type filter hook {hook} priority filter - 1;", *rules) for hook, rules in hooks.items()}


def _by_pod(direction: Direction, verdicts: Mapping[int, str]) -> Iterator[str]:
    yield f"ct state related meta l4proto {{ icmp, ipv6-icmp }} {ALLOW}"
    for family, (first, last) in FAMILIES.items():
        client, server = CLIENT.format(family), SERVER.format(family)
        if own := {text_of(address): verdict for address, verdict in verdicts.items() if first <= address <= last}:
            yield f"{client} . {server} {{ {', '.join(f'{each} . {each}' for each in own)} }} {ALLOW}"
            yield vmap(client if direction == "egress" else server, own)
    yield "drop"


class _Compiler:
    """Adds the chains of one direction to a ruleset. They are named by their content, so equal ones are shared."""

    def __init__(self, settings: Settings, inventory: Inventory, direction: Direction, ruleset: Ruleset) -> None:
        self._settings, self._inventory, self._ruleset = settings, inventory, ruleset
        self._direction: Direction = direction
        self._verdicts: dict[object, str] = {}
        self._peers_of, self._verdict_of = cache(inventory.peers_of), cache(self._by_rule)
        self._chains: Chains = {}
        self._combinations = 0

    def verdict(self, pod: Pod, policies: tuple[Policy, ...]) -> str:
        """Returns where the connections of a pod with these policies are judged."""
        key = policies, pod.named_ports if self._direction == "ingress" else ()
        if key not in self._verdicts:
            self._chains, self._combinations = {}, 0
            try:
                self._verdicts[key] = self._by_peer(pod, rules_of(policies, self._direction))
                self._ruleset.chains |= self._chains
            except _TooLarge:
                self._verdicts[key] = "drop"
                self._ruleset.oversized.update(policy.name for policy in policies)
        return self._verdicts[key]

    def _by_peer(self, pod: Pod, rules: Sequence[Rule]) -> str:
        matches: list[tuple[Interval, _Match]] = []
        for place, rule in enumerate(rules):
            found = [(peers, _Match(place, ports)) for peers, ports in self._targets(pod, rule)]
            self._count(len(found))
            matches += found

        @cache
        def by_port(here: frozenset[_Match]) -> str:
            return self._by_port(rules, here)

        peer = SERVER if self._direction == "egress" else CLIENT
        parts = {
            peer.format(family): self._partition(whole, matches, lambda here: by_port(frozenset(here)))
            for family, whole in FAMILIES.items()
        }
        usual = Counter(verdict for each in parts.values() for _, verdict in each).most_common(1)[0][0]
        dns = self._to_dns(rules, matches) if rules and self._direction == "egress" else ()
        return self._chain("peers", [*dns, *_lookups(parts, text_of, usual)], usual)

    def _targets(self, pod: Pod, rule: Rule) -> Iterator[tuple[Interval, tuple[PortRange, ...]]]:
        """Yields a rule's peers with their ports, whose names are looked up at the destination."""
        ports = ports_of(rule, pod if self._direction == "ingress" else None)
        if ports or not rule.ports:
            yield from ((peers, ports) for peers in self._peers_of(rule))
        if self._direction == "egress" and any(isinstance(port, NamedPort) for port in rule.ports):
            for peers in self._peers_of(rule):
                for address in self._inventory.within(peers):
                    if (theirs := ports_of(rule, self._inventory.pods[address])) != ports:
                        yield (address, address), theirs

    def _to_dns(self, rules: Sequence[Rule], matches: Sequence[tuple[Interval, _Match]]) -> Iterator[str]:
        """Yields the rules for queries that a node answers: they are judged as they were before translation."""
        for address in numbers_of(self._settings.dns_ips):
            here = [match for (first, last), match in matches if first <= address <= last]
            family = "ip" if address < IPV6[0] else "ip6"
            pods = ", ".join(cidr for cidr in self._settings.pod_cidrs if (":" in cidr) == (family == "ip6"))
            query = f"ct original {family} daddr {text_of(address)} {SERVER.format(family)} != {{ {pods} }}"
            for protocol in ("UDP", "TCP"):
                ((_, verdict),) = self._port_verdicts(rules, here, protocol, (DNS_PORT, DNS_PORT))
                yield f"{query} meta l4proto {protocol.lower()} ct original proto-dst {DNS_PORT} {verdict}"

    def _by_port(self, rules: Sequence[Rule], matches: Collection[_Match]) -> str:
        self._count(sum(len(match.ports) or 1 for match in matches))
        parts = {
            f"meta l4proto {name.lower()} ct reply proto-src": self._port_verdicts(rules, matches, name, (0, LAST_PORT))
            for name in sorted({port.protocol for match in matches for port in match.ports})
        }
        otherwise = self._first(rules, (match.place for match in matches if not match.ports))
        return self._chain("ports", list(_lookups(parts, str, otherwise)), otherwise)

    def _port_verdicts(
        self, rules: Sequence[Rule], matches: Collection[_Match], protocol: str, whole: Interval
    ) -> list[tuple[Interval, str]]:
        places = [(whole, match.place) for match in matches if not match.ports]
        places += [((p.first, p.last), match.place) for match in matches for p in match.ports if p.protocol == protocol]
        return self._partition(whole, places, lambda here: self._first(rules, here))

    def _partition(
        self, whole: Interval, items: Iterable[tuple[Interval, T]], verdict_of: Callable[[Collection[T]], str]
    ) -> list[tuple[Interval, str]]:
        """Partitions within the limits: the work grows with the square of the items that overlap."""

        def counted(here: Collection[T]) -> str:
            self._count(len(here) // OVERLAPS)
            return verdict_of(here)

        return partition(whole, items, counted)

    def _first(self, rules: Sequence[Rule], places: Iterable[int]) -> str:
        return self._verdict_of(decide(rules[place] for place in sorted(places)))

    def _by_rule(self, rule: Rule | None) -> str:
        if rule is None or rule.action == "Accept":
            return ALLOW
        blame = Blame(rule.policies, self._direction, rule.path)
        name = _name("deny", blame)
        self._ruleset.counters[name] = blame
        self._ruleset.chains[name] = (f'counter name "{name}" drop',)
        return f"goto {name}"

    def _chain(self, prefix: str, rules: list[str], otherwise: str) -> str:
        if not rules:
            return otherwise
        content = *rules, otherwise
        name = _name(prefix, content)
        self._chains[name] = content
        return f"goto {name}"

    def _count(self, combinations: int) -> None:
        self._combinations += combinations
        if self._combinations > MAX_COMBINATIONS or len(self._chains) > MAX_CHAINS:
            raise _TooLarge


def _lookups(
    parts: Mapping[str, Sequence[tuple[Interval, str]]], show: Callable[[int], str], otherwise: str
) -> Iterator[str]:
    """Yields a rule for each key, which finds the intervals whose verdict differs from `otherwise`."""
    for key, intervals in parts.items():
        verdicts = {
            show(first) if first == last else f"{show(first)}-{show(last)}": verdict
            for (first, last), verdict in intervals
            if verdict != otherwise
        }
        if verdicts:
            yield vmap(key, verdicts)


def vmap(key: str, verdicts: Mapping[str, str]) -> str:
    return f"{key} vmap {{ {', '.join(f'{value} : {verdict}' for value, verdict in verdicts.items())} }}"


def _name(prefix: str, content: object) -> str:
    return f"{prefix}-{hashlib.blake2s(repr(content).encode(), digest_size=12).hexdigest()}"
