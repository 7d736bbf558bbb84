"""Explains an object of any kind by what all kinds have: deletion, conditions, and warning events."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from navarch.api.objects import time_of
from navarch.machinery.tables import age
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.why.engine import Finding
from navarch.why.subject import Checks, Subject, brief, last_seen

GOOD = ("Ready", "Available", "Healthy", "Established", "Accepted", "Programmed", "Synced", "Succeeded", "ResolvedRefs")
"""The ends of the types of conditions that should be true."""
BAD = ("Failed", "Failure", "Degraded", "Stalled", "Error", "Denied", "Unavailable", "NotReady", "Pressure")
"""The ends of the types of conditions that should be false."""
UNDER_WAY = ("Pending", "Progressing", "InProgress", "Reconciling", "Creating", "Provisioning", "Initializing")
"""Reasons and phases by which controllers say that they are at work."""
COLLECTORS = ("foregroundDeletion", "orphan")
PATIENCE_SECONDS = 30
"""A deletion that is overdue by more than this is stuck."""
RECENT_SECONDS = 600
"""An older warning says nothing of how an object is now."""


def deletion(subject: Subject) -> Iterator[Finding]:
    """Finds what an object that was deleted waits for."""
    metadata = subject.obj["metadata"]
    if not (since := metadata.get("deletionTimestamp")):
        return
    finalizers: list[str] = metadata.get("finalizers") or []
    others = [name for name in finalizers if name not in COLLECTORS]
    if not others:
        after = ", after the objects that it owns" if "foregroundDeletion" in finalizers else ""
        yield Finding("waiting", f"{subject} is being deleted{after}", subject.kubectl("wait", "--for=delete"))
    elif subject.now - time_of(since) <= PATIENCE_SECONDS:
        reason = f"{subject} is being deleted, and waits for its finalizer {others[0]}"
        yield Finding("waiting", reason, subject.kubectl("wait", "--for=delete"))
    else:
        reason = f"{subject} was deleted, but stays until a controller removes its finalizer {others[0]}"
        patch = f'[{{"op":"remove","path":"/metadata/finalizers/{finalizers.index(others[0])}"}}]'
        details = ["remove it by hand only if that controller is gone for good: what it would clean up stays behind"]
        yield Finding("failed", reason, subject.kubectl("patch", f"--type=json -p '{patch}'"), details)


def conditions(subject: Subject) -> Iterator[Finding]:
    """Judges conditions by the conventions for their names. A custom resource may have anything in their place."""
    listed: Any = get(subject.obj, "status", "conditions")
    known: list[Obj] = [each for each in listed if isinstance(each, dict)] if isinstance(listed, list) else []
    # `Ready` sums up the others, which say more.
    for condition in sorted(known, key=lambda each: each.get("type") == "Ready"):
        kind, status = str(condition.get("type")), str(condition.get("status"))
        because = "".join(f": {brief(condition[key])}" for key in ("reason", "message") if condition.get(key))
        if kind.endswith(BAD):
            if status == "True":
                yield Finding("failed", f"{subject} reports {kind}{because}", subject.kubectl("describe"))
        elif kind.endswith(GOOD):
            if status == "True":
                yield Finding("ok", f"{subject} is {kind}")
            elif status == "Unknown" or condition.get("reason") in UNDER_WAY:
                yield Finding("waiting", f"{subject} is not {kind} yet{because}", subject.kubectl("get", "--watch"))
            else:
                yield Finding("failed", f"{subject} is not {kind}{because}", subject.kubectl("describe"))


def _phase(subject: Subject) -> Iterator[Finding]:
    phase, message = (get(subject.obj, "status", key) for key in ("phase", "message"))
    reason = f"{subject} is in phase {brief(phase)}" + (f": {brief(message)}" if message else "")
    if phase in ("Failed", "Error"):
        yield Finding("failed", reason, subject.kubectl("describe"))
    elif phase in UNDER_WAY:
        yield Finding("waiting", reason, subject.kubectl("get", "--watch"))


def _generation(subject: Subject) -> Iterator[Finding]:
    seen = get(subject.obj, "status", "observedGeneration")
    if isinstance(seen, int) and seen < subject.obj["metadata"].get("generation", 0):
        reason = f"{subject} was changed, and its controller has not caught up yet"
        yield Finding("waiting", reason, subject.kubectl("get", "--watch"))


def events(subject: Subject) -> Iterator[Finding]:
    """Finds the last warning, if it is recent. It is no failure where the object's conditions say that it is well."""
    recent = [each for each in subject.warnings() if subject.now - time_of(last_seen(each)) <= RECENT_SECONDS]
    if not recent:
        return
    reason = f"{subject} has a warning: {brief(recent[0].get('reason'))}: {brief(recent[0].get('message'))}"
    when = [f"last seen {age(last_seen(recent[0]), subject.now)} ago"]
    if {each.result for each in conditions(subject)} == {"ok"}:
        yield Finding("ok", reason, details=when)
    else:
        yield Finding("failed", reason, subject.kubectl("describe"), when)


CHECKS: Checks = {
    "deletion": deletion,
    "conditions": conditions,
    "phase": _phase,
    "generation": _generation,
    "events": events,
}
