"""Gives each node a /24 or a /64 of each of the cluster's pod ranges. Source: upstream's nodeipam range allocator."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache

from navarch.api import objects
from navarch.client.resources import NODES
from navarch.controlloop.plan import Caches, Patch, Plan, RecordEvent, Watch
from navarch.machinery.types import Key, Obj, key_of

MASKS = {4: 24, 6: 64}
EVERYTHING = Key("", "nodes")
"""One key for all nodes: allocations see one another."""


@dataclass(frozen=True, slots=True)
class Observed:
    nodes: Sequence[Obj]


class NodeIpamController:
    name = "node-ipam-controller"
    event_source = "cidrAllocator"

    def __init__(self, pod_cidrs: Sequence[str]) -> None:
        self._ranges = [ipaddress.ip_network(cidr) for cidr in pod_cidrs]
        self.watches = (Watch(NODES, _keys),)

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        return Observed(list(caches[NODES].list()))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        used = {cidr for node in observed.nodes for cidr in cidrs_of(node)}
        free = zip(*(_free(whole, used) for whole in self._ranges), strict=False)
        plan = Plan()
        waiting = [node for node in observed.nodes if not cidrs_of(node) and not objects.is_deleting(node)]
        for node in sorted(waiting, key=lambda n: (objects.created_at(n), n["metadata"]["name"])):
            name = node["metadata"]["name"]
            cidrs = list(next(free, ()))
            if not cidrs:
                message = f"Node {name} status is now: CIDRNotAvailable"
                plan.actions.append(RecordEvent(node, "Normal", "CIDRNotAvailable", message))
                plan.reasons.append(f"no range is left for node {name}")
                plan.requeue_after = 60.0
                continue
            change = {"metadata": {"uid": objects.uid_of(node)}, "spec": {"podCIDR": cidrs[0], "podCIDRs": cidrs}}
            plan.actions.append(Patch(NODES, key_of(node), change, "strategic"))
            plan.reasons.append(f"node {name} gets {' and '.join(cidrs)}")
        return plan


def _free(whole: ipaddress.IPv4Network | ipaddress.IPv6Network, used: set[str]) -> Iterator[str]:
    """Yields free ranges in order: what is used is passed by in one step, however much it is."""
    prefix = max(MASKS[whole.version], whole.prefixlen)
    size = 1 << (whole.max_prefixlen - prefix)
    _, start, end = _span(str(whole))
    taken = sorted((first, last) for version, first, last in map(_span, used) if version == whole.version)
    for first, last in [*taken, (end + 1, end + 1)]:
        for free in range(start, min(first, end + 1) - size + 1, size):
            yield f"{type(whole.network_address)(free)}/{prefix}"
        start = max(start, (last // size + 1) * size)


@lru_cache(maxsize=1 << 14)
def _span(cidr: str) -> tuple[int, int, int]:
    """Returns a range's IP version, and its first and last address."""
    network = ipaddress.ip_network(cidr, strict=False)
    return network.version, int(network.network_address), int(network.broadcast_address)


def cidrs_of(node: Obj) -> list[str]:
    spec = node.get("spec") or {}
    return list(spec.get("podCIDRs") or ()) or ([spec["podCIDR"]] if spec.get("podCIDR") else [])


def _keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return (EVERYTHING,) if new is None or not cidrs_of(new) else ()
