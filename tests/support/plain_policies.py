"""Random clusters with network policies, and a plain reading of the specifications that shares no code with netpol/."""

from __future__ import annotations

import random
from ipaddress import ip_address, ip_network

from tests.support.network_policies import NODES, cluster_policy, pod, policy

from navarch.api.objects import selects
from navarch.machinery.types import Obj

PLACES = [(1, 2), (1, 3), (2, 2), (3, 2)]
"""The node and the number of each pod."""
PROTOCOLS, PORTS = ("TCP", "UDP", "SCTP"), (80, 81, 82)
BLOCKS = {
    "0.0.0.0/0": ["10.244.1.0/24", "10.244.1.2/32", "10.200.0.0/16"],
    "10.244.0.0/22": ["10.244.1.3/32", "10.244.2.0/23"],
    "10.244.1.2/31": ["10.244.1.2/32"],
    "::/0": ["fd44::/48", "fd20::2/128"],
    "fd44:0:0:1::/64": ["fd44:0:0:1::2/128"],
}
FIELDS = {"ingress": "from", "egress": "to"}


class RandomCluster:
    def __init__(self, seed: int) -> None:
        self._random = random.Random(seed)
        self._pick = pick = self._random.choice
        self.namespaces = {name: {"metadata": {"name": name, "labels": {"app": pick("abc")}}} for name in "xy"}
        self.pods = [
            pod(pick("abc"), *at, pick("xy"), [{"name": "web", "protocol": pick(PROTOCOLS), "containerPort": port}])
            for at, port in zip(PLACES, self._random.choices(PORTS, k=len(PLACES)), strict=True)
        ]
        self.policies = [pick([self._policy, self._cluster_policy])(f"p{i}") for i in self._some(1, 7)]

    def _some(self, least: int, most: int) -> range:
        return range(self._random.randint(least, most))

    def _selector(self) -> Obj:
        other = {"key": "app", "operator": self._pick(["In", "NotIn"]), "values": [self._pick("abc")]}
        return self._pick([{}, {"matchLabels": {"app": self._pick("abc")}}, {"matchExpressions": [other]}])

    def _policy(self, name: str) -> Obj:
        pick = self._pick

        def peer() -> Obj:
            cidr, pods, spaces = (
                pick([*BLOCKS]),
                {"podSelector": self._selector()},
                {"namespaceSelector": self._selector()},
            )
            block = {"cidr": cidr, "except": [pick(BLOCKS[cidr]) for _ in self._some(0, 2)]}
            return pick([pods, spaces, pods | spaces, {"ipBlock": block}])

        def port() -> Obj:
            numbers = [
                {},
                {"port": "web"},
                {"port": pick(PORTS)},
                {"port": pick([1, 81]), "endPort": pick([81, 65535])},
            ]
            return {"protocol": pick(PROTOCOLS), **pick(numbers)}

        def rule(field: str) -> Obj:
            return {field: [peer() for _ in self._some(0, 2)], "ports": [port() for _ in self._some(0, 3)]}

        directions = pick([["ingress"], ["egress"], FIELDS])
        rules = {direction: [rule(FIELDS[direction]) for _ in self._some(0, 3)] for direction in directions}
        return policy(name, {"podSelector": self._selector()}, pick("xy"), **rules)

    def _cluster_policy(self, name: str) -> Obj:
        pick = self._pick

        def pods() -> Obj:
            both = {"namespaceSelector": self._selector(), "podSelector": self._selector()}
            return pick([{"namespaces": self._selector()}, {"pods": both}])

        def protocol() -> Obj:
            port = pick([{"number": pick(PORTS)}, {"range": {"start": 81, "end": 82}}])
            return pick([{"destinationNamedPort": "web"}, *({p.lower(): {"destinationPort": port}} for p in PROTOCOLS)])

        def rule(field: str) -> Obj:
            others = [{"nodes": self._selector()}, {"networks": [pick([*BLOCKS])]}] if field == "to" else []
            return {
                "action": pick(["Accept", "Deny", "Pass"]),
                field: [pick([pods(), *others]) for _ in self._some(1, 2)],
                "protocols": [protocol() for _ in self._some(0, 2)],
            }

        rules = {direction: [rule(field) for _ in self._some(0, 4)] for direction, field in FIELDS.items()}
        return cluster_policy(name, tier=pick(["Admin", "Baseline"]), priority=pick([1, 2]), subject=pods(), **rules)

    def allows(self, source: str, destination: str, protocol: str, port: int) -> bool:
        server = self._pod(destination)
        named = {"name": "web", "protocol": protocol, "containerPort": port}
        target = protocol, port, bool(server and named in server["spec"]["containers"][0]["ports"])
        return self._side("egress", source, destination, target) and self._side("ingress", destination, source, target)

    def _pod(self, address: str) -> Obj | None:
        return next((each for each in self.pods if {"ip": address} in each["status"]["podIPs"]), None)

    def _side(self, direction: str, own: str, other: str, target: tuple[str, int, bool]) -> bool:
        def matches(rule: Obj, home: str = "") -> bool:
            peers, ports = rule[FIELDS[direction]], rule.get("ports") or rule.get("protocols")
            at_port = not ports or any(_is_port(each, *target) for each in ports)
            return at_port and (not peers or any(self._is_peer(peer, other, home) for peer in peers))

        def tier(name: str) -> str:
            specs = [each["spec"] for each in self.policies if each["spec"].get("tier") == name]
            specs = sorted((spec for spec in specs if self._is_peer(spec["subject"], own)), key=lambda s: s["priority"])
            return next((rule["action"] for spec in specs for rule in spec[direction] if matches(rule)), "Pass")

        if (action := tier("Admin")) != "Pass":
            return action == "Accept"
        specs = [(each["spec"], each["metadata"].get("namespace")) for each in self.policies]
        if isolating := [(s, home) for s, home in specs if home and direction in s and self._is_peer(s, own, home)]:
            return any(matches(rule, home) for spec, home in isolating for rule in spec[direction])
        return tier("Baseline") != "Deny"

    def _is_peer(self, peer: Obj, address: str, home: str = "") -> bool:
        if "ipBlock" in peer:
            return _within(address, [peer["ipBlock"]["cidr"]]) and not _within(address, peer["ipBlock"]["except"])
        if "networks" in peer:
            return _within(address, peer["networks"])
        if "nodes" in peer:
            nodes = [node for node in NODES if selects(peer["nodes"], node["metadata"]["labels"])]
            return any(each["address"] == address for node in nodes for each in node["status"]["addresses"])
        if not (found := self._pod(address)):
            return False
        peer, meta = peer.get("pods", peer), found["metadata"]
        spaces = peer.get("namespaces", peer.get("namespaceSelector"))
        labels = self.namespaces[meta["namespace"]]["metadata"]["labels"]
        in_namespace = meta["namespace"] == home if spaces is None else selects(spaces, labels)
        return in_namespace and selects(peer.get("podSelector", {}), meta["labels"])


def _within(address: str, cidrs: list[str]) -> bool:
    return any(ip_address(address) in ip_network(cidr) for cidr in cidrs)


def _is_port(given: Obj, protocol: str, port: int, is_named: bool) -> bool:
    if "destinationNamedPort" in given:
        return is_named
    if given.get("protocol") == protocol:
        first = given.get("port", port)
        return is_named if first == "web" else first <= port <= given.get("endPort", first)
    if wanted := given.get(protocol.lower(), {}).get("destinationPort"):
        return (
            wanted["number"] == port
            if "number" in wanted
            else wanted["range"]["start"] <= port <= wanted["range"]["end"]
        )
    return False
