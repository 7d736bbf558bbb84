"""Explains a node: whether its kubelet reports, what it is short of, and whether it takes pods."""

from __future__ import annotations

from collections.abc import Iterator

from navarch.api.objects import condition_of
from navarch.machinery.types import Obj, key_of
from navarch.why.engine import Finding
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import some

PRESSURES = {
    "MemoryPressure": ("memory", "kubectl top pods -A --sort-by=memory"),
    "DiskPressure": ("disk space", "df -h  # on the node; then free some space"),
    "PIDPressure": ("process ids", "ps -eLf  # on the node, to find who has so many"),
}
"""A condition -> what is short, and the remedy."""


def not_ready(node: Obj) -> Finding | None:
    """Says why a node is not ready. Its pods have the same cause."""
    name, ready = key_of(node).name, condition_of(node.get("status") or {}, "Ready")
    if ready is None:
        said = f"node {name} is on its way: its kubelet has not reported yet"
        return Finding("waiting", said, f"kubectl get node/{name} --watch")
    if ready["status"] == "Unknown":
        how = "has never reported" if ready.get("reason") == "NodeStatusNeverUpdated" else "has stopped reporting"
        said = f"node {name} {how}: its machine is off, cut off, or its kubelet does not run"
        return Finding("failed", said, f"navarch status  # on the machine of node {name}")
    if ready["status"] != "True":
        said = f"node {name} is not ready: {brief(ready.get('message') or ready.get('reason'))}".removesuffix(": ")
        return Finding("failed", said, f"kubectl describe node/{name}")
    return None


def _ready(node: Subject) -> Iterator[Finding]:
    yield not_ready(node.obj) or Finding("ok", f"node {node.name} is ready")


def _conditions(node: Subject) -> Iterator[Finding]:
    """Finds the conditions that are true: all but Ready and its like name a problem."""
    for condition in node.status.get("conditions") or ():
        kind, message = condition["type"], brief(condition.get("message") or condition.get("reason"))
        if condition["status"] != "True" or kind.endswith(("Ready", "Healthy", "IsVoter")):
            continue
        if kind in PRESSURES:
            short, remedy = PRESSURES[kind]
            yield Finding(
                "failed", f"node {node.name} is short of {short}, so it evicts pods and turns new ones away", remedy
            )
        else:
            what = "has no pod network" if kind == "NetworkUnavailable" else f"reports {kind}"
            yield Finding("failed", f"node {node.name} {what}: {message}".removesuffix(": "), node.kubectl("describe"))


def _scheduling(node: Subject) -> Iterator[Finding]:
    if node.spec.get("unschedulable"):
        yield Finding(
            "waiting", f"node {node.name} is cordoned, so it gets no new pods", f"kubectl uncordon {node.name}"
        )
    taints = [each for each in node.spec.get("taints") or () if each["effect"] != "PreferNoSchedule"]
    if own := [
        f"{each['key']}:{each['effect']}" for each in taints if not each["key"].startswith("node.kubernetes.io/")
    ]:
        yield Finding("ok", f"node {node.name} takes only pods that tolerate {some(own)}")


CHECKS: Checks = {"ready": _ready, "conditions": _conditions, "scheduling": _scheduling}
