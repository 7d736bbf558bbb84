"""A store that other processes write too, made to keep the promises of one that is ours alone.

One feed follows every change in the backend. Each answer waits until the feed has caught up with it, so whoever gets an answer
finds the caches at least as new. `fresh` is Raft's read index: ask for the newest revision, and wait for the feed. Callers that
come while one question is under way share the next.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Sequence
from contextlib import aclosing, suppress
from typing import NamedTuple, Protocol

from navarch.machinery.clock import World
from navarch.store.interface import (
    COMPACT_EVERY_SECONDS,
    HISTORY_SECONDS,
    KV,
    OWN,
    ClosedError,
    Committed,
    CompactedError,
    ConflictError,
    Event,
    FutureError,
    Page,
    Sink,
    UnavailableError,
    Write,
)

log = logging.getLogger(__name__)

COMPACTED = f"{OWN}compacted"
"""The key by which servers tell each other the compacted revision."""
WENT_BACK = "the store has gone back in time, as after a restore"
HEARTBEAT_SECONDS = 0.5
RETRY_SECONDS = 0.1
LAG_SECONDS = 20.0
"""How long an answer waits for the feed."""


class Fence(NamedTuple):
    """A key, and the mod_revision that it must still have."""

    key: str
    revision: int


class Backend(Protocol):
    """The database behind a shared store. Every revision has an event or more. Any call may raise UnavailableError."""

    async def head(self) -> int:
        """Returns a revision at least as new as any that was acknowledged before the call."""
        ...

    async def get(self, key: str, revision: int) -> KV | None: ...

    async def range(self, prefix: str, start: str, limit: int, revision: int) -> Page: ...

    async def commit(self, writes: Sequence[Write], note: bytes, fence: Fence | None) -> int:
        """Returns the revision. Raises ConflictError, also for the fence."""
        ...

    def events(self, after: int) -> AsyncGenerator[Sequence[Event]]:
        """Yields whole revisions. Raises CompactedError or FutureError where it cannot go on from `after`."""
        ...

    async def compact(self, revision: int) -> None: ...

    async def close(self) -> None: ...


class _Watch:
    def __init__(self, watches: list[_Watch], prefix: str, start: int, sink: Sink) -> None:
        self._watches, self._prefix, self._next, self._sink = watches, prefix, start, sink
        watches.append(self)

    def offer(self, events: Sequence[Event]) -> None:
        if mine := [event for event in events if event.revision >= self._next and event.key.startswith(self._prefix)]:
            self._next = mine[-1].revision + 1
            self._sink(mine)

    def cancel(self) -> None:
        with suppress(ValueError):
            self._watches.remove(self)


class SharedStore:
    """Open with `await SharedStore.open(backend, world)`."""

    def __init__(self, backend: Backend, world: World, revision: int, compacted: int) -> None:
        self.backend = backend
        self.revision, self.compacted, self.failure = revision, compacted, ""
        self.lost = asyncio.Event()
        """Set when the store cannot go on, for the reason in `failure`. Its process must start anew."""
        self.before_delivery: Callable[[Sequence[Event]], Awaitable[None]] | None = None
        """Fetches what sinks will need and cannot wait for. After UnavailableError the events come again."""
        self._world = world
        self._delivered = revision
        """How far the feed is. It goes back for a watch that starts in the past."""
        self._watches: list[_Watch] = []
        self._waiters: dict[asyncio.Future[None], int] = {}
        self._asking: asyncio.Task[int] | None = None
        self._asking_next: asyncio.Task[int] | None = None
        self._fence: Fence | None = None
        self._closed = False
        self._feed = asyncio.create_task(self._follow())
        self._chores = [asyncio.create_task(self._beat()), asyncio.create_task(self._compact_by_age())]

    @classmethod
    async def open(cls, backend: Backend, world: World) -> SharedStore:
        """Raises UnavailableError."""
        try:
            page = await backend.range(COMPACTED, "", 1, await backend.head())
        except BaseException:
            await backend.close()
            raise
        return cls(backend, world, page.revision, int(page.kvs[0].value) if page.kvs else 1)

    # -- reads

    @property
    def is_fresh(self) -> bool:
        return False

    async def get(self, key: str, revision: int = 0) -> KV | None:
        self._check_open()
        return await self.backend.get(key, revision)

    async def range(
        self, prefix: str, *, start: str = "", limit: int = 0, revision: int = 0, counted: bool = True
    ) -> Page:
        self._check_open()
        page = await self.backend.range(prefix, start, limit, revision)
        await self._reach(page.revision)
        return page

    async def fresh(self) -> int:
        self._check_open()
        if self._asking_next is None:
            self._asking_next = asyncio.create_task(self._ask())
            self._asking_next.add_done_callback(_heard)
        await self._reach(await asyncio.shield(self._asking_next))
        return self._delivered

    async def _ask(self) -> int:
        if self._asking is not None and not self._asking.done():
            await asyncio.wait([self._asking])
        self._asking, self._asking_next = self._asking_next, None
        known, head = self.revision, await self.backend.head()
        if head < known:
            self._lose(WENT_BACK)
        return head

    # -- writes

    async def commit(self, writes: Sequence[Write], note: bytes = b"") -> Committed:
        self._check_open()
        try:
            revision = await self.backend.commit(writes, note, self._fence)
        except ConflictError:
            await self.fresh()  # also finds a fence that has moved
            raise
        await self._reach(revision)
        return Committed(revision)

    async def take_fence(self, key: str, holder: bytes, expect: int) -> None:
        """Writes a key. Once anybody writes it again, this store is lost, and no commit of it succeeds, however long it has been
        under way. Raises ConflictError."""
        revision = (await self.commit([Write(key, holder, expect)])).revision
        self._fence = Fence(key, revision)
        self.watch(key, revision + 1, lambda _: self._lose("another control plane has taken the lead"))

    # -- the feed

    def watch(self, prefix: str, start_revision: int, sink: Sink) -> _Watch:
        self._check_open()
        if start_revision and start_revision <= self.compacted and self.compacted > 1:
            raise CompactedError(self.compacted)
        if 0 < start_revision <= self._delivered:
            self._follow_from(max(start_revision - 1, 1))
        return _Watch(self._watches, prefix, start_revision or self.revision + 1, sink)

    def _follow_from(self, revision: int) -> None:
        self._feed.cancel()
        self._delivered = revision
        self._feed = asyncio.create_task(self._follow())

    async def _follow(self) -> None:
        try:
            while True:
                with suppress(UnavailableError):
                    async with aclosing(self.backend.events(self._delivered)) as batches:
                        async for events in batches:
                            if self.before_delivery is not None:
                                await self.before_delivery(events)
                            self._deliver(events)
                await self._world.sleep(RETRY_SECONDS)
        except CompactedError:
            self._lose("this server has missed changes that the store keeps no more")
        except FutureError:
            self._lose(WENT_BACK)
        except Exception as error:
            log.exception("a change could not be taken in")
            self._lose(f"a change could not be taken in: {error}")

    def _deliver(self, events: Sequence[Event]) -> None:
        self._delivered = events[-1].revision
        self.revision = max(self.revision, self._delivered)
        for event in events:
            if event.key == COMPACTED and event.value:
                self.compacted = max(self.compacted, int(event.value))
        for watch in list(self._watches):
            watch.offer(events)
        for waiter, revision in self._waiters.items():
            if revision <= self._delivered and not waiter.done():
                waiter.set_result(None)

    async def _reach(self, revision: int) -> None:
        """Waits until all watches have had a revision."""
        self._check_open()
        if self._delivered >= revision:
            return
        waiter: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiters[waiter] = revision
        try:
            async with asyncio.timeout(LAG_SECONDS):
                await waiter
        except TimeoutError:
            raise UnavailableError(f"its changes do not arrive here within {LAG_SECONDS:.0f} s") from None
        finally:
            del self._waiters[waiter]

    async def _beat(self) -> None:
        """Keeps `failure` true, and replaces a feed that has fallen silent."""
        while True:
            await self._world.sleep(HEARTBEAT_SECONDS)
            try:
                await self.fresh()
                failure = ""
            except UnavailableError as error:
                failure = error.why
                self._follow_from(self._delivered)
            if bool(failure) != bool(self.failure):
                log.warning("%s", failure or "the store answers again")
            self.failure = failure

    # -- compaction

    async def compact(self, revision: int) -> None:
        if revision > await self.fresh():
            raise FutureError(self.revision)
        if revision <= self.compacted:
            raise CompactedError(self.compacted)
        await self.commit([Write(COMPACTED, b"%d" % revision)])
        await self.backend.compact(revision)

    async def _compact_by_age(self) -> None:
        marks: deque[tuple[float, int]] = deque()
        while True:
            marks.append((self._world.monotonic(), self.revision))
            await self._world.sleep(COMPACT_EVERY_SECONDS)
            while marks and marks[0][0] < self._world.monotonic() - HISTORY_SECONDS:
                with suppress(CompactedError, UnavailableError):  # another server was first, or the next round does it
                    await self.compact(marks.popleft()[1])

    # -- ending

    def _check_open(self) -> None:
        if self._closed:
            raise ClosedError("the store is closed")
        if self.lost.is_set():
            raise UnavailableError(self.failure)

    def _lose(self, why: str) -> None:
        self._end(why)
        self.lost.set()

    def _end(self, why: str) -> None:
        self.failure = why
        for task in (self._feed, *self._chores):
            task.cancel()
        for waiter in self._waiters:
            if not waiter.done():
                waiter.set_exception(UnavailableError(why))

    async def close(self) -> None:
        if not self._closed:
            self._closed = True
            self._end("this server is ending")
            await self.backend.close()
            await asyncio.wait(filter(None, (self._feed, *self._chores, self._asking, self._asking_next)))


def _heard(task: asyncio.Task[int]) -> None:
    """Keeps asyncio from logging an error for which nobody waits any more."""
    if not task.cancelled():
        task.exception()
