"""Volumes in the box hold data, and keep to EC2's rules."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import pytest
from tests.support.aws import running_box

from navarch.awslocal.disks import Disks
from navarch.awslocal.ebs import Ebs
from navarch.awslocal.interface import Box
from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.ebs_parameters import GIB
from navarch.machinery.types import Obj
from navarch.node.ebs import find_device, link_of
from navarch.node.layout import MachineLayout
from navarch.testing.inprocess import until

pytestmark = pytest.mark.skipif(
    os.geteuid() != 0 or not Path("/dev/loop-control").exists(), reason="needs root and loop devices"
)
ZONE = "us-east-1a"


class EbsOfTheTest(Ebs):
    """Its links are not among the machine's."""

    def __init__(self, box: Box) -> None:
        super().__init__(box)
        self.disks = Disks(self.disks.folder, box.folder / "links")


async def test_a_volume_is_a_device_while_it_is_attached_also_after_a_restart(tmp_path: Path) -> None:
    place, folder, links = (
        MachineLayout(state_root=tmp_path, run_root=tmp_path),
        tmp_path / "box",
        tmp_path / "box" / "links",
    )

    async def ec2(operation: str, **params: Any) -> Obj:
        return await box.admin.call("ec2", operation, **params)

    async def refused(code: str, operation: str, **params: Any) -> None:
        with pytest.raises(AwsError, match=code):
            await ec2(operation, **params)

    async with running_box(folder, parts=[EbsOfTheTest], place=place) as box:
        try:
            started = await ec2(
                "run_instances", ImageId="ami-12c6146b", MinCount=2, MaxCount=2, Placement={"AvailabilityZone": ZONE}
            )
            one, other = ({"InstanceId": each["InstanceId"], "Device": "/dev/xvdf"} for each in started["Instances"])
            volume = (await ec2("create_volume", AvailabilityZone=ZONE, Size=1, ClientToken="t"))["VolumeId"]
            assert (await ec2("create_volume", AvailabilityZone=ZONE, Size=1, ClientToken="t"))["VolumeId"] == volume
            far = (await ec2("create_volume", AvailabilityZone="us-east-1b", Size=1))["VolumeId"]
            await refused("ZoneMismatch", "attach_volume", VolumeId=far, **one)
            await ec2("attach_volume", VolumeId=volume, **one)
            await refused("VolumeInUse", "attach_volume", VolumeId=volume, **other)
            await refused("VolumeInUse", "delete_volume", VolumeId=volume)
            await refused("InvalidAttachment", "detach_volume", VolumeId=volume, **other)
            with find_device(volume, links=links).open("r+b", buffering=0) as device:
                device.write(b"before")
                os.fsync(device.fileno())
                snapshot = (await ec2("create_snapshot", VolumeId=volume))["SnapshotId"]
                os.pwrite(device.fileno(), b"later!", 0)
                await ec2("modify_volume", VolumeId=volume, Size=2)
                assert device.seek(0, os.SEEK_END) == 2 * GIB
            await refused("InvalidParameterValue", "modify_volume", VolumeId=volume, Size=1)
        finally:
            box.part(Ebs).remove(keep_data=True)
    assert not any(links.iterdir())

    async with running_box(folder, parts=[EbsOfTheTest], place=place) as box:
        try:
            await until("the device is back", link_of(volume, links).exists)
            copy = (await ec2("create_volume", AvailabilityZone=ZONE, SnapshotId=snapshot))["VolumeId"]
            await ec2("delete_snapshot", SnapshotId=snapshot)
            await ec2("attach_volume", VolumeId=copy, **other)
            for name, data in ((volume, b"later!"), (copy, b"before")):
                with find_device(name, links=links).open("rb") as device:
                    assert device.read(6) == data
            await ec2("detach_volume", VolumeId=copy)
            await ec2("terminate_instances", InstanceIds=[one["InstanceId"]])
            await until("no device is left", lambda: not any(links.iterdir()))
            for name in (volume, copy, far):
                await ec2("delete_volume", VolumeId=name)
            assert not any((folder / "ebs").iterdir())
        finally:
            box.part(Ebs).remove(keep_data=False)
