"""Finds what all workloads have in common: their pods, and why the API server refuses to make them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from navarch.api.objects import controller_uid, is_active, uid_of
from navarch.client.interface import Resource
from navarch.client.resources import PODS
from navarch.machinery.patterns import compiled
from navarch.machinery.selectors import from_label_selector
from navarch.machinery.types import Obj
from navarch.why.engine import Finding, Unknown
from navarch.why.mending import remake
from navarch.why.subject import Subject, brief
from navarch.why.words import word

MOST_LISTED = 1000
REFUSALS = (
    (
        r"exceeded quota: ([^,]+), (requested: .*)",
        "quota {1} has no room ({2})",
        "kubectl describe resourcequota/{1} -n {namespace}",
    ),
    (
        r"failed quota: ([^:]+): must specify (.*)",
        "quota {1} wants each container to state {2}",
        "{edit}  # resources",
    ),
    (
        r'violates PodSecurity "([^"]+)": (.*)',
        "namespace {namespace} enforces PodSecurity {1}, which forbids {2}",
        "{edit}  # securityContext",
    ),
    (
        r'serviceaccount "([^"]+)" not found',
        "there is no service account {1}",
        "kubectl create serviceaccount {1} -n {namespace}",
    ),
    (
        r'admission webhook "([^"]+)" denied the request:? ?(.*)',
        "webhook {1} denies it: {2}",
        "{edit}",
    ),
    (
        r'failed calling webhook "([^"]+)": (.*)',
        "webhook {1} does not answer: {2}",
        "kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations",
    ),
    (
        r"ValidatingAdmissionPolicy '([^']+)'.* denied request: (.*)",
        "policy {1} denies it: {2}",
        "kubectl describe validatingadmissionpolicy/{1}",
    ),
    (
        r"((?:m..imum \S+ usage|\S+ max limit to request ratio) per (?:Container|Pod) is [^\]]*)",
        "a LimitRange forbids it: {1}",
        "kubectl describe limitrange -n {namespace}",
    ),
    (
        r"no PriorityClass with name (\S+) was found",
        "there is no PriorityClass {1}",
        "kubectl create priorityclass {1} --value=1000 --preemption-policy=Never",
    ),
    (r'RuntimeClass "([^"]+)" not found', "there is no RuntimeClass {1}", "kubectl get runtimeclasses"),
    (r"because it is being terminated", "namespace {namespace} is being deleted", "navarch why namespace/{namespace}"),
    (r" is invalid: (.*)", "the template is not valid: {1}", "{edit}"),
)
"""A pattern in the API server's refusal, what it means, and the remedy."""


def refused(owner: Subject, message: str, what: str = "its pods") -> Finding:
    """Explains the error with which the API server has refused what a controller wanted to make."""
    said, text = f"{owner} cannot make {what}", " ".join(message.split())
    edit = remake(owner.obj, "change the template") if owner.obj["kind"] == "Job" else ""
    known = {"namespace": owner.namespace, "edit": edit or owner.kubectl("edit")}
    for pattern, meaning, remedy in REFUSALS:
        if found := compiled(pattern).search(text):
            parts = [brief(part) for part in ("", *found.groups())]
            reason = f"{said}: {meaning.format(*parts, **known)}".removesuffix(": ")
            return Finding("failed", reason, remedy.format(*map(word, parts), **known))
    return Finding("failed", f"{said}: {brief(text)}", owner.kubectl("describe"))


def refusals(owner: Subject, since: str = "", what: str = "its pods") -> Iterator[Finding]:
    """Finds the last refusal among the events of a controller that has no condition for it."""
    for event in owner.warnings():
        if event.get("reason") == "FailedCreate" and (event.get("lastTimestamp") or since) >= since:
            yield refused(owner, event.get("message", ""), what)
            return


def newest(objects: Sequence[Obj]) -> str:
    """Returns when the last of some objects was made. A refusal from before that is over."""
    return max((each["metadata"]["creationTimestamp"] for each in objects), default="")


def selected(subject: Subject, resource: Resource = PODS) -> Sequence[Obj]:
    """Returns the objects that the subject's selector matches."""
    selector = str(from_label_selector(subject.spec.get("selector") or {}))
    return subject.facts.list(resource, subject.namespace, labelSelector=selector, limit=str(MOST_LISTED))


def owned(subject: Subject, resource: Resource = PODS, by: Obj | None = None) -> list[Obj]:
    """Returns the objects that the subject selects, and that it or another one controls."""
    return [each for each in selected(subject, resource) if controller_uid(each) == uid_of(by or subject.obj)]


def active_pods(subject: Subject, by: Obj | None = None) -> list[Obj]:
    return [pod for pod in owned(subject, PODS, by) if is_active(pod)]


def failing(subject: Subject, pods: Sequence[Obj]) -> Iterator[Finding]:
    """Yields the first cause among pods, if there is one."""
    if found := subject.follow_pods(pods):
        yield found


def failing_pods(subject: Subject) -> Iterator[Finding]:
    """Yields the first cause among the subject's own pods."""
    return failing(subject, active_pods(subject))


def _can_see_pods(subject: Subject) -> bool:
    try:
        selected(subject)
    except Unknown:
        return False
    return True


def readiness(subject: Subject, ready: int, wanted: int, done: bool = True) -> Finding:
    """Counts the pods of a workload. It is on its way until all are ready, and it is `done` with whatever else it does."""
    seen = subject.status.get("observedGeneration", 0) >= subject.obj["metadata"].get("generation", 0)
    if ready >= wanted and done and seen:
        return Finding("ok", f"{ready} of {wanted} pods are ready" if wanted else f"{subject} is scaled to 0")
    watch = ("get", "--watch") if subject.obj["kind"] == "ReplicaSet" else ("rollout status", "")
    said = f"{ready} of {wanted} pods are ready" if ready < wanted else "it is replacing or removing pods"
    if ready < wanted and not _can_see_pods(subject):
        said = f"{subject} is not ready, and what it waits for cannot be seen: {said}"
        return Finding("waiting", said, subject.kubectl("describe"))
    if not seen:
        said = "its controller has not seen its last change yet"
    return Finding("waiting", f"{subject} is on its way: {said}", subject.kubectl(*watch))
