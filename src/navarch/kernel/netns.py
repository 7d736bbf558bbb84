"""Enters network namespaces."""

from __future__ import annotations

import ctypes
import os
from collections.abc import Generator
from contextlib import contextmanager

CLONE_NEWNET = 0x40000000


@contextmanager
def entered(path: str) -> Generator[None]:
    """Puts this thread into the namespace at `path`. Sockets and processes that it makes stay there. Raises OSError."""
    with open("/proc/thread-self/ns/net", "rb") as home, open(path, "rb") as there:
        _enter(there.fileno())
        try:
            yield
        finally:
            _enter(home.fileno())


def _enter(descriptor: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(descriptor, CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), f"setns: {os.strerror(ctypes.get_errno())}")
