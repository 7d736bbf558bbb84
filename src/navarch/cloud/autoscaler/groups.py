"""A node group together with its nodes: which are there, which are on their way, and what a new one would be like."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from navarch.api import objects
from navarch.api.well_known import NOT_READY, TO_BE_DELETED
from navarch.cloud.nodes import UNINITIALIZED
from navarch.cloud.provider import NodeGroup
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

PROVISION_SECONDS = 900.0
"""A machine has so long to become a node that takes pods."""
CANDIDATE = "DeletionCandidateOfClusterAutoscaler"
_STARTING = (
    NOT_READY,
    UNINITIALIZED,
    "node.kubernetes.io/network-unavailable",
    "startup-taint.cluster-autoscaler.kubernetes.io/",
    "ignore-taint.cluster-autoscaler.kubernetes.io/",
)
_PASSING = (*_STARTING, TO_BE_DELETED, CANDIDATE, "node.kubernetes.io/", "node.cloudprovider.kubernetes.io/")
"""How the keys of taints begin that say something of one node, and nothing of its group."""


class Past(NamedTuple):
    """The remembered state of a group. Times are monotonic."""

    coming: int = 0
    coming_since: float = 0.0
    failures: int = 0
    resting_until: float = 0.0
    template: Obj | None = None
    sample: Obj | None = None
    """A real node of the group, from the time when the cloud gave that template."""


class Group(NamedTuple):
    cloud: NodeGroup
    nodes: Sequence[Obj]
    unregistered: Sequence[str]
    """Machines that have no Node."""
    past: Past
    """Brought up to date."""

    @property
    def name(self) -> str:
        return self.cloud.name

    @property
    def template(self) -> Obj | None:
        return self.past.sample or self.cloud.template

    @property
    def draining(self) -> list[Obj]:
        return [each for each in self.nodes if objects.has_taint(each, TO_BE_DELETED)]

    @property
    def spare(self) -> int:
        """How many more nodes it may lose."""
        return self.cloud.size - self.past.coming - len(self.draining) - self.cloud.least


def group_of(cloud: NodeGroup, by_machine: Mapping[str, Obj], past: Past, now: float, moment: float) -> Group:
    nodes = [by_machine[each] for each in cloud.machines if each in by_machine]
    there = [each for each in nodes if has_started(each) or now - objects.created_at(each) > PROVISION_SECONDS]
    coming = max(cloud.size - len(there), 0)
    sample = next(map(_as_template, filter(has_started, reversed(nodes))), None)
    past = past._replace(
        coming=coming,
        coming_since=moment if coming > past.coming else past.coming_since,
        failures=0 if past.coming and not coming and moment >= past.resting_until else past.failures,
        template=cloud.template,
        sample=sample or (past.sample if past.template == cloud.template else None),
    )
    return Group(cloud, nodes, [each for each in cloud.machines if each not in by_machine], past)


def taints_of(node: Obj) -> list[Obj]:
    return get(node, "spec", "taints", default=None) or []


def has_started(node: Obj) -> bool:
    return objects.is_ready(node) and not any(each["key"].startswith(_STARTING) for each in taints_of(node))


def _as_template(node: Obj) -> Obj:
    return {
        "metadata": {"labels": objects.labels_of(node)},
        "spec": {"taints": [each for each in taints_of(node) if not each["key"].startswith(_PASSING)]},
        "status": {"allocatable": node["status"].get("allocatable") or {}},
    }
