"""Tells of each DeviceTaintRule how many pods have yet to leave its devices, or would have to. Source: devicetainteviction."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from navarch.api import objects
from navarch.api.resource.devicetaintrule import selects
from navarch.client.resources import DEVICE_TAINT_RULES, PODS
from navarch.controllers import writes
from navarch.controllers.devicetaints import (
    NO_EXECUTE,
    SLICES,
    Tainted,
    evicted_at,
    pods_of_claim,
    results_of_claim,
)
from navarch.controllers.resourceclaims import CLAIMS
from navarch.controlloop.plan import Caches, Plan, Watch
from navarch.machinery.clock import rfc3339
from navarch.machinery.types import Key, Obj

IN_PROGRESS = "EvictionInProgress"
NO_EFFECT = "None"


@dataclass(frozen=True, slots=True)
class Observed:
    rule: Obj
    pods: Sequence[Key]
    """Those that use devices of the rule, and whose claims do not tolerate its taint for ever."""
    published: int = 0
    allocated: int = 0
    """How many devices the rule is for, of those that drivers publish, and of those that claims have."""


class DeviceTaintRuleStatusController:
    name = "device-taint-rule-status-controller"

    def __init__(self) -> None:
        self.watches = (
            Watch(DEVICE_TAINT_RULES, lambda old, new, caches: [Key("", new["metadata"]["name"])] if new else ()),
            Watch(CLAIMS, lambda old, new, caches: _evicting(caches)),
            Watch(PODS, _pod_went),
            Watch(SLICES, lambda old, new, caches: ()),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        rule = caches[DEVICE_TAINT_RULES].get("", key.name)
        if rule is None:
            return None
        taint, pods, allocated = {**rule["spec"]["taint"], "effect": NO_EXECUTE}, set[Key](), 0
        for claim in caches[CLAIMS].list():
            for result in results_of_claim(claim):
                if selects(rule, result["driver"], result["pool"], result["device"]):
                    allocated += 1
                    if evicted_at(Tainted(taint, result.get("tolerations") or ()), 0.0) is not None:
                        pods.update(pods_of_claim(claim))
        there = [pod for pod in sorted(pods) if caches[PODS].get(pod.namespace, pod.name) is not None]
        return Observed(rule, there, sum(_selected(rule, one) for one in caches[SLICES].list()), allocated)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        """Writes the rule's status. What a taint without effect would do is told once for each change of the rule."""
        rule = observed.rule
        generation, conditions = objects.generation_of(rule), (rule.get("status") or {}).get("conditions") or []
        before = next((c for c in conditions if c["type"] == IN_PROGRESS), {})
        is_told = before.get("observedGeneration") == generation
        if is_told and rule["spec"]["taint"]["effect"] == NO_EFFECT:
            return Plan(reasons=["what it would do is told"])
        status, reason, message = _judged(observed)
        if is_told and (before["status"], before.get("reason"), before.get("message", "")) == (status, reason, message):
            return Plan(reasons=["its status is right"])
        condition = {
            "type": IN_PROGRESS,
            "status": status,
            "reason": reason,
            "message": message,
            "observedGeneration": generation,
            "lastTransitionTime": rfc3339(now),
        }
        changed = {"conditions": [*(c for c in conditions if c["type"] != IN_PROGRESS), condition]}
        write = writes.status_update(DEVICE_TAINT_RULES, rule, changed)
        return Plan([write] if write is not None else [], reasons=[message or reason])


def _judged(observed: Observed) -> tuple[str, str, str]:
    """Returns status, reason and message of the condition."""
    effect, pods = observed.rule["spec"]["taint"]["effect"], observed.pods
    places = len({pod.namespace for pod in pods})
    where = "1 namespace" if places == 1 else f"{places} different namespaces"
    if effect == NO_EFFECT:
        message = (
            f"{_counted(observed.published, 'published device')} selected. "
            f"{_counted(observed.allocated, 'allocated device')} selected. "
            f"{_counted(len(pods), 'pod')} would be evicted in {where} if the effect was NoExecute. "
            "This information will not be updated again. Recreate the DeviceTaintRule to trigger an update."
        )
        return "False", "NoEffect", message
    if effect != NO_EXECUTE:
        return "False", "OtherEffect", "Eviction only happens for the NoExecute effect."
    if not pods:
        return "False", "Completed", ""
    need = "needs" if len(pods) == 1 else "need"
    return "True", "PodsPendingEviction", f"{_counted(len(pods), 'pod')} {need} to be evicted in {where}."


def _counted(number: int, what: str) -> str:
    return f"{number} {what}" if number == 1 else f"{number} {what}s"


def _selected(rule: Obj, one: Obj) -> int:
    spec = one["spec"]
    names = (device["name"] for device in spec.get("devices") or ())
    return sum(selects(rule, spec["driver"], spec["pool"]["name"], name) for name in names)


def _evicting(caches: Caches) -> Iterable[Key]:
    rules = caches[DEVICE_TAINT_RULES].list()
    return [Key("", rule["metadata"]["name"]) for rule in rules if rule["spec"]["taint"]["effect"] == NO_EXECUTE]


def _pod_went(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return _evicting(caches) if new is None and old is not None and old["spec"].get("resourceClaims") else ()
