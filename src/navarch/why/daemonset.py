"""Explains a DaemonSet: which nodes it leaves out, and how its pods are on the others."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from navarch.api.objects import labels_of
from navarch.client.resources import NODES
from navarch.controllers.daemonset.placement import fit_of
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import workloads
from navarch.why.engine import Finding
from navarch.why.subject import Checks, Subject
from navarch.why.words import label_list, some

ANY_TAINT = ({"operator": "Exists"},)


def _creation(subject: Subject) -> Iterator[Finding]:
    if subject.status.get("currentNumberScheduled", 0) < subject.status.get("desiredNumberScheduled", 0):
        yield from workloads.refusals(subject, workloads.newest(workloads.owned(subject)))


def _nodes(subject: Subject) -> Iterator[Finding]:
    if subject.status.get("desiredNumberScheduled") and not subject.asked:
        return
    fit, nodes = fit_of(subject.obj), subject.facts.list(NODES, limit=str(workloads.MOST_LISTED))
    matching = [node for node in nodes if fit._replace(tolerations=ANY_TAINT).on(node)[0]]
    tainted = [key_of(node).name for node in matching if not fit.on(node)[0]]
    labels = label_list(fit.selector)
    if subject.status.get("desiredNumberScheduled") or len(tainted) < len(matching):
        if tainted:
            yield Finding("ok", f"it does not tolerate the taints of {some(tainted)}")
    elif tainted:
        said = f"{subject} runs nowhere: it does not tolerate the taints of {some(tainted)}"
        yield Finding("failed", said, subject.kubectl("edit", " # tolerations"))
    elif nodes and (platform := _absent_platform(fit.selector, nodes)):
        yield Finding("ok", f"{subject} is for nodes with {platform}, and there are none")
    elif nodes and labels and fit.terms is None:
        remedy = f"kubectl label node NODE {labels.replace(',', ' ')}"
        yield Finding("waiting", f"{subject} runs nowhere: no node has the labels {labels}", remedy)
    else:
        why = "no node is one that its template asks for" if nodes else "there are no nodes"
        yield Finding("failed", f"{subject} runs nowhere: {why}", "kubectl get nodes --show-labels")


def _absent_platform(selector: Mapping[str, str], nodes: Sequence[Obj]) -> str:
    """Names a system that no node has. Charts bring a DaemonSet for Windows, whether the cluster has it or not."""
    for key in ("kubernetes.io/os", "kubernetes.io/arch"):
        if key in selector and all(labels_of(node).get(key) != selector[key] for node in nodes):
            return f"{key}={selector[key]}"
    return ""


def _replicas(subject: Subject) -> Iterator[Finding]:
    status, by_hand = subject.status, get(subject.spec, "updateStrategy", "type") == "OnDelete"
    if (wanted := status.get("desiredNumberScheduled", 0)) or not status.get("observedGeneration"):
        done = by_hand or status.get("updatedNumberScheduled", 0) >= wanted
        yield workloads.readiness(subject, status.get("numberReady", 0), wanted, done)


CHECKS: Checks = {"creation": _creation, "nodes": _nodes, "replicas": _replicas, "pods": workloads.failing_pods}
