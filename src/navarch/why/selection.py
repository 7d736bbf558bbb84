"""Finds out why a Service's selector matches no pod."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress

from navarch.api.objects import is_active, is_terminal, labels_of, matches_labels
from navarch.api.podspec.resources import is_sidecar
from navarch.client.interface import Resource
from navarch.client.resources import DAEMON_SETS, DEPLOYMENTS, PODS, SERVICES, STATEFUL_SETS
from navarch.controllers.endpoints.backends import target_port
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why.engine import Finding, Unknown
from navarch.why.mending import via
from navarch.why.operators import well_owner
from navarch.why.subject import Subject
from navarch.why.words import label_list, nearest

MOST_PODS = 500
"""The labels of so many pods are compared with a selector."""
LIKELY = 0.6
"""Labels with a lower score are not offered."""
UNLIKE = 0.25
"""The score of a label with quite another value."""


def declared_ports(pod: Obj) -> list[Obj]:
    sidecars = filter(is_sidecar, pod["spec"].get("initContainers") or ())
    return [port for each in (*pod["spec"]["containers"], *sidecars) for port in each.get("ports") or ()]


def idle(subject: Subject) -> Finding | None:
    """Says so where a Service that has no pods is meant to have none."""
    with suppress(Unknown):
        makers = [each for _, each in _makers(subject)]
        if any(each["spec"].get("replicas") != 0 for each in makers):
            return None
        if makers:
            kind, name = makers[0]["kind"], key_of(makers[0]).name
            remedy = f"kubectl scale {kind.lower()}/{name} -n {subject.namespace} --replicas=1"
            return Finding("waiting", f"{subject} has no pods, because {kind} {name} is scaled to 0", remedy)
    if owner := well_owner(subject):
        return Finding("ok", f"{subject} has no pods: {owner}, which has made it and is well, gives it none")
    return None


def why_no_pod(subject: Subject, selected: Iterable[Obj]) -> Finding:
    """Explains a Service without active pods. `selected` are the pods that match, all of which have ended or are being deleted."""
    selector, namespace = subject.spec["selector"], subject.namespace
    wanted = label_list(selector)
    with suppress(Unknown):
        if found := _workload(subject):
            return found
    if pod := next(iter(selected), None):
        state = "have ended" if is_terminal(pod) else "are being deleted"
        return Finding("failed", f"all pods of {subject} {state}", f"kubectl get pods -n {namespace} -l {wanted}")
    lacks = f"{subject} selects {wanted}, which no pod has"
    pods = [each for each in subject.facts.list(PODS, namespace, limit=str(MOST_PODS)) if is_active(each)]
    guesses = [(*_guess(subject, each), key_of(each).name) for each in _unclaimed(subject, pods)]
    score, labels, name = max(guesses, key=lambda each: each[0], default=(0.0, "", ""))
    if score >= LIKELY:
        return Finding("failed", f"{lacks}: pod {name} has {labels}", subject.kubectl("set selector", labels))
    with suppress(Unknown):
        for pod in subject.facts.list(PODS, labelSelector=wanted, limit="1"):
            other = key_of(pod).namespace
            reason = f"{subject} selects only in namespace {namespace}, and the pods with {wanted} are in {other}"
            return Finding("failed", reason, f"make the Service in namespace {other}, or the pods in {namespace}")
    if not pods:
        return Finding("failed", f"{lacks}: namespace {namespace} has no pods", f"start pods with the labels {wanted}")
    return Finding("failed", lacks, f"kubectl get pods -n {namespace} --show-labels")


def templates(subject: Subject) -> Iterator[tuple[Resource, Obj, Mapping[str, str]]]:
    """Yields the workloads of the subject's namespace, each with the labels of its pods."""
    for resource in (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS):
        for each in subject.facts.list(resource, subject.namespace):
            yield resource, each, get(each, "spec", "template", "metadata", "labels", default={})


def _makers(subject: Subject) -> Iterator[tuple[Resource, Obj]]:
    selector = subject.spec["selector"]
    return ((resource, each) for resource, each, labels in templates(subject) if matches_labels(selector, labels))


def _workload(subject: Subject) -> Finding | None:
    """Finds the workload that should make the pods, and why it does not."""
    for resource, each in _makers(subject):
        if found := subject.follow(resource, each):
            return via(found, f"{subject} selects the pods of {each['kind']} {key_of(each).name}, and there are none")
    return None


def _unclaimed(subject: Subject, pods: list[Obj]) -> list[Obj]:
    """Leaves out the other parts of the same application: they share some labels, and have Services of their own.

    A Service that selects its own name has no typo there, so a like name with a Service of its own is another part too."""
    selector, others = subject.spec["selector"], list[Obj]()
    with suppress(Unknown):
        others = [each["spec"].get("selector") or {} for each in subject.facts.list(SERVICES, subject.namespace)]

    def is_sibling(labels: Mapping[str, str]) -> bool:
        scores = {pair[0] for key, value in selector.items() if (pair := _counterpart(key, value, labels))}
        is_other = {1.0, UNLIKE} <= scores or (
            subject.name in selector.values() and subject.name not in labels.values()
        )
        return is_other and any(other and matches_labels(other, labels) for other in others)

    return [pod for pod in pods if not is_sibling(labels_of(pod))]


def _guess(subject: Subject, pod: Obj) -> tuple[float, str]:
    """Returns how likely it is that the Service was meant for a pod, and the selector that would match it."""
    labels, selector = labels_of(pod), subject.spec["selector"]
    pairs = [pair for key, value in selector.items() if (pair := _counterpart(key, value, labels))]
    if not pairs or len(selector) - sum(weight > UNLIKE for weight, _ in pairs) > 1:
        return 0.0, ""
    declared = {each["containerPort"] for each in declared_ports(pod)}
    serves = any(target_port(pod, port) in declared for port in subject.spec.get("ports") or ())
    named = any(labels[key] == subject.name for _, key in pairs)
    score = sum(weight for weight, _ in pairs) + 0.4 * (serves + named)
    return score, label_list({key: labels[key] for _, key in pairs})


def _counterpart(key: str, value: str, labels: Mapping[str, str]) -> tuple[float, str] | None:
    """Returns how near a pod's labels come to one of the selector's, and the key of the nearest."""
    if labels.get(key) == value:
        return 1.0, key
    if key in labels and nearest(value.lower(), [labels[key].lower()]):
        return 0.8, key
    if other := next((each for each in labels if value and labels[each] == value), ""):
        return 0.7, other
    return (UNLIKE, key) if key in labels else None
