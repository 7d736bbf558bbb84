"""Binds VolumeSnapshots to their contents, as claims are bound to volumes. Source: external-snapshotter's common controller."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from navarch.api import objects
from navarch.api.storage import matching, migration
from navarch.client.resources import PERSISTENT_VOLUME_CLAIMS as CLAIMS
from navarch.client.resources import PERSISTENT_VOLUMES
from navarch.client.resources import VOLUME_SNAPSHOT_CLASSES as CLASSES
from navarch.client.resources import VOLUME_SNAPSHOT_CONTENTS as CONTENTS
from navarch.client.resources import VOLUME_SNAPSHOTS as SNAPSHOTS
from navarch.cloud.volumes.common import finalizers, has_finalizer, patch, quantity, unwatched
from navarch.controlloop.plan import Action, Caches, Create, Delete, Plan, RecordEvent, Watch
from navarch.machinery.clock import rfc3339
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

PREFIX = "snapshot.storage.kubernetes.io/"
API_VERSION = f"{SNAPSHOTS.group}/{SNAPSHOTS.version}"
FINALIZERS = (f"{PREFIX}volumesnapshot-as-source-protection", f"{PREFIX}volumesnapshot-bound-protection")
CLAIM_FINALIZER, CONTENT_FINALIZER = (
    f"{PREFIX}pvc-as-source-protection",
    f"{PREFIX}volumesnapshotcontent-bound-protection",
)
DEFAULT_CLASS, MODE_MAY_CHANGE = f"{PREFIX}is-default-class", f"{PREFIX}allow-volume-mode-change"
BEING_DELETED = f"{PREFIX}volumesnapshot-being-deleted"


def content_name(snapshot: Obj) -> str:
    return snapshot["spec"]["source"].get("volumeSnapshotContentName") or f"snapcontent-{objects.uid_of(snapshot)}"


def owner_of(content: Obj) -> Key:
    reference = content["spec"]["volumeSnapshotRef"]
    return Key(reference.get("namespace", ""), reference.get("name", ""))


def is_bound(snapshot: Obj, content: Obj) -> bool:
    return content["spec"]["volumeSnapshotRef"].get("uid") == objects.uid_of(snapshot)


def is_ready(obj: Obj) -> bool:
    return bool(get(obj, "status", "readyToUse", default=False))


def restored_by(claim: Obj) -> str:
    """Returns the name of the snapshot that a claim starts from; "" where there is none."""
    source = claim["spec"].get("dataSourceRef") or {}
    return source["name"] if (source.get("apiGroup"), source.get("kind")) == (SNAPSHOTS.group, "VolumeSnapshot") else ""


def handle_for(claim: Obj, snapshot: Obj | None, content: Obj | None, driver: str) -> str:
    """Returns the driver's ID of the snapshot that a claim starts from. Raises ValueError where it may not have it."""
    name = restored_by(claim)
    if snapshot is None:
        raise ValueError(f'volumesnapshots.{SNAPSHOTS.group} "{name}" not found')
    if content is None or not is_bound(snapshot, content) or not is_ready(content):
        raise ValueError(f"snapshot {name} is not Ready")
    if objects.is_deleting(content):
        raise ValueError(f"snapshot {name} is currently being deleted")
    if content["spec"]["driver"] != driver:
        raise ValueError(f"snapshot {name} is of driver {content['spec']['driver']}, not of {driver}")
    size, least = matching.size_of(claim).value(), content["status"].get("restoreSize", 0)
    if size < least:
        raise ValueError(f"requested volume size {size} is less than the size {least} for the source snapshot {name}")
    same_mode = content["spec"].get("sourceVolumeMode") in (None, matching.mode_of(claim))
    if not same_mode and objects.annotations_of(content).get(MODE_MAY_CHANGE) != "true":
        raise ValueError(f"snapshot {name} is of another volume mode, and its content lacks {MODE_MAY_CHANGE}")
    return content["status"]["snapshotHandle"]


class Observed(NamedTuple):
    snapshot: Obj
    content: Obj | None = None
    claim: Obj | None = None
    volume: Obj | None = None
    classes: Sequence[Obj] = ()
    restoring: bool = False
    """A claim waits for a volume that is made of it."""


class SnapshotController:
    name = "snapshot-controller"

    def __init__(self) -> None:
        self.watches = (
            Watch(SNAPSHOTS, lambda old, new, caches: [key_of(new)] if new else (), TAKEN_OF, optional=True),
            Watch(CONTENTS, lambda old, new, caches: [owner_of(new or old or {})], optional=True),
            Watch(CLASSES, lambda old, new, caches: map(key_of, caches[SNAPSHOTS].list()), optional=True),
            Watch(CLAIMS, _claim_changed, {"restores": _restores}),
            Watch(PERSISTENT_VOLUMES, unwatched),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        snapshot = caches[SNAPSHOTS].get(*key)
        if snapshot is None:
            return None
        claim = caches[CLAIMS].get(key.namespace, _claim_name(snapshot))
        volume = claim and caches[PERSISTENT_VOLUMES].get("", claim["spec"].get("volumeName", ""))
        restoring = bool(caches[CLAIMS].by_index("restores", "/".join(key)))
        content = caches[CONTENTS].get("", content_name(snapshot))
        return Observed(snapshot, content, claim, volume, list(caches[CLASSES].list()), restoring)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        snapshot, content = observed.snapshot, observed.content
        if objects.is_deleting(snapshot):
            return _delete(observed)
        if guard := finalizers(SNAPSHOTS, snapshot, add=FINALIZERS):
            return Plan(guard, reasons=["the finalizers come before the content"])
        if content is None:
            if not _claim_name(snapshot) or get(snapshot, "status", "boundVolumeSnapshotContentName", default=""):
                return _failure(snapshot, "SnapshotContentMissing", "VolumeSnapshotContent is missing", now)
            try:
                return _take(observed)
            except ValueError as error:
                why = f"Failed to create snapshot content with error {error}"
                return _failure(snapshot, "SnapshotContentCreationFailed", why, now)
        if is_bound(snapshot, content):
            return Plan(_report(snapshot, content), reasons=["it shows what its content says"])
        if owner_of(content) != key_of(snapshot) or content["spec"]["volumeSnapshotRef"].get("uid"):
            why = f"VolumeSnapshotContent [{key_of(content).name}] is bound to a different snapshot"
            return _failure(snapshot, "SnapshotContentMisbound", why, now)
        bind = patch(CONTENTS, content, {"spec": {"volumeSnapshotRef": {"uid": objects.uid_of(snapshot)}}})
        return Plan([bind], reasons=["its content is reserved for it"])


def _take(observed: Observed) -> Plan:
    """Raises ValueError."""
    snapshot, claim, volume, key = observed.snapshot, observed.claim, observed.volume, key_of(observed.snapshot)
    if claim is None or volume is None or not matching.bound_to(volume, claim):
        raise ValueError(
            f"the PVC {_claim_name(snapshot)} is not yet bound to a PV, will not attempt to take a snapshot"
        )
    source = migration.as_csi(volume)["spec"].get("csi")
    if not source:
        raise ValueError(f"cannot find CSI PersistentVolumeSource for volume {key_of(volume).name}")
    chosen = _class_of(snapshot, observed.classes, source["driver"])
    if not snapshot["spec"].get("volumeSnapshotClassName"):
        name = {"spec": {"volumeSnapshotClassName": key_of(chosen).name}}
        return Plan([patch(SNAPSHOTS, snapshot, name)], reasons=["it gets the default class"])
    if not has_finalizer(claim, CLAIM_FINALIZER):
        if objects.is_deleting(claim):
            raise ValueError(f"the PVC {_claim_name(snapshot)} is being deleted")
        return Plan(reasons=["its claim is not protected yet"])
    reference = {"apiVersion": API_VERSION, "kind": "VolumeSnapshot", **key._asdict(), "uid": objects.uid_of(snapshot)}
    content = {
        "apiVersion": API_VERSION,
        "kind": "VolumeSnapshotContent",
        "metadata": {"name": content_name(snapshot), "finalizers": [CONTENT_FINALIZER]},
        "spec": {
            "driver": source["driver"],
            "deletionPolicy": chosen["deletionPolicy"],
            "source": {"volumeHandle": source["volumeHandle"]},
            "sourceVolumeMode": matching.mode_of(volume),
            "volumeSnapshotClassName": key_of(chosen).name,
            "volumeSnapshotRef": reference,
        },
    }
    message = f"Waiting for a snapshot {'/'.join(key)} to be created by the CSI driver."
    event = RecordEvent(snapshot, "Normal", "CreatingSnapshot", message)
    return Plan([Create(CONTENTS, content, exists_ok=True), event], reasons=["it has no content"])


def _class_of(snapshot: Obj, classes: Sequence[Obj], driver: str) -> Obj:
    """Raises ValueError."""
    classes = [each for each in classes if each["driver"] == driver]
    if name := snapshot["spec"].get("volumeSnapshotClassName"):
        if named := [each for each in classes if key_of(each).name == name]:
            return named[0]
        raise ValueError(f'there is no VolumeSnapshotClass "{name}" of driver {driver}')
    defaults = [each for each in classes if objects.annotations_of(each).get(DEFAULT_CLASS) == "true"]
    if len(defaults) != 1:
        raise ValueError(f"{len(defaults)} default snapshot classes were found for driver {driver}")
    return defaults[0]


def _report(snapshot: Obj, content: Obj) -> list[Action]:
    said, before, name = content.get("status") or {}, snapshot.get("status") or {}, "/".join(key_of(snapshot))
    status: Obj = {
        "boundVolumeSnapshotContentName": key_of(content).name,
        "readyToUse": is_ready(content),
        "creationTime": rfc3339(said["creationTime"] / 1e9) if said.get("creationTime") else None,
        "restoreSize": quantity(said["restoreSize"]) if said.get("restoreSize") else None,
        "error": said.get("error"),
    }
    if all(before.get(field) == value for field, value in status.items()):
        return []
    actions: list[Action] = [patch(SNAPSHOTS, snapshot, {"status": status}, "status")]
    for field, reason, message in (
        ("creationTime", "SnapshotCreated", f"Snapshot {name} was successfully created by the CSI driver."),
        ("readyToUse", "SnapshotReady", f"Snapshot {name} is ready to use."),
    ):
        if status[field] and not before.get(field):
            actions.append(RecordEvent(snapshot, "Normal", reason, message))
    return actions


def _delete(observed: Observed) -> Plan:
    snapshot, content = observed.snapshot, observed.content
    if observed.restoring and is_ready(snapshot):
        why = "Snapshot is being used to restore a PVC"
        return Plan([RecordEvent(snapshot, "Warning", "SnapshotDeletePending", why)], reasons=[why])
    if content and is_bound(snapshot, content):
        if not matching.annotated(content, BEING_DELETED):
            tell = patch(CONTENTS, content, {"metadata": {"annotations": {BEING_DELETED: "yes"}}})
            return Plan([tell], reasons=["its content is told first"])
        if content["spec"]["deletionPolicy"] == "Delete":
            delete = Delete(CONTENTS, key_of(content), objects.uid_of(content))
            return Plan([] if objects.is_deleting(content) else [delete], reasons=["its content goes first"])
    return Plan(finalizers(SNAPSHOTS, snapshot, remove=FINALIZERS), reasons=["nothing holds it"])


def _failure(snapshot: Obj, reason: str, why: str, now: float) -> Plan:
    status = {"readyToUse": False, "error": {"message": why, "time": rfc3339(now)}}
    actions = [patch(SNAPSHOTS, snapshot, {"status": status}, "status"), RecordEvent(snapshot, "Warning", reason, why)]
    told = get(snapshot, "status", "error", "message", default="") == why
    return Plan([] if told else [*actions], again=True, reasons=[why])


class SourceProtection:
    """Keeps a claim while a snapshot of it is being taken.

    One without a volume is not kept: once deleted it would get none, and each would wait for the other."""

    name = "snapshot-source-protection"

    def __init__(self) -> None:
        self.watches = (
            Watch(CLAIMS, lambda old, new, caches: [key_of(new)] if new else ()),
            Watch(SNAPSHOTS, _source_keys, TAKEN_OF, optional=True),
        )

    def observe(self, key: Key, caches: Caches) -> tuple[Obj, bool] | None:
        claim = caches[CLAIMS].get(*key)
        used = bool(claim and claim["spec"].get("volumeName") and caches[SNAPSHOTS].by_index("taken-of", "/".join(key)))
        return (claim, used) if claim and (used or has_finalizer(claim, CLAIM_FINALIZER)) else None

    def reconcile(self, observed: tuple[Obj, bool], now: float) -> Plan:
        claim, used = observed
        if not used:
            return Plan(
                finalizers(CLAIMS, claim, remove=[CLAIM_FINALIZER]), reasons=["no snapshot of it is being taken"]
            )
        guard = [] if objects.is_deleting(claim) else finalizers(CLAIMS, claim, add=[CLAIM_FINALIZER])
        return Plan(guard, reasons=["a snapshot of it is being taken"])


def _claim_name(snapshot: Obj) -> str:
    return snapshot["spec"]["source"].get("persistentVolumeClaimName", "")


def _taken_of(snapshot: Obj) -> Sequence[str]:
    """The claim of a snapshot whose moment is still to come."""
    waits = _claim_name(snapshot) and not get(snapshot, "status", "creationTime", default="")
    return (f"{key_of(snapshot).namespace}/{_claim_name(snapshot)}",) if waits else ()


TAKEN_OF: dict[str, Callable[[Obj], Iterable[str]]] = {"taken-of": _taken_of}


def _restores(claim: Obj) -> Sequence[str]:
    waits = restored_by(claim) and not claim["spec"].get("volumeName")
    return (f"{key_of(claim).namespace}/{restored_by(claim)}",) if waits else ()


def _source_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    snapshot = new or old or {}
    return [Key(key_of(snapshot).namespace, _claim_name(snapshot))]


def _claim_changed(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    claim = new or old or {}
    key = key_of(claim)
    restored = [Key(key.namespace, restored_by(claim))] if restored_by(claim) else []
    return [*restored, *map(key_of, caches[SNAPSHOTS].by_index("taken-of", "/".join(key)))]
