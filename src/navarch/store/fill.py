"""Fills an empty store, as a restore or a copy does. After a crash no server takes it for whole, and it can be filled again."""

from __future__ import annotations

import hashlib
import os
from collections.abc import AsyncGenerator, AsyncIterable, Iterable, Sequence
from contextlib import aclosing, closing
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path

from navarch.store import sqlitefile
from navarch.store.engines import PAGE, StoreAddress, snapshot
from navarch.store.etcd.address import EtcdAddress
from navarch.store.interface import KV, OWN, Page, UnavailableError, Write
from navarch.store.shared import COMPACTED, Fence

BATCH_KEYS, BATCH_BYTES = 120, 1 << 20
"""An etcd takes 128 writes and 1.5 MB at once."""
UPSTREAM_EVENTS, EVENT_SECONDS = "/registry/events/", 3600
UPSTREAM_GUARD = "/registry/namespaces/navarch-copy.unfinished"
"""A kube-apiserver cannot decode this key, so it does not become ready while the key is there."""


@dataclass(frozen=True, slots=True)
class FillOptions:
    verify: bool = False
    """All is read back before the store counts as whole."""
    overwrite: bool = False
    """The store need not be empty, and loses what it has."""
    for_upstream: bool = False
    """The etcd is for a kube-apiserver, which leaves the end of Events to leases, and does not know our marks."""


class _Checksum:
    """A sum over keys with their values, in any order."""

    def __init__(self) -> None:
        self._sum = 0

    def add(self, pairs: Iterable[KV | Write]) -> None:
        for pair in pairs:
            if not pair.key.startswith((OWN, UPSTREAM_GUARD)):
                data = ascii(pair.key).encode() + (pair.value or b"")
                self._sum += int.from_bytes(hashlib.sha256(data).digest())

    async def adding(self, batches: AsyncIterable[list[Write]]) -> AsyncGenerator[list[Write]]:
        async for batch in batches:
            self.add(batch)
            yield batch

    async def verify(self, pages: AsyncIterable[Page]) -> None:
        found = _Checksum()
        async for page in pages:
            found.add(page.kvs)
        if found._sum != self._sum:
            raise UnavailableError("the destination does not hold what was written; does something else write to it?")


class NotEmptyError(Exception):
    def __init__(self, address: StoreAddress) -> None:
        super().__init__(f"the store {address} is not empty; nothing was changed")


async def fill(
    address: StoreAddress, pages: AsyncIterable[Sequence[KV]], above: int, options: FillOptions | None = None
) -> int:
    """Writes keys and values at new revisions, all higher than `above`, and returns the last. What is before that is compacted.

    A key may occur once, and OWN keys are left out. A file is written on the caller's thread. Raises NotEmptyError,
    UnavailableError, ClosedError where another process has the file, or ConflictError where another fill has taken the etcd."""
    options = options or FillOptions()
    async with aclosing(_batches(pages)) as batches:
        if isinstance(address, Path):
            return await _fill_file(address, batches, above, options)
        return await _fill_etcd(address, batches, above, options)


async def _batches(pages: AsyncIterable[Sequence[KV]]) -> AsyncGenerator[list[Write]]:
    batch: list[Write] = []
    size = 0
    async for page in pages:
        for kv in page:
            if kv.key.startswith(OWN):
                continue
            if batch and (len(batch) == BATCH_KEYS or size + len(kv.value) > BATCH_BYTES):
                yield batch
                batch, size = [], 0
            batch.append(Write(kv.key, kv.value))
            size += len(kv.key) + len(kv.value)
    if batch:
        yield batch


async def _fill_file(path: Path, batches: AsyncIterable[list[Write]], above: int, options: FillOptions) -> int:
    """Writes a file beside it, without a journal, and renames that."""
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_name(f"{path.name}.unfinished")
    with sqlitefile.exclusive(path), sqlitefile.explained(path):
        if path.exists() and path.stat().st_size:
            found = sqlitefile.summary(path)
            if not options.overwrite and not all(key.startswith(OWN) for key in found.heads):
                raise NotEmptyError(path)
            above = max(above, found.revision)
        _remove(draft)
        try:
            written = _Checksum()
            revision = await _write_file(draft, written.adding(batches) if options.verify else batches, above)
            _sync(draft)
            if options.verify:
                await written.verify(snapshot(draft))
            _remove(path)
            draft.rename(path)
            _sync(path.parent)
        finally:
            _remove(draft)
    return revision


async def _write_file(path: Path, batches: AsyncIterable[list[Write]], above: int) -> int:
    path.touch(mode=0o600)
    revision = above + 1
    with closing(sqlitefile.connect(path)) as connection:
        connection.executescript("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF")
        with sqlitefile.writing(connection):
            sqlitefile.create(connection, revision, revision)
            async for batch in batches:
                revision += 1
                numbered = enumerate(batch, sqlitefile.first_row(revision))
                rows = [sqlitefile.Row(row_id, write.key, revision, 0, b"", write.value) for row_id, write in numbered]
                sqlitefile.insert(connection, rows)
            connection.execute("UPDATE state SET total = total + revision - compacted, compacted = revision")
        connection.executescript("PRAGMA journal_mode = WAL")
    return revision


def _remove(path: Path) -> None:
    for each in (path, Path(f"{path}-wal"), Path(f"{path}-shm"), sqlitefile.mark_of(path)):
        each.unlink(missing_ok=True)


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


async def _fill_etcd(
    address: EtcdAddress, batches: AsyncIterable[list[Write]], above: int, options: FillOptions
) -> int:
    from navarch.store.etcd.backend import OFFSET, UNFINISHED, EtcdBackend
    from navarch.store.etcd.client import EtcdClient

    etcd = EtcdBackend(EtcdClient(address), offset=0)
    try:
        mark = await etcd.get(OFFSET, 0)
        if mark is None or mark.value != UNFINISHED:
            everything = await etcd.range("", "", 1, 0)
            own = await etcd.range(OWN, "", 0, everything.revision)
            if not options.overwrite and len(everything.kvs) + everything.remaining > len(own.kvs):
                raise NotEmptyError(address)
            above = max(above, everything.revision + (int(mark.value) if mark else 0))
        guard = Write(UPSTREAM_GUARD, UNFINISHED if options.for_upstream else None)
        last = await etcd.commit([Write(OFFSET, UNFINISHED, mark.mod_revision if mark else 0), guard], b"", None)
        fence, offset = Fence(OFFSET, last), max(above + 1 - last, 0)
        marks = (OFFSET, UPSTREAM_GUARD)
        while left := [kv.key for kv in (await etcd.range("", "", BATCH_KEYS, 0)).kvs if kv.key not in marks]:
            last = await etcd.commit([Write(key, None) for key in left], b"", fence)
        written = _Checksum()
        lease = (await etcd.client.call("LeaseGrant", {"ttl": EVENT_SECONDS}))["id"] if options.for_upstream else 0
        async for batch in written.adding(batches):
            for are_events, writes in groupby(batch, lambda write: write.key.startswith(UPSTREAM_EVENTS)):
                last = await etcd.commit(list(writes), b"", fence, lease if are_events else 0)
        if options.verify:
            await written.verify(etcd.pages(PAGE, 0))
        await etcd.compact(last)
        ending = [Write(OFFSET, b"%d" % offset), Write(COMPACTED, b"%d" % (offset + last)), Write(UPSTREAM_GUARD, None)]
        return offset + await etcd.commit(ending, b"", fence)
    finally:
        await etcd.close()
