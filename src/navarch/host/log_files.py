"""Reads the log of a supervised process as it grows."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from navarch.host.part_logs import stamp

OTHERS_TIME = re.compile(rb'^time="([^"]+)"|"ts":"([^"]+)"')
"""The time in a line of containerd or of etcd."""


class GrowingLog:
    """Goes on each time where it stopped, also when the supervisor has moved the log aside."""

    def __init__(self, path: Path) -> None:
        self._path, self._older = path, Path(f"{path}.1")
        self._offset = self._moved = 0

    def lines(self) -> Iterator[bytes]:
        """Yields the whole lines that have come since the last call."""
        with suppress(FileNotFoundError):
            if (moved := self._older.stat().st_mtime_ns) != self._moved:
                yield from self._rest_of(self._older)
                self._moved, self._offset = moved, 0
        try:
            yield from self._rest_of(self._path)
        except FileNotFoundError:  # the cluster is down, and the next one begins a new log
            self._offset = 0

    def _rest_of(self, path: Path) -> Iterator[bytes]:
        with open(path, "rb") as file:
            file.seek(self._offset)
            for text in file:
                if not text.endswith(b"\n"):
                    return
                self._offset += len(text)
                yield text


def stamp_of(text: str) -> str:
    """Returns a time of RFC 3339 as `stamp` writes it; empty for any other text."""
    try:
        return stamp(datetime.fromisoformat(text).timestamp() + 1e-6)  # a float may be a little less
    except (ValueError, OverflowError):
        return ""


def others_time(line: bytes) -> str:
    """Returns the time of a line of containerd or of etcd; empty where it has none."""
    found = OTHERS_TIME.search(line)
    return stamp_of((found[1] or found[2]).decode(errors="replace")) if found else ""
