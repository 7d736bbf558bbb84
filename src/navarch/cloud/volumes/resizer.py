"""Grows the disks of claims that ask for more, and hands the file system to the kubelet. Source: external-resizer."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from navarch.api import objects
from navarch.api.storage.matching import bound_to, mode_of, size_of
from navarch.client.interface import Client
from navarch.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from navarch.cloud.provider import Disk, RefusedError, Volumes
from navarch.cloud.volumes.common import Answer, ask, handle_of, patch, quantity, unwatched
from navarch.controlloop.plan import Action, Caches, Plan, RecordEvent, Run, Watch
from navarch.machinery.quantity import Quantity
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

IN_PROGRESS, INFEASIBLE, NODE_PENDING = "ControllerResizeInProgress", "ControllerResizeInfeasible", "NodeResizePending"
CONDITIONS = ("Resizing", "ControllerResizeError", "FileSystemResizePending", "NodeResizeError")
WAITS_FOR_NODE = "Waiting for user to (re-)start a pod to finish file system resize of volume on node."


class Observed(NamedTuple):
    claim: Obj
    volume: Obj
    disk: Answer[Disk] = Answer()


class Resizer:
    name = "csi-resizer"

    def __init__(self, volumes: Volumes) -> None:
        self.volumes, self.event_source = volumes, f"external-resizer {volumes.driver}"
        self.watches = (Watch(PERSISTENT_VOLUME_CLAIMS, _claim_keys), Watch(PERSISTENT_VOLUMES, unwatched))

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        claim = caches[PERSISTENT_VOLUME_CLAIMS].get(*key)
        if claim is None or not _wants_more(claim):
            return None
        volume = caches[PERSISTENT_VOLUMES].get("", claim["spec"].get("volumeName", ""))
        ours = volume and handle_of(volume, self.volumes.driver) and bound_to(volume, claim)
        return Observed(claim, volume) if volume and ours else None

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        if size_of(observed.volume) >= size_of(observed.claim) or not _is_begun(observed.claim):
            return observed
        return observed._replace(disk=await ask(self.volumes.get(handle_of(observed.volume, self.volumes.driver))))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        claim, volume, (disk, error) = observed
        wanted = size_of(claim)
        if size_of(volume) >= wanted:
            return _hand_over(claim, volume, now)
        if not _is_begun(claim):
            begin = _status(claim, IN_PROGRESS, {"type": "Resizing"}, now, allocatedResources={"storage": str(wanted)})
            event = RecordEvent(
                claim, "Normal", "Resizing", f"External resizer is resizing volume {key_of(volume).name}"
            )
            return Plan([begin, event], requeue_after=0, reasons=["it asks for more than its volume has"])
        if disk is None:
            return self._failure(observed, error or "its disk is gone", IN_PROGRESS, now)
        if disk.size < wanted.value():
            return Plan([Run("resize", (disk.id, wanted.value()))], again=True, reasons=[f"{disk.id} is to grow"])
        grown = patch(PERSISTENT_VOLUMES, volume, {"spec": {"capacity": {"storage": quantity(disk.size)}}})
        return Plan([grown], requeue_after=0, reasons=[f"{disk.id} has grown"])

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        return self._failure(observed, str(error), INFEASIBLE if isinstance(error, RefusedError) else IN_PROGRESS, now)

    def _failure(self, observed: Observed, why: str, state: str, now: float) -> Plan:
        message = f'resize volume "{key_of(observed.volume).name}" by resizer "{self.volumes.driver}" failed: {why}'
        write = _status(observed.claim, state, {"type": "ControllerResizeError", "message": message}, now)
        event = RecordEvent(observed.claim, "Warning", "VolumeResizeFailed", message)
        return Plan([event, write], again=True, reasons=[why])

    async def resize(self, disk: str, size: int) -> None:
        await self.volumes.resize(disk, size)


def _hand_over(claim: Obj, volume: Obj, now: float) -> Plan:
    if mode_of(volume) == "Block":
        done = _status(claim, None, None, now, capacity=volume["spec"]["capacity"])
        event = RecordEvent(claim, "Normal", "VolumeResizeSuccessful", "Resize volume succeeded")
        return Plan([done, event], reasons=["there is no file system to grow"])
    actions: list[Action] = [
        _status(claim, NODE_PENDING, {"type": "FileSystemResizePending", "message": WAITS_FOR_NODE}, now),
        RecordEvent(claim, "Normal", "FileSystemResizeRequired", "Require file system resize of volume on node"),
    ]
    return Plan([] if _state(claim).startswith("Node") else actions, reasons=["the file system is the node's to grow"])


def _status(claim: Obj, state: str | None, condition: Obj | None, now: float, **more: Obj) -> Action:
    """Returns the write of a resize's state, with the one condition that tells of it."""
    before: list[Obj] = claim["status"].get("conditions") or []
    conditions = [
        each for each in before if each["type"] not in CONDITIONS or each["type"] == (condition or {}).get("type")
    ]
    if condition:
        conditions = objects.with_condition(conditions, {**condition, "status": "True"}, now)
    status = {"conditions": conditions or None, "allocatedResourceStatuses": state and {"storage": state}, **more}
    return patch(PERSISTENT_VOLUME_CLAIMS, claim, {"status": status}, "status")


def _state(claim: Obj) -> str:
    return get(claim, "status", "allocatedResourceStatuses", "storage", default="")


def _amount(claim: Obj, field: str) -> Quantity:
    return Quantity.of(get(claim, "status", field, "storage", default="0"))


def _is_begun(claim: Obj) -> bool:
    return _state(claim) in (IN_PROGRESS, INFEASIBLE) and _amount(claim, "allocatedResources") == size_of(claim)


def _wants_more(claim: Obj) -> bool:
    return get(claim, "status", "phase", default="") == "Bound" and size_of(claim) > _amount(claim, "capacity")


def _claim_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    """Errors that are written into the status wake nobody: they would cut the back-off short."""

    def sizes(claim: Obj) -> object:
        return size_of(claim), _amount(claim, "capacity"), bool(_state(claim))

    return [key_of(new)] if new and _wants_more(new) and (old is None or sizes(old) != sizes(new)) else ()
