"""The kernel's mounts, called directly."""

from __future__ import annotations

import ctypes
import os
import re
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any

MS_BIND, MS_NOSUID, MS_NODEV, MS_PRIVATE, MS_SHARED = 0x1000, 0x2, 0x4, 1 << 18, 1 << 20
MS_RDONLY, MS_REMOUNT = 0x1, 0x20
DETACH = 2
ESCAPE = re.compile(rb"\\([0-7]{3})")
"""How mountinfo writes spaces and the like."""


@cache
def _libc() -> Any:
    return ctypes.CDLL(None, use_errno=True)


def _mount(source: str, target: str, kind: str, flags: int, data: str) -> None:
    done = _libc().mount(os.fsencode(source), os.fsencode(target), kind.encode(), flags, data.encode() or None)
    if done:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number), target)


def tmpfs(target: Path, size: int) -> None:
    """A file system in memory; `size` in bytes, 0: the kernel's default."""
    _mount("tmpfs", str(target), "tmpfs", MS_NOSUID | MS_NODEV, f"size={size}" if size else "")


def bind(source: str, target: Path) -> None:
    _mount(source, str(target), "", MS_BIND, "")


def make_read_only(bound: Path) -> None:
    """Other places that show the same file system stay writable."""
    _mount("none", str(bound), "", MS_REMOUNT | MS_BIND | MS_RDONLY, "")


def share_alone(target: Path) -> None:
    """Makes a mount share what is mounted below it with copies of it, but not with where it was bound from."""
    for kind in (MS_PRIVATE, MS_SHARED):
        _mount("none", str(target), "", kind, "")


def _unescaped(word: bytes) -> str:
    return os.fsdecode(ESCAPE.sub(lambda match: bytes([int(match.group(1), 8)]), word))


def mounts_below(folder: Path) -> Sequence[str]:
    """Mount points at or below a folder, the deepest first."""
    prefix = f"{folder}/"
    found: list[str] = []
    for line in Path("/proc/self/mountinfo").read_bytes().splitlines():
        point = _unescaped(line.split(b" ")[4])
        if point == str(folder) or point.startswith(prefix):
            found.append(point)
    return found[::-1]


def kind_of(folder: Path) -> str:
    """The kind of file system that is mounted at a folder; "" where none is."""
    for line in reversed(Path("/proc/self/mountinfo").read_bytes().splitlines()):
        own, _, rest = line.partition(b" - ")
        if _unescaped(own.split(b" ")[4]) == str(folder):
            return rest.split(b" ")[0].decode()
    return ""


def unmount_below(folder: Path) -> None:
    for point in mounts_below(folder):
        _libc().umount2(os.fsencode(point), DETACH)
