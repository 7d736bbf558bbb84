"""The etcd engine: the calls of a shared store, in etcd's words.

It watches all keys, so that no revision passes unseen and no progress notification is needed: those of etcd before 3.4.31 and
3.5.13 cannot be relied on.

No client can raise etcd's revision. So one that was filled from elsewhere keeps an offset, which is added to all its revisions here.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Generator, Sequence
from contextlib import aclosing, contextmanager

from navarch.machinery.types import Obj
from navarch.store.etcd.client import CALL_SECONDS, EtcdClient
from navarch.store.etcd.messages import COMPARE_MOD, EVENT_DELETE, EVERYTHING
from navarch.store.interface import (
    KV,
    OWN,
    CompactedError,
    ConflictError,
    Event,
    FullError,
    FutureError,
    Page,
    UnavailableError,
    Write,
)
from navarch.store.shared import Fence

NOTE = f"{OWN}note"
"""The key that carries the note of a commit."""
OFFSET = f"{OWN}offset"
UNFINISHED = b"unfinished"
"""In place of the offset, while an etcd is being filled."""
HEAD_SECONDS = 1.0
"""A member that takes longer to say its revision is left for another."""
_NOTHING = {"key": OWN.encode(), "count_only": True}


class EtcdBackend:
    def __init__(self, client: EtcdClient, offset: int | None = None) -> None:
        self.client = client
        self._offset = offset
        """The first call of `head` finds it."""

    async def head(self) -> int:
        seconds = HEAD_SECONDS if len(self.client.address.members) > 1 else CALL_SECONDS / 3
        answer = await self.client.read("Range", {"key": OFFSET.encode()}, seconds)
        kept = answer["kvs"][0].get("value", b"") if "kvs" in answer else b"0"
        if not kept.isdigit():
            raise UnavailableError("a restore or a copy into this etcd has not ended; wait for it, or run it again")
        if self._offset is None:
            self._offset = int(kept)
        # With another offset it is another store, in which none of our revisions has happened.
        return self._ours(answer["header"]["revision"]) if self._offset == int(kept) else 0

    async def get(self, key: str, revision: int) -> KV | None:
        return self._first(await self._read({"key": _bytes(key)}, revision))

    async def range(self, prefix: str, start: str, limit: int, revision: int) -> Page:
        first, stem = _bytes(max(prefix, start)) or EVERYTHING, _bytes(prefix)
        end = stem[:-1] + bytes([stem[-1] + 1]) if stem else EVERYTHING
        answer = await self._read({"key": first, "range_end": end, "limit": limit}, revision)
        kvs = [self._kv(each) for each in answer.get("kvs", ())]
        return Page(revision or self._ours(answer["header"]["revision"]), kvs, answer.get("count", 0) - len(kvs))

    async def pages(self, limit: int, revision: int) -> AsyncGenerator[Page]:
        """Yields all keys at one revision (0: now)."""
        yield (page := await self.range("", "", limit, revision))
        while page.remaining:
            yield (page := await self.range("", page.kvs[-1].key + "\0", limit, page.revision))

    async def commit(self, writes: Sequence[Write], note: bytes, fence: Fence | None, lease: int = 0) -> int:
        expected = [fence] if fence else []
        expected += [Fence(write.key, write.expect) for write in writes if write.expect is not None]
        writes = [write for write in writes if not write.only_checks]
        request = {
            "compare": [
                {"target": COMPARE_MOD, "key": _bytes(key), "mod_revision": self._etcds(mod)} for key, mod in expected
            ],
            "success": [_operation(write, lease) for write in ((*writes, Write(NOTE, note)) if note else writes)],
            "failure": [{"range": {"key": _bytes(key)}} for key, _ in expected],
        }
        try:
            answer = await self.client.call("Txn", request)
        except FullError:
            if not note or any(write.value is not None for write in writes):
                raise
            request["success"].pop()  # it still deletes, which makes room, but takes no note
            answer = await self.client.call("Txn", request)
        if answer.get("succeeded"):
            return self._ours(answer["header"]["revision"])
        found = zip(expected, (self._first(each["range"]) for each in answer["responses"]), strict=True)
        raise next(ConflictError(key, kv) for (key, mod), kv in found if (kv.mod_revision if kv else 0) != mod)

    async def events(self, after: int) -> AsyncGenerator[Sequence[Event]]:
        # A watch would wait for a future revision in silence, and may miss a delete at the compacted one.
        await self._read(_NOTHING, after)
        create = {"key": EVERYTHING, "range_end": EVERYTHING, "start_revision": self._etcds(after + 1), "prev_kv": True}
        with self._in_our_revisions():
            async with aclosing(self.client.watch(create)) as batches:
                async for batch in batches:
                    yield self._events(batch)

    async def compact(self, revision: int) -> None:
        with self._in_our_revisions():
            await self.client.call("Compact", {"revision": self._etcds(revision)})

    async def close(self) -> None:
        await self.client.close()

    def _ours(self, revision: int) -> int:
        return revision and revision + (self._offset or 0)

    def _etcds(self, revision: int) -> int:
        """Returns etcd's number for a revision. One before the offset becomes its first: compacted, without a key."""
        return revision and max(revision - (self._offset or 0), 1)

    @contextmanager
    def _in_our_revisions(self) -> Generator[None]:
        try:
            yield
        except CompactedError as error:
            raise CompactedError(self._ours(error.compacted)) from None
        except FutureError as error:
            raise FutureError(self._ours(error.current)) from None

    async def _read(self, request: Obj, revision: int) -> Obj:
        with self._in_our_revisions():
            return await self.client.read("Range", {**request, "revision": self._etcds(revision)})

    def _events(self, batch: Sequence[Obj]) -> list[Event]:
        kvs = [self._kv(event["kv"]) for event in batch]
        notes = {kv.mod_revision: kv.value for kv in kvs if kv.key == NOTE}
        return [
            Event(
                kv.mod_revision,
                kv.key,
                None if event.get("type") == EVENT_DELETE else kv.value,
                self._kv(event["prev_kv"]) if "prev_kv" in event else None,
                notes.get(kv.mod_revision, b""),
            )
            for event, kv in zip(batch, kvs, strict=True)
        ]

    def _first(self, answer: Obj) -> KV | None:
        return self._kv(answer["kvs"][0]) if "kvs" in answer else None

    def _kv(self, found: Obj) -> KV:
        key = found["key"].decode(errors="surrogateescape")
        return KV(
            key, found.get("value", b""), self._ours(found.get("create_revision", 0)), self._ours(found["mod_revision"])
        )


def _operation(write: Write, lease: int) -> Obj:
    key = _bytes(write.key)
    if write.value is None:
        return {"delete_range": {"key": key}}
    return {"put": {"key": key, "value": write.value, "lease": lease}}


def _bytes(key: str) -> bytes:
    return key.encode(errors="surrogateescape")
