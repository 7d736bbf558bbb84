"""Takes and deletes the cloud's snapshots, as VolumeSnapshotContents ask. Source: external-snapshotter's sidecar."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from navarch.api import objects
from navarch.client.interface import Client
from navarch.client.resources import VOLUME_SNAPSHOT_CLASSES as CLASSES
from navarch.client.resources import VOLUME_SNAPSHOT_CONTENTS as CONTENTS
from navarch.client.resources import VOLUME_SNAPSHOTS as SNAPSHOTS
from navarch.cloud.provider import Snapshot, Volumes
from navarch.cloud.volumes.common import Answer, ask, finalizers, has_finalizer, patch, unless_status, unwatched
from navarch.cloud.volumes.snapshots import BEING_DELETED, CONTENT_FINALIZER, content_name, is_bound, is_ready, owner_of
from navarch.controlloop.plan import Action, Caches, Plan, RecordEvent, Run, Watch
from navarch.machinery.clock import rfc3339
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj

POLL_SECONDS = 5.0
"""A snapshot takes minutes."""


class Observed(NamedTuple):
    content: Obj
    snapshot_class: Obj | None = None
    held: bool = False
    """Its VolumeSnapshot has not let go of it."""
    snapshot: Answer[Snapshot] = Answer()


class Snapshotter:
    name = "csi-snapshotter"

    def __init__(self, volumes: Volumes) -> None:
        self.volumes, self.event_source = volumes, f"csi-snapshotter {volumes.driver}"
        self.watches = (
            Watch(CONTENTS, _content_keys, optional=True),
            Watch(SNAPSHOTS, _gone, optional=True),
            Watch(CLASSES, unwatched, optional=True),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        content = caches[CONTENTS].get(*key)
        if content is None or content["spec"]["driver"] != self.volumes.driver:
            return None
        guarded = has_finalizer(content, CONTENT_FINALIZER)
        if not guarded if objects.is_deleting(content) else guarded and is_ready(content):
            return None
        owner = caches[SNAPSHOTS].get(*owner_of(content))
        held = bool(owner and is_bound(owner, content)) and BEING_DELETED not in objects.annotations_of(content)
        return Observed(content, caches[CLASSES].get("", content["spec"].get("volumeSnapshotClassName", "")), held)

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        """Asks the cloud for the snapshot.

        One that we took is also looked for by name: after a crash its ID may not be noted, and there may be two to delete."""
        content = observed.content
        if objects.is_deleting(content) and (observed.held or content["spec"]["deletionPolicy"] != "Delete"):
            return observed
        handle = content["spec"]["source"].get("snapshotHandle") or _noted(content)
        answer: Answer[Snapshot] = await ask(self.volumes.get_snapshot(handle)) if handle else Answer()
        if answer == Answer() and _disk(content) and (not handle or objects.is_deleting(content)):
            answer = await ask(self.volumes.find_snapshot(_name(content)))
        return observed._replace(snapshot=answer)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        content, snapshot_class, held, (snapshot, error) = observed
        if error:
            return _failure(content, error, now)
        if objects.is_deleting(content):
            if held:
                return Plan(reasons=["its VolumeSnapshot still has it"])
            if snapshot:
                return Plan([Run("delete", (snapshot.id,))], again=True, reasons=[f"{snapshot.id} goes with it"])
            return Plan(
                finalizers(CONTENTS, content, remove=[CONTENT_FINALIZER]), reasons=["nothing is left to delete"]
            )
        if guard := finalizers(CONTENTS, content, add=[CONTENT_FINALIZER]):
            return Plan(guard, reasons=["the finalizer comes before the snapshot"])
        if snapshot:
            return _failure(content, snapshot.error, now) if snapshot.error else _report(content, snapshot)
        if _noted(content) or not _disk(content):
            return _failure(content, f"{self.volumes.driver} has no such snapshot", now)
        if snapshot_class is None:
            return _failure(content, "its VolumeSnapshotClass is missing", now)
        create = Run("create", (_name(content), _disk(content), snapshot_class.get("parameters") or {}))
        return Plan([create], again=True, reasons=["the snapshot is to be taken"])

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        return _failure(observed.content, str(error), now)

    async def create(self, name: str, disk: str, parameters: Mapping[str, str]) -> None:
        await self.volumes.create_snapshot(name, disk, parameters)

    async def delete(self, snapshot: str) -> None:
        await self.volumes.delete_snapshot(snapshot)


def _report(content: Obj, snapshot: Snapshot) -> Plan:
    status = {
        "snapshotHandle": snapshot.id,
        "creationTime": int(snapshot.taken_at) * 10**9,
        "restoreSize": snapshot.size,
        "readyToUse": snapshot.ready,
    }
    write = patch(CONTENTS, content, {"status": {**status, "error": None}}, "status")
    actions: list[Action] = [] if status == content.get("status") else [write]
    return Plan(actions, requeue_after=None if snapshot.ready else POLL_SECONDS, reasons=[f"it is {snapshot.id}"])


def _failure(content: Obj, why: str, now: float) -> Plan:
    if objects.is_deleting(content):
        return Plan([RecordEvent(content, "Warning", "SnapshotDeleteError", why)], again=True, reasons=[why])
    message = f"Failed to check and update snapshot content: {why}"
    actions: list[Action] = [RecordEvent(content, "Warning", "SnapshotContentCheckandUpdateFailed", message)]
    if get(content, "status", "error", "message", default="") != message:
        status = {"readyToUse": False, "error": {"message": message, "time": rfc3339(now)}}
        actions.append(patch(CONTENTS, content, {"status": status}, "status"))
    return Plan(actions, again=True, reasons=[why])


def _name(content: Obj) -> str:
    return f"snapshot-{content['spec']['volumeSnapshotRef'].get('uid') or objects.uid_of(content)}"


def _disk(content: Obj) -> str:
    return content["spec"]["source"].get("volumeHandle", "")


def _noted(content: Obj) -> str:
    return get(content, "status", "snapshotHandle", default="")


def _content_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    same = old and new and objects.annotations_of(old) == objects.annotations_of(new)
    return unless_status(old if same else None, new, caches)


def _gone(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return [Key("", content_name(old))] if old and new is None else ()
