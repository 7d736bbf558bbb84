"""The store of another process on this machine, over a link.

Events and answers travel in the order in which the owner had them, so the owner's promises hold here too. Before it
acknowledges a revision, the owner writes it into shared memory: a reader that has got so far is fresh without asking.

Writes and events travel as plain tuples, which are pickled several times faster than named ones.
"""

from __future__ import annotations

import itertools
import mmap
import os
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from navarch.store.interface import (
    KV,
    ClosedError,
    Committed,
    CompactedError,
    Event,
    Page,
    Sink,
    Store,
    WatchHandle,
    Write,
)
from navarch.store.link import Link

UNKNOWN = (1 << 63) - 1
"""In place of the newest revision, where the owner itself has to ask for it."""


def shared_number(descriptor: int) -> memoryview:
    """Maps a file as one aligned number, which is read and written whole."""
    os.ftruncate(descriptor, 8)
    return memoryview(mmap.mmap(descriptor, 8)).cast("q")


class StoreService:
    """The owner's side: answers one RemoteStore."""

    def __init__(self, store: Store, link: Link, newest: memoryview) -> None:
        self._store, self._link, self._newest = store, link, newest
        self._watches: dict[int, WatchHandle] = {}
        self._announcing = store.watch("", 0, self._announce)
        self._announce(())
        link.methods |= {"get": store.get, "range": self._range, "fresh": store.fresh}
        link.methods |= {"commit": self._commit, "compact": store.compact}
        link.listeners |= {"watch": self._watch, "cancel": lambda id: self._watches.pop(id).cancel()}
        link.before_sending = lambda: link.tell("state", store.revision, store.compacted, store.failure)

    def close(self) -> None:
        self._newest[0] = UNKNOWN
        for watch in (self._announcing, *self._watches.values()):
            watch.cancel()

    def _announce(self, events: Sequence[Event]) -> None:
        self._newest[0] = self._store.revision if self._store.is_fresh else UNKNOWN

    async def _range(self, prefix: str, start: str, limit: int, revision: int, counted: bool) -> Page:
        return await self._store.range(prefix, start=start, limit=limit, revision=revision, counted=counted)

    async def _commit(self, writes: Sequence[tuple[Any, ...]], note: bytes) -> int:
        return (await self._store.commit([Write(*write) for write in writes], note)).revision

    def _watch(self, id: int, prefix: str, start: int) -> None:
        """Begins a watch. One that was compacted away while it travelled raises, which ends the link."""

        def sink(events: Sequence[Event]) -> None:
            plain = [(e.revision, e.key, e.value, e.previous and tuple(e.previous), e.note) for e in events]
            self._link.tell("events", id, plain)

        self._watches[id] = self._store.watch(prefix, start, sink)
        self._link.tell("watching", id)


class _Watch:
    def __init__(self, cancel: Callable[[], None]) -> None:
        self.cancel = cancel


class RemoteStore:
    """The other side. It knows the owner's revision after the first call."""

    def __init__(self, link: Link, newest: memoryview) -> None:
        self.revision, self.compacted, self.failure = 0, 0, ""
        self._link, self._newest = link, newest
        self._ids = itertools.count()
        self._sinks: dict[int, Sink] = {}
        self._beginning: set[int] = set()
        """Watches whose past is still to come."""
        self._closed = False
        link.listeners |= {"state": self._learn, "events": self._deliver, "watching": self._beginning.remove}

    @property
    def is_fresh(self) -> bool:
        return self._newest[0] <= self.revision and not self._beginning and not self._link.closed.is_set()

    async def fresh(self) -> int:
        return self.revision if self.is_fresh else await self._call("fresh")

    async def get(self, key: str, revision: int = 0) -> KV | None:
        return await self._call("get", key, revision)

    async def range(
        self, prefix: str, *, start: str = "", limit: int = 0, revision: int = 0, counted: bool = True
    ) -> Page:
        return await self._call("range", prefix, start, limit, revision, counted)

    async def commit(self, writes: Sequence[Write], note: bytes = b"") -> Committed:
        return Committed(await self._call("commit", [tuple(write) for write in writes], note))

    async def compact(self, revision: int) -> None:
        await self._call("compact", revision)

    def watch(self, prefix: str, start_revision: int, sink: Sink) -> WatchHandle:
        if start_revision and start_revision <= self.compacted and self.compacted > 1:
            raise CompactedError(self.compacted)
        id = next(self._ids)
        self._sinks[id] = sink
        self._beginning.add(id)
        self._link.tell("watch", id, prefix, start_revision or self.revision + 1)
        return _Watch(lambda: self._cancel(id))

    async def close(self) -> None:
        self._closed = True
        self._link.close()

    def _call(self, name: str, *arguments: Any) -> Awaitable[Any]:
        if self._closed:
            raise ClosedError("the store is closed")
        return self._link.call(name, *arguments)

    def _cancel(self, id: int) -> None:
        if self._sinks.pop(id, None):
            self._link.tell("cancel", id)

    def _learn(self, revision: int, compacted: int, failure: str) -> None:
        self.revision, self.compacted, self.failure = revision, compacted, failure

    def _deliver(self, id: int, events: Sequence[tuple[Any, ...]]) -> None:
        self.revision = max(self.revision, events[-1][0])
        if sink := self._sinks.get(id):
            sink([Event(at, key, value, KV(*old) if old else None, note) for at, key, value, old, note in events])
