"""The object that checks look at, and their ways from it to others."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

import orjson

from navarch.api.objects import is_deleting, is_ready, uid_of
from navarch.client.interface import Resource
from navarch.client.resources import EVENTS, PODS
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import mending
from navarch.why.engine import Facts, Finding
from navarch.why.explanation import first_cause

MOST_PODS = 3
"""So many of an object's pods are looked into."""
MOST_WORDS = 400
"""Characters of somebody else's message that go into a sentence."""


@dataclass(frozen=True, slots=True)
class Subject:
    facts: Facts
    resource: Resource
    obj: Obj
    now: float
    findings_of: Callable[[Resource, Obj], Sequence[Finding]]
    """Runs the checks of another object. It finds nothing where that leads in a circle."""
    asked: bool = False
    """Whether the question is about this very object, which is worth a closer look."""

    @property
    def name(self) -> str:
        return key_of(self.obj).name

    @property
    def namespace(self) -> str:
        return key_of(self.obj).namespace

    @property
    def spec(self) -> Obj:
        return self.obj.get("spec") or {}

    @property
    def status(self) -> Obj:
        return self.obj.get("status") or {}

    def __str__(self) -> str:
        """Names the object in a sentence: `Deployment web`."""
        return f"{self.obj['kind']} {self.name}"

    def kubectl(self, verb: str, more: str = "") -> str:
        """Returns a command for the object."""
        return mending.kubectl(verb, self.obj, more)

    def follow(self, resource: Resource, obj: Obj) -> Finding | None:
        """Returns the first cause of another object, to be yielded as it is; None where that is well."""
        return first_cause(self.findings_of(resource, obj))

    def follow_pods(self, pods: Iterable[Obj]) -> Finding | None:
        """Returns the first cause among pods that are not ready, or restart. The same pods give the same cause, whoever asks."""
        unready = sorted((pod for pod in pods if not runs_well(pod)), key=_most_telling)
        return first_cause(found for pod in unready[:MOST_PODS] if (found := self.follow(PODS, pod)))

    def warnings(self) -> list[Obj]:
        """Returns the object's warning events, the newest first."""
        selector = f"involvedObject.uid={uid_of(self.obj)},type=Warning"
        events = self.facts.list(EVENTS, self.namespace or "default", fieldSelector=selector)
        return sorted(events, key=last_seen)[::-1]


Checks = Mapping[str, Callable[[Subject], Iterable[Finding]]]


def _states(pod: Obj) -> list[Obj]:
    return [each for key in ("initContainerStatuses", "containerStatuses") for each in get(pod, "status", key) or ()]


def runs_well(pod: Obj) -> bool:
    """Whether a pod is ready, and none of its containers keeps restarting."""
    return is_ready(pod) and all(each.get("restartCount", 0) < 2 for each in _states(pod))


def _most_telling(pod: Obj) -> tuple[bool, bool, bool, str]:
    """Sorts pods that have met with something before those that only start."""
    states = _states(pod)
    usual = (None, "ContainerCreating", "PodInitializing")
    troubled = any(each.get("restartCount") or get(each, "state", "waiting", "reason") not in usual for each in states)
    return is_deleting(pod), is_ready(pod), not troubled, key_of(pod).name


def last_seen(event: Obj) -> str:
    return get(event, "series", "lastObservedTime") or event.get("lastTimestamp") or event.get("eventTime") or ""


def brief(message: object) -> str:
    """Makes somebody else's message fit into a sentence: one line, of bounded length, without its full stop."""
    written = orjson.dumps(message).decode() if message and isinstance(message, dict | list | bool) else message
    text = " ".join(str(written or "").split()).removesuffix(".")
    return text if len(text) <= MOST_WORDS else f"{text[:MOST_WORDS]} ..."
