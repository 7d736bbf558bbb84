"""EBS as a cloud's `Volumes`. Its tags and client tokens are those of the EBS CSI driver."""

from __future__ import annotations

import asyncio
import hashlib
import string
from collections.abc import Mapping

from navarch.api.storage.migration import EBS_DRIVER
from navarch.cloud.aws import ebs_parameters, tags
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.ebs_parameters import GIB, gibibytes
from navarch.cloud.provider import Disk, DiskRequest, RefusedError, Snapshot
from navarch.machinery.types import Obj

VOLUME_NAME, SNAPSHOT_NAME = "CSIVolumeName", "CSIVolumeSnapshotName"
CREATED_FOR = "kubernetes.io/created-for"
DEVICES = tuple(f"/dev/xvd{first}{second}" for first in "bc" for second in string.ascii_lowercase)
UNLISTED_KEPT = 1000


class Ebs:
    driver = EBS_DRIVER

    def __init__(self, api: AwsApi) -> None:
        self._api = api
        self._attaching = asyncio.Lock()
        """Two volumes must not be given one device name."""
        self._unlisted: dict[str, Snapshot] = {}
        """Snapshots that were taken and that EC2 does not list yet, by name. CreateSnapshot takes no client token."""

    async def find(self, name: str) -> Disk | None:
        return await self._disk(f"tag:{VOLUME_NAME}", name)

    async def get(self, disk: str) -> Disk | None:
        return await self._disk("volume-id", disk)

    async def create(self, request: DiskRequest) -> None:
        own = {
            VOLUME_NAME: request.name,
            f"{CREATED_FOR}/pv/name": request.name,
            f"{CREATED_FOR}/pvc/namespace": request.claim.namespace,
            f"{CREATED_FOR}/pvc/name": request.claim.name,
        }
        await self._api.call(
            "ec2",
            "create_volume",
            ClientToken=hashlib.sha256(request.name.encode()).hexdigest(),
            TagSpecifications=self._tagged("volume", request.name, ebs_parameters.volume_tags(request) | own),
            **ebs_parameters.volume_settings(request),
        )

    async def delete(self, disk: str) -> None:
        await self._call_unless(("InvalidVolume.NotFound",), "delete_volume", VolumeId=disk)

    async def attach(self, disk: str, machine: str) -> None:
        async with self._attaching:
            found = await self._api.paginate("ec2", "describe_instances", "Reservations", InstanceIds=[machine])
            mappings = [m for each in found for one in each["Instances"] for m in one.get("BlockDeviceMappings") or ()]
            used = {each["DeviceName"]: each.get("Ebs", {}).get("VolumeId") for each in mappings}
            if disk in used.values():
                return
            free = [name for name in DEVICES if name not in used]
            if not free:
                raise AwsError("AttachmentLimitExceeded", f"{machine} has no device name left")
            await self._api.call("ec2", "attach_volume", VolumeId=disk, InstanceId=machine, Device=free[0])

    async def detach(self, disk: str, machine: str) -> None:
        done = ("IncorrectState", "InvalidAttachment.NotFound", "InvalidVolume.NotFound")
        await self._call_unless(done, "detach_volume", VolumeId=disk, InstanceId=machine)

    async def resize(self, disk: str, size: int) -> None:
        asked = _filter("volume-id", disk)
        changes = await self._api.paginate(
            "ec2", "describe_volumes_modifications", "VolumesModifications", Filters=asked
        )
        if any(each["ModificationState"] != "failed" and each.get("TargetSize", 0) * GIB >= size for each in changes):
            return
        try:
            await self._api.call("ec2", "modify_volume", VolumeId=disk, Size=gibibytes(size))
        except AwsError as error:
            if error.code in ("InvalidParameterValue", "InvalidParameterCombination"):
                raise RefusedError(str(error)) from None
            raise

    async def find_snapshot(self, name: str) -> Snapshot | None:
        if listed := await self._snapshot(f"tag:{SNAPSHOT_NAME}", name, OwnerIds=["self"]):
            self._unlisted.pop(name, None)
        return listed or self._unlisted.get(name)

    async def get_snapshot(self, snapshot: str) -> Snapshot | None:
        return await self._snapshot("snapshot-id", snapshot)

    async def create_snapshot(self, name: str, disk: str, parameters: Mapping[str, str]) -> None:
        tagged = self._tagged("snapshot", name, ebs_parameters.snapshot_tags(parameters) | {SNAPSHOT_NAME: name})
        about = f"Created by {EBS_DRIVER} for volume {disk}"
        made = await self._api.call(
            "ec2", "create_snapshot", VolumeId=disk, Description=about, TagSpecifications=tagged
        )
        self._unlisted[name] = _snapshot_of(made)
        if len(self._unlisted) > UNLISTED_KEPT:
            del self._unlisted[next(iter(self._unlisted))]

    async def delete_snapshot(self, snapshot: str) -> None:
        await self._call_unless(("InvalidSnapshot.NotFound",), "delete_snapshot", SnapshotId=snapshot)
        self._unlisted = {name: each for name, each in self._unlisted.items() if each.id != snapshot}

    async def _disk(self, field: str, value: str) -> Disk | None:
        found = await self._api.paginate("ec2", "describe_volumes", "Volumes", Filters=_filter(field, value))
        volume = next((each for each in found if each["State"] not in ("deleting", "deleted")), None)
        if volume is None:
            return None
        states = {each.get("InstanceId", ""): each["State"] for each in volume.get("Attachments") or ()}
        return Disk(
            id=volume["VolumeId"],
            zone=volume["AvailabilityZone"],
            size=volume["Size"] * GIB,
            ready=volume["State"] in ("available", "in-use"),
            attachments={machine: state == "attached" for machine, state in states.items() if state != "detached"},
        )

    async def _snapshot(self, field: str, value: str, **more: object) -> Snapshot | None:
        found = await self._api.paginate(
            "ec2", "describe_snapshots", "Snapshots", Filters=_filter(field, value), **more
        )
        return _snapshot_of(found[0]) if found else None

    async def _call_unless(self, harmless: tuple[str, ...], operation: str, **params: str) -> None:
        try:
            await self._api.call("ec2", operation, **params)
        except AwsError as error:
            if error.code not in harmless:
                raise

    def _tagged(self, kind: str, name: str, more: Mapping[str, str]) -> list[Obj]:
        cluster = self._api.spec.cluster
        own = {f"{EBS_DRIVER}/cluster": "true", tags.cluster_tag(cluster): tags.OWNED}
        return [{"ResourceType": kind, "Tags": tags.as_list({"Name": f"{cluster}-dynamic-{name}", **more, **own})}]


def _filter(field: str, value: str) -> list[Obj]:
    """EC2 takes * and ? in a filter for wildcards, and an ID in a manifest must not match somebody else's volume."""
    if not value or set(value) & set("*?\\[]"):
        raise RefusedError(f'"{value}" is no valid ID')
    return [{"Name": field, "Values": [value]}]


def _snapshot_of(described: Obj) -> Snapshot:
    failed = described["State"] == "error"
    return Snapshot(
        id=described["SnapshotId"],
        size=described["VolumeSize"] * GIB,
        taken_at=described["StartTime"].timestamp(),
        ready=described["State"] == "completed",
        error=(described.get("StateMessage") or "EC2 could not take the snapshot") if failed else "",
    )
