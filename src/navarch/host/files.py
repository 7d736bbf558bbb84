"""Writing files so that a reader, or a crash, never meets half of one."""

from __future__ import annotations

import fcntl
import os
import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path


def private_folder(path: Path) -> None:
    """Makes a folder that other users of the machine cannot enter: what containers leave in volumes is open to all, and may
    be set-uid. Takes the right from them where the folder is there already."""
    path.mkdir(parents=True, exist_ok=True, mode=0o750)
    path.chmod(path.stat().st_mode & 0o7770)


def write_atomically(path: Path, data: str | bytes, mode: int = 0o600) -> None:
    """Replaces `path` as a whole, durably; makes its directory where that is missing."""
    path.parent.mkdir(parents=True, exist_ok=True)
    handle, temporary = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(data.encode() if isinstance(data, str) else data)
            file.flush()
            os.fsync(file.fileno())
            os.fchmod(file.fileno(), mode)
        os.replace(temporary, path)
    except BaseException:
        os.unlink(temporary)
        raise


def sync_folder(folder: Path) -> None:
    """Makes the names in a folder outlast a power cut."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def write_if_changed(path: Path, data: bytes, mode: int = 0o600) -> None:
    """Writes atomically, but leaves a file alone that has the data already."""
    if not path.exists() or path.read_bytes() != data:
        write_atomically(path, data, mode)


@contextmanager
def exclusively(folder: Path) -> Generator[None]:
    """Waits until no other process has locked the folder, and locks it."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


class WatchedFiles:
    """Tells whether any of some files was replaced or written since the last look."""

    def __init__(self, *paths: Path) -> None:
        self._paths = paths
        self._seen: list[tuple[int, int]] = []
        self.changed()

    def changed(self) -> bool:
        """Says no while one is missing: there is nothing new to read then."""
        try:
            now = [(found.st_ino, found.st_mtime_ns) for found in map(os.stat, self._paths)]
        except OSError:
            return False
        before, self._seen = self._seen, now
        return before != now
