"""Finds when that came about which a round of a service answers to: the annotation that network programming latency is measured
from. Source: upstream's endpointslice/util/trigger_time_tracker.go."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from navarch.api.well_known import TRIGGER_TIME
from navarch.controlloop.plan import Run
from navarch.machinery.types import Key, Obj


@dataclass(frozen=True, slots=True)
class Trigger:
    """Times are RFC 3339 texts of whole seconds."""

    time: str = ""
    """The earliest change of a pod's readiness that is new; of a service that is new, its creation. "": there is none."""
    remember: Sequence[Run] = ()
    """What a plan ends with that answers to it."""


NO_TRIGGER = Trigger()


class ReadyTimes:
    """Remembers, per service, since when its pods were ready or not in its last round."""

    def __init__(self) -> None:
        self._known: dict[Key, dict[str, str]] = {}

    def trigger(self, key: Key, service: Obj, pods: Sequence[Obj]) -> Trigger:
        times = {pod["metadata"]["name"]: since for pod in pods if (since := _ready_since(pod))}
        known = self._known.get(key)
        if known == times:
            return NO_TRIGGER
        remember = (Run("remember_ready_times", (key, times)),)
        if known is None:
            return Trigger(service["metadata"].get("creationTimestamp", ""), remember)
        new = (since for name, since in times.items() if since > known.get(name, ""))
        return Trigger(min(new, default=""), remember)

    def remember(self, key: Key, times: dict[str, str]) -> None:
        self._known[key] = times

    def forget(self, key: Key) -> None:
        self._known.pop(key, None)


def annotated(annotations: dict[str, str], trigger: str) -> dict[str, str]:
    """Returns the annotations of an object that is written in a round with this trigger."""
    rest = {name: value for name, value in annotations.items() if name != TRIGGER_TIME}
    return {**rest, TRIGGER_TIME: trigger} if trigger else rest


def _ready_since(pod: Obj) -> str:
    conditions = (pod.get("status") or {}).get("conditions") or ()
    return next((c.get("lastTransitionTime") or "" for c in conditions if c["type"] == "Ready"), "")
