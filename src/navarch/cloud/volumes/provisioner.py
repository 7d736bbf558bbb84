"""Makes a disk and a persistent volume for each claim that waits for the driver. Source: external-provisioner.

The disk is named after the claim's uid, and a finalizer holds the claim until the volume is stored. So a disk is found
again after a crash, also where its claim was deleted meanwhile.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from navarch.api import objects
from navarch.api.core.persistentvolumeclaim import class_of
from navarch.api.storage import matching, migration
from navarch.api.well_known import ZONE
from navarch.client.interface import Client
from navarch.client.resources import (
    CSI_NODES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
    VOLUME_SNAPSHOT_CONTENTS,
    VOLUME_SNAPSHOTS,
)
from navarch.cloud.provider import Disk, DiskRequest, Volumes
from navarch.cloud.volumes import snapshots, zones
from navarch.cloud.volumes.attacher import machine_of
from navarch.cloud.volumes.common import (
    POLL_SECONDS,
    Answer,
    ask,
    finalizers,
    has_finalizer,
    patch,
    quantity,
    unwatched,
)
from navarch.cloud.volumes.deleter import DELETION
from navarch.controlloop.plan import Action, Caches, Create, Plan, RecordEvent, Run, Watch
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

PROVISIONING = "navarch.io/volume-provisioning"
FS_TYPE, DEFAULT_FS_TYPE = "csi.storage.k8s.io/fstype", "ext4"
ONE_NODE = {"ReadWriteOnce", "ReadWriteOncePod"}
CLAIMS = PERSISTENT_VOLUME_CLAIMS


class Observed(NamedTuple):
    claim: Obj
    storage_class: Obj | None = None
    stored: bool = False
    """Its persistent volume exists, or did."""
    zones: Mapping[str, str] = {}
    """Node -> its zone; "" while it does not have the driver."""
    snapshot: Obj | None = None
    content: Obj | None = None
    disk: Answer[Disk] = Answer()


class RescheduleError(ValueError):
    """The node that the scheduler has chosen cannot have the disk."""


def volume_name(claim: Obj) -> str:
    return f"pvc-{objects.uid_of(claim)}"


class Provisioner:
    name = "csi-provisioner"

    def __init__(self, volumes: Volumes) -> None:
        self.volumes, self.event_source = volumes, volumes.driver
        self.watches = (
            Watch(CLAIMS, self._claim_keys, {"provisioner": _provisioner_index}),
            Watch(STORAGE_CLASSES, self._waiting),
            Watch(CSI_NODES, self._waiting),
            Watch(VOLUME_SNAPSHOTS, self._waiting, optional=True),
            Watch(VOLUME_SNAPSHOT_CONTENTS, unwatched, optional=True),
            Watch(PERSISTENT_VOLUMES, unwatched),
            Watch(NODES, unwatched),
        )

    def _claim_keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
        return [key_of(new)] if new and self.volumes.driver in _provisioner_index(new) else ()

    def _waiting(self, old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
        return map(key_of, caches[CLAIMS].by_index("provisioner", self.volumes.driver))

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        claim, driver = caches[CLAIMS].get(*key), self.volumes.driver
        if claim is None or driver not in _provisioner_index(claim):
            return None
        name = volume_name(claim)
        stored = claim["spec"].get("volumeName") == name or caches[PERSISTENT_VOLUMES].get("", name) is not None
        nodes = {key_of(node).name: objects.labels_of(node).get(ZONE, "") for node in caches[NODES].list()}
        known = {
            node: zone if machine_of(caches[CSI_NODES].get("", node), driver) else "" for node, zone in nodes.items()
        }
        snapshot = caches[VOLUME_SNAPSHOTS].get(key.namespace, snapshots.restored_by(claim))
        content = snapshot and caches[VOLUME_SNAPSHOT_CONTENTS].get("", snapshots.content_name(snapshot))
        return Observed(claim, caches[STORAGE_CLASSES].get("", class_of(claim)), stored, known, snapshot, content)

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        if observed.stored or not has_finalizer(observed.claim, PROVISIONING):
            return observed
        return observed._replace(disk=await ask(self.volumes.find(volume_name(observed.claim))))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        claim, storage_class, (disk, error) = observed.claim, observed.storage_class, observed.disk
        release = finalizers(CLAIMS, claim, remove=[PROVISIONING])
        if observed.stored:
            return Plan(release, reasons=["its volume is made"])
        if error:
            return _failure(claim, error)
        if objects.is_deleting(claim) or claim["spec"].get("volumeName"):
            actions = [Run("delete", (disk.id,))] if disk else release
            return Plan([*actions], again=bool(disk), reasons=["it needs no disk any more"])
        if storage_class is None or migration.driver_of(storage_class["provisioner"]) != self.volumes.driver:
            return Plan(reasons=["it has no class of this driver"])
        if disk is None:
            return self._ask_for_disk(observed, storage_class)
        if not disk.ready:
            return Plan(requeue_after=POLL_SECONDS, reasons=[f"{disk.id} is being made"])
        volume = persistent_volume(claim, storage_class, disk, self.volumes.driver)
        done = f"Successfully provisioned volume {volume_name(claim)}"
        made = Create(PERSISTENT_VOLUMES, volume, exists_ok=True)
        event = RecordEvent(claim, "Normal", "ProvisioningSucceeded", done)
        return Plan([made, event, *release], reasons=[f"{disk.id} is ready"])

    def _ask_for_disk(self, observed: Observed, storage_class: Obj) -> Plan:
        claim = observed.claim
        if matching.waits_for_consumer(storage_class) and not matching.annotated(claim, matching.SELECTED_NODE):
            return Plan(reasons=["it waits for a node"])
        kind = get(claim, "spec", "dataSourceRef", "kind", default="")
        if kind not in ("", "PersistentVolumeClaim") and not snapshots.restored_by(claim):
            message = "Assuming an external populator will provision the volume"
            return Plan([RecordEvent(claim, "Normal", "Provisioning", message)], reasons=[message])
        try:
            request = _request(observed, storage_class, self.volumes.driver)
        except RescheduleError as error:
            unselect = patch(CLAIMS, claim, {"metadata": {"annotations": {matching.SELECTED_NODE: None}}})
            return Plan([*_failure(claim, str(error)).actions, unselect], reasons=[str(error)])
        except ValueError as error:
            return _failure(claim, str(error))
        if guard := finalizers(CLAIMS, claim, add=[PROVISIONING]):
            return Plan(guard, reasons=["the finalizer comes before the disk"])
        message = f'External provisioner is provisioning volume for claim "{"/".join(key_of(claim))}"'
        actions: list[Action] = [RecordEvent(claim, "Normal", "Provisioning", message), Run("create", (request,))]
        return Plan(actions, again=True, reasons=[f"it gets a disk in {request.zone}"])

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        return _failure(observed.claim, str(error))

    async def create(self, request: DiskRequest) -> None:
        await self.volumes.create(request)

    async def delete(self, disk: str) -> None:
        await self.volumes.delete(disk)


def _failure(claim: Obj, why: str) -> Plan:
    message = f'failed to provision volume with StorageClass "{class_of(claim)}": {why}'
    return Plan([RecordEvent(claim, "Warning", "ProvisioningFailed", message)], again=True, reasons=[why])


def _request(observed: Observed, storage_class: Obj, driver: str) -> DiskRequest:
    """Raises ValueError where the claim cannot have a disk, or not yet."""
    claim, spec = observed.claim, observed.claim["spec"]
    if spec.get("selector"):
        raise ValueError("claim Selector is not supported")
    if others := set(spec["accessModes"]) - ONE_NODE:
        raise ValueError(f"access mode {min(others)} is not supported: a disk is attached to one node at a time")
    if matching.attributes_of(claim):
        raise ValueError(f"{driver} does not support VolumeAttributesClass")
    if get(spec, "dataSourceRef", "kind", default="") == "PersistentVolumeClaim":
        raise ValueError(f"{driver} does not clone volumes: take a VolumeSnapshot, and restore that")
    restores = snapshots.restored_by(claim)
    return DiskRequest(
        name=volume_name(claim),
        claim=key_of(claim),
        zone=_zone(claim, observed.zones, zones.allowed(storage_class, driver), driver),
        size=matching.size_of(claim).value(),
        parameters=_parameters(storage_class),
        snapshot=snapshots.handle_for(claim, observed.snapshot, observed.content, driver) if restores else "",
    )


def _zone(claim: Obj, nodes: Mapping[str, str], allowed: set[str] | None, driver: str) -> str:
    node = objects.annotations_of(claim).get(matching.SELECTED_NODE)
    if node is None:
        inhabited = set(nodes.values()) - {""}
        candidates = inhabited if allowed is None else (inhabited & allowed) or allowed
        if not candidates:
            raise ValueError("error generating accessibility requirements: no available topology found")
        return zones.spread(key_of(claim).name, candidates)
    if node not in nodes:
        raise RescheduleError(f'failed to get target node: node "{node}" not found')
    if not nodes[node]:
        raise ValueError(f"node {node} has no zone, or no driver {driver} in its CSINode")
    if allowed is not None and nodes[node] not in allowed:
        raise RescheduleError(f"node {node} is in {nodes[node]}, which the class does not allow")
    return nodes[node]


def _parameters(storage_class: Obj) -> dict[str, str]:
    """Returns the parameters as the driver knows them. Those of a class of the old plugin are translated."""
    given: dict[str, str] = storage_class.get("parameters") or {}
    if storage_class["provisioner"] != migration.AWS_EBS:
        return given
    kept = {key: value for key, value in given.items() if key.lower() not in zones.OLD_PARAMETERS}
    if any(key.lower() == "iopspergb" for key in kept):
        kept["allowAutoIOPSPerGBIncrease"] = "true"
    return kept


def persistent_volume(claim: Obj, storage_class: Obj, disk: Disk, driver: str) -> Obj:
    source = {"driver": driver, "volumeHandle": disk.id}
    if matching.mode_of(claim) == "Filesystem":
        given = {key.lower(): value for key, value in _parameters(storage_class).items()}
        source["fsType"] = given.get(FS_TYPE) or given.get("fstype") or DEFAULT_FS_TYPE
    policy = storage_class.get("reclaimPolicy") or "Delete"
    in_zone = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [disk.zone]}]}
    return {
        "metadata": {
            "name": volume_name(claim),
            "annotations": {matching.PROVISIONED_BY: driver},
            "finalizers": [DELETION] if policy == "Delete" else [],
        },
        "spec": {
            "capacity": {"storage": quantity(disk.size)},
            "accessModes": claim["spec"]["accessModes"],
            "volumeMode": matching.mode_of(claim),
            "claimRef": matching.reference_to(claim),
            "storageClassName": class_of(claim),
            "persistentVolumeReclaimPolicy": policy,
            "mountOptions": storage_class.get("mountOptions") or [],
            "nodeAffinity": {"required": {"nodeSelectorTerms": [in_zone]}},
            "csi": source,
        },
    }


def _provisioner_index(claim: Obj) -> Iterable[str]:
    """The provisioner that a claim waits for, or that still holds it."""
    name = objects.annotations_of(claim).get(matching.PROVISIONER)
    return (name,) if name and (has_finalizer(claim, PROVISIONING) or not claim["spec"].get("volumeName")) else ()
