"""The pods, namespaces and nodes of a cluster as policies see them, and the addresses that a peer stands for.

Addresses are numbers on one line: first those of IPv4, then those of IPv6.
"""

from __future__ import annotations

import socket
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple, TypeAlias

from navarch.api import objects
from navarch.machinery.names import Address, Network, parse_cidr, parse_ip
from navarch.machinery.types import Obj
from navarch.netpol.intervals import Interval, subtract
from navarch.netpol.policies import LAST_PORT, NAMESPACE_NAME, Block, Nodes, Peer, Pods, PortRange, Rule

IPV4: Interval = (0, 2**32 - 1)
IPV6: Interval = (2**32, 2**32 + 2**128 - 1)
DNS_PORT = 53
MAX_PORTS_OF_NAME = 8
"""Each container of a pod may use a name anew, and the namespaces that connect to it pay for that."""
NamedPorts: TypeAlias = tuple[tuple[str, str, int], ...]
"""Protocol, name and number, sorted."""


def numbers_of(addresses: Iterable[str]) -> tuple[int, ...]:
    """Returns the numbers of addresses, and leaves out what is no address."""
    return tuple(_number(address) for address in map(parse_ip, addresses) if address)


def text_of(number: int) -> str:
    if number < IPV6[0]:
        return socket.inet_ntop(socket.AF_INET, number.to_bytes(4))
    return socket.inet_ntop(socket.AF_INET6, (number - IPV6[0]).to_bytes(16))


def _number(address: Address) -> int:
    return int(address) + (IPV6[0] if address.version == 6 else 0)


def _interval(network: Network) -> Interval:
    return _number(network.network_address), _number(network.broadcast_address)


class Pod(NamedTuple):
    namespace: str
    labels: Mapping[str, str]
    addresses: tuple[int, ...]
    named_ports: NamedPorts
    node: str = ""
    claim: tuple[bool, str] = (True, "")
    """Of two pods that name one address, the greater claim holds it: not being deleted, then being younger."""


class Node(NamedTuple):
    labels: Mapping[str, str]
    addresses: tuple[int, ...]
    pod_ranges: tuple[Interval, ...]
    """What it gives to pods, but for two addresses at each end of a range, where the node and the API server are."""


def pod_of(obj: Obj) -> Pod:
    """Reads a pod. It has no address of its own on the host's network, and none any more once it has ended."""
    meta, spec = obj["metadata"], obj["spec"]
    sidecars = [each for each in spec.get("initContainers") or () if each.get("restartPolicy") == "Always"]
    ports = [port for container in (*spec["containers"], *sidecars) for port in container.get("ports") or ()]
    named = {(port.get("protocol", "TCP"), port["name"], port["containerPort"]) for port in ports if port.get("name")}
    return Pod(
        meta["namespace"],
        objects.labels_of(obj),
        () if spec.get("hostNetwork") else numbers_of(objects.pod_ips(obj)),
        tuple(sorted(named)),
        spec.get("nodeName", ""),
        (not objects.is_deleting(obj), meta.get("creationTimestamp") or ""),
    )


def node_of(obj: Obj) -> Node:
    ranges = map(_interval, filter(None, map(parse_cidr, obj.get("spec", {}).get("podCIDRs") or ())))
    return Node(
        objects.labels_of(obj),
        numbers_of(objects.node_addresses(obj)),
        tuple((first + 2, last - 2) for first, last in ranges if last - first > 3),
    )


def dns_pod(cluster_ips: Iterable[str]) -> Pod:
    """Returns the pod that policies expect cluster DNS to be. Here it is a part of the nodes."""
    ports = ("TCP", "dns-tcp", DNS_PORT), ("UDP", "dns", DNS_PORT)
    return Pod("kube-system", {"k8s-app": "kube-dns"}, numbers_of(cluster_ips), ports)


def ports_of(rule: Rule, destination: Pod | None) -> tuple[PortRange, ...]:
    """Returns a rule's ports as numbers. A name means what the destination says, or nothing."""
    named = destination.named_ports if destination else ()
    ports: list[PortRange] = []
    for port in rule.ports:
        if isinstance(port, PortRange):
            ports.append(port)
        else:
            first, end = bisect_left(named, (*port, 0)), bisect_right(named, (*port, LAST_PORT))
            found = named[first : min(end, first + MAX_PORTS_OF_NAME)]
            ports += [PortRange(protocol, number, number) for protocol, _, number in found]
    return tuple(ports)


class Inventory:
    """A snapshot of pods and nodes by address. `certain` are pods that hold their addresses whatever others claim."""

    def __init__(
        self, pods: Iterable[Pod], namespaces: Iterable[Obj], nodes: Iterable[Node], certain: Iterable[Pod] = ()
    ) -> None:
        ordered = *sorted(pods, key=lambda pod: pod.claim), *certain
        self.pods = {address: pod for pod in ordered for address in pod.addresses}
        self._naming = sorted(address for address, pod in self.pods.items() if pod.named_ports)
        self._nodes = list(nodes)
        labels = {each["metadata"]["name"]: objects.labels_of(each) for each in namespaces}
        names = {pod.namespace for pod in ordered}
        self._namespaces = {name: {**labels.get(name, {}), NAMESPACE_NAME: name} for name in names}
        self._by_label = defaultdict[tuple[str, str], list[int]](list)
        self._selected: dict[str, frozenset[int]] = {}
        self._intervals: dict[frozenset[int], list[Interval]] = {}
        for address, pod in self.pods.items():
            for label in {*pod.labels.items(), *self._namespaces[pod.namespace].items()}:
                self._by_label[label].append(address)

    def select(self, peer: Pods | Nodes) -> frozenset[int]:
        """Returns the addresses of the selected pods or nodes."""
        if isinstance(peer, Nodes):
            return frozenset(a for node in self._nodes if peer.selector.matches(node.labels) for a in node.addresses)
        if (key := str(peer)) not in self._selected:
            self._selected[key] = frozenset(
                address
                for address in self.candidates(peer)
                if peer.pods.matches((pod := self.pods[address]).labels)
                and peer.namespaces.matches(self._namespaces[pod.namespace])
            )
        return self._selected[key]

    def candidates(self, pods: Pods) -> Collection[int]:
        """Returns the addresses that `select` has to look at."""
        indexed = (self._by_label[label] for selector in pods for label in selector.exact().items())
        return min(indexed, key=len, default=self.pods)

    def naming_ports(self, interval: Interval) -> Sequence[int]:
        """Returns the addresses in an interval of the pods that have named ports."""
        return self._naming[bisect_left(self._naming, interval[0]) : bisect_right(self._naming, interval[1])]

    def peers_of(self, rule: Rule) -> list[Interval]:
        """Returns the addresses that a rule is about. One that denies pods also denies those that are not known yet."""
        if not rule.peers:
            return [IPV4, IPV6]
        found = [interval for peer in rule.peers for interval in self.intervals_of(peer)]
        if rule.denies_pods:
            found += self.unclaimed
        return subtract(found)

    @cached_property
    def unclaimed(self) -> frozenset[Interval]:
        """The addresses that nodes may give to new pods."""
        ranges = (each for node in self._nodes for each in node.pod_ranges)
        return frozenset(subtract(ranges, ((a, a) for a in self.pods)))

    @cached_property
    def named_ports(self) -> frozenset[tuple[int, NamedPorts]]:
        return frozenset((address, pod.named_ports) for address, pod in self.pods.items() if pod.named_ports)

    def intervals_of(self, peer: Peer) -> Sequence[Interval]:
        if isinstance(peer, Block):
            whole = [_interval(peer.network)]
            return subtract(whole, map(_interval, peer.exceptions)) if peer.exceptions else whole
        if (addresses := self.select(peer)) not in self._intervals:
            self._intervals[addresses] = subtract((a, a) for a in addresses)
        return self._intervals[addresses]
