"""The verdict of a cluster's policies on one connection, with the policy and the rule that decide."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from navarch.machinery.types import Obj
from navarch.netpol.inventory import Inventory, dns_pod, node_of, numbers_of, pod_of, ports_of
from navarch.netpol.policies import Direction, Policy, Rule, Tier, parse


class Connection(NamedTuple):
    """A connection after a Service's address was translated. One to the nodes' own DNS keeps its cluster IP and port."""

    source: str
    destination: str
    protocol: str
    """TCP, UDP, SCTP, or another that has no ports."""
    port: int


class Verdict(NamedTuple):
    """The rules that decide at the source and at the destination; None where no policy has a say."""

    egress: Rule | None = None
    ingress: Rule | None = None

    @property
    def denial(self) -> tuple[Direction, Rule] | None:
        """The direction and the rule that drop the connection first."""
        if self.egress and self.egress.action == "Deny":
            return "egress", self.egress
        return ("ingress", self.ingress) if self.ingress and self.ingress.action == "Deny" else None

    @property
    def allowed(self) -> bool:
        return self.denial is None


def evaluate(
    connection: Connection,
    *,
    policies: Iterable[Obj],
    pods: Iterable[Obj],
    namespaces: Iterable[Obj],
    nodes: Sequence[Obj] = (),
    dns_ips: Sequence[str] = (),
) -> Verdict:
    """Judges a connection by policies of both kinds. Of the pods, those at its two ends are enough."""
    source, destination = numbers_of((connection.source, connection.destination))
    by_name = {node["metadata"]["name"]: node_of(node) for node in nodes}
    dns = dns_pod(dns_ips)
    inventory = Inventory(map(pod_of, pods), namespaces, by_name.values(), [dns])
    server = inventory.pods.get(destination)
    if source == destination or (server and server.node in by_name and source in by_name[server.node].addresses):
        return Verdict()
    parsed = [parse(policy) for policy in policies]

    def judge(direction: Direction, subject: int, peer: int) -> Rule | None:
        rules = rules_of([policy for policy in parsed if subject in inventory.select(policy.subject)], direction)
        return decide(rule for rule in rules if matches(rule, peer))

    def matches(rule: Rule, peer: int) -> bool:
        ports = (each for each in ports_of(rule, server) if each.protocol == connection.protocol)
        at_port = not rule.ports or any(each.first <= connection.port <= each.last for each in ports)
        return at_port and any(first <= peer <= last for first, last in inventory.peers_of(rule))

    ingress = None if server is dns else judge("ingress", destination, source)
    return Verdict(judge("egress", source, destination), ingress)


def rules_of(policies: Iterable[Policy], direction: Direction) -> list[Rule]:
    """Returns the rules of the policies that select one pod, by precedence. Equal priorities go by name."""
    ordered = sorted((p for p in policies if direction in p.rules), key=lambda p: (p.tier, p.priority, p.name))
    rules = [rule for policy in ordered for rule in policy.rules[direction]]
    if isolating := tuple(policy.name for policy in ordered if policy.tier is Tier.NETWORK_POLICY):
        rules = [rule for rule in rules if rule.tier is not Tier.BASELINE]
        rules.append(Rule(isolating, "", Tier.NETWORK_POLICY, "Deny"))
    return rules


def decide(matching: Iterable[Rule]) -> Rule | None:
    """Returns the rule that accepts or denies, of those that match a connection, given by precedence."""
    passed = None
    for rule in matching:
        if rule.action == "Pass":
            passed = rule.tier
        elif rule.tier is not passed:
            return rule
    return None
