"""Keeps claims while pods have them, and volumes while they are bound.

A finalizer guards each object; here it is given up. Source: pkg/controller/volume/pvcprotection and pvprotection.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from navarch.api import objects
from navarch.client.interface import Resource
from navarch.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from navarch.controlloop.plan import Caches, Plan, Update, Watch
from navarch.machinery.types import Key, Obj, key_of

UNUSED = "Unused"


def guard(resource: Resource, found: Obj, finalizer: str, used: bool) -> Plan:
    """Gives a living object its finalizer, and takes it from one that is being deleted and that nobody uses."""
    finalizers: list[str] = found["metadata"].get("finalizers") or []
    if objects.is_deleting(found):
        if finalizer not in finalizers or used:
            return Plan(reasons=["it is in use" if used else "it is not ours to keep"])
        kept, why = [name for name in finalizers if name != finalizer], "nobody uses it"
    elif finalizer not in finalizers:
        kept, why = [*finalizers, finalizer], "to be guarded"
    else:
        return Plan(reasons=["it is guarded"])
    made = {**found, "metadata": {**found["metadata"], "finalizers": kept}}
    return Plan([Update(resource, made)], reasons=[why])


def own_key(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    """The key of an object that is there."""
    return [key_of(new)] if new is not None else ()


def claims_of(pod: Obj) -> set[str]:
    """Names of the claims that a pod's volumes name, or that are made for its ephemeral volumes."""
    names: set[str] = set()
    for volume in pod["spec"].get("volumes") or ():
        if claim := volume.get("persistentVolumeClaim"):
            names.add(claim["claimName"])
        elif volume.get("ephemeral"):
            names.add(f"{pod['metadata']['name']}-{volume['name']}")
    return names


def uses(pod: Obj, claim: Obj) -> bool:
    """Whether a pod keeps a claim. One without a node does not: no kubelet starts a pod whose claim is being deleted."""
    if not pod["spec"].get("nodeName"):
        return False
    name, meta = claim["metadata"]["name"], pod["metadata"]
    shut_down = objects.is_deleting(pod) and meta.get("deletionGracePeriodSeconds") == 0
    for volume in pod["spec"].get("volumes") or ():
        if (volume.get("persistentVolumeClaim") or {}).get("claimName") == name:
            return True
        made_for = volume.get("ephemeral") and f"{meta['name']}-{volume['name']}" == name
        if made_for and not shut_down and objects.controller_uid(claim) == objects.uid_of(pod):
            return True
    return False


def is_over(pod: Obj) -> bool:
    """Whether nothing of a pod runs, or will."""
    if objects.is_terminal(pod):
        return True
    runs = (pod.get("status") or {}).get("containerStatuses") or ()
    return objects.is_deleting(pod) and not any((run.get("state") or {}).get("running") for run in runs)


def names_claim(pod: Obj, claim: Obj) -> bool:
    """Whether a pod that is not over refers to a claim, be it on a node or not."""
    name = claim["metadata"]["name"]
    if is_over(pod) or name not in claims_of(pod):
        return False
    named = ((volume.get("persistentVolumeClaim") or {}).get("claimName") for volume in pod["spec"]["volumes"])
    return name in named or objects.controller_uid(claim) == objects.uid_of(pod)


def with_use(claim: Obj, used: bool, now: float) -> Obj | None:
    """Returns a claim whose condition `Unused` says whether pods refer to it; None where it is right, or not time yet."""
    status = claim.get("status") or {}
    if status.get("phase") != "Bound" or objects.is_deleting(claim):
        return None
    known, wanted = objects.condition_of(status, UNUSED), "False" if used else "True"
    if known is not None and known["status"] == wanted:
        return None
    reason, text = (
        ("PodUsingPVC", "A pod is currently referencing this PVC")
        if used
        else ("NoPodsUsingPVC", "No pods are currently referencing this PVC")
    )
    condition = {"type": UNUSED, "status": wanted, "reason": reason, "message": text}
    conditions = objects.with_condition(status.get("conditions") or (), condition, now)
    return {**claim, "status": {**status, "conditions": conditions}}


def claim_index(pod: Obj) -> Iterable[str]:
    return [f"{pod['metadata']['namespace']}/{name}" for name in claims_of(pod)]


@dataclass(frozen=True, slots=True)
class Observed:
    claim: Obj
    pods: Sequence[Obj]
    """Those that name it."""


class ClaimProtectionController:
    name = "persistentvolumeclaim-protection-controller"
    finalizer = "kubernetes.io/pvc-protection"

    def __init__(self, tells_use: bool = False) -> None:
        """`tells_use`: claims have the condition `Unused`, as of Kubernetes 1.37."""
        index: dict[str, Callable[[Obj], Iterable[str]]] = {"claim": claim_index}
        self._tells_use = tells_use
        keys = _touched if tells_use else _freed
        self.watches = (Watch(PERSISTENT_VOLUME_CLAIMS, own_key), Watch(PODS, keys, index))

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        found = caches[PERSISTENT_VOLUME_CLAIMS].get(key.namespace, key.name)
        if found is None:
            return None
        return Observed(found, list(caches[PODS].by_index("claim", f"{key.namespace}/{key.name}")))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        used = any(uses(pod, observed.claim) for pod in observed.pods)
        plan = guard(PERSISTENT_VOLUME_CLAIMS, observed.claim, self.finalizer, used)
        if self._tells_use and not plan.actions:  # a change of the claim brings us back
            named = any(names_claim(pod, observed.claim) for pod in observed.pods)
            if (told := with_use(observed.claim, named, now)) is not None:
                plan.actions.append(Update(PERSISTENT_VOLUME_CLAIMS, told, "status"))
                plan.reasons.append("whether pods refer to it has changed")
        return plan


def _freed(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    """The claims of pods that went, and of those whose end has come so far that it may free them."""
    gone = old is not None and (new is None or objects.uid_of(new) != objects.uid_of(old))
    pods = [pod for pod in ((old if gone else None), new) if pod is not None]
    return {
        Key(pod["metadata"]["namespace"], name)
        for pod in pods
        if pod is not new or objects.is_deleting(pod)
        for name in claims_of(pod)
    }


def _touched(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    """The claims of pods that came, went or ended, too."""
    if (
        old is not None
        and new is not None
        and objects.uid_of(new) == objects.uid_of(old)
        and is_over(old) == is_over(new)
    ):
        return _freed(old, new, caches)
    pods = [pod for pod in (old, new) if pod is not None]
    return {Key(pod["metadata"]["namespace"], name) for pod in pods for name in claims_of(pod)}


class VolumeProtectionController:
    name = "persistentvolume-protection-controller"
    finalizer = "kubernetes.io/pv-protection"

    def __init__(self) -> None:
        self.watches = (Watch(PERSISTENT_VOLUMES, own_key),)

    def observe(self, key: Key, caches: Caches) -> Obj | None:
        return caches[PERSISTENT_VOLUMES].get("", key.name)

    def reconcile(self, observed: Obj, now: float) -> Plan:
        bound = (observed.get("status") or {}).get("phase") == "Bound"
        return guard(PERSISTENT_VOLUMES, observed, self.finalizer, bound)
