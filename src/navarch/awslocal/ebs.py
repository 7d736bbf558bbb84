"""EBS in the box: volumes hold data, and an attached one is a block device of this machine. moto keeps their state."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping
from functools import partial

from navarch.awslocal.disks import Disks
from navarch.awslocal.interface import Box, Call, Operation, Part
from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.ebs_parameters import GIB
from navarch.machinery.types import Obj

log = logging.getLogger(__name__)
MAX_GIB = 16383
"""What a file on ext4 can hold."""
TOKENS_KEPT = 1000
PAUSE_SECONDS = 1.0
TAKEN = ".taken"
"""The end of the name of a volume's copy, until moto has given the snapshot an ID."""


class Ebs(Part):
    """Without a cluster there are files, but no devices."""

    def __init__(self, box: Box) -> None:
        super().__init__(box)
        self.disks = Disks(box.folder / "ebs")
        self._alone = asyncio.Lock()
        self._made: dict[tuple[str, str], str] = {}
        """(region, client token) -> the volume that was made for it."""

    def operations(self) -> Mapping[tuple[str, str], Operation]:
        answers = {
            "CreateVolume": self._create,
            "ModifyVolume": self._modify,
            "AttachVolume": self._attach,
            "DetachVolume": self._detach,
            "DeleteVolume": partial(self._delete, "VolumeId"),
            "CreateSnapshot": self._snapshot,
            "CreateSnapshots": self._snapshots,
            "CopySnapshot": self._copy_snapshot,
            "DeleteSnapshot": partial(self._delete, "SnapshotId"),
        }
        return {("ec2", name): partial(self._one_at_a_time, answer) for name, answer in answers.items()}

    async def _one_at_a_time(self, answer: Operation, call: Call) -> Obj:
        if call.params.get("DryRun"):
            return await self.box.forward(call)
        async with self._alone:
            return await answer(call)

    async def _create(self, call: Call) -> Obj:
        token, snapshot = (call.region, call.params.get("ClientToken", "")), call.params.get("SnapshotId", "")
        if token in self._made:
            return await self._volume(call, self._made[token])
        if snapshot:
            await self.box.api_in(call.region).call("ec2", "describe_snapshots", SnapshotIds=[snapshot])
        least = self.disks.size(snapshot) // GIB if snapshot else 0
        if least:  # moto's snapshots grow with their volumes
            call.params.setdefault("Size", least)
        _check_size(call, max(least, 1))
        made = await self.box.forward(call)
        if token[1]:
            self._made[token] = made["VolumeId"]
            if len(self._made) > TOKENS_KEPT:
                del self._made[next(iter(self._made))]
        await self._fill(made)
        return made

    async def _modify(self, call: Call) -> Obj:
        volume = await self._volume(call)
        _check_size(call, volume["Size"])
        await self._fill({**volume, "Size": call.params.get("Size", volume["Size"])})
        return await self.box.forward(call)

    async def _attach(self, call: Call) -> Obj:
        volume, machine, device = await self._volume(call), call.params.get("InstanceId", ""), call.params.get("Device")
        name, found = (
            volume["VolumeId"],
            await self.box.api_in(call.region).call("ec2", "describe_instances", InstanceIds=[machine]),
        )
        instance = found["Reservations"][0]["Instances"][0]
        if volume.get("Attachments"):
            raise AwsError("VolumeInUse", f"{name} is already attached to an instance")
        if instance["State"]["Name"] not in ("running", "stopped"):
            raise AwsError("IncorrectState", f"Instance '{machine}' is not 'running'.")
        if instance["Placement"]["AvailabilityZone"] != volume.get("AvailabilityZone"):
            why = f"The volume '{name}' is not in the same availability zone as instance '{machine}'"
            raise AwsError("InvalidVolume.ZoneMismatch", why)
        if any(each["DeviceName"] == device for each in instance.get("BlockDeviceMappings") or ()):
            raise AwsError("InvalidParameterValue", f"Attachment point {device} is already in use")
        await self._plug(volume)
        return await self.box.forward(call)

    async def _detach(self, call: Call) -> Obj:
        volume = await self._volume(call)
        if not volume.get("Attachments"):
            raise AwsError("IncorrectState", f"Volume '{volume['VolumeId']}' is in the 'available' state.")
        machine = volume["Attachments"][0]["InstanceId"]
        if call.params.setdefault("InstanceId", machine) != machine:
            why = f"Volume '{volume['VolumeId']}' is not attached to '{call.params['InstanceId']}'"
            raise AwsError("InvalidAttachment.NotFound", why)
        answer = await self.box.forward(call)
        await _on_disk(self.disks.detach, volume["VolumeId"])
        return answer

    async def _delete(self, field: str, call: Call) -> Obj:
        answer = await self.box.forward(call)  # it refuses what is no ID of its own
        await _on_disk(self.disks.delete, call.params[field])
        return answer

    async def _snapshot(self, call: Call) -> Obj:
        volume = await self._volume(call)
        await self._fill(volume)
        await _on_disk(self.disks.copy, volume["VolumeId"], taken := volume["VolumeId"] + TAKEN)
        made = await self.box.forward(call)
        await _on_disk(self.disks.rename, taken, made["SnapshotId"])
        return made

    async def _snapshots(self, call: Call) -> Obj:
        raise AwsError("UnsupportedOperation", "The box takes snapshots of one volume at a time: use CreateSnapshot")

    async def _copy_snapshot(self, call: Call) -> Obj:
        made = await self.box.forward(call)
        if self.disks.size(source := call.params["SourceSnapshotId"]):
            await _on_disk(self.disks.copy, source, made["SnapshotId"])
        return made

    async def _volume(self, call: Call, name: str = "") -> Obj:
        if not (name := name or call.params.get("VolumeId", "")):
            raise AwsError("MissingParameter", "The request must contain the parameter volume")
        return (await self.box.api_in(call.region).call("ec2", "describe_volumes", VolumeIds=[name]))["Volumes"][0]

    async def _fill(self, volume: Obj) -> None:
        await _on_disk(self.disks.ensure, volume["VolumeId"], volume["Size"] * GIB, volume.get("SnapshotId") or "")

    async def _plug(self, volume: Obj) -> None:
        await self._fill(volume)
        if self.box.place is not None:
            await _on_disk(self.disks.attach, volume["VolumeId"])

    async def run(self) -> None:
        """Gives attached volumes their devices again after a restart, and takes those of terminated instances away."""
        changed, first = self.box.changes("ec2"), True
        while True:
            await changed.wait()
            changed.clear()
            if volumes := self.disks.volumes():
                async with self._alone:
                    for region in sorted(self.box.regions):
                        await self._follow(region, volumes, first)
                await self.box.world.sleep(PAUSE_SECONDS)
            first = False

    async def _follow(self, region: str, names: list[str], first: bool) -> None:
        api, asked = self.box.api_in(region), [{"Name": "volume-id", "Values": names}]
        for volume in await api.paginate("ec2", "describe_volumes", "Volumes", Filters=asked):
            name, attached = volume["VolumeId"], bool(volume.get("Attachments"))
            if first or attached != self.disks.is_linked(name):
                await (self._plug(volume) if attached else _on_disk(self.disks.detach, name))
            if first and self.disks.size(name + TAKEN):  # the box ended before the copy had its snapshot's ID
                of_it = [{"Name": "volume-id", "Values": [name]}]
                for snapshot in await api.paginate("ec2", "describe_snapshots", "Snapshots", Filters=of_it):
                    if not self.disks.size(snapshot["SnapshotId"]):
                        await _on_disk(self.disks.copy, name + TAKEN, snapshot["SnapshotId"])
                await _on_disk(self.disks.delete, name + TAKEN)

    def remove(self, keep_data: bool) -> None:
        for volume in self.disks.volumes():
            try:
                self.disks.detach(volume)
            except OSError as error:
                log.warning("the loop device of %s stays: %s", volume, error)


def _check_size(call: Call, least: int) -> None:
    if not least <= call.params.get("Size", least) <= MAX_GIB:
        raise AwsError("InvalidParameterValue", f"The size of this volume must be between {least} and {MAX_GIB} GiB")


async def _on_disk(work: Callable[..., None], *arguments: object) -> None:
    try:
        await asyncio.to_thread(work, *arguments)
    except OSError as error:
        raise AwsError("IncorrectState", str(error)) from None
