"""Tells what policies do on a node: dropped packets as a metric and as events, and what is not enforced as written."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping

from navarch.controlloop.event_recorder import Recorder
from navarch.machinery.metrics import Collected, Metrics
from navarch.machinery.types import Obj
from navarch.netpol.policies import Direction, PolicyName
from navarch.netpol.rules import Blame

MAX_EVENTS = 5
"""Of the NetworkPolicies that isolate a pod together, so many get an event about its drops."""


class Reports:
    def __init__(self, node_name: str, recorder: Recorder, object_of: Callable[[PolicyName], Obj | None]) -> None:
        self._node_name, self._recorder, self._object_of = node_name, recorder, object_of
        self._dropped = Counter[tuple[PolicyName, Direction]]()
        self._problems: set[tuple[PolicyName, str]] = set()
        self.metrics = Metrics()
        self.metrics.add(
            Collected(
                "navarch_network_policy_dropped_packets_total",
                "Packets that a policy denied, or that none of the NetworkPolicies of a pod allowed.",
                ("kind", "namespace", "name", "direction"),
                lambda: [((*policy, direction), count) for (policy, direction), count in self._dropped.items()],
                "counter",
            )
        )

    def dropped(self, drops: Mapping[Blame, int]) -> None:
        """Counts new drops, and forgets those of policies that are gone."""
        for (policies, direction, path), packets in drops.items():
            self._dropped.update({(policy, direction): packets for policy in policies})
            why = f"{path} denies them" if path else "no NetworkPolicy of the pod allows them"
            for policy in policies[:MAX_EVENTS]:
                self._emit(policy, "Normal", "PacketsDropped", f"{direction} packets were dropped: {why}")
        self._dropped = Counter({key: count for key, count in self._dropped.items() if self._object_of(key[0])})

    def problems(self, problems: set[tuple[PolicyName, str]]) -> None:
        """Takes all present problems, and warns of the new ones."""
        for policy, message in sorted(problems - self._problems):
            self._emit(policy, "Warning", "NotEnforced", message)
        self._problems = problems

    def _emit(self, policy: PolicyName, kind: str, reason: str, message: str) -> None:
        if obj := self._object_of(policy):
            self._recorder.emit(obj, kind, reason, f"On node {self._node_name}, {message}")
