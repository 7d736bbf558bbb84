"""Explains an object of any kind by what all kinds have: deletion, conditions, and warning events."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any

from navarch.api.objects import controller_uid, created_at, time_of, uid_of
from navarch.client.resources import DAEMON_SETS, DEPLOYMENTS, JOBS, PODS, STATEFUL_SETS
from navarch.machinery.tables import age
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.why.engine import Finding, Unknown
from navarch.why.explanation import first_cause
from navarch.why.mending import careful, is_custom
from navarch.why.subject import Checks, Subject, brief, last_seen

GOOD = re.compile(
    "(Ready|Available|Healthy|Established|Accepted|Programmed|Synced|Succeeded|ResolvedRefs|Reconciled|ReconcileSuccess"
    "|Synchronized|Valid|Deployed|Installed)$"
)
"""The types of conditions that should be true."""
BAD = re.compile(
    "(Failed|Failure|Degraded|Stalled|Error|ErrorOccurred|Denied|Unavailable|Unhealthy|Not(Ready|Available|Healthy)|Pressure)$"
    "|^(Failed|Invalid|HasErrors)"
)
"""The types of conditions that should be false."""
FAILURE = re.compile("(Failed|Failure|Error|DeadlineExceeded|Aborted)$")
"""The reasons which make a failure of any condition that is false, and the phases which are one."""
DENIAL = re.compile("Not?[A-Z]")
"""Begins a type that turns a bad word round, as NoError does."""
WAITS = (
    *("pending", "progressing", "inprogress", "reconciling", "creating", "provisioning", "initializing"),
    *("installing", "starting", "updating", "upgrading", "applying", "setting", "waiting"),
    *("paused", "suspended", "stopped", "reconcilepaused", "dependencynotready"),
)
"""Reasons and phases by which controllers say that they are at work, or wait. Of a sentence, the first word counts."""
BROKEN = ("failed", "failure", "error", "degraded", "invalid", "red")
SOUND = ("healthy", "ready", "running", "active", "succeeded", "completed", "green")
SUMMARIES = (
    *(("is in phase", "phase"), ("is in state", "state"), ("has the status", "status")),
    *(("has the health", "health"), ("is", "health.status")),
)
"""The words of a sentence for each field in which a status may sum itself up."""
OWNED = (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS, JOBS, PODS)
MOST_LISTED, MOST_OWNED = 500, 3
COLLECTORS = ("foregroundDeletion", "orphan")
PATIENCE_SECONDS = 30
"""A controller that runs has answered within this."""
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
        details = careful(
            "remove it by hand only if that controller is gone for good: what it would clean up stays behind"
        )
        yield Finding("failed", reason, subject.kubectl("patch", f"--type=json -p '{patch}'"), details)


def overdue(subject: Subject, waiting: str, failed: Finding, since: float = 0.0) -> Finding:
    """Waits for a controller while the object is new, and fails once that should have answered."""
    if subject.now - (since or created_at(subject.obj)) <= PATIENCE_SECONDS:
        return Finding("waiting", waiting, subject.kubectl("get", "--watch"))
    return failed


def _held_by(subject: Subject) -> str:
    """Returns the field by which somebody has told the object's controller to leave it alone."""
    return next((key for key in ("suspend", "paused") if get(subject.obj, "spec", key) is True), "")


def _held(subject: Subject) -> Iterator[Finding]:
    if key := _held_by(subject):
        remedy = subject.kubectl("patch", f"""--type=merge -p '{{"spec":{{"{key}":false}}}}'""")
        yield Finding("waiting", f"{subject} is {'paused' if key == 'paused' else 'suspended'}", remedy)


def conditions(subject: Subject) -> Iterator[Finding]:
    """Judges conditions by the conventions for their names. A custom resource may have anything in their place."""
    listed: Any = get(subject.obj, "status", "conditions")
    known: list[Obj] = [each for each in listed if isinstance(each, dict)] if isinstance(listed, list) else []
    ready = any((each.get("type"), each.get("status")) == ("Ready", "True") for each in known)
    phase = brief(get(subject.obj, "status", "phase"))
    at_work = _waits(phase)
    # `Ready` sums up the others, which say more.
    for condition in sorted(known, key=lambda each: each.get("type") == "Ready"):
        kind, status = str(condition.get("type")), str(condition.get("status"))
        because = "".join(f": {brief(condition[key])}" for key in ("reason", "message") if condition.get(key))
        reason = brief(condition.get("reason"))
        if kind == "Ready" and " " in phase:  # CloudNativePG says there what its condition does not
            because += f": {phase}{_message(subject.status)}"
        if bad := BAD.search(kind):
            # Argo CD's conditions have no status: they are there while they hold.
            if str(condition.get("status", True)) == "True" and not (bad.start() and DENIAL.match(kind)):
                yield Finding("failed", f"{subject} reports {kind}{because}", subject.kubectl("describe"))
        elif not (GOOD.search(kind) or (status == "False" and _fails(reason))) or (ready and status == "Unknown"):
            continue
        elif status == "True":
            yield Finding("ok", f"{subject} is {kind}")
        elif status == "Unknown" or (at_work and not _fails(reason)) or _waits(reason):
            yield Finding("waiting", f"{subject} is not {kind} yet{because}", subject.kubectl("get", "--watch"))
        else:
            yield Finding("failed", f"{subject} is not {kind}{because}", subject.kubectl("describe"))


def _waits(words: str) -> bool:
    return words.lower().partition(" ")[0] in WAITS or words.endswith("InProgress")


def _fails(word: str) -> bool:
    return word.lower() in BROKEN or bool(FAILURE.search(word) and not DENIAL.match(word))


def _message(status: Any) -> str:
    """Returns what stands beside a phase to explain it, after a colon."""
    said = (brief(get(status, key)) for key in ("message", "error", "phaseReason", "reason"))
    return next((f": {each}" for each in said if each), "")


def _phase(subject: Subject) -> Iterator[Finding]:
    """Judges the one word in which a status sums itself up."""
    for words, path in SUMMARIES:
        *above, key = path.split(".")
        place = get(subject.obj, "status", *above)
        word = brief(found) if isinstance(found := get(place, key), str) else ""
        reason = f"{subject} {words} {word}{_message(place)}"
        if _fails(word):
            yield Finding("failed", reason, subject.kubectl("describe"))
        elif _waits(word):
            yield Finding("waiting", reason, subject.kubectl("get", "--watch"))
        elif word.lower() in SOUND:
            yield Finding("ok", reason)


def _owned(subject: Subject) -> Iterator[Finding]:
    """Follows a custom resource that is not well to a workload or a pod of its own that has failed."""
    if not (subject.asked and subject.namespace and first_cause((*conditions(subject), *_phase(subject)))):
        return
    for resource in OWNED if is_custom(subject.resource.group) else ():
        with suppress(Unknown):
            listed = subject.facts.list(resource, subject.namespace, limit=str(MOST_LISTED))
            for own in [each for each in listed if controller_uid(each) == uid_of(subject.obj)][:MOST_OWNED]:
                if (found := subject.follow(resource, own)) and found.result == "failed":
                    yield found
                    return


def _silence(subject: Subject) -> Iterator[Finding]:
    """Keeps a custom resource from passing for well where nothing says so, as when its operator has never run."""
    if not (subject.asked and is_custom(subject.resource.group)) or any((*conditions(subject), *_phase(subject))):
        return
    if subject.obj.get("status"):
        yield Finding("unknown", f"the status of {subject} has none of the usual words", subject.kubectl("describe"))
    else:
        reason = f"{subject} has no status: either its kind has none, or no controller has taken it on"
        yield Finding("unknown", reason, details=["whether its operator runs: navarch why -A"])


def _generation(subject: Subject) -> Iterator[Finding]:
    seen = get(subject.obj, "status", "observedGeneration")
    if isinstance(seen, int) and seen < subject.obj["metadata"].get("generation", 0):
        reason = f"{subject} was changed, and its controller has not caught up yet"
        yield Finding("waiting", reason, subject.kubectl("get", "--watch"))


def events(subject: Subject) -> Iterator[Finding]:
    """Finds the last warning, if it is recent. It is no failure where the object's status says that it is well."""
    recent = [each for each in subject.warnings() if subject.now - time_of(last_seen(each)) <= RECENT_SECONDS]
    if not recent:
        return
    reason = f"{subject} has a warning: {brief(recent[0].get('reason'))}: {brief(recent[0].get('message'))}"
    when = [f"last seen {age(last_seen(recent[0]), subject.now)} ago"]
    if {each.result for each in (*conditions(subject), *_phase(subject))} == {"ok"}:
        yield Finding("ok", reason, details=when)
    else:
        yield Finding("failed", reason, subject.kubectl("describe"), when)


def _unless_held(check: Callable[[Subject], Iterator[Finding]]) -> Callable[[Subject], Iterable[Finding]]:
    """Passes a check over for an object that is held, whose status is from before that."""
    return lambda subject: () if _held_by(subject) else check(subject)


CHECKS: Checks = {
    "deletion": deletion,
    "held": _held,
    "owned": _unless_held(_owned),
    "conditions": _unless_held(conditions),
    "phase": _unless_held(_phase),
    "status": _unless_held(_silence),
    "generation": _unless_held(_generation),
    "events": _unless_held(events),
}
