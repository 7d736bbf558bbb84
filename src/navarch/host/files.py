"""Writing files so that a reader, or a crash, never meets half of one."""

from __future__ import annotations

import os
import tempfile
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
