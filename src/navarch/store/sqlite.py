"""The SQLite engine: the embedded default. Durable at every acknowledgement, one writer thread, group commit.

All writes of one event-loop tick, and all that queue up while the disk is busy, share one transaction and one fsync (WAL,
synchronous=FULL). Expectations are judged on the event loop against the newest accepted state; nothing is answered
before what it rests on is durable, a conflict included.

The file is a log: a row for each change, found by key or by revision. Compaction deletes superseded rows and gives the
space back. History is kept for `history_seconds`, but never more than half of the live data (or 32 MiB).

Where the disk fails or is full, all that was accepted and is not durable is refused, and so is what follows, until a probe
once a second has been written: what is accepted then rests on what the file holds. Damage stops writes in the same way,
until the whole file has been verified.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sqlite3
import threading
from collections import deque
from collections.abc import Callable, Generator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from enum import Enum
from pathlib import Path
from queue import SimpleQueue
from typing import NamedTuple, TypeVar

from navarch.machinery.clock import Timer, World
from navarch.store import sqlitefile
from navarch.store.interface import (
    COMPACT_EVERY_SECONDS,
    HISTORY_SECONDS,
    KV,
    ClosedError,
    Committed,
    CompactedError,
    ConflictError,
    DamagedError,
    Event,
    FutureError,
    Page,
    Sink,
    UnavailableError,
    Write,
)
from navarch.store.sqlitefile import Head, Row, Summary

log = logging.getLogger(__name__)
T = TypeVar("T")

MIN_HISTORY_BYTES = 32 << 20
MAX_BATCH = 1024
"""Transactions that share one commit at most."""
PROBE_SECONDS = 1.0
"""Between attempts to write to a disk that has failed."""
DAMAGED_PROBE_SECONDS = 60.0


class _Transaction(NamedTuple):
    revision: int
    rows: list[Row]
    future: asyncio.Future[Committed]


class _Order(Enum):
    """Jobs of the writer thread that carry nothing."""

    RECOVER = 1
    DEFRAGMENT = 2
    STOP = 3


_Job = list[_Transaction] | int | DamagedError | _Order
"""Transactions to commit, a revision to compact at, damage that a read has found, or an order."""


class _Watch:
    def __init__(self, store: SqliteStore, prefix: str, sink: Sink) -> None:
        self.store, self.prefix, self.sink = store, prefix, sink

    def cancel(self) -> None:
        self.store.watches.discard(self)


class SqliteStore:
    """Open with `await SqliteStore.open(path, world)`; one process at a time may have a file open."""

    def __init__(self, path: Path, world: World, history_seconds: float) -> None:
        self.path = path
        self._world = world
        self._loop = asyncio.get_running_loop()
        self._history_seconds = history_seconds
        with ExitStack() as files, sqlitefile.explained(path):
            files.enter_context(sqlitefile.exclusive(path))
            if not path.exists():
                sqlitefile.mark_of(path).unlink(missing_ok=True)
                path.touch(mode=0o600)  # SQLite gives its other files the same mode
            self._connection = files.enter_context(closing(sqlitefile.connect(path)))
            sqlitefile.prepare(self._connection, path)
            found = sqlitefile.summary(path)
            self._mark = os.open(sqlitefile.mark_of(path), os.O_WRONLY | os.O_CREAT, 0o600)
            files.callback(os.close, self._mark)
            self._files = files.pop_all()
        self._revision, self._compacted = found.revision, found.compacted
        self._take_in(found)
        self._closed = False
        self.error: UnavailableError | None = None
        self._tick: list[_Transaction] = []
        self._queue: SimpleQueue[_Job] = SimpleQueue()
        self._late_conflicts: deque[tuple[int, asyncio.Future[Committed], ConflictError]] = deque()
        self._marks: deque[tuple[float, int]] = deque()
        self._reader = ThreadPoolExecutor(1, thread_name_prefix="store-reader")
        self._read_connection: sqlite3.Connection | None = None
        self._compacting = False
        self._timer: Timer | None = None
        self._probe: Timer | None = None
        self.watches: set[_Watch] = set()
        self._writer = threading.Thread(target=self._write_loop, name="store-writer", daemon=True)

    @staticmethod
    async def open(path: Path, world: World, history_seconds: float = HISTORY_SECONDS) -> SqliteStore:
        """Verifies the whole file first. Raises UnavailableError, or ClosedError where another process has it."""
        path.parent.mkdir(parents=True, exist_ok=True)
        store = SqliteStore(path, world, history_seconds)
        store._writer.start()
        store._schedule_compaction()
        return store

    def _take_in(self, found: Summary) -> None:
        """Takes in the file's newest writes: what is accepted from now on rests on them."""
        self._heads = found.heads
        self._accepted = found.revision
        self.live_bytes = found.live_bytes
        self._history_bytes = found.history_bytes

    # -- reads

    @property
    def revision(self) -> int:
        return self._revision

    @property
    def compacted(self) -> int:
        return self._compacted

    @property
    def is_fresh(self) -> bool:
        return True

    @property
    def failure(self) -> str:
        return self.error.why if self.error else ""

    async def get(self, key: str, revision: int = 0) -> KV | None:
        page = await self._range(key, key + "\0", limit=1, revision=revision)
        return page.kvs[0] if page.kvs else None

    async def range(
        self, prefix: str, *, start: str = "", limit: int = 0, revision: int = 0, counted: bool = True
    ) -> Page:
        return await self._range(max(prefix, start), sqlitefile.after(prefix), limit, revision, counted)

    async def _range(self, first: str, end: str, limit: int, revision: int, counted: bool = False) -> Page:
        self._check_open()
        if revision > self._revision:
            raise FutureError(self._revision)
        if revision and revision < self._compacted:
            raise CompactedError(self._compacted)
        at = revision or self._revision
        kvs, remaining = await self.read(lambda file: sqlitefile.read(file, first, end, at, limit, counted))
        if at < self._compacted:  # compacted while we read: the page may lack rows
            return await self._range(first, end, limit, revision, counted)
        return Page(at, kvs, remaining)

    async def read(self, work: Callable[[sqlite3.Connection], T]) -> T:
        """Does a short read of the file, off the event loop."""

        def on_reader_thread() -> T:
            self._read_connection = self._read_connection or sqlitefile.connect_to_read(self.path)
            return work(self._read_connection)

        with self.minding_damage():
            return await self._loop.run_in_executor(self._reader, on_reader_thread)

    @contextmanager
    def minding_damage(self) -> Generator[None]:
        """Stops writes where a read finds damage."""
        try:
            with sqlitefile.explained(self.path):
                yield
        except DamagedError as error:
            if not self.failure:
                self._queue.put(error)
            raise

    async def fresh(self) -> int:
        self._check_open()
        return self._revision

    # -- writes

    async def commit(self, writes: Sequence[Write], note: bytes = b"") -> Committed:
        self._check_open()
        if self.error:
            raise UnavailableError(self.failure)
        future: asyncio.Future[Committed] = self._loop.create_future()
        for write in writes:
            head = self._heads.get(write.key)
            if write.expect is not None and write.expect != (head.revision if head else 0):
                return await self._conflict(write.key, future)
        if len(writes) > sqlitefile.ROWS_PER_REVISION:
            raise ValueError("too many writes for one commit")
        numbered = enumerate(writes, sqlitefile.first_row(self._accepted + 1))
        rows = [row for row_id, write in numbered if (row := self._accept(write, row_id, note))]
        revision = self._accepted = self._accepted + bool(rows)
        if not self._tick:
            self._loop.call_soon(self._flush)
        self._tick.append(_Transaction(revision, rows, future))
        return await future

    def _accept(self, write: Write, row_id: int, note: bytes) -> Row | None:
        """The row of a write whose expectation holds, and the head it makes."""
        if write.only_checks:
            return None
        head, revision = self._heads.get(write.key), self._accepted + 1
        if head:
            self.live_bytes -= head.size
            self._history_bytes += head.size
        elif write.value is None:
            return None
        row = Row(row_id, write.key, head.created if head else revision, head.row if head else 0, note, write.value)
        size = row.size
        if write.value is None:
            del self._heads[write.key]
            self._history_bytes += size
        else:
            self._heads[write.key] = Head(row_id, row.created, revision, size)
            self.live_bytes += size
        return row

    async def _conflict(self, key: str, future: asyncio.Future[Committed]) -> Committed:
        """Waits until everything accepted so far is durable: what the answer shows must be."""
        if self._accepted > self._revision:
            self._late_conflicts.append((self._accepted, future, ConflictError(key, None)))
            try:
                await future
            except ConflictError:
                pass
        raise ConflictError(key, await self.get(key))

    def _flush(self) -> None:
        transactions, self._tick = self._tick, []
        if transactions:
            self._queue.put(transactions)

    # -- the writer thread

    def _write_loop(self) -> None:
        """Takes all that is queued, commits it at once, reports back. After a failure it refuses what was accepted upon
        what is lost: all that comes before the order to recover."""
        failure: BaseException | None = None
        job = self._queue.get()
        while job is not _Order.STOP:
            following: _Job | None = None
            if isinstance(job, list):
                job, following = self._gathered(job)
            try:
                if failure is None or job is _Order.RECOVER:
                    with sqlitefile.explained(self.path):
                        self._do(job)
                    failure = None
            except BaseException as error:
                failure = error
            if failure is not None:
                self._loop.call_soon_threadsafe(self._fail, failure, job)
            job = self._queue.get() if following is None else following

    def _do(self, job: _Job) -> None:
        if isinstance(job, list):
            self._commit(job)
        elif isinstance(job, int):
            self._loop.call_soon_threadsafe(self._compaction_done, sqlitefile.compact(self._connection, job))
        elif isinstance(job, DamagedError):
            raise job
        elif job is _Order.DEFRAGMENT:
            self._connection.execute("VACUUM")
            sqlitefile.shrink(self._connection)
        else:
            self._recover()

    def _gathered(self, job: list[_Transaction]) -> tuple[list[_Transaction], _Job | None]:
        """The job with those that wait behind it, and the first that cannot join."""
        while len(job) < MAX_BATCH and not self._queue.empty():
            more = self._queue.get()
            if not isinstance(more, list):
                return job, more
            job = job + more
        return job, None

    def _commit(self, transactions: list[_Transaction]) -> None:
        events = sqlitefile.append(self._connection, [transaction.rows for transaction in transactions])
        sqlitefile.write_mark(self._mark, transactions[-1].revision)
        self._loop.call_soon_threadsafe(self._committed, transactions, events)

    def _recover(self) -> None:
        """Raises where the disk still takes nothing."""
        with suppress(sqlite3.Error):
            self._connection.close()
        self._connection = sqlitefile.connect(self.path)
        self._connection.execute(sqlitefile.PROBE)
        found = sqlitefile.summary(self.path)
        # A commit that was reported as failed may be durable.
        unreported = sqlitefile.past(self._connection, "", self._revision + 1, found.revision)
        self._loop.call_soon_threadsafe(self._recovered, found, unreported)

    # -- its reports

    def _committed(self, transactions: list[_Transaction], events: list[Event]) -> None:
        self._publish(transactions[-1].revision, events)
        for transaction in transactions:
            if not transaction.future.done():
                transaction.future.set_result(Committed(transaction.revision))
        while self._late_conflicts and self._late_conflicts[0][0] <= self._revision:
            _, future, conflict = self._late_conflicts.popleft()
            if not future.done():
                future.set_exception(conflict)
        if self._history_bytes > self._history_limit() and not self._compacting:
            self._compact_by_size()

    def _publish(self, revision: int, events: Sequence[Event]) -> None:
        self._revision = revision
        for watch in list(self.watches):
            if mine := [event for event in events if event.key.startswith(watch.prefix)]:
                watch.sink(mine)

    def _fail(self, error: BaseException, job: _Job) -> None:
        """Refuses what is accepted and not durable, and tries the disk again in a while."""
        error = error if isinstance(error, UnavailableError) else UnavailableError(repr(error))
        if error.why != self.failure:
            log.critical("the store takes no writes: %s", error.why)
        self.error = error
        waiting = [t.future for t in job] if isinstance(job, list) else []
        waiting += [t.future for t in self._tick] + [future for _, future, _ in self._late_conflicts]
        self._tick = []
        self._late_conflicts.clear()
        for future in waiting:
            if not future.done():
                future.set_exception(UnavailableError(self.failure))
        if isinstance(job, int):
            self._compacting = False
        if (self._probe is None or job is _Order.RECOVER) and not self._closed:
            confirmed = job is _Order.RECOVER and isinstance(error, DamagedError)
            seconds = DAMAGED_PROBE_SECONDS if confirmed else PROBE_SECONDS
            self._probe = self._world.call_later(seconds, lambda: self._queue.put(_Order.RECOVER))

    def _recovered(self, found: Summary, unreported: list[Event]) -> None:
        self._probe = None
        self._publish(found.revision, unreported)
        self._take_in(found)
        self.error = None
        log.warning("the store takes writes again")

    # -- watches

    def watch(self, prefix: str, start_revision: int, sink: Sink) -> _Watch:
        self._check_open()
        if start_revision and start_revision <= self._compacted and self._compacted > 1:
            raise CompactedError(self._compacted)
        resumed = start_revision and start_revision <= self._revision
        if resumed and (past := self._past(prefix, start_revision, self._revision)):
            sink(past)
        watch = _Watch(self, prefix, sink)
        self.watches.add(watch)
        return watch

    def _past(self, prefix: str, first: int, last: int) -> list[Event]:
        """Durable events from the log; a short read, for watches resume near the head."""
        with self.minding_damage(), sqlitefile.reading(self.path) as connection:
            return sqlitefile.past(connection, prefix, first, last)

    # -- compaction

    async def compact(self, revision: int) -> None:
        self._check_open()
        if revision > self._revision:
            raise FutureError(self._revision)
        if revision <= self._compacted:
            raise CompactedError(self._compacted)
        self._start_compaction(revision)

    async def defragment(self) -> None:
        """Writes the file anew, with full pages. Commits wait meanwhile; reads do not."""
        self._queue.put(_Order.DEFRAGMENT)
        await self.commit([])

    def _start_compaction(self, revision: int) -> None:
        self._compacted = revision
        self._compacting = True
        self._queue.put(revision)

    def _compaction_done(self, freed: int) -> None:
        self._compacting = False
        self._history_bytes -= freed
        log.info("compacted: revisions before %d are gone, and %d bytes are free again", self._compacted, freed)

    def _history_limit(self) -> int:
        return max(self.live_bytes // 2, MIN_HISTORY_BYTES)

    def _compact_by_size(self) -> None:
        """Too much history: forgets the older half of it."""
        target = self._compacted + (self._revision - self._compacted) // 2
        if target > self._compacted:
            self._start_compaction(target)

    def _schedule_compaction(self) -> None:
        self._timer = self._world.call_later(COMPACT_EVERY_SECONDS, self._compact_by_age)

    def _compact_by_age(self) -> None:
        now = self._world.monotonic()
        if not self._marks or self._marks[-1][1] != self._revision:
            self._marks.append((now, self._revision))
        target = 0
        while self._marks and self._marks[0][0] < now - self._history_seconds:
            target = self._marks.popleft()[1]
        if target > self._compacted and not self._compacting:
            self._start_compaction(target)
        self._schedule_compaction()

    # -- ending

    def _check_open(self) -> None:
        if self._closed:
            raise ClosedError("the store is closed")

    async def close(self) -> None:
        if self._closed:
            return
        self._closed = True
        for timer in (self._timer, self._probe):
            if timer:
                timer.cancel()
        self._flush()
        self._queue.put(_Order.STOP)
        await self._loop.run_in_executor(None, self._writer.join)
        await asyncio.sleep(0)  # lets the last batch be reported
        self.watches.clear()
        self._reader.shutdown()
        if self._read_connection:
            self._read_connection.close()
        self._connection.close()
        if not self.failure and not Path(f"{self.path}-wal").exists():  # all is in the one file now
            with suppress(OSError):
                sqlitefile.mark_of(self.path).unlink()
        self._files.close()
