"""Which pods bring nodes, and which keep a node from going."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from navarch.api import objects
from navarch.api.well_known import MIRROR
from navarch.machinery.types import Obj, key_of

PREFIX = "cluster-autoscaler.kubernetes.io/"
SAFE, SAFE_VOLUMES = f"{PREFIX}safe-to-evict", f"{PREFIX}safe-to-evict-local-volumes"
DISABLED = f"{PREFIX}scale-down-disabled"
CONTROL_PLANE = ("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")
EXPENDABLE_BELOW = -10
"""Pods of a lower priority bring no node, and need no other one."""


def is_expendable(pod: Obj) -> bool:
    return (pod["spec"].get("priority") or 0) < EXPENDABLE_BELOW


def wants_node(pod: Obj) -> bool:
    """Whether the scheduler has found no node for a pod, and is making room on none."""
    status = pod.get("status") or {}
    if pod["spec"].get("nodeName") or status.get("nominatedNodeName"):
        return False
    refused = (objects.condition_of(status, "PodScheduled") or {}).get("reason") == "Unschedulable"
    return refused and must_leave(pod) and not objects.is_deleting(pod) and not is_expendable(pod)


def must_leave(pod: Obj) -> bool:
    """Whether a pod is evicted before its node goes. Static pods and those of DaemonSets go with it."""
    own = MIRROR in objects.annotations_of(pod) or (objects.controller_of(pod) or {}).get("kind") == "DaemonSet"
    return not own and not objects.is_terminal(pod)


def why_it_stays(node: Obj, pods: Iterable[Obj], budgets: Sequence[Obj]) -> str:
    """Returns what forbids draining a node; "" where nothing does. What budgets allow right now is not looked at."""
    if any(each in objects.labels_of(node) for each in CONTROL_PLANE):
        return "it runs a control plane"
    if objects.annotations_of(node).get(DISABLED) == "true":
        return f"it has the annotation {DISABLED}"
    for pod in pods:
        if not objects.is_deleting(pod) and (why := _holds_on(pod, budgets)):
            return f"pod {key_of(pod)} {why}"
    return ""


def may_be_disrupted(pod: Obj, budgets: Sequence[Obj]) -> bool:
    return all((each.get("status") or {}).get("disruptionsAllowed", 0) > 0 for each in _budgets_of(pod, budgets))


def _holds_on(pod: Obj, budgets: Sequence[Obj]) -> str:
    annotations = objects.annotations_of(pod)
    if annotations.get(SAFE) == "false":
        return "is not safe to evict"
    if annotations.get(SAFE) == "true" or is_expendable(pod):
        return ""
    if not objects.controller_of(pod):
        return "has no controller"
    if key_of(pod).namespace == "kube-system" and not _budgets_of(pod, budgets):
        return "is of kube-system, and has no disruption budget"
    safe = annotations.get(SAFE_VOLUMES, "").split(",")
    local = any(_is_local(each) and each["name"] not in safe for each in pod["spec"].get("volumes") or ())
    return "keeps data on the node" if local else ""


def _is_local(volume: Obj) -> bool:
    return "hostPath" in volume or ("emptyDir" in volume and volume["emptyDir"].get("medium") != "Memory")


def _budgets_of(pod: Obj, budgets: Sequence[Obj]) -> list[Obj]:
    near = (each for each in budgets if key_of(each).namespace == key_of(pod).namespace)
    return [each for each in near if objects.selects(each["spec"].get("selector"), objects.labels_of(pod))]
