"""The blobs of one repository, as files. All methods block."""

from __future__ import annotations

import hashlib
import mmap
import os
import re
import uuid
from collections.abc import Collection
from pathlib import Path

from navarch.host.files import sync_folder

DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
UPLOAD = re.compile(r"[0-9a-f]{32}")
MAX_UPLOADS = 200
"""Unfinished ones, of one repository."""


def digest_of(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


class Blobs:
    """Methods raise FileNotFoundError for a blob or an upload that is not there, whatever its name is."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def has(self, digest: str) -> bool:
        return bool(DIGEST.fullmatch(digest)) and (self.folder / digest).exists()

    def read(self, digest: str) -> memoryview:
        """Maps the file, so that a layer of any size costs no memory of the process."""
        with open(self._path(digest, DIGEST), "rb") as file:
            os.utime(file.fileno())  # a client that has found it here will not upload it
            size = os.fstat(file.fileno()).st_size
            return memoryview(mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) if size else b"")

    def begin(self) -> str:
        """Returns the name of a new upload. The oldest unfinished ones make room for it."""
        self.folder.mkdir(parents=True, exist_ok=True)
        unfinished = [path for path in self.folder.iterdir() if UPLOAD.fullmatch(path.name)]
        for path in sorted(unfinished, key=os.path.getmtime)[:-MAX_UPLOADS]:
            path.unlink()
        (self.folder / (upload := uuid.uuid4().hex)).touch()
        return upload

    def size(self, upload: str) -> int:
        return self._path(upload, UPLOAD).stat().st_size

    def append(self, upload: str, data: bytes) -> int:
        """Returns how many bytes the upload has now."""
        with open(self._path(upload, UPLOAD), "r+b") as file:
            file.seek(0, os.SEEK_END)
            file.write(data)
            return file.tell()

    def finish(self, upload: str, digest: str) -> bool:
        """Makes a blob of an upload, durably. Returns False, and drops the upload, where the digest is not its own."""
        path = self._path(upload, UPLOAD)
        with open(path, "rb") as file:
            if f"sha256:{hashlib.file_digest(file, 'sha256').hexdigest()}" != digest:
                path.unlink()
                return False
            os.fsync(file.fileno())
        path.replace(self.folder / digest)
        sync_folder(self.folder)
        return True

    def cancel(self, upload: str) -> None:
        self._path(upload, UPLOAD).unlink()

    def collect(self, used: Collection[str], before: float) -> None:
        """Deletes the blobs that are not `used`, and the uploads, which nobody has touched since the time `before`."""
        for path in self.folder.iterdir():
            if path.name not in used and path.stat().st_mtime < before:
                path.unlink()

    def _path(self, name: str, form: re.Pattern[str]) -> Path:
        if not form.fullmatch(name):
            raise FileNotFoundError(name)
        return self.folder / name
