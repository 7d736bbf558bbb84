"""Keeps the pods of the parts on this node: mirrors for those of control planes, everybody's status, and restarts."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from navarch.api import built_in, objects
from navarch.client.resources import NODES, PODS
from navarch.controlloop.plan import Caches, Create, Delete, Plan, Run, Update, Watch
from navarch.machinery.clock import World
from navarch.machinery.types import Key, Obj, key_of
from navarch.node.machine_parts import MachineParts
from navarch.node.part_status import NODE, Place, Seen, mirror_for, place_of, shown, status_of
from navarch.node.spec import ClusterSpec

PAUSE_SECONDS = 1.0
"""Between the deletion of a mirror and the restart, which may take the API server from whoever waits for the deletion."""


@dataclass(slots=True)
class Burst:
    """The parts whose pods were deleted with no pause in between."""

    places: set[Place]
    last: float


class Deletion(NamedTuple):
    """A deleted pod whose part has not restarted yet."""

    pod: Obj
    burst: Burst


@dataclass(frozen=True, slots=True)
class Observed:
    key: Key
    node: Obj
    pod: Obj | None
    place: Place
    seen: Seen | None
    """None where the machine has no such part."""
    deleted: Obj | None
    since_deletion: float
    is_swept: bool
    """Whether it was deleted with the pods of all other parts, as by `kubectl delete --all`."""


class PartPodController:
    name = "part-pods"

    def __init__(
        self, parts: MachineParts, node: str, node_ips: Sequence[str], spec: ClusterSpec, world: World
    ) -> None:
        self._parts, self._node, self._node_ips, self._spec, self._world = parts, node, node_ips, spec, world
        self._burst = Burst(set(), 0.0)
        self._deletions: dict[Key, Deletion] = {}
        self.watches: Sequence[Watch] = (
            Watch(PODS, self._pod_keys, field_selector=f"spec.nodeName={node}"),
            Watch(NODES, lambda old, new, caches: self._keys() if _uid(old) != _uid(new) else ()),
        )

    def on_change(self, add: Callable[[Key], None]) -> None:
        def changed() -> None:
            for key in self._keys():
                add(key)

        self._parts.on_change(changed)

    def _keys(self) -> list[Key]:
        return [*self._mirrored(), *map(key_of, self._parts.pods())]

    def _mirrored(self) -> dict[Key, Place]:
        return {place.mirror_key(self._node): place for place in self._parts.seen if place.process != NODE}

    def _pod_keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Sequence[Key]:
        key = key_of(new or old or {})
        if key.namespace != built_in.NAMESPACE:
            return ()
        goes = new is None or _uid(new) != _uid(old) or objects.is_deleting(new)
        if old and goes and (place := place_of(old)) and not objects.is_deleting(old):
            now = self._world.monotonic()
            if now - self._burst.last >= PAUSE_SECONDS:
                self._burst = Burst(set(), now)
            if place not in self._burst.places:  # so that a burst ends
                self._burst.places.add(place)
                self._burst.last = now
            self._deletions[key] = Deletion(old, self._burst)
        return [key]

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        node, pod = caches[NODES].get("", self._node), caches[PODS].get(*key)
        deleted, burst = self._deletions.get(key) or (None, Burst(set(), 0.0))
        place = place_of(deleted or pod) or (None if pod else self._mirrored().get(key))
        if node is None or place is None:
            return None
        is_misnamed = place.process != NODE and key != place.mirror_key(self._node)
        seen = None if is_misnamed else self._parts.seen.get(place)
        is_swept = burst.places > set(self._mirrored().values())
        return Observed(key, node, pod, place, seen, deleted, self._world.monotonic() - burst.last, is_swept)

    def forget(self, key: Key) -> None:
        self._deletions.pop(key, None)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        pod, seen, is_mirror = observed.pod, observed.seen, observed.place.process != NODE
        ends = pod is not None and place_of(pod) and (objects.is_deleting(pod) or (is_mirror and seen is None))
        held = pod is not None and pod["metadata"].get("deletionGracePeriodSeconds") == 0  # by a finalizer
        if ends and not held and (is_mirror or not observed.deleted):
            return Plan([Delete(PODS, observed.key, uid=_uid(pod), grace_period_seconds=0)], reasons=["the pod goes"])
        if observed.deleted:
            return _restart(observed, observed.deleted)
        if seen is None or ends:
            return Plan(reasons=["there is nothing to show"])
        if pod is None:
            mirror = Create(PODS, mirror_for(observed.place, observed.node, self._spec), exists_ok=True)
            return Plan([mirror] if seen.lives else [], reasons=["the part has no pod"])
        status = status_of(pod, seen, self._node_ips, now)
        if status == pod.get("status"):
            return Plan(reasons=["the pod shows its part"])
        return Plan([Update(PODS, pod | {"status": status}, "status")], reasons=["the part has changed"])

    async def restart(self, key: Key, place: Place, run: str) -> None:
        self.forget(key)
        await self._parts.restart(place, run)


def _restart(observed: Observed, deleted: Obj) -> Plan:
    """Ends the run that the deleted pod showed. A mirror that has gone with its Node restarts nothing.

    Nor does one that has gone with all others: that command goes on to further objects, and needs the API server for them."""
    if observed.place.process != NODE:
        if (pause := PAUSE_SECONDS - observed.since_deletion) > 0:
            return Plan(requeue_after=pause, reasons=["whoever deleted the pod may still be waiting for that"])
        if (objects.controller_of(deleted) or {}).get("uid") != _uid(observed.node):
            return Plan([Run("forget", (observed.key,))], requeue_after=0, reasons=["the pod went with its Node"])
        if observed.is_swept:
            return Plan([Run("forget", (observed.key,))], requeue_after=0, reasons=["the pod went with all others"])
    restart = Run("restart", (observed.key, observed.place, shown(deleted).get("containerID", "")))
    return Plan([restart], requeue_after=0, reasons=["the pod was deleted"])


def _uid(obj: Obj | None) -> str:
    return obj["metadata"]["uid"] if obj else ""
