"""Feeds the log from a watch of the store, in batches and on a thread. No write waits for it, or fails because of it."""

from __future__ import annotations

import asyncio
import logging
import sqlite3
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from navarch.history.config import HistoryConfig
from navarch.history.log import OBJECTS, UNLOGGED, Log, Span
from navarch.machinery import errors
from navarch.machinery.clock import World
from navarch.store.interface import PURGE, CompactedError, Event, Store, WatchHandle

logger = logging.getLogger(__name__)
T = TypeVar("T")
FLUSH_SECONDS = 1.0
TRIM_SECONDS = 60.0
MAX_PENDING_BYTES = 128 << 20
"""Where more waits for the disk, it is dropped, and the log has a gap."""
EVENT_BYTES = 500
"""What an event takes besides its values."""


class Recorder:
    """Keeps the log of a store. `store` is the one below encryption."""

    def __init__(self, store: Store, world: World, config: HistoryConfig) -> None:
        self.store, self._world, self._config = store, world, config
        self._thread = ThreadPoolExecutor(1, "history")
        self._log: Log | None = None
        self._watch: WatchHandle | None = None
        self._task: asyncio.Task[None] | None = None
        self._flushing = asyncio.Lock()
        self._begin_batch(0)

    async def start(self) -> None:
        """Goes on where the log ends, if the store still has what came after."""
        last = 0
        if elder := self._config.elder:
            with suppress(errors.StatusError):  # then it begins now
                await self.run(lambda log: log.start_from(elder))
        with suppress(errors.StatusError):  # the first flush says so
            logged = (await self.run(Log.span)).last
            if logged > await self.store.fresh():
                logger.warning("the store has gone back in time: history begins anew")
                await self.run(Log.clear)
            else:
                last = logged
        try:
            await self.store.get(PURGE, last)  # a shared store would be lost by watching from a compacted revision
            self._follow(last or self.store.revision)
        except CompactedError:
            logger.warning("history has a gap: the store no longer has the changes after revision %d", last)
            self._follow(self.store.revision)
        self._task = asyncio.create_task(self._keep_flushing())

    async def stop(self) -> None:
        if self._watch is None or self._task is None:
            return
        self._watch.cancel()
        self._task.cancel()
        self._task = None
        with suppress(errors.StatusError):
            await self.flush()
            await self.run(Log.close)
        self._thread.shutdown(wait=False)

    async def run(self, work: Callable[[Log], T]) -> T:
        """Does something with the log, on its thread. Raises 503 where the file fails."""
        try:
            return await asyncio.get_running_loop().run_in_executor(self._thread, self._with_log, work)
        except (sqlite3.Error, OSError) as error:
            raise errors.service_unavailable(f"the file of history cannot be used: {error}") from None

    async def flush(self) -> None:
        """Writes all that the store has told so far. Raises 503, and keeps it for the next time."""
        async with self._flushing:
            batch, size, now = self._pending, self._bytes, self._world.now()
            events, covered = list(batch), Span(self._first, self._began, self._last)
            await self.run(lambda log: log.append(events, covered, now, self._config))
            if self._pending is batch:  # else it was dropped meanwhile
                del batch[: len(events)]
                self._first, self._began, self._bytes = covered.last, now, self._bytes - size

    def _follow(self, revision: int) -> None:
        self._begin_batch(revision)
        self._watch = self.store.watch("", revision + 1, self._take)

    def _begin_batch(self, revision: int) -> None:
        self._pending: list[Event] = []
        self._first = self._last = revision
        self._began, self._bytes = self._world.now(), 0

    def _take(self, events: Sequence[Event]) -> None:
        for event in events:
            self._last = event.revision
            if (event.key.startswith(OBJECTS) and not event.key.startswith(UNLOGGED)) or event.key == PURGE:
                self._pending.append(event)
                self._bytes += EVENT_BYTES + (len(event.previous.value) if event.previous else 0)
        if self._bytes > MAX_PENDING_BYTES:
            logger.warning("history has a gap: its file does not take changes as fast as they come")
            self._begin_batch(self._last)

    async def _keep_flushing(self) -> None:
        due, failing = 0.0, False
        while True:
            if self._last > self._first or self._world.monotonic() >= due:
                due = self._world.monotonic() + TRIM_SECONDS
                try:
                    await self.flush()
                    failing = False
                except errors.StatusError as error:
                    if not failing:
                        logger.error("%s", error)
                    failing = True
            await self._world.sleep(FLUSH_SECONDS)

    def _with_log(self, work: Callable[[Log], T]) -> T:
        try:
            self._log = self._log or Log(self._config.file, writable=True)
            return work(self._log)
        except sqlite3.DatabaseError as error:
            if getattr(error, "sqlite_errorname", "").startswith(("SQLITE_CORRUPT", "SQLITE_NOTADB")):
                logger.error("%s is damaged: history begins anew", self._config.file)
                self._discard()
            raise

    def _discard(self) -> None:
        if self._log is not None:
            self._log.close()
            self._log = None
        for suffix in ("", "-wal", "-shm"):
            Path(f"{self._config.file}{suffix}").unlink(missing_ok=True)
