"""Deletes the disks of released volumes, and lets volumes go that nothing is attached by. Source: external-provisioner."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from navarch.api import objects
from navarch.api.storage import matching, migration
from navarch.client.resources import PERSISTENT_VOLUMES, VOLUME_ATTACHMENTS
from navarch.cloud.provider import Volumes
from navarch.cloud.volumes.attacher import finalizer_of
from navarch.cloud.volumes.common import finalizers, handle_of, has_finalizer
from navarch.controlloop.plan import Caches, Delete, Plan, RecordEvent, Run, Watch
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

DELETION = "external-provisioner.volume.kubernetes.io/finalizer"
"""Keeps a volume until its disk is deleted, also where the volume is deleted before its claim."""


class Observed(NamedTuple):
    volume: Obj
    attached: bool = False


class Deleter:
    """The disk of a volume that a person made is never deleted."""

    name = "csi-deleter"

    def __init__(self, volumes: Volumes) -> None:
        self.volumes, self.event_source = volumes, volumes.driver
        self.watches = (
            Watch(PERSISTENT_VOLUMES, lambda old, new, caches: [key_of(new)] if new else ()),
            Watch(VOLUME_ATTACHMENTS, _detached, {"attaches": lambda each: (migration.attached_name(each),)}),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        volume = caches[PERSISTENT_VOLUMES].get(*key)
        if volume is None or not handle_of(volume, self.volumes.driver):
            return None
        return Observed(volume, bool(caches[VOLUME_ATTACHMENTS].by_index("attaches", key.name)))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        (volume, attached), driver = observed, self.volumes.driver
        made_here = migration.driver_of(objects.annotations_of(volume).get(matching.PROVISIONED_BY, "")) == driver
        deletes = made_here and volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete"
        going, claimed = objects.is_deleting(volume), bool(volume["spec"].get("claimRef"))
        released = claimed and get(volume, "status", "phase", default="") == "Released"
        if deletes and released and (has_finalizer(volume, DELETION) or not going):
            if attached:
                return Plan(reasons=["it is still attached"])
            release = finalizers(PERSISTENT_VOLUMES, volume, remove=[DELETION, finalizer_of(driver)])
            delete = Delete(PERSISTENT_VOLUMES, key_of(volume), objects.uid_of(volume))
            return Plan([Run("delete", (handle_of(volume, driver),)), *release, delete], reasons=["it is released"])
        add = [DELETION] if deletes and not going else []
        remove = [DELETION] if not deletes or (going and not claimed) else []
        remove += [finalizer_of(driver)] if going and not attached else []
        return Plan(finalizers(PERSISTENT_VOLUMES, volume, add=add, remove=remove), reasons=["its disk stays"])

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        told = RecordEvent(observed.volume, "Warning", "VolumeFailedDelete", str(error))
        return Plan([told] if isinstance(error, OSError) else [])

    async def delete(self, disk: str) -> None:
        await self.volumes.delete(disk)


def _detached(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return [Key("", migration.attached_name(old))] if old and new is None else ()
