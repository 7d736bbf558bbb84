"""Compiles policies into the nftables chains of one node.

Tiers, priorities and overlaps are settled here, so that the kernel only looks up the pod, then its peer, then the port.
It goes by a packet's connection: the source as it was, and the destination as it was translated. Connections that are
allowed are remembered in a set, which every change replaces with an empty one, so that they are judged again.
"""

from __future__ import annotations

import hashlib
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from typing import NamedTuple, TypeAlias, TypeVar

from navarch.netpol.budget import CHAIN, COMPARISON, MAX_STEPS, OVERLAP, Budget, OverBudget
from navarch.netpol.evaluate import decide, rules_of
from navarch.netpol.intervals import Interval, partition
from navarch.netpol.inventory import DNS_PORT, IPV4, IPV6, Inventory, Pod, numbers_of, ports_of, text_of
from navarch.netpol.policies import (
    LAST_PORT,
    PEERS_FIELD,
    Block,
    Direction,
    Nodes,
    Pods,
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


class _Compiled(NamedTuple):
    """The chains that a pod's policies come to in one direction."""

    verdict: str | None
    """Where its connections are judged; None if the budget ran out after `steps`."""
    steps: float
    chains: Chains
    counters: dict[str, Blame]


@dataclass(slots=True)
class Ruleset:
    chains: Chains = field(default_factory=Chains)
    sets: dict[str, str] = field(default_factory=dict[str, str])
    counters: dict[str, Blame] = field(default_factory=dict[str, Blame])
    selected: set[int] = field(default_factory=set[int])
    """The addresses of the node's pods that some policy applies to."""
    oversized: set[PolicyName] = field(default_factory=set[PolicyName])
    """The policies of pods that are cut off, because the budget of their namespace is spent."""
    compiled: dict[Hashable, _Compiled] = field(default_factory=dict[Hashable, _Compiled])
    """The parts that the next ruleset may reuse, by all that they depend on."""


@dataclass(frozen=True, slots=True, eq=False)
class _Match:
    """A rule that applies to a peer: its place among the pod's rules, and its ports there; none means all."""

    place: int
    ports: tuple[PortRange, ...]


def compile_rules(
    settings: Settings, policies: Collection[Policy], inventory: Inventory, previous: Ruleset | None = None
) -> Ruleset:
    """Returns the node's chains. An address on its bridge that is no known pod's is cut off.

    What has not changed since `previous` is not compiled again; the result is the same without it."""
    ruleset, known = Ruleset(), dict(previous.compiled) if previous else {}
    local, by_namespace = defaultdict[str, set[int]](set), defaultdict[str, list[Policy]](list)
    for address, pod in inventory.pods.items():
        if pod.node == settings.node_name:
            local[pod.namespace].add(address)
    for policy in sorted(policies, key=lambda policy: policy.name):
        by_namespace[policy.name.namespace].append(policy)
    for direction in PEERS_FIELD:
        verdicts: dict[int, str] = {}
        for name, addresses in local.items():
            applying = [policy for policy in (*by_namespace[""], *by_namespace[name]) if direction in policy.rules]
            verdicts |= _Namespace(settings, inventory, direction, ruleset, known).verdicts(addresses, applying)
        ruleset.chains[direction] = tuple(_by_pod(direction, dict(sorted(verdicts.items()))))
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


class _Namespace:
    """Adds the chains of one namespace and direction to a ruleset, as far as one budget goes."""

    def __init__(
        self,
        settings: Settings,
        inventory: Inventory,
        direction: Direction,
        ruleset: Ruleset,
        known: dict[Hashable, _Compiled],
    ) -> None:
        self._settings, self._inventory, self._ruleset, self._known = settings, inventory, ruleset, known
        self._direction: Direction = direction
        self._budget = Budget(MAX_STEPS)
        self._selectors: set[str] = set()
        self._inputs: dict[Policy, Hashable] = {}
        self._verdicts: dict[Hashable, str] = {}

    def verdicts(self, addresses: set[int], policies: Sequence[Policy]) -> dict[int, str]:
        """Returns where the connections of each address are judged. The pods with the smallest policies go first."""
        selecting = self._selecting(addresses, policies)
        self._ruleset.selected.update(selecting)
        sizes = {policy: policy.summaries[self._direction].size for policy in policies}
        verdicts = dict.fromkeys(addresses, ALLOW)
        for address in sorted(selecting, key=lambda each: (sum(sizes[policy] for policy in selecting[each]), each)):
            try:
                verdicts[address] = self._verdict(self._inventory.pods[address], tuple(selecting[address]))
            except OverBudget:
                verdicts[address] = "drop"
                self._ruleset.oversized.update(policy.name for policy in selecting[address])
        return verdicts

    def _selecting(self, addresses: set[int], policies: Sequence[Policy]) -> Mapping[int, Sequence[Policy]]:
        """Returns the policies of each address that has some. If that alone spends the budget, any may have all."""
        selecting = defaultdict[int, list[Policy]](list)
        try:
            for policy in policies:
                for address in addresses & self._select(policy, policy.subject):
                    selecting[address].append(policy)
        except OverBudget:
            return dict.fromkeys(addresses, policies)
        return selecting

    def _select(self, policy: Policy, peer: Pods | Nodes) -> frozenset[int]:
        """Selects, and pays for the search if the selector is the namespace's own."""
        if policy.name.namespace and isinstance(peer, Pods):
            requirements = 1 + sum(len(selector.requirements) for selector in peer)
            self._budget.spend(requirements)
            if (text := str(peer)) not in self._selectors:
                self._selectors.add(text)
                self._budget.spend(len(self._inventory.candidates(peer)) * requirements * COMPARISON)
        return self._inventory.select(peer)

    def _verdict(self, pod: Pod, policies: tuple[Policy, ...]) -> str:
        """Pays once for pods that are alike, and as much for chains that are reused as for new ones."""
        by_name = self._direction == "ingress" and any(policy.summaries["ingress"].names_ports for policy in policies)
        alike = policies, pod.named_ports if by_name else ()
        if alike in self._verdicts:
            return self._verdicts[alike]
        self._budget.spend(len(policies) * COMPARISON)
        key = self._settings, self._direction, alike, tuple(map(self._inputs_of, policies))
        compiled = self._known.get(key)
        if compiled is None or (compiled.verdict is None and compiled.steps <= self._budget.left):
            compiled = _Compiler(self._settings, self._inventory, self._direction, self._budget.left).run(pod, policies)
        self._known[key] = self._ruleset.compiled[key] = compiled
        self._budget.spend(compiled.steps)
        assert compiled.verdict is not None
        self._ruleset.chains |= compiled.chains
        self._ruleset.counters |= compiled.counters
        self._verdicts[alike] = compiled.verdict
        return compiled.verdict

    def _inputs_of(self, policy: Policy) -> Hashable:
        """Returns all that `_Compiler` learns from the inventory for a policy's rules."""
        if policy not in self._inputs:
            summary = policy.summaries[self._direction]
            self._inputs[policy] = (
                tuple(self._select(policy, peer) for peer in summary.selectors),
                self._inventory.unclaimed if summary.denies_pods else None,
                self._inventory.named_ports if summary.names_ports and self._direction == "egress" else None,
            )
        return self._inputs[policy]


class _Compiler:
    """Makes the chains of one pod and direction. They are named by their content, so equal ones are shared."""

    def __init__(self, settings: Settings, inventory: Inventory, direction: Direction, max_steps: float) -> None:
        self._settings, self._inventory, self._budget = settings, inventory, Budget(max_steps)
        self._direction: Direction = direction
        self._verdict_of = cache(self._by_rule)
        self._chains: Chains = {}
        self._counters: dict[str, Blame] = {}

    def run(self, pod: Pod, policies: Sequence[Policy]) -> _Compiled:
        with suppress(OverBudget):
            self._budget.spend(sum(policy.summaries[self._direction].size for policy in policies))
            verdict = self._by_peer(pod, rules_of(policies, self._direction))
            return _Compiled(verdict, self._budget.spent, self._chains, self._counters)
        return _Compiled(None, self._budget.spent, {}, {})

    def _by_peer(self, pod: Pod, rules: Sequence[Rule]) -> str:
        matches = [found for place, rule in enumerate(rules) for found in self._matches(pod, place, rule)]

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

    def _matches(self, pod: Pod, place: int, rule: Rule) -> Iterator[tuple[Interval, _Match]]:
        """Yields a rule's peers with their ports, whose names are looked up at the destination."""
        for peer in rule.peers:
            self._budget.spend(1 if isinstance(peer, Block) else len(self._inventory.intervals_of(peer)))
        if rule.denies_pods:
            self._budget.spend(len(self._inventory.unclaimed))
        peers, match = self._inventory.peers_of(rule), cache(_Match)
        usual = match(place, ports_of(rule, pod if self._direction == "ingress" else None))
        if usual.ports or not rule.ports:
            yield from ((interval, usual) for interval in peers)
        if self._direction == "egress" and rule.names_ports:
            for interval in peers:
                for address in self._inventory.naming_ports(interval):
                    self._budget.spend(len(rule.ports))
                    if (theirs := ports_of(rule, self._inventory.pods[address])) != usual.ports:
                        yield (address, address), match(place, theirs)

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
        self._budget.spend(sum(len(match.ports) or 1 for match in matches))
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
        """Partitions within the budget: the work grows with the square of the items that overlap."""

        def counted(here: Collection[T]) -> str:
            self._budget.spend(len(here) * OVERLAP)
            return verdict_of(here)

        return partition(whole, items, counted)

    def _first(self, rules: Sequence[Rule], places: Iterable[int]) -> str:
        return self._verdict_of(decide(rules[place] for place in sorted(places)))

    def _by_rule(self, rule: Rule | None) -> str:
        if rule is None or rule.action == "Accept":
            return ALLOW
        blame = Blame(rule.policies, self._direction, rule.path)
        name = _name("deny", blame)
        self._counters[name] = blame
        self._chains[name] = (f'counter name "{name}" drop',)
        return f"goto {name}"

    def _chain(self, prefix: str, rules: list[str], otherwise: str) -> str:
        if not rules:
            return otherwise
        content = *rules, otherwise
        name = _name(prefix, content)
        if name not in self._chains:
            self._budget.spend(CHAIN)
        self._chains[name] = content
        return f"goto {name}"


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
