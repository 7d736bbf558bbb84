"""Opens a store by its address, whatever the engine. Engines are imported when they are needed: gRPC alone takes 0.1 s."""

from __future__ import annotations

import asyncio
import re
from collections.abc import AsyncGenerator
from contextlib import closing
from pathlib import Path

from navarch.machinery.clock import World
from navarch.store.etcd.address import SCHEME, EtcdAddress
from navarch.store.health import Health, Maintenance
from navarch.store.interface import Page, Store
from navarch.store.memory import MemoryStore

StoreAddress = Path | EtcdAddress
"""The embedded store's file, or an etcd."""
PAGE = 500


def parse(text: str) -> StoreAddress:
    """Raises ValueError."""
    if text.startswith(SCHEME):
        return EtcdAddress.parse(text)
    if "://" in text or re.fullmatch("etcd|embedded|[^/]*:[0-9]+", text):  # nobody means a file by these
        raise ValueError(f"a store is a file, or {SCHEME}HOST:PORT,...")
    return Path(text).absolute()


async def open_store(address: StoreAddress, world: World) -> Store:
    """Raises UnavailableError, or ClosedError where another process has the file."""
    if isinstance(address, Path):
        from navarch.store.sqlite import SqliteStore

        return await SqliteStore.open(address, world)
    from navarch.store.etcd.backend import EtcdBackend
    from navarch.store.etcd.client import EtcdClient
    from navarch.store.shared import SharedStore

    return await SharedStore.open(EtcdBackend(EtcdClient(address)), world)


def maintenance_of(store: Store) -> Maintenance | None:
    """Returns None for a store in memory."""
    from navarch.store.shared import SharedStore

    if isinstance(store, SharedStore):
        from navarch.store.etcd.backend import EtcdBackend
        from navarch.store.etcd.maintenance import EtcdMaintenance

        return EtcdMaintenance(store.backend.client.address) if isinstance(store.backend, EtcdBackend) else None
    if isinstance(store, MemoryStore):
        return None
    from navarch.store.sqlite import SqliteStore
    from navarch.store.sqlitemaintenance import SqliteMaintenance

    return SqliteMaintenance(store) if isinstance(store, SqliteStore) else None


async def check(address: StoreAddress) -> Health:
    """Verifies all data of a store, which may be in use."""
    if isinstance(address, Path):
        from navarch.store import sqlitemaintenance

        return await asyncio.to_thread(sqlitemaintenance.check, address)
    from navarch.store.etcd.maintenance import EtcdMaintenance

    return await EtcdMaintenance(address).check()


def snapshot(address: StoreAddress) -> AsyncGenerator[Page]:
    """Yields all that a store holds at one revision, in key order and as stored. It writes nothing, and the store may be in use."""
    return _snapshot_of_file(address) if isinstance(address, Path) else _snapshot_of_etcd(address)


async def _snapshot_of_file(path: Path) -> AsyncGenerator[Page]:
    from navarch.store import sqlitefile

    with closing(sqlitefile.snapshot(path, PAGE)) as pages:
        while page := await asyncio.to_thread(next, pages, None):
            yield page


async def _snapshot_of_etcd(address: EtcdAddress) -> AsyncGenerator[Page]:
    from navarch.store.etcd.backend import EtcdBackend
    from navarch.store.etcd.client import EtcdClient

    backend = EtcdBackend(EtcdClient(address))
    try:
        async for page in backend.pages(PAGE, await backend.head()):
            yield page
    finally:
        await backend.close()
