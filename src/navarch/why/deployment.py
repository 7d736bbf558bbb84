"""Explains a Deployment by the pods of its newest ReplicaSet, and by how its rollout goes."""

from __future__ import annotations

from collections.abc import Iterator

from navarch.api.objects import condition_of, is_deleting
from navarch.client.resources import REPLICA_SETS
from navarch.controllers.deployment.revisions import find_new
from navarch.why import replicaset, workloads
from navarch.why.engine import Finding
from navarch.why.subject import Checks, Subject
from navarch.why.words import counted


def _creation(subject: Subject) -> Iterator[Finding]:
    progress = condition_of(subject.status, "Progressing") or {}
    if progress.get("reason") == "ReplicaSetCreateError":
        yield workloads.refused(subject, progress.get("message", ""), "its ReplicaSet")
    yield from replicaset.creation(subject)


def _paused(subject: Subject) -> Iterator[Finding]:
    if not subject.spec.get("paused"):
        return
    if subject.status.get("updatedReplicas", 0) < subject.spec.get("replicas", 1):
        said = f"{subject} is paused, so its template is not rolled out"
        yield Finding("waiting", said, subject.kubectl("rollout resume"))
    else:
        yield Finding("ok", f"{subject} is paused: a change of its template would wait")


def _replicas(subject: Subject) -> Iterator[Finding]:
    status, wanted = subject.status, subject.spec.get("replicas", 1)
    done = status.get("updatedReplicas", 0) == status.get("replicas", 0) == status.get("availableReplicas", 0) == wanted
    ready = status.get("readyReplicas", 0)
    if ready == status.get("updatedReplicas") == status.get("replicas") == wanted > status.get("availableReplicas", 0):
        said = f"{subject} is on its way: its pods must stay ready for {subject.spec.get('minReadySeconds', 0)} s"
        yield Finding("waiting", said, subject.kubectl("rollout status"))
    else:
        yield workloads.readiness(subject, ready, wanted, done)


def _pods(subject: Subject) -> Iterator[Finding]:
    """Looks into the newest ReplicaSet's pods. Older ones matter only where there is no new one."""
    sets = workloads.owned(subject, REPLICA_SETS)
    new = find_new(subject.obj, sets)
    yield from workloads.failing(
        subject, [pod for each in ([new] if new else sets) for pod in workloads.active_pods(subject, each)]
    )
    if new is None and not subject.spec.get("paused"):  # `Recreate` waits until all old pods are gone
        going = [pod for each in sets for pod in workloads.owned(subject, by=each) if is_deleting(pod)]
        yield from workloads.failing(subject, going)


def _rollout(subject: Subject) -> Iterator[Finding]:
    progress = condition_of(subject.status, "Progressing") or {}
    old = subject.status.get("replicas", 0) - subject.status.get("updatedReplicas", 0)
    current = subject.status.get("observedGeneration") == subject.obj["metadata"].get("generation")
    undo = subject.kubectl("rollout undo")
    if progress.get("reason") == "ProgressDeadlineExceeded" and current:
        seconds = subject.spec.get("progressDeadlineSeconds")
        said = f"the rollout of {subject} is stuck: it has made no progress for {seconds} s"
        yield Finding("failed", said, undo if old > 0 else subject.kubectl("describe"))
    elif old > 0 and not subject.spec.get("paused"):
        said = f"{subject} still has {counted(old, 'pod')} of an earlier template"
        yield Finding("ok", said, details=[f"to go back to that: {undo}"])


CHECKS: Checks = {"creation": _creation, "paused": _paused, "replicas": _replicas, "pods": _pods, "rollout": _rollout}
