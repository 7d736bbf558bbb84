"""The node's side of the CSI driver for EBS: it finds a volume's device, formats it if it is blank, mounts it and grows it.

It runs in the node's process, and calls no cloud: the Node's provider ID says which instance this is.
"""

from __future__ import annotations

import asyncio
import os
import re
import struct
from collections.abc import Callable
from pathlib import Path

from navarch.api.storage.migration import EBS_ZONE
from navarch.api.well_known import ZONE
from navarch.kubelet.csi.wire import EXPAND, STAGE, Tree
from navarch.kubelet.plugin_socket import CALL_SECONDS, PluginError
from navarch.kubelet.volumes import filesystems, mounting
from navarch.kubelet.volumes.payload import VolumeError
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

LINKS = Path("/dev/disk/by-id")
VOLUME_ID = re.compile("vol-[0-9a-f]{8,32}")
PROVIDER_ID = re.compile("aws://[^/]*/([^/]+)/(i-[0-9a-f]+)")
FILE_SYSTEMS = ("", "ext2", "ext3", "ext4", "xfs")
ATTACH_LIMIT = 25
"""Most instance types take 28 attachments, and the root volume and network interfaces are among them."""
CAP_SYS_RESOURCE = 1 << 24
EXT_MAGIC, EXT_64_BIT, EXT_GROUP = 0xEF53, 0x80, 128 << 20


def link_of(volume: str, links: Path = LINKS) -> Path:
    """Returns the link that udev makes to a volume's device, from the serial number that EBS gives it."""
    return links / f"nvme-Amazon_Elastic_Block_Store_{volume.replace('-', '')}"


def find_device(volume: str, partition: str = "", links: Path = LINKS) -> Path:
    """Returns a volume's device. A link may be stale, so the kernel must agree. Raises PluginError."""
    if not VOLUME_ID.fullmatch(volume) or not re.fullmatch("[0-9]*", partition):
        raise PluginError("INVALID_ARGUMENT", f'"{volume}" with partition "{partition}" is no EBS volume')
    link = f"{link_of(volume, links)}{f'-part{partition}' if partition.strip('0') else ''}"
    device = Path(link).resolve()
    if not device.is_block_device():
        raise PluginError("UNAVAILABLE", f"the device of {volume} is not there yet: {link}")
    number = device.stat().st_rdev
    folder = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    if _serial(folder.parent if (folder / "partition").exists() else folder) != volume.replace("-", ""):
        raise PluginError("UNAVAILABLE", f"{link} leads to {device}, which is not {volume}")
    return device


def _serial(disk: Path) -> str:
    """A loop device has no serial number: the name of its file stands for one."""
    for told in (disk / "device" / "serial", disk / "loop" / "backing_file"):
        if told.exists():
            return Path(told.read_text().strip()).name.replace("-", "")
    return ""


class EbsNode:
    """`node` returns this node's object, as far as it is known."""

    def __init__(self, node: Callable[[], Obj | None], links: Path = LINKS) -> None:
        self._node, self._links = node, links

    async def call(self, service: str, method: str, request: Tree, seconds: float = CALL_SECONDS) -> Tree:
        """Raises PluginError. The programs that it runs have their own limits of time."""
        try:
            match method:
                case "NodeGetInfo":
                    return self._info()
                case "NodeGetCapabilities":
                    return {"capabilities": [{"rpc": {"type": each}} for each in (STAGE, EXPAND)]}
                case "NodeStageVolume":
                    await self._stage(request)
                case "NodePublishVolume":
                    await asyncio.to_thread(self._publish, request)
                case "NodeUnpublishVolume" | "NodeUnstageVolume":
                    await asyncio.to_thread(
                        _unmount, Path(request.get("target_path") or request["staging_target_path"])
                    )
                case "NodeExpandVolume":
                    await self._expand(request)
                case _:
                    raise PluginError("UNIMPLEMENTED", method)
        except (VolumeError, OSError) as error:
            raise PluginError("INTERNAL", str(error)) from None
        return {}

    async def close(self) -> None:
        """Mounts stay."""

    def _info(self) -> Tree:
        found = PROVIDER_ID.fullmatch(get(self._node() or {}, "spec", "providerID", default=""))
        if found is None:
            raise PluginError("UNAVAILABLE", "the cloud has not said yet which instance this node is")
        topology = {"segments": dict.fromkeys((ZONE, EBS_ZONE), found[1])}
        return {"node_id": found[2], "max_volumes_per_node": ATTACH_LIMIT, "accessible_topology": topology}

    def _device(self, request: Tree) -> Path:
        partition = get(request, "volume_context", "partition", default="")
        return find_device(request["volume_id"], partition, self._links)

    async def _stage(self, request: Tree) -> None:
        mount, staging = request["volume_capability"].get("mount"), Path(request["staging_target_path"])
        if mount is None:
            return
        device, kind, options = self._device(request), mount.get("fs_type", ""), [*mount.get("mount_flags", ())]
        if kind not in FILE_SYSTEMS:
            raise PluginError("INVALID_ARGUMENT", f"fsType {kind} is not one of {', '.join(FILE_SYSTEMS[1:])}")
        if mounting.mounts_below(staging):
            _check_mounted(staging, device)
            return
        read_only, has_room = "ro" in options, await asyncio.to_thread(_ext_has_room, device)
        if has_room and not read_only and not _may_grow_mounted_ext():
            await filesystems.grow_unmounted(device)
            has_room = False
        if kind == "xfs":  # a restored volume has the UUID of its original
            options.append("nouuid")
        await filesystems.device(device, staging, kind, read_only, options)
        if (has_room or kind == "xfs") and not read_only:  # it was restored into a larger volume, perhaps
            await filesystems.grow(device, staging)

    def _publish(self, request: Tree) -> None:
        """Binds the staged folder, or the device itself."""
        device, target = self._device(request), Path(request["target_path"])
        is_bound = bool(mounting.mounts_below(target))
        if not is_bound and "block" in request["volume_capability"]:
            target.touch(0o600)
            mounting.bind(str(device), target)
        elif not is_bound:
            _check_mounted(Path(request["staging_target_path"]), device)
            target.mkdir(exist_ok=True)
            mounting.bind(request["staging_target_path"], target)
        if request.get("readonly"):
            mounting.make_read_only(target)

    async def _expand(self, request: Tree) -> None:
        if "block" in request["volume_capability"]:
            return
        device, folder = self._device(request), Path(request["volume_path"])
        _check_mounted(folder, device)
        if _size(device) < request["capacity_range"]["required_bytes"]:
            raise PluginError("UNAVAILABLE", f"{device} has not grown yet")
        if _may_grow_mounted_ext() or not mounting.kind_of(folder).startswith("ext"):
            await filesystems.grow(device, folder)
        elif await asyncio.to_thread(_ext_has_room, device):
            why = "without CAP_SYS_RESOURCE this node cannot grow a mounted ext4: it grows when its pod is made anew"
            raise PluginError("FAILED_PRECONDITION", why)


def _check_mounted(folder: Path, device: Path) -> None:
    if folder.stat().st_dev != device.stat().st_rdev:
        raise PluginError("FAILED_PRECONDITION", f"{device} is not what is mounted at {folder}")


def _unmount(place: Path) -> None:
    """The kubelet removes the folder next, with all that is in it."""
    mounting.unmount_below(place)
    if mounting.mounts_below(place):
        raise PluginError("INTERNAL", f"{place} could not be unmounted")


def _size(device: Path) -> int:
    with device.open("rb", buffering=0) as opened:
        return opened.seek(0, os.SEEK_END)


def _ext_has_room(device: Path) -> bool:
    """Whether a device holds an ext file system that could grow by a group of blocks. Source: its superblock's layout."""
    with device.open("rb", buffering=0) as opened:
        block = os.pread(opened.fileno(), 1024, 1024).ljust(1024, b"\0")
    low, shift, magic, features, high = struct.unpack_from("<4xI16xI28xH38xI236xI", block)
    blocks = low | (high << 32 if features & EXT_64_BIT else 0)
    return magic == EXT_MAGIC and shift <= 6 and (blocks << (10 + shift)) + EXT_GROUP <= _size(device)


def _may_grow_mounted_ext() -> bool:
    """Containers and sandboxes often lack the capability."""
    found = re.search(r"^CapEff:\s*(\w+)", Path("/proc/self/status").read_text(), re.MULTILINE)
    return bool(found and int(found[1], 16) & CAP_SYS_RESOURCE)
