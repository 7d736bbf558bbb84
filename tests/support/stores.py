"""A store as another process would reach it, with both ends in this one."""

from __future__ import annotations

import socket
import tempfile
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, closing
from pathlib import Path

from navarch.machinery.clock import RealWorld
from navarch.store.engines import open_store
from navarch.store.etcd.address import EtcdAddress
from navarch.store.etcd.server.listener import serve_etcd
from navarch.store.interface import Store
from navarch.store.link import Link
from navarch.store.remote import RemoteStore, StoreService, shared_number


@asynccontextmanager
async def etcd_endpoint(store: Store) -> AsyncGenerator[str]:
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:  # the path of a socket must be short
        async with serve_etcd(store, RealWorld(), Path(folder, "etcd.sock")):
            yield f"unix://{folder}/etcd.sock"


@asynccontextmanager
async def over_etcd_api(store: Store) -> AsyncGenerator[Store]:
    async with etcd_endpoint(store) as endpoint:
        opened = await open_store(EtcdAddress((endpoint,)), RealWorld())
        try:
            yield opened
        finally:
            await opened.close()


@asynccontextmanager
async def over_link(store: Store) -> AsyncGenerator[Store]:
    with (
        tempfile.TemporaryFile() as memory,
        closing(Link()) as here,
        closing(Link()) as there,
        closing(StoreService(store, here, shared_number(memory.fileno()))),
    ):
        remote = RemoteStore(there, shared_number(memory.fileno()))
        for link, end in zip((here, there), socket.socketpair(), strict=True):
            await link.connect(end)
        await remote.fresh()
        yield remote
