"""Autoscalers are looked at every 15 seconds: their target's scale and their metrics are read, and it is decided."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache

from navarch.api import objects, releases
from navarch.client.interface import Client
from navarch.client.resources import AUTOSCALERS, PODS
from navarch.controllers.autoscaling.decision import (
    Observed,
    Target,
    comes_back,
    decide,
    no_scale,
    refused,
)
from navarch.controllers.autoscaling.limits import History
from navarch.controllers.autoscaling.metrics import measure
from navarch.controllers.discovery import resource_of
from navarch.controlloop.plan import Caches, Plan, Run, Watch
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.selectors import parse_label_selector
from navarch.machinery.types import Key, Obj, key_of


@dataclass(frozen=True, slots=True)
class Seen:
    autoscaler: Obj
    pods: Sequence[Obj]
    """Those of its namespace."""
    history: History
    selectors: Mapping[Key, str]
    """What the autoscalers of its namespace selected when they were last looked at."""
    moment: float
    """The time by the clock that nobody sets."""
    measured: Observed | None = None
    problem: str = ""
    """Why the target's scale could not be read."""


class AutoscalingController:
    name = "horizontal-pod-autoscaler"

    def __init__(self, world: World) -> None:
        self._world = world
        self._histories: dict[Key, History] = {}
        self._selectors: dict[Key, str] = {}
        self.watches = (Watch(AUTOSCALERS, _keys), Watch(PODS, lambda old, new, caches: ()))

    def observe(self, key: Key, caches: Caches) -> Seen | None:
        found = caches[AUTOSCALERS].get(key.namespace, key.name)
        if found is None:
            return None
        pods = list(caches[PODS].list(key.namespace))
        selectors = {other: s for other, s in self._selectors.items() if other.namespace == key.namespace}
        return Seen(found, pods, self._histories.get(key, History()), selectors, self._world.monotonic())

    async def fetch(self, observed: Seen, client: Client, now: float) -> Seen:
        """Reads the target's scale and the metrics."""
        autoscaler, key = observed.autoscaler, key_of(observed.autoscaler)
        reference = autoscaler["spec"]["scaleTargetRef"]
        try:
            mapped = await resource_of(client, reference.get("apiVersion") or "v1", reference["kind"])
            got = await client.get(mapped.resource, reference["name"], key.namespace, subresource="scale")
        except StatusError as error:
            return replace(observed, problem=error.message)
        target = Target(mapped.resource, got)
        text = target.selector
        metrics = autoscaler["spec"].get("metrics") or ()
        asked = (measure(client, spec, key.namespace, text) for spec in metrics)
        scales_to_zero = releases.has(since="1.37")
        is_live = target.wanted or (scales_to_zero and comes_back(autoscaler))
        measured = await asyncio.gather(*asked) if text and is_live else []
        pods, rivals = selected(key, text, observed)
        found = Observed(autoscaler, target, pods, measured, rivals, scales_to_zero)
        return replace(observed, measured=found, moment=self._world.monotonic())

    def reconcile(self, observed: Seen, now: float) -> Plan:
        if observed.measured is None:
            return no_scale(observed.autoscaler, observed.problem, now)
        plan = decide(observed.measured, observed.history, now, observed.moment)
        key, text = key_of(observed.autoscaler), observed.measured.target.selector
        if text and observed.selectors.get(key) != text:
            plan.actions.insert(0, Run("remember_selector", (key, text)))
        return plan

    def failed(self, observed: Seen, plan: Plan, error: Exception, now: float) -> Plan:
        if observed.measured is None:
            return Plan()
        return refused(observed.measured, observed.history, now, observed.moment, error)

    def remember(self, key: Key, history: History) -> None:
        self._histories[key] = history

    def remember_selector(self, key: Key, text: str) -> None:
        self._selectors[key] = text

    def forget(self, key: Key) -> None:
        self._histories.pop(key, None)
        self._selectors.pop(key, None)


def selected(key: Key, text: str, seen: Seen) -> tuple[Sequence[Obj], Sequence[Key]]:
    """The target's pods, and all autoscalers that have any of them."""
    if not text:
        return (), ()
    own = _parsed(text)
    found = [pod for pod in seen.pods if own.matches(objects.labels_of(pod))]
    everyone = {key: own, **{other: _parsed(text) for other, text in seen.selectors.items() if other != key}}
    rivals = [other for other in sorted(everyone) if any(everyone[other].matches(objects.labels_of(p)) for p in found)]
    return found, rivals


_parsed = lru_cache(1000)(parse_label_selector)


def _keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    """Names autoscalers that come, go, or are to do something else; a changed status is their own doing."""
    if old is not None and new is not None and old["spec"] == new["spec"]:
        return ()
    return [key_of(obj) for obj in (new or old,) if obj is not None]
