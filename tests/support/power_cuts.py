"""A disk that forgets what was not synced, fed with the system calls that strace has recorded."""

from __future__ import annotations

import random
import re
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

RECORD = ("strace", "-fzyxx", "-s99999", "-etrace=write,pwrite64,ftruncate,fsync,fdatasync,?unlink,unlinkat")
SECTOR = 512


class Call(NamedTuple):
    name: str
    path: Path
    data: bytes
    number: int
    """An offset or a length."""


def calls_in(trace: Path) -> list[Call]:
    calls: list[Call] = []
    for name, arguments in re.findall(r"^\d+ +(\w+)\((.*)\) += \d+$", trace.read_text(), re.MULTILINE):
        texts = [bytes.fromhex(text.replace("\\x", "")) for text in re.findall(r"\\x[\\x0-9a-f]+", arguments)]
        last, path = arguments.rpartition(" ")[2], texts[-1 if name == "unlinkat" else 0].decode()
        calls.append(Call(name, Path(path), texts[-1], int(last) if last.isdigit() else 0))
    return calls


@dataclass
class File:
    synced: bytes = b""
    pending: list[tuple[int, bytes | None]] = field(default_factory=list)
    """Offsets, with what was written within one sector; None where the file was cut off there."""
    listed: bool = False
    """Its folder was synced."""

    def content(self, share: float, chance: random.Random) -> bytes:
        """What it holds if only a share of what is pending has reached the disk."""
        content = bytearray(self.synced)
        for offset, data in self.pending:
            if chance.random() < share:
                content += bytes(max(offset - len(content), 0))
                content[offset : None if data is None else offset + len(data)] = data or b""
        return bytes(content)


class Disk:
    def __init__(self, folder: Path, chance: random.Random) -> None:
        self._folder, self._chance = folder, chance
        self._files: dict[str, File] = {}

    def apply(self, call: Call) -> None:
        if call.path == self._folder:
            for file in self._files.values():
                file.listed = True
        if call.path.parent != self._folder:
            return
        file = self._files.setdefault(call.path.name, File())
        match call.name:
            case "pwrite64":
                for start in range(-(call.number % SECTOR), len(call.data), SECTOR):
                    file.pending.append((call.number + max(start, 0), call.data[max(start, 0) : start + SECTOR]))
            case "ftruncate":
                file.pending.append((call.number, None))
            case "fsync" | "fdatasync":
                file.synced, file.pending = file.content(1, self._chance), []
            case "unlink" | "unlinkat":
                del self._files[call.path.name]
            case _:
                raise NotImplementedError(call.name)

    def cut(self, target: Path) -> None:
        """Writes what may be left after a power cut now."""
        for name, file in self._files.items():
            share = self._chance.choice((0, 0.5, 0.98, 1))
            if file.listed or share:
                (target / name).write_bytes(file.content(share, self._chance))
