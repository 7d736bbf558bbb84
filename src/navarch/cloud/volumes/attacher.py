"""Attaches disks to machines as VolumeAttachments ask, and detaches them before those go. Source: external-attacher."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from navarch.api import objects
from navarch.api.storage import migration
from navarch.client.interface import Client
from navarch.client.resources import CSI_NODES, PERSISTENT_VOLUMES, VOLUME_ATTACHMENTS
from navarch.cloud.provider import Disk, Volumes
from navarch.cloud.volumes.common import (
    MESSAGE_LETTERS,
    POLL_SECONDS,
    Answer,
    ask,
    finalizers,
    handle_of,
    has_finalizer,
    patch,
    unless_status,
    unwatched,
)
from navarch.controlloop.plan import Caches, Plan, Run, Watch
from navarch.machinery.clock import rfc3339
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

NODE_ID = "csi.alpha.kubernetes.io/node-id"
"""Annotation: the machine, which must be known for detaching when its node is gone."""


def finalizer_of(driver: str) -> str:
    return "external-attacher/" + driver.replace(".", "-")


def machine_of(csi_node: Obj | None, driver: str) -> str:
    drivers: list[Obj] = get(csi_node or {}, "spec", "drivers", default=None) or []
    return next((each["nodeID"] for each in drivers if each["name"] == driver), "")


class Observed(NamedTuple):
    attachment: Obj
    volume: Obj | None
    machine: str
    disk: Answer[Disk] = Answer()


class Attacher:
    name = "csi-attacher"

    def __init__(self, volumes: Volumes) -> None:
        self.volumes, self._finalizer = volumes, finalizer_of(volumes.driver)
        self.watches = (
            Watch(VOLUME_ATTACHMENTS, unless_status, {"waits-at": _waits_at}),
            Watch(CSI_NODES, _waiting),
            Watch(PERSISTENT_VOLUMES, unwatched),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        attachment, driver = caches[VOLUME_ATTACHMENTS].get(*key), self.volumes.driver
        if attachment is None or attachment["spec"]["attacher"] != driver:
            return None
        if not (
            has_finalizer(attachment, self._finalizer) if objects.is_deleting(attachment) else _waits_at(attachment)
        ):
            return None
        noted = objects.annotations_of(attachment).get(NODE_ID)
        machine = noted or machine_of(caches[CSI_NODES].get("", attachment["spec"]["nodeName"]), driver)
        return Observed(attachment, migration.attached_by(attachment, caches[PERSISTENT_VOLUMES].get), machine)

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        handle = handle_of(observed.volume, self.volumes.driver) if observed.volume else ""
        if not handle or not has_finalizer(observed.attachment, self._finalizer):
            return observed
        return observed._replace(disk=await ask(self.volumes.get(handle)))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        attachment, volume, machine, (disk, error) = observed
        if error:
            return _failure(attachment, error, now)
        if volume is None:
            return _failure(attachment, f'persistentvolume "{migration.attached_name(attachment)}" not found', now)
        usable = disk.attachments.get(machine) if disk else None
        if usable is False:
            return Plan(requeue_after=POLL_SECONDS, reasons=["the cloud is at it"])
        if not objects.is_deleting(attachment):
            return self._attach(observed, volume, now)
        if disk and usable:
            return Plan([Run("detach", (disk.id, machine))], again=True, reasons=["it is to be detached"])
        return Plan(finalizers(VOLUME_ATTACHMENTS, attachment, remove=[self._finalizer]), reasons=["it is detached"])

    def _attach(self, observed: Observed, volume: Obj, now: float) -> Plan:
        attachment, machine, disk, driver = (
            observed.attachment,
            observed.machine,
            observed.disk.found,
            self.volumes.driver,
        )
        if not machine:
            return _failure(
                attachment, f"CSINode {attachment['spec']['nodeName']} does not contain driver {driver}", now
            )
        if not has_finalizer(attachment, self._finalizer):
            if objects.is_deleting(volume):
                return _failure(attachment, f'PersistentVolume "{key_of(volume).name}" is marked for deletion', now)
            hold = finalizers(PERSISTENT_VOLUMES, volume, add=[self._finalizer]) if "uid" in volume["metadata"] else []
            held = [*(attachment["metadata"].get("finalizers") or ()), self._finalizer]
            note = patch(
                VOLUME_ATTACHMENTS, attachment, {"metadata": {"finalizers": held, "annotations": {NODE_ID: machine}}}
            )
            return Plan([*hold, note], reasons=["the finalizers come before the attaching"])
        if disk is None:
            return _failure(attachment, f'{driver} has no volume "{handle_of(volume, driver)}"', now)
        if machine not in disk.attachments:
            return Plan([Run("attach", (disk.id, machine))], again=True, reasons=["it is to be attached"])
        done = {"status": {"attached": True, "attachError": None}}
        return Plan([patch(VOLUME_ATTACHMENTS, attachment, done, "status")], reasons=["it is attached"])

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        return _failure(observed.attachment, str(error), now)

    async def attach(self, disk: str, machine: str) -> None:
        await self.volumes.attach(disk, machine)

    async def detach(self, disk: str, machine: str) -> None:
        await self.volumes.detach(disk, machine)


def _failure(attachment: Obj, why: str, now: float) -> Plan:
    """The kubelet shows the error in its events about the pod."""
    field, why = "detachError" if objects.is_deleting(attachment) else "attachError", why[:MESSAGE_LETTERS]
    write = patch(VOLUME_ATTACHMENTS, attachment, {"status": {field: {"message": why, "time": rfc3339(now)}}}, "status")
    told = get(attachment, "status", field, "message", default="") == why
    return Plan([] if told else [write], again=True, reasons=[why])


def _waits_at(attachment: Obj) -> tuple[str, ...]:
    return () if get(attachment, "status", "attached", default=False) else (attachment["spec"]["nodeName"],)


def _waiting(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return map(key_of, caches[VOLUME_ATTACHMENTS].by_index("waits-at", key_of(new).name)) if new else ()
