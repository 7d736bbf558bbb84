"""The autoscaler's decisions that take minutes to come about, and what keeps a node."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from navarch.api.well_known import TO_BE_DELETED
from navarch.cloud.autoscaler.decision import Observed, decide
from navarch.cloud.autoscaler.groups import Past, group_of
from navarch.cloud.autoscaler.pods import DISABLED, SAFE, SAFE_VOLUMES, why_it_stays
from navarch.cloud.provider import NodeGroup
from navarch.controlloop.plan import Evict, RecordEvent, Run
from navarch.machinery.types import Obj

NOW = 10_000.0
DRAINED = [{"key": TO_BE_DELETED, "value": "9990", "effect": "NoSchedule"}]
SCRATCH = [{"name": "v", "emptyDir": {}}]


def node(taints: Any = (), **metadata: Any) -> Obj:
    return {
        "metadata": {"name": "n", "resourceVersion": "1", **metadata},
        "spec": {"providerID": "m1", "taints": list(taints)},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    }


def pod(volumes: Any = (), **metadata: Any) -> Obj:
    owner = [{"kind": "ReplicaSet", "controller": True}]
    return {
        "metadata": {"name": "p", "namespace": "a", "ownerReferences": owner, **metadata},
        "spec": {"volumes": volumes},
    }


@pytest.mark.parametrize(
    ("its_node", "its_pod", "why"),
    [
        (node(), pod(), ""),
        (node(annotations={DISABLED: "true"}), pod(), f"it has the annotation {DISABLED}"),
        (node(), pod(annotations={SAFE: "false"}), "pod a/p is not safe to evict"),
        (node(), pod(ownerReferences=[], annotations={SAFE: "true"}), ""),
        (node(), pod(namespace="kube-system"), "pod kube-system/p is of kube-system, and has no disruption budget"),
        (node(), pod(SCRATCH), "pod a/p keeps data on the node"),
        (node(), pod(SCRATCH, annotations={SAFE_VOLUMES: "u,v"}), ""),
    ],
)
def test_what_keeps_a_node(its_node: Obj, its_pod: Obj, why: str) -> None:
    assert why_it_stays(its_node, [its_pod], []) == why


def done(its_node: Obj, machines: int = 1, size: int = 1, least: int = 0, now: float = NOW, **more: Any) -> list[Any]:
    """What is done about a group that has waited for its missing nodes since the beginning of time."""
    cloud = NodeGroup(name="g", least=least, most=9, size=size, machines=[f"m{n + 1}" for n in range(machines)])
    group = group_of(cloud, {"m1": its_node}, Past(coming=size - 1), now, NOW)
    said: list[Any] = []
    for each in decide(replace(Observed(moment=NOW, age=0, groups=[group]), **more), now).actions:
        if isinstance(each, Run) and each.name not in ("remember", "rest"):
            said.append((each.name, *each.arguments))
        elif isinstance(each, RecordEvent | Evict):
            said.append(each.reason if isinstance(each, RecordEvent) else "evict")
    return said


def test_machines_that_never_become_nodes_are_given_up() -> None:
    assert done(node(), 2, 3) == ["ScaleUpTimedOut", ("resize", "g", 2), ("remove", "g", "m2")]
    assert done(node(), 2, 3, least=2) == ["ScaleUpTimedOut", ("resize", "g", 2)]
    assert done(node(), 2, 2, unnamed=True) == ["ScaleUpTimedOut"]


def test_a_new_pod_has_groups_looked_for_where_there_were_none() -> None:
    assert done(node(), groups=[], pending=[pod(uid="1")], age=5) == [("list_groups",)]
    assert done(node(), groups=[], pending=[pod(uid="1")]) == []


def test_groups_are_listed_seldom_unless_they_may_matter() -> None:
    assert done(node(), age=500) == []
    assert done(node(), age=600) == [("list_groups",)]
    assert done(node(), age=60, machines_changed=True) == [("list_groups",)]
    assert done(node(), age=60, unneeded=["n"]) == [("list_groups",)]


def test_a_drain_goes_on_from_its_taint_and_ends_one_way_or_the_other() -> None:
    assert done(node(DRAINED), pods={"n": [pod()]}) == ["evict"]
    assert done(node(DRAINED), now=9991) == []
    assert done(node(DRAINED)) == [("remove", "g", "m1"), "ScaleDown"]
    assert done(node(DRAINED), age=5) == [("list_groups",)]
    assert done(node(DRAINED), least=1) == ["ScaleDownFailed"]
    assert done(node(DRAINED), staying={"n": "pod a/p is not safe to evict"}) == ["ScaleDownFailed"]
    assert done(node(DRAINED), now=NOW + 1000, pods={"n": [pod()]}) == ["ScaleDownFailed"]
