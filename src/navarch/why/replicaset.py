"""Explains a ReplicaSet: whether it can make its pods, and how they are."""

from __future__ import annotations

from collections.abc import Iterator

from navarch.api.objects import condition_of
from navarch.why import workloads
from navarch.why.engine import Finding
from navarch.why.subject import Checks, Subject


def creation(subject: Subject) -> Iterator[Finding]:
    """Reads the condition ReplicaFailure, which a Deployment takes over from its ReplicaSet."""
    failure = condition_of(subject.status, "ReplicaFailure") or {}
    if failure.get("status") == "True" and failure.get("reason") == "FailedCreate":
        yield workloads.refused(subject, failure.get("message", ""))


def _replicas(subject: Subject) -> Iterator[Finding]:
    yield workloads.readiness(subject, subject.status.get("readyReplicas", 0), subject.spec.get("replicas", 1))


CHECKS: Checks = {"creation": creation, "replicas": _replicas, "pods": workloads.failing_pods}
