"""Reads the lines of one run of a part out of its process's log, as `kubectl logs` asks for them."""

from __future__ import annotations

import asyncio
import re
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from navarch.host.part_logs import Attribution, stamp
from navarch.kubelet.logs import LogOptions

FOLLOW_SECONDS = 0.2
ETCD_TIME = re.compile(rb'"ts":"([^"]+)"')


class Wanted(NamedTuple):
    part: str
    main: str
    """The main part of the process; empty for etcd, whose log has lines of its own kind."""
    start: float
    end: float | None


class Reader:
    """Goes on each time where it stopped, also when the supervisor has moved the log aside."""

    def __init__(self, path: Path, wanted: Wanted, options: LogOptions) -> None:
        self._path, self._older, self._wanted, self._options = path, Path(f"{path}.1"), wanted, options
        self._attribution = Attribution(wanted.main or wanted.part)
        self._start = max(stamp(wanted.start), _stamp_of(options.since))
        self._end = stamp(wanted.end) if wanted.end else "~"
        self._offset, self._moved, self._time = 0, 0, ""

    def more(self, tail: int | None) -> bytes:
        return b"".join(deque(self._shown(), tail))

    def _shown(self) -> Iterator[bytes]:
        for line in self._attribution.lines(self._texts()):
            if self._wanted.main:
                self._time = line.time
            elif found := ETCD_TIME.search(line.text):
                self._time = _stamp_of(found[1].decode(errors="replace")) or self._time
            if line.part == self._wanted.part and self._start <= self._time < self._end:
                yield f"{self._time} ".encode() + line.text if self._options.timestamps else line.text

    def _texts(self) -> Iterator[bytes]:
        with suppress(FileNotFoundError):
            if (moved := self._older.stat().st_mtime_ns) != self._moved:
                yield from self._rest_of(self._older)
                self._moved, self._offset = moved, 0
        with suppress(FileNotFoundError):
            yield from self._rest_of(self._path)

    def _rest_of(self, path: Path) -> Iterator[bytes]:
        with open(path, "rb") as file:
            file.seek(self._offset)
            for text in file:
                if text.endswith(b"\n"):
                    self._offset += len(text)
                    yield text


def _stamp_of(text: str) -> str:
    try:
        return stamp(datetime.fromisoformat(text).timestamp())
    except (ValueError, OverflowError):
        return ""


async def read(path: Path, wanted: Wanted, options: LogOptions, ended: Callable[[], bool]) -> AsyncIterator[bytes]:
    """Yields the text in pieces. With `follow` it goes on until `ended()`. A part writes to its standard error only."""
    reader, left = Reader(path, wanted, options), options.limit
    tail = options.tail if options.tail is not None and options.tail >= 0 else None
    while left != 0 and options.stream != "stdout":
        over = ended()
        if piece := (await asyncio.to_thread(reader.more, tail))[:left]:
            left = left and left - len(piece)
            yield piece
        if over or not options.follow:
            return
        tail = None
        await asyncio.sleep(FOLLOW_SECONDS)
