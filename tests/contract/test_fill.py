"""A store that was filled goes on above a given revision, on every engine."""

from collections.abc import AsyncGenerator
from pathlib import Path

import pytest
from tests.support.etcd import etcd

from navarch.machinery.clock import RealWorld
from navarch.store.engines import StoreAddress, open_store
from navarch.store.fill import NotEmptyError, fill
from navarch.store.interface import KV, OWN, CompactedError, ConflictError, Event, UnavailableError, Write

ABOVE = 10**12
KVS = [KV(f"/registry/{number:03}", bytes(20_000), 5, 7) for number in range(200)]


async def whole() -> AsyncGenerator[list[KV]]:
    yield [KV(f"{OWN}cluster", b"another", 2, 2), *KVS]


async def broken() -> AsyncGenerator[list[KV]]:
    yield [KV("/registry/-left", b"over", 2, 2), *KVS]
    raise EOFError


async def fill_and_use(address: StoreAddress) -> None:
    revision = await fill(address, whole(), ABOVE)
    with pytest.raises(NotEmptyError):
        await fill(address, whole(), ABOVE)
    store = await open_store(address, RealWorld())
    try:
        page = await store.range("/registry/", revision=revision)
        assert [kv[:2] for kv in page.kvs] == [kv[:2] for kv in KVS]
        assert all(ABOVE < kv.create_revision == kv.mod_revision <= store.revision for kv in page.kvs)
        assert await store.get(f"{OWN}cluster") is None
        first, events = page.kvs[0], list[Event]()
        for old in (7, ABOVE):
            with pytest.raises(CompactedError):
                await store.get(first.key, old)
            with pytest.raises(CompactedError):
                store.watch("", old, events.extend)
            with pytest.raises(ConflictError):
                await store.commit([Write("/registry/absent", b"", old)])
        store.watch("", revision + 1, events.extend)
        await store.commit([Write(first.key, b"new", first.mod_revision)])
        assert events == [Event(revision + 1, first.key, b"new", first)]
    finally:
        await store.close()


async def test_a_file_is_filled_whole_or_not_at_all(tmp_path: Path) -> None:
    with pytest.raises(EOFError):
        await fill(tmp_path / "store.db", broken(), ABOVE)
    assert not (tmp_path / "store.db").exists()
    await fill_and_use(tmp_path / "store.db")


async def test_an_etcd_is_refused_until_it_is_filled_whole(tmp_path: Path) -> None:
    async with etcd(tmp_path) as running:
        with pytest.raises(EOFError):
            await fill(running.address, broken(), ABOVE)
        with pytest.raises(UnavailableError, match="has not ended"):
            await open_store(running.address, RealWorld())
        await fill_and_use(running.address)
