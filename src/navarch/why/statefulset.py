"""Explains a StatefulSet, whose pods wait for each other."""

from __future__ import annotations

from collections.abc import Iterator

from navarch.api.objects import is_ready, labels_of
from navarch.client.resources import SERVICES
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import workloads
from navarch.why.engine import Finding
from navarch.why.subject import Checks, Subject
from navarch.why.words import counted


def _creation(subject: Subject) -> Iterator[Finding]:
    if subject.status.get("replicas", 0) < subject.spec.get("replicas", 1):
        pods = workloads.owned(subject)
        if subject.spec.get("podManagementPolicy") == "Parallel" or all(map(is_ready, pods)):
            yield from workloads.refusals(subject, workloads.newest(pods))


def _kept_back(subject: Subject) -> int:
    """Returns how many pods the update strategy leaves as they are."""
    strategy, wanted = subject.spec.get("updateStrategy") or {}, subject.spec.get("replicas", 1)
    return wanted if strategy.get("type") == "OnDelete" else get(strategy, "rollingUpdate", "partition", default=0)


def _replicas(subject: Subject) -> Iterator[Finding]:
    status, wanted = subject.status, subject.spec.get("replicas", 1)
    old = status.get("replicas", 0) - status.get("updatedReplicas", 0)
    done = status.get("replicas", 0) == wanted and old <= _kept_back(subject)
    yield workloads.readiness(subject, status.get("readyReplicas", 0), wanted, done)
    if done and old > 0:
        yield Finding("ok", f"its updateStrategy leaves {counted(old, 'pod')} with an earlier template")


def _is_outdated(subject: Subject, pod: Obj) -> bool:
    return labels_of(pod).get("controller-revision-hash") != subject.status.get("updateRevision")


def _pods(subject: Subject) -> Iterator[Finding]:
    """Looks into the pods. Where they are managed in order, one that is not ready holds up a mended template."""
    pods = workloads.owned(subject)
    if not (found := subject.follow_pods(pods)):
        return
    in_order = subject.spec.get("podManagementPolicy") != "Parallel" and not _kept_back(subject)
    for pod in pods:
        holds_up = in_order and found.result == "failed" and _is_outdated(subject, pod) and not is_ready(pod)
        if holds_up and subject.follow_pods([pod]) == found:
            name = key_of(pod).name
            said = f"{subject} does not roll out its new template while pod {name}, of an earlier one, is not ready"
            yield Finding("failed", said, f"kubectl delete pod/{name} -n {subject.namespace}")
    yield found


def _service(subject: Subject) -> Iterator[Finding]:
    name = subject.spec.get("serviceName")
    if subject.asked and name and subject.facts.get(SERVICES, name, subject.namespace) is None:
        yield Finding("ok", f"there is no Service {name}, so its pods have no names in DNS")


CHECKS: Checks = {"creation": _creation, "replicas": _replicas, "pods": _pods, "service": _service}
