"""Pods that nobody else will ever end: of nodes that are gone, never bound and being deleted, or too many ended ones.

Source of the rules: upstream's pkg/controller/podgc. Woken by events, not by a period.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from navarch.api import objects
from navarch.api.well_known import OUT_OF_SERVICE
from navarch.client.interface import Client
from navarch.client.resources import NODES, PODS
from navarch.controllers.endpoints.backends import POD_NODE, pod_node
from navarch.controlloop.plan import Action, Caches, Delete, Patch, Plan, Watch
from navarch.machinery.clock import World, rfc3339, wall_time
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Key, Obj, key_of

QUARANTINE_SECONDS = 40.0
"""How long a node must have been gone."""
THRESHOLD = 12500
"""Ended pods that are kept."""
TERMINATED = Key("", "terminated")
TERMINAL = "terminal"


@dataclass(frozen=True, slots=True)
class Observed:
    pod: Obj | None
    node: Obj | None = None
    missing_since: float | None = None
    """Since when its node is known to be gone."""
    ended: Sequence[Obj] = ()


class PodGcController:
    name = "pod-garbage-collector"

    def __init__(self, world: World, threshold: int = THRESHOLD) -> None:
        self._world = world
        self._threshold = threshold
        self._missing: dict[str, float] = {}
        self.watches = (
            Watch(PODS, self._pod_keys, {POD_NODE: pod_node, TERMINAL: _terminal}),
            Watch(NODES, self._node_keys),
        )

    def _pod_keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
        if new is None:
            return ()
        if objects.is_terminal(new) and len(caches[PODS].by_index(TERMINAL, "true")) > self._threshold > 0:
            return (TERMINATED,)
        name = new["spec"].get("nodeName", "")
        lost = bool(name) and caches[NODES].get("", name) is None
        if lost:
            self._missing.setdefault(name, self._world.monotonic())
        return (key_of(new),) if lost or objects.is_deleting(new) else ()

    def _node_keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
        node = new or old
        if node is None:
            return ()
        name = node["metadata"]["name"]
        if new is None:
            self._missing.setdefault(name, self._world.monotonic())
        else:
            self._missing.pop(name, None)
            if not objects.has_taint(new, OUT_OF_SERVICE):
                return ()
        return [key_of(pod) for pod in caches[PODS].by_index(POD_NODE, name)]

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        if key == TERMINATED:
            return Observed(None, ended=caches[PODS].by_index(TERMINAL, "true"))
        pod = caches[PODS].get(key.namespace, key.name)
        if pod is None:
            return None
        name = pod["spec"].get("nodeName", "")
        node = caches[NODES].get("", name) if name else None
        missing: float | None = None
        if name and node is None:
            missing = wall_time(self._world, self._missing.get(name, self._world.monotonic()))
        return Observed(pod, node, missing)

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        """Asks whether a node is gone that no cache has, before its pods are deleted for it."""
        if observed.pod is None or observed.missing_since is None or now < observed.missing_since + QUARANTINE_SECONDS:
            return observed
        try:
            found = await client.get(NODES, observed.pod["spec"]["nodeName"])
        except StatusError as error:
            if error.code != 404:
                raise
            return observed
        return replace(observed, node=found, missing_since=None)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        pod = observed.pod
        if pod is None:
            surplus = len(observed.ended) - self._threshold
            oldest = sorted(
                observed.ended, key=lambda p: (not _is_evicted(p), objects.created_at(p), p["metadata"]["name"])
            )
            actions = [action for p in oldest[: max(0, surplus)] for action in end(p, now)]
            return Plan(actions, reasons=[f"{len(observed.ended)} ended pods are kept at most {self._threshold}"])
        name = pod["spec"].get("nodeName", "")
        if not name:
            if not objects.is_deleting(pod):
                return Plan()
            return Plan(end(pod, now), reasons=["being deleted, and was never on a node"])
        if observed.missing_since is not None:
            wait = observed.missing_since + QUARANTINE_SECONDS - now
            if wait > 0:
                return Plan(requeue_after=wait, reasons=[f"node {name} is gone: looked at again in {wait:.0f} s"])
            return Plan(end(pod, now, orphaned=True), reasons=[f"node {name} no longer exists"])
        node = observed.node
        dead = node is not None and not objects.is_ready(node) and objects.has_taint(node, OUT_OF_SERVICE)
        if dead and objects.is_deleting(pod):
            return Plan(end(pod, now), reasons=[f"being deleted, and node {name} is out of service"])
        return Plan()


def end(pod: Obj, now: float, orphaned: bool = False) -> list[Action]:
    """Marks a pod failed that had not ended, and deletes it at once."""
    actions: list[Action] = []
    key = key_of(pod)
    if not objects.is_terminal(pod):
        status: Obj = {"phase": "Failed", "observedGeneration": objects.generation_of(pod)}
        if orphaned:
            status["conditions"] = [
                {
                    "type": "DisruptionTarget",
                    "observedGeneration": objects.generation_of(pod),
                    "status": "True",
                    "reason": "DeletionByPodGC",
                    "message": "PodGC: node no longer exists",
                    "lastTransitionTime": rfc3339(now),
                }
            ]
        patch = {"metadata": {"uid": objects.uid_of(pod)}, "status": status}
        actions.append(Patch(PODS, key, patch, "strategic", "status"))
    return [*actions, Delete(PODS, key, objects.uid_of(pod), grace_period_seconds=0)]


def _terminal(pod: Obj) -> Iterable[str]:
    return ("true",) if objects.is_terminal(pod) else ()


def _is_evicted(pod: Obj) -> bool:
    status = pod.get("status") or {}
    return status.get("phase") == "Failed" and status.get("reason") == "Evicted"
