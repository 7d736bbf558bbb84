"""The Watch service. All answers of a stream pass one queue, so a progress notification never overtakes an event."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Sequence

import grpc

from navarch.machinery.clock import World
from navarch.machinery.types import Obj
from navarch.store.etcd.backend import NOTE
from navarch.store.etcd.messages import EVENT_DELETE
from navarch.store.etcd.server.keys import KeyRange, RefusedError, header, key_value
from navarch.store.interface import KV, CompactedError, Event, Store, WatchHandle

PROGRESS_SECONDS = 5.0
BACKLOG_BYTES = 64 << 20
"""A stream with more waiting gets that much and is ended. Its client resumes where it was."""
EVENT_BYTES = 1024
"""What a waiting answer takes besides its values, about."""
ALL_WATCHES = -1


class WatchStream:
    """The watches of one call."""

    def __init__(self, store: Store, world: World) -> None:
        self._store, self._world = store, world
        self._watches: dict[int, tuple[WatchHandle, Obj]] = {}
        self._ids = itertools.count()
        self._answers: asyncio.Queue[tuple[Obj, int]] = asyncio.Queue()
        self._bytes = 0
        self._overrun = False

    async def serve(self, requests: AsyncIterator[Obj]) -> AsyncGenerator[Obj]:
        tasks = asyncio.create_task(self._read(requests)), asyncio.create_task(self._notify())
        try:
            while not (self._overrun and self._answers.empty()):
                answer, size = await self._answers.get()
                self._bytes -= size
                yield answer
            raise RefusedError("the watcher is too slow", grpc.StatusCode.UNAVAILABLE)
        finally:
            for each in (*tasks, *(handle for handle, _ in self._watches.values())):
                each.cancel()

    async def _read(self, requests: AsyncIterator[Obj]) -> None:
        async for request in requests:
            if "create" in request:
                try:
                    self._create(request["create"])
                except RefusedError as error:
                    self._send(ALL_WATCHES, created=True, canceled=True, cancel_reason=str(error))
            elif "progress" in request:
                self._send(ALL_WATCHES)
            elif "cancel" in request and (id := request["cancel"].get("watch_id", 0)) in self._watches:
                self._watches.pop(id)[0].cancel()
                self._send(id, canceled=True)

    async def _notify(self) -> None:
        while True:
            await self._world.sleep(PROGRESS_SECONDS)
            for id, (_, create) in self._watches.items():
                if create.get("progress_notify") and create.get("start_revision", 0) <= self._store.revision + 1:
                    self._send(id)

    def _create(self, create: Obj) -> None:
        keys, start = KeyRange.of({"key": b"\0", **create}), max(create.get("start_revision", 0), 0)
        id = create.get("watch_id") or next(id for id in self._ids if id not in self._watches)
        if id in self._watches:
            raise RefusedError("mvcc: duplicate watch ID provided on the WatchStream")

        def sink(events: Sequence[Event]) -> None:
            for commit in _commits(events):
                mine = [event for event in commit if event.revision >= start and keys.has(event.key)]
                messages = [_message(event, create.get("prev_kv", False)) for event in mine]
                if wanted := [each for each in messages if each["type"] not in create.get("filters", ())]:
                    self._send(id, sum(map(_size, mine)), events=wanted)

        self._send(id, created=True)
        try:
            self._watches[id] = self._store.watch(keys.prefix()[0], start, sink), create
        except CompactedError as error:
            self._send(id, canceled=True, compact_revision=error.compacted)

    def _send(self, id: int, size: int = EVENT_BYTES, **fields: object) -> None:
        self._overrun = self._overrun or self._bytes > BACKLOG_BYTES
        if not self._overrun:
            self._bytes += size
            self._answers.put_nowait(({"header": header(self._store.revision), "watch_id": id, **fields}, size))


def _commits(events: Sequence[Event]) -> Iterator[list[Event]]:
    """Yields the events of each revision, with its note as a write of the key NOTE."""
    for revision, group in itertools.groupby(events, lambda event: event.revision):
        commit = list(group)
        if commit[0].note and all(event.key != NOTE for event in commit):
            commit.append(Event(revision, NOTE, commit[0].note, None))
        yield commit


def _message(event: Event, with_previous: bool) -> Obj:
    deleted = event.value is None
    kv = KV(event.key, event.value or b"", 0 if deleted else event.create_revision, event.revision)
    previous = {"prev_kv": key_value(event.previous)} if with_previous and event.previous else {}
    return {"type": EVENT_DELETE if deleted else 0, "kv": key_value(kv), **previous}


def _size(event: Event) -> int:
    return EVENT_BYTES + len(event.value or b"") + (len(event.previous.value) if event.previous else 0)
