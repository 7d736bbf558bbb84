"""Moves the calling thread into other namespaces. All functions raise OSError."""

from __future__ import annotations

import ctypes
import os
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

MOUNT, UTS, NETWORK = 0x00020000, 0x04000000, 0x40000000
NAMED = Path("/run/netns")
"""The folder of the network namespaces that `ip netns` makes."""


def unshare(kind: int) -> None:
    """Goes to a new namespace of that kind."""
    _call("unshare", kind)


def enter(path: Path) -> None:
    with path.open() as namespace:
        _call("setns", namespace.fileno(), 0)


@contextmanager
def in_network(path: str) -> Generator[None]:
    """Visits the network namespace at `path`. Sockets and processes that are made meanwhile stay there."""
    with open("/proc/thread-self/ns/net", "rb") as home, open(path, "rb") as there:
        _call("setns", there.fileno(), NETWORK)
        try:
            yield
        finally:
            _call("setns", home.fileno(), NETWORK)


def _call(name: str, *arguments: int) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments):
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")
