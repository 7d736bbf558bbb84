"""The embedded store as others reach it, beyond the contract: etcdctl, leases, progress, and the owner's own writes."""

from __future__ import annotations

import asyncio
from asyncio.subprocess import PIPE, STDOUT
from functools import partial
from pathlib import Path
from typing import Any

import grpc
import pytest
from tests.support.stores import etcd_endpoint, over_etcd_api, over_link

from navarch.machinery.clock import RealWorld
from navarch.store.etcd.messages import MESSAGES, PATHS
from navarch.store.etcd.server import watches
from navarch.store.etcd.server.listener import serve_etcd
from navarch.store.interface import Event, Write
from navarch.store.memory import MemoryStore
from navarch.store.sqlite import SqliteStore
from navarch.testing.inprocess import until


async def etcdctl(endpoint: str, line: str, input: str = "") -> str:
    words = f"--endpoints={endpoint} --dial-timeout=60s --command-timeout=60s {line}".split()
    process = await asyncio.create_subprocess_exec("etcdctl", *words, stdin=PIPE, stdout=PIPE, stderr=STDOUT)
    return " ".join((await process.communicate(input.encode()))[0].decode().split())


@pytest.mark.slow
async def test_etcdctl_reads_and_writes() -> None:
    store = MemoryStore()
    await store.commit([Write(key, b"1") for key in ("/a", "/b", "/c", "d")])
    async with etcd_endpoint(store) as endpoint:
        run = partial(etcdctl, endpoint)
        assert await run("put /a 2 --prev-kv") == "OK /a 1"
        assert await run("get /a /c") == "/a 2 /b 1"
        assert await run("get / --prefix --rev 2 --limit 1") == "/a 1"
        assert await run("get /c --from-key --keys-only") == "/c d"
        swap = 'value("/a") = "2"\nversion("/b") = "1"\n\nget /b\nput /b 3\nget /b\n\nget d\n\n'
        assert await run("txn", swap) == "SUCCESS /b 1 OK /b 3"
        assert await run("txn", swap) == "FAILURE d 1"
        assert await run("del / --prefix") == "3"
        await run("compact 4")
        assert "has been compacted" in await run("watch /a --rev 2")
        assert "does not support sort_target" in await run("get / --prefix --sort-by MODIFY")
        assert "3.5.13" in await run("endpoint status")


@pytest.mark.slow
async def test_a_lease_outlasts_a_restart_and_takes_only_its_keys_along() -> None:
    store = MemoryStore()
    async with etcd_endpoint(store) as endpoint:
        lease = (await etcdctl(endpoint, "lease grant 600")).split()[1]
        for key in "ab":
            await etcdctl(endpoint, f"put {key} 1 --lease {lease}")
    await store.commit([Write("b", b"2")])
    async with etcd_endpoint(store) as endpoint:
        run = partial(etcdctl, endpoint)
        assert "TTL(600)" in await run(f"lease keep-alive --once {lease}")
        assert "keys([a])" in await run(f"lease timetolive --keys {lease}")
        await run(f"lease revoke {lease}")
        assert "lease not found" in await run(f"put a 1 --lease {lease}")
        assert "granted" in await run("lease grant 1")

        async def only_b() -> bool:
            return [kv.key for kv in (await store.range("")).kvs] == ["b"]

        await until("the short lease has run out", only_b)


async def test_progress_follows_the_events_and_a_slow_watcher_is_ended(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watches, "BACKLOG_BYTES", 10_000)
    store = MemoryStore()
    for key in "ab":
        await store.commit([Write(key, b"1")])
    async with etcd_endpoint(store) as endpoint, grpc.aio.insecure_channel(endpoint) as channel:
        codec = MESSAGES.writer("WatchRequest"), partial(MESSAGES.decode, "WatchResponse")
        stream: Any = channel.stream_stream(PATHS["Watch"], *codec)()
        await stream.write({"create": {"key": b"a", "start_revision": 2}})
        await stream.write({"progress": {}})
        created, changed, progress = [await stream.read() for _ in range(3)]
        assert created["created"] and len(changed["events"]) == 1
        assert (progress["watch_id"], progress["header"]["revision"]) == (-1, 3)
        for _ in range(2):
            await store.commit([Write("a", bytes(20_000))])
        assert (await stream.read())["events"][0]["kv"]["mod_revision"] == 4
        with pytest.raises(grpc.aio.AioRpcError, match="too slow"):
            await stream.read()


@pytest.mark.parametrize("reach", [over_link, over_etcd_api])
async def test_both_sides_see_the_writes_and_notes_of_the_other(reach: Any) -> None:
    store, here, there = MemoryStore(), list[Event](), list[Event]()
    async with reach(store) as other:
        store.watch("/a", 0, here.extend)
        other.watch("/a", 0, there.extend)
        await other.commit([Write("/a", b"1")], b"ann")
        assert other.is_fresh == (reach is over_link)
        await store.commit([Write("/a", b"2")], b"bob")
        assert not other.is_fresh
        await other.fresh()
    assert here == there and [event.note for event in here] == [b"ann", b"bob"]


async def test_the_status_tells_the_size_of_the_file(tmp_path: Path) -> None:
    store = await SqliteStore.open(tmp_path / "store.db", RealWorld())
    await store.commit([Write("/a", bytes(10_000))])
    async with etcd_endpoint(store) as endpoint, grpc.aio.insecure_channel(endpoint) as channel:
        status = MESSAGES.decode("StatusResponse", await channel.unary_unary(PATHS["Status"])(b""))
    await store.close()
    assert status["db_size"] > status["db_size_in_use"] >= 10_000


async def test_a_socket_that_others_could_reach_is_refused(tmp_path: Path) -> None:
    tmp_path.chmod(0o755)
    with pytest.raises(OSError, match="others can enter"):
        await serve_etcd(MemoryStore(), RealWorld(), tmp_path / "s").__aenter__()
