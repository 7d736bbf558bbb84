"""Conditions as Gateway API wants them: with the generation that they speak of, beside those of other controllers."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from navarch.ingress.gateway.fields import Problem, entries, part
from navarch.ingress.gateway.references import GROUP
from navarch.ingress.model import CONTROLLER
from navarch.machinery.clock import rfc3339
from navarch.machinery.types import Obj

CHECKED = f"checked by {CONTROLLER}"
TRUNCATED = "navarch.io/Truncated"
_OURS = (
    TRUNCATED,
    "Accepted",
    "Programmed",
    "ResolvedRefs",
    "Conflicted",
    "PartiallyInvalid",
    "OverlappingTLSConfig",
    "InsecureFrontendValidationMode",
)


def condition(kind: str, status: str, reason: str, message: str = CHECKED) -> Obj:
    return {"type": kind, "status": status, "reason": reason, "message": message}


def unless(kind: str, problem: Problem | None) -> Obj:
    """Returns a condition that is true unless there is a problem."""
    return condition(kind, "False", *problem) if problem else condition(kind, "True", kind)


def signed(status: Any, controller: str) -> Any:
    """Returns a status, or a part of it, whose conditions name the controller that has checked them."""
    if isinstance(status, dict):
        return {name: signed(each, controller) for name, each in status.items()}
    if isinstance(status, list):
        return [signed(each, controller) for each in status]
    return f"checked by {controller}" if status == CHECKED else status


def stamped(made: Sequence[Obj], old: Obj, obj: Obj, now: float) -> list[Obj]:
    """Returns the conditions for `old`, the object's status or a part of it. Those that are there keep their places."""
    kinds = [each["type"] for each in made]
    present = {str(each.get("type")): each for each in entries(old, "conditions")}
    found = {kind: each for kind, each in present.items() if kind in kinds or kind not in _OURS}
    for each in made:
        was = found.get(each["type"], {})
        since = was.get("lastTransitionTime") if was.get("status") == each["status"] else None
        stamp = {
            "observedGeneration": obj["metadata"].get("generation", 0),
            "lastTransitionTime": since or rfc3339(now),
        }
        found[each["type"]] = each | stamp
    return list(found.values())


def with_our_entries(
    old: list[Obj],
    field: str,
    ours: Sequence[tuple[Obj, list[Obj]]],
    obj: Obj,
    now: float,
    controller: str = CONTROLLER,
) -> list[Obj]:
    """Returns a route's parents or a policy's ancestors, given our references with their conditions.

    Entries keep their order, or two controllers would sort them back and forth. New ones come last.
    """
    wanted = {_identity(reference): (reference, conditions) for reference, conditions in ours}
    added: list[Obj] = [{field: reference, "controllerName": controller} for reference, _ in wanted.values()]
    found: list[Obj] = []
    for entry in old + added:
        if entry.get("controllerName") != controller:
            found.append(entry)
        elif made := wanted.pop(_identity(part(entry, field)), None):
            found.append(entry | {"conditions": stamped(signed(made[1], controller), entry, obj, now)})
    return found


def _identity(reference: Obj) -> str:
    return repr(sorted(({"group": GROUP, "kind": "Gateway"} | reference).items()))
