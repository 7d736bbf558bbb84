"""Fills an empty store, as a restore or a copy does. After a crash no server takes it for whole, and it can be filled again."""

from __future__ import annotations

import os
from collections.abc import AsyncGenerator, AsyncIterable, Sequence
from contextlib import aclosing, closing
from pathlib import Path

from navarch.store import sqlitefile
from navarch.store.engines import StoreAddress
from navarch.store.etcd.address import EtcdAddress
from navarch.store.interface import KV, OWN, Write
from navarch.store.shared import COMPACTED, Fence

BATCH_KEYS, BATCH_BYTES = 120, 1 << 20
"""An etcd takes 128 writes and 1.5 MB at once."""


class NotEmptyError(Exception):
    def __init__(self, address: StoreAddress) -> None:
        super().__init__(f"the store {address} is not empty; nothing was changed")


async def fill(address: StoreAddress, pages: AsyncIterable[Sequence[KV]], above: int) -> int:
    """Writes keys and values at new revisions, all higher than `above`, and returns the last. What is before that is compacted.

    A key may occur once, and OWN keys are left out. A file is written on the caller's thread. Raises NotEmptyError,
    UnavailableError, ClosedError where another process has the file, or ConflictError where another fill has taken the etcd."""
    async with aclosing(_batches(pages)) as batches:
        if isinstance(address, Path):
            return await _fill_file(address, batches, above)
        return await _fill_etcd(address, batches, above)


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


async def _fill_file(path: Path, batches: AsyncIterable[list[Write]], above: int) -> int:
    """Writes a file beside it, without a journal, and renames that."""
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_name(f"{path.name}.unfinished")
    with sqlitefile.exclusive(path), sqlitefile.explained(path):
        if path.exists() and path.stat().st_size:
            found = sqlitefile.summary(path)
            if not all(key.startswith(OWN) for key in found.heads):
                raise NotEmptyError(path)
            above = max(above, found.revision)
        _remove(draft)
        try:
            revision = await _write_file(draft, batches, above)
            _sync(draft)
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


async def _fill_etcd(address: EtcdAddress, batches: AsyncIterable[list[Write]], above: int) -> int:
    from navarch.store.etcd.backend import OFFSET, UNFINISHED, EtcdBackend
    from navarch.store.etcd.client import EtcdClient

    etcd = EtcdBackend(EtcdClient(address), offset=0)
    try:
        mark = await etcd.get(OFFSET, 0)
        if mark is None or mark.value != UNFINISHED:
            everything = await etcd.range("", "", 1, 0)
            own = await etcd.range(OWN, "", 0, everything.revision)
            if len(everything.kvs) + everything.remaining > len(own.kvs):
                raise NotEmptyError(address)
            above = max(above, everything.revision + (int(mark.value) if mark else 0))
        last = await etcd.commit([Write(OFFSET, UNFINISHED, mark.mod_revision if mark else 0)], b"", None)
        fence, offset = Fence(OFFSET, last), max(above + 1 - last, 0)
        while left := [kv.key for kv in (await etcd.range("", "", BATCH_KEYS, 0)).kvs if kv.key != OFFSET]:
            last = await etcd.commit([Write(key, None) for key in left], b"", fence)
        async for batch in batches:
            last = await etcd.commit(batch, b"", fence)
        await etcd.compact(last)
        ending = [Write(OFFSET, b"%d" % offset), Write(COMPACTED, b"%d" % (offset + last))]
        return offset + await etcd.commit(ending, b"", fence)
    finally:
        await etcd.close()
