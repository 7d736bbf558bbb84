"""The etcd engine: the calls of a shared store, in etcd's words.

It watches all keys, so that no revision passes unseen and no progress notification is needed: those of etcd before 3.4.31 and
3.5.13 cannot be relied on.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing

from navarch.machinery.types import Obj
from navarch.store.etcd.client import CALL_SECONDS, EtcdClient
from navarch.store.etcd.messages import COMPARE_MOD, EVENT_DELETE, EVERYTHING
from navarch.store.interface import KV, OWN, ConflictError, Event, Page, Write
from navarch.store.shared import Fence

NOTE = f"{OWN}note"
"""The key that carries the note of a commit."""
HEAD_SECONDS = 1.0
"""A member that takes longer to say its revision is left for another."""
_NOTHING = {"key": OWN.encode(), "count_only": True}


class EtcdBackend:
    def __init__(self, client: EtcdClient) -> None:
        self.client = client

    async def head(self) -> int:
        seconds = HEAD_SECONDS if len(self.client.address.members) > 1 else CALL_SECONDS / 3
        return (await self.client.read("Range", _NOTHING, seconds))["header"]["revision"]

    async def get(self, key: str, revision: int) -> KV | None:
        return _first(await self.client.read("Range", {"key": _bytes(key), "revision": revision}))

    async def range(self, prefix: str, start: str, limit: int, revision: int) -> Page:
        first, stem = _bytes(max(prefix, start)) or EVERYTHING, _bytes(prefix)
        end = stem[:-1] + bytes([stem[-1] + 1]) if stem else EVERYTHING
        answer = await self.client.read("Range", {"key": first, "range_end": end, "limit": limit, "revision": revision})
        kvs = [_kv(each) for each in answer.get("kvs", ())]
        return Page(revision or answer["header"]["revision"], kvs, answer.get("count", 0) - len(kvs))

    async def commit(self, writes: Sequence[Write], note: bytes, fence: Fence | None) -> int:
        expected = [fence] if fence else []
        expected += [Fence(write.key, write.expect) for write in writes if write.expect is not None]
        writes = [write for write in writes if not write.only_checks]
        request = {
            "compare": [{"target": COMPARE_MOD, "key": _bytes(key), "mod_revision": mod} for key, mod in expected],
            "success": [_operation(write) for write in ((*writes, Write(NOTE, note)) if note else writes)],
            "failure": [{"range": {"key": _bytes(key)}} for key, _ in expected],
        }
        answer = await self.client.call("Txn", request)
        if answer.get("succeeded"):
            return answer["header"]["revision"]
        found = zip(expected, (_first(each["range"]) for each in answer["responses"]), strict=True)
        raise next(ConflictError(key, kv) for (key, mod), kv in found if (kv.mod_revision if kv else 0) != mod)

    async def events(self, after: int) -> AsyncGenerator[Sequence[Event]]:
        # A watch would wait for a future revision in silence, and may miss a delete at the compacted one.
        await self.client.read("Range", {**_NOTHING, "revision": after})
        create = {"key": EVERYTHING, "range_end": EVERYTHING, "start_revision": after + 1, "prev_kv": True}
        async with aclosing(self.client.watch(create)) as batches:
            async for batch in batches:
                yield _events(batch)

    async def compact(self, revision: int) -> None:
        await self.client.call("Compact", {"revision": revision})

    async def close(self) -> None:
        await self.client.close()


def _operation(write: Write) -> Obj:
    key = _bytes(write.key)
    return {"delete_range": {"key": key}} if write.value is None else {"put": {"key": key, "value": write.value}}


def _events(batch: Sequence[Obj]) -> list[Event]:
    kvs = [_kv(event["kv"]) for event in batch]
    notes = {kv.mod_revision: kv.value for kv in kvs if kv.key == NOTE}
    return [
        Event(
            kv.mod_revision,
            kv.key,
            None if event.get("type") == EVENT_DELETE else kv.value,
            _kv(event["prev_kv"]) if "prev_kv" in event else None,
            notes.get(kv.mod_revision, b""),
        )
        for event, kv in zip(batch, kvs, strict=True)
    ]


def _first(answer: Obj) -> KV | None:
    return _kv(answer["kvs"][0]) if "kvs" in answer else None


def _kv(found: Obj) -> KV:
    key = found["key"].decode(errors="surrogateescape")
    return KV(key, found.get("value", b""), found.get("create_revision", 0), found["mod_revision"])


def _bytes(key: str) -> bytes:
    return key.encode(errors="surrogateescape")
