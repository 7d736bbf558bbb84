"""Reads NetworkPolicies and ClusterNetworkPolicies into one form. What cannot be understood fails closed."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import IntEnum
from functools import cached_property
from typing import Literal, NamedTuple, TypeAlias

from navarch.machinery.names import Network, loose_ip, parse_cidr
from navarch.machinery.selectors import EVERYTHING, LabelSelector, Requirement, from_label_selector
from navarch.machinery.types import Obj

Direction: TypeAlias = Literal["egress", "ingress"]
Action: TypeAlias = Literal["Accept", "Deny", "Pass"]
PEERS_FIELD: Mapping[Direction, str] = {"egress": "to", "ingress": "from"}
PROTOCOLS = ("TCP", "UDP", "SCTP")
LAST_PORT = 65535
NAMESPACE_NAME = "kubernetes.io/metadata.name"
MALFORMED = (ValueError, LookupError, TypeError, AttributeError)
"""What reading may raise: whoever replaces the CustomResourceDefinition can let anything in."""


class Tier(IntEnum):
    ADMIN = 0
    NETWORK_POLICY = 1
    BASELINE = 2


class PolicyName(NamedTuple):
    kind: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}" if self.namespace else f"{self.kind} {self.name}"


class Pods(NamedTuple):
    namespaces: LabelSelector
    pods: LabelSelector

    def __str__(self) -> str:
        return f"{self.namespaces};{self.pods}"


class Nodes(NamedTuple):
    selector: LabelSelector


class Block(NamedTuple):
    network: Network
    exceptions: tuple[Network, ...] = ()


Peer: TypeAlias = Pods | Nodes | Block


class PortRange(NamedTuple):
    protocol: str
    first: int
    last: int


class NamedPort(NamedTuple):
    protocol: str
    name: str


@dataclass(frozen=True, slots=True, eq=False)
class Rule:
    """An action on the connections with some peers at some ports. No peers means all, and so do no ports."""

    policies: tuple[PolicyName, ...]
    """Whose rule it is. Only the isolation of a pod has several: all NetworkPolicies that select the pod."""
    path: str
    """Such as `spec.ingress[0]`; "" for isolation, which is written nowhere."""
    tier: Tier
    action: Action
    peers: tuple[Peer, ...] = ()
    ports: tuple[PortRange | NamedPort, ...] = ()

    @property
    def size(self) -> int:
        exceptions = sum(len(peer.exceptions) for peer in self.peers if isinstance(peer, Block))
        return 1 + len(self.peers) + exceptions + len(self.ports)

    @property
    def names_ports(self) -> bool:
        return any(isinstance(port, NamedPort) for port in self.ports)

    @property
    def denies_pods(self) -> bool:
        return self.action == "Deny" and any(isinstance(peer, Pods) for peer in self.peers)


class Summary(NamedTuple):
    """How large some rules are, and what they need to know of the cluster."""

    size: int
    selectors: tuple[Pods | Nodes, ...]
    names_ports: bool
    denies_pods: bool


@dataclass(frozen=True, eq=False)
class Policy:
    name: PolicyName
    tier: Tier = Tier.NETWORK_POLICY
    priority: int = 0
    subject: Pods = Pods(EVERYTHING, EVERYTHING)  # noqa: RUF009
    rules: dict[Direction, list[Rule]] = field(default_factory=dict[Direction, list[Rule]])
    """For each direction that it applies to."""
    problems: list[str] = field(default_factory=list[str])
    """What was not understood, and what is done instead."""

    @cached_property
    def summaries(self) -> Mapping[Direction, Summary]:
        return {
            direction: Summary(
                sum(rule.size for rule in rules),
                tuple(peer for rule in rules for peer in rule.peers if not isinstance(peer, Block)),
                any(rule.names_ports for rule in rules),
                any(rule.denies_pods for rule in rules),
            )
            for direction, rules in self.rules.items()
        }


def name_of(obj: Obj) -> PolicyName:
    namespace = obj["metadata"].get("namespace", "")
    return PolicyName("NetworkPolicy" if namespace else "ClusterNetworkPolicy", namespace, obj["metadata"]["name"])


def parse(obj: Obj) -> Policy:
    """Reads a policy of either kind, as the API serves it."""
    name = name_of(obj)
    try:
        return (_network_policy if name.namespace else _cluster_policy)(name, obj["spec"])
    except MALFORMED as error:
        return Policy(name, problems=[f"spec: {error}; the policy selects no pod until that is corrected"])


def _network_policy(name: PolicyName, spec: Obj) -> Policy:
    home = LabelSelector([Requirement(NAMESPACE_NAME, "=", (name.namespace,))])
    policy = Policy(name, subject=Pods(home, from_label_selector(spec.get("podSelector") or {})))
    for direction, peers_field in PEERS_FIELD.items():
        if direction.title() in spec["policyTypes"]:
            rules = policy.rules[direction] = []
            given: Sequence[Obj] = spec.get(direction) or []
            for index, rule in enumerate(given):
                peers = tuple(_peer(peer, home) for peer in rule.get(peers_field) or ())
                ports = tuple(map(_port, rule.get("ports") or ()))
                rules.append(Rule((name,), f"spec.{direction}[{index}]", policy.tier, "Accept", peers, ports))
    return policy


def _peer(peer: Obj, home: LabelSelector) -> Peer:
    if block := peer.get("ipBlock"):
        return Block(_network(block["cidr"]), tuple(map(_network, block.get("except") or ())))
    namespaces = home if peer.get("namespaceSelector") is None else from_label_selector(peer["namespaceSelector"])
    return Pods(namespaces, from_label_selector(peer.get("podSelector") or {}))


def _port(port: Obj) -> PortRange | NamedPort:
    protocol, number = port.get("protocol", "TCP"), port.get("port")
    if isinstance(number, str):
        return NamedPort(protocol, number)
    return PortRange(protocol, number or 0, port.get("endPort") or number or LAST_PORT)


def _network(text: str) -> Network:
    if (network := parse_cidr(loose_ip(text))) is None:
        raise ValueError(f"{text!r} is no CIDR")
    return network


def _cluster_policy(name: PolicyName, spec: Obj) -> Policy:
    tier = {"Admin": Tier.ADMIN, "Baseline": Tier.BASELINE}[spec["tier"]]
    policy = Policy(name, tier, int(spec["priority"]), _cluster_pods(spec["subject"]))
    for direction, peers_field in PEERS_FIELD.items():
        for index, rule in enumerate(spec.get(direction) or ()):
            rules, path = policy.rules.setdefault(direction, []), f"spec.{direction}[{index}]"
            action: Action = rule["action"] if rule["action"] in ("Accept", "Pass") else "Deny"
            try:
                peers = tuple(_cluster_peers(rule[peers_field]))
                ports = tuple(_cluster_ports(rule.get("protocols") or ()))
                if not peers:
                    raise ValueError("it names no peer")
                rules.append(Rule((name,), path, tier, action, peers, ports))
            except MALFORMED as error:
                instead = "accepts nothing" if action == "Accept" else "denies everything"
                policy.problems.append(f"{path}: {error}; the rule {instead} until that is corrected")
                if action != "Accept":
                    rules.append(Rule((name,), path, tier, "Deny"))
    return policy


def _cluster_pods(choice: Obj) -> Pods:
    if "namespaces" in choice:
        return Pods(from_label_selector(choice["namespaces"]), EVERYTHING)
    if "pods" in choice:
        namespaces, pods = choice["pods"].get("namespaceSelector"), choice["pods"].get("podSelector")
        return Pods(from_label_selector(namespaces or {}), from_label_selector(pods or {}))
    raise ValueError(f"selecting by {', '.join(choice) or 'nothing'} is not supported")


def _cluster_peers(peers: Sequence[Obj]) -> Iterator[Peer]:
    for peer in peers:
        if "networks" in peer:
            yield from (Block(_network(text)) for text in peer["networks"])
        elif "nodes" in peer:
            yield Nodes(from_label_selector(peer["nodes"]))
        else:
            yield _cluster_pods(peer)


def _cluster_ports(protocols: Sequence[Obj]) -> Iterator[PortRange | NamedPort]:
    for each in protocols:
        ((key, value),) = each.items()
        if key == "destinationNamedPort":
            yield from (NamedPort(protocol, str(value)) for protocol in PROTOCOLS)
            continue
        port: Obj = value.get("destinationPort") or {"range": {"start": 0, "end": LAST_PORT}}
        first, last = (port["range"]["start"], port["range"]["end"]) if "range" in port else (port["number"],) * 2
        if key.upper() not in PROTOCOLS or not 0 <= first <= last <= LAST_PORT:
            raise ValueError(f"{key} at ports {first} to {last} is not supported")
        yield PortRange(key.upper(), int(first), int(last))
