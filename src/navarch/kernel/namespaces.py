"""Moves the calling thread into other namespaces. Both functions raise OSError."""

from __future__ import annotations

import ctypes
import os
from pathlib import Path

MOUNT, UTS = 0x00020000, 0x04000000
NAMED = Path("/run/netns")
"""The folder of the network namespaces that `ip netns` makes."""


def unshare(kind: int) -> None:
    """Goes to a new namespace of that kind."""
    _call("unshare", kind)


def enter(path: Path) -> None:
    with path.open() as namespace:
        _call("setns", namespace.fileno(), 0)


def _call(name: str, *arguments: int) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments):
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")
