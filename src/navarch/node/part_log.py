"""Reads the lines of one run of a part out of its process's log, as `kubectl logs` asks for them."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from navarch.host.log_files import GrowingLog, others_time, stamp_of
from navarch.host.part_logs import Attribution, stamp
from navarch.kubelet.logs import LogOptions

FOLLOW_SECONDS = 0.2


class Wanted(NamedTuple):
    part: str
    main: str
    """The main part of the process; empty for etcd, whose log has lines of its own kind."""
    start: float
    end: float | None


class Reader:
    """Picks the lines of the run from those that have come since it was last asked."""

    def __init__(self, path: Path, wanted: Wanted, options: LogOptions) -> None:
        self._file, self._wanted, self._options = GrowingLog(path), wanted, options
        self._attribution = Attribution(wanted.main or wanted.part)
        self._start = max(stamp(wanted.start), stamp_of(options.since))
        self._end = stamp(wanted.end) if wanted.end else "~"
        self._time = ""

    def more(self, tail: int | None) -> bytes:
        return b"".join(deque(self._shown(), tail))

    def _shown(self) -> Iterator[bytes]:
        for line in self._attribution.lines(self._file.lines()):
            self._time = line.time if self._wanted.main else others_time(line.text) or self._time
            if line.part == self._wanted.part and self._start <= self._time < self._end:
                yield f"{self._time} ".encode() + line.text if self._options.timestamps else line.text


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
