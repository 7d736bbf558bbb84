"""The data of volumes and snapshots: sparse files in a folder, and the loop devices of those that are attached.

Every method blocks, may be called again, and raises OSError.
"""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

from navarch.host.files import private_folder, sync_folder
from navarch.host.platform import MissingError, program
from navarch.node.ebs import LINKS, link_of

COPY_SECONDS = 600.0
COPY_ATTEMPTS = 5


class Disks:
    """A file is named by its ID alone: that is how a node tells that a loop device is a volume's."""

    def __init__(self, folder: Path, links: Path = LINKS) -> None:
        self.folder, self._links = folder, links

    def volumes(self) -> list[str]:
        return sorted(path.name for path in self.folder.glob("vol-*") if not path.suffix)

    def size(self, name: str) -> int:
        """Returns 0 where there is no such file."""
        return (self.folder / name).stat().st_size if (self.folder / name).exists() else 0

    def ensure(self, volume: str, size: int, snapshot: str = "") -> None:
        """Makes a volume's file, blank or from a snapshot, or grows it together with its device."""
        private_folder(self.folder)
        path = self.folder / volume
        if not path.exists() and snapshot and self.size(snapshot):
            self.copy(snapshot, volume)
        if self.size(volume) < size:
            path.touch(0o600)
            os.truncate(path, size)
        for device in self._devices(volume):
            _run("losetup", "--set-capacity", device)

    def copy(self, source: str, target: str) -> None:
        """Copies a file as it was at one moment: a copy during which it was written to is made again."""
        original, partial = self.folder / source, self.folder / f"{target}.partial"
        try:
            for _ in range(COPY_ATTEMPTS):
                before = original.stat().st_mtime_ns
                _run("cp", "--sparse=always", "--reflink=auto", str(original), str(partial))
                if original.stat().st_mtime_ns == before:
                    with partial.open("rb") as written:
                        os.fsync(written.fileno())
                    return self.rename(partial.name, target)
        finally:
            partial.unlink(missing_ok=True)
        raise OSError(f"{source} is written to without a pause, so it cannot be copied as it was at one moment")

    def rename(self, source: str, target: str) -> None:
        (self.folder / source).rename(self.folder / target)
        sync_folder(self.folder)

    def delete(self, name: str) -> None:
        if (self.folder / name).exists():
            self.detach(name)
            (self.folder / name).unlink()

    def attach(self, volume: str) -> None:
        """A file never gets a second device: two mounts of it would not know of each other."""
        devices = self._devices(volume) or _run("losetup", "--find", "--show", str(self.folder / volume)).split()
        link = link_of(volume, self._links)
        if link.resolve() != Path(devices[0]):
            link.parent.mkdir(parents=True, exist_ok=True)
            link.unlink(missing_ok=True)
            link.symlink_to(devices[0])

    def detach(self, volume: str) -> None:
        """The kernel keeps a device that is still mounted until it is not."""
        if link_of(volume, self._links).is_symlink():
            link_of(volume, self._links).unlink()
        for device in self._devices(volume):
            _run("losetup", "--detach", device)

    def is_linked(self, volume: str) -> bool:
        return link_of(volume, self._links).is_symlink()

    def _devices(self, volume: str) -> list[str]:
        if not Path("/dev/loop-control").exists() or not (self.folder / volume).exists():
            return []
        return _run("losetup", "--noheadings", "--output", "NAME", "--associated", str(self.folder / volume)).split()


def _run(name: str, *words: str) -> str:
    try:
        done = subprocess.run(
            [program(name), *words], capture_output=True, text=True, timeout=COPY_SECONDS, check=False
        )
    except (MissingError, subprocess.TimeoutExpired) as error:
        raise OSError(str(error)) from None
    if done.returncode:
        raise OSError(done.stderr.strip() or f"{name} exited with {done.returncode}")
    return done.stdout
