"""The node's side of EBS, on the loop devices that the box makes."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from navarch.awslocal.disks import Disks
from navarch.kubelet.plugin_socket import PluginError, Tree
from navarch.kubelet.volumes import mounting
from navarch.node.ebs import EbsNode, find_device, link_of

pytestmark = pytest.mark.skipif(
    os.geteuid() != 0 or not Path("/dev/loop-control").exists(), reason="needs root and loop devices"
)
ONE, OTHER, MIB = "vol-0000000a", "vol-0000000b", 1 << 20


@pytest.fixture
def disks(tmp_path: Path) -> Iterator[Disks]:
    made = Disks(tmp_path / "ebs", tmp_path / "links")
    made.ensure(ONE, 32 * MIB)
    made.attach(ONE)
    yield made
    mounting.unmount_below(tmp_path)
    for volume in made.volumes():
        made.detach(volume)


def request(folder: Path, volume: str, block: bool = False) -> Tree:
    (folder / f"staged-{volume}").mkdir(exist_ok=True)
    paths = {"staging_target_path": str(folder / f"staged-{volume}"), "target_path": str(folder / volume)}
    return {
        "volume_id": volume,
        **paths,
        "volume_capability": {"block": {}} if block else {"mount": {"fs_type": "ext4"}},
    }


async def mount(folder: Path, volume: str, block: bool = False) -> Path:
    for method in ("NodeStageVolume", "NodePublishVolume") * 2:
        await EbsNode(dict, folder / "links").call("", method, request(folder, volume, block))
    return folder / volume


async def unmount(folder: Path, volume: str) -> None:
    node, asked = EbsNode(dict, folder / "links"), request(folder, volume)
    await node.call("", "NodeUnpublishVolume", {"target_path": asked["target_path"]})
    await node.call("", "NodeUnstageVolume", {"staging_target_path": asked["staging_target_path"]})


async def test_a_volume_is_formatted_once_and_its_snapshot_fills_a_larger_one(disks: Disks, tmp_path: Path) -> None:
    ((await mount(tmp_path, ONE)) / "file").write_text("kept")
    await unmount(tmp_path, ONE)
    assert not mounting.mounts_below(tmp_path)
    disks.copy(ONE, "snap-1")
    disks.ensure(OTHER, 256 * MIB, "snap-1")
    disks.attach(OTHER)
    for volume in (ONE, OTHER):
        assert ((await mount(tmp_path, volume)) / "file").read_text() == "kept"
    room = os.statvfs(tmp_path / OTHER)
    assert room.f_blocks * room.f_frsize > 200 * MIB
    await EbsNode(dict, tmp_path / "links").call("", "NodePublishVolume", request(tmp_path, ONE) | {"readonly": True})
    with pytest.raises(OSError, match="Read-only"):
        (tmp_path / ONE / "file").unlink()


async def test_a_raw_device_is_left_blank_and_grows(disks: Disks, tmp_path: Path) -> None:
    device = await mount(tmp_path, ONE, block=True)
    disks.ensure(ONE, 33 * MIB)
    assert device.is_block_device()
    assert device.read_bytes() == bytes(33 * MIB)


async def test_a_link_to_another_device_is_not_believed(disks: Disks, tmp_path: Path) -> None:
    link_of(OTHER, tmp_path / "links").symlink_to(find_device(ONE, links=tmp_path / "links"))
    with pytest.raises(PluginError, match=f"which is not {OTHER}"):
        await mount(tmp_path, OTHER)
    assert (disks.folder / ONE).read_bytes() == bytes(32 * MIB)
    with pytest.raises(PluginError, match="no EBS volume"):
        find_device("../../vda")


async def test_a_volume_that_is_detached_while_mounted_gets_no_second_device(disks: Disks, tmp_path: Path) -> None:
    await mount(tmp_path, ONE)
    before = find_device(ONE, links=tmp_path / "links")
    disks.detach(ONE)
    disks.attach(ONE)
    assert find_device(ONE, links=tmp_path / "links") == before
