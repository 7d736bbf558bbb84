"""Alarms, `navarch store check` and space that comes back, on a file and on a real etcd."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from tests.support.etcd import etcd

from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.inprocess.transport import InProcessTransport
from navarch.apiserver.request import User
from navarch.apiserver.server import ApiServer
from navarch.client.http import HttpClient
from navarch.cluster.store_monitor import StoreMonitor
from navarch.machinery.clock import RealWorld
from navarch.machinery.errors import StatusError
from navarch.store import engines, health
from navarch.store.etcd.maintenance import EtcdMaintenance
from navarch.store.interface import DamagedError, Store, UnavailableError, Write
from navarch.testing.inprocess import until

pytestmark = pytest.mark.slow


async def navarch(*words: object) -> tuple[int, str]:
    command = [sys.executable, "-m", "navarch.cli.main", *map(str, words)]
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True, timeout=120)
    return done.returncode, done.stdout + done.stderr


@asynccontextmanager
async def monitored(address: engines.StoreAddress) -> AsyncGenerator[tuple[Store, StoreMonitor, HttpClient]]:
    store = await engines.open_store(address, RealWorld())
    server, maintenance = ApiServer(store, RealWorld(), ApiServerConfig()), engines.maintenance_of(store)
    assert maintenance
    await server.start()
    transport = InProcessTransport(server.handle_as, User("admin", groups=("system:masters",)))
    try:
        yield store, StoreMonitor(server, store, maintenance), HttpClient("", transport=transport)
    finally:
        await server.stop()
        await store.close()


async def assert_alarm(client: HttpClient, name: str, remedy: str, log: str) -> None:
    assert f'navarch_store_alarm{{alarm="{name}"}} 1' in await client.raw("GET", "/metrics")
    assert remedy in (await client.raw("GET", "/api/v1/componentstatuses/etcd-0"))["conditions"][0]["message"]
    assert f"store alarm {name}" in log and remedy in log
    with pytest.raises(StatusError):
        await client.raw("GET", "/readyz")


async def sizes(client: HttpClient) -> list[float]:
    lines = (await client.raw("GET", "/metrics")).splitlines()
    return [float(line.split()[-1]) for line in lines if line.startswith("navarch_store_size_bytes")]


def spoil(path: Path) -> None:
    """Changes a word on the disk. Another process does it: closing the file here would drop SQLite's locks."""
    script = "import sys; f = open(sys.argv[1], 'r+b'); data = f.read(); f.seek(0); f.write(data.replace(b'swordfish', b'swordfisk'))"
    subprocess.run([sys.executable, "-c", script, path], check=True)


async def test_a_damaged_file(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    path = tmp_path / "store.db"
    async with monitored(path) as (store, monitor, client):
        (revision,) = await store.commit([Write("/a", b"swordfish")])
        assert (await navarch("store", "check", path))[0] == 0
        for file in (f"{path}-wal", path):
            spoil(Path(file))
        with pytest.raises(DamagedError):
            await monitor.verify()
        await until("writes stop", lambda: store.failure)
        await monitor.look()
        await assert_alarm(client, "CORRUPT", "restore a backup", caplog.text)
    for words in (("store", "check", path), ("apiserver", "--secure-port", 0, "--data-dir", tmp_path)):
        code, said = await navarch(*words)
        assert (code, said.count("\n")) == (1, 1) and f"revision {revision} fails its checksum" in said


async def test_a_file_of_half_empty_pages_is_defragmented(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(health, "SLACK_BYTES", 0)
    async with monitored(tmp_path / "store.db") as (store, monitor, client):
        await store.commit([Write(f"/a/{number}", bytes(1500)) for number in range(3000)])
        await store.commit([Write(f"/a/{number}", None) for number in range(3000) if number % 5 > 1])
        await store.compact(store.revision)
        await store.commit([])
        await monitor.look()
        (before,) = await sizes(client)
        await monitor.reclaim()
        assert (await sizes(client))[0] < 0.7 * before
        await monitor.verify()


async def test_a_full_etcd(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    async with (
        etcd(tmp_path, "--quota-backend-bytes=4000000") as one,
        monitored(one.address) as (store, monitor, client),
    ):
        with pytest.raises(UnavailableError, match="navarch store defragment"):
            for _ in range(2000):
                await store.commit([Write("/a", bytes(100_000))])
        maintenance = EtcdMaintenance(one.address)

        async def alarms() -> object:
            return (await maintenance.health()).alarms

        await until("etcd has raised its alarm", alarms)
        await monitor.look()
        await assert_alarm(client, "NOSPACE", "navarch store defragment", caplog.text)
        assert (await navarch("store", "defragment", one.address))[0] == 0
        await store.commit([Write("/a", bytes(100_000))])
        await monitor.look()
        assert await client.raw("GET", "/readyz") == "ok"


async def test_three_members(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(health, "SLACK_BYTES", 0)
    async with etcd(tmp_path, members=3) as three:
        maintenance = EtcdMaintenance(three.address)
        async with monitored(three.address) as (store, monitor, client):
            for _ in range(10):
                await store.commit([Write("/a", bytes(500_000))])
            await store.compact((await store.commit([Write("/a", b"swordfish")])).revision)

            async def all_are_large() -> bool:
                await store.commit([Write("/b", b"1")])  # etcd counts free pages when it writes
                return all(each.size > 2 * each.objective for each in (await maintenance.health()).replicas)

            await until("the space is free", all_are_large, pause=0.1)
            await asyncio.gather(monitor.reclaim(), monitor.reclaim())
            await monitor.reclaim()
            assert sum(size < 2_000_000 for size in await sizes(client)) == 1, "one member in each turn"
        code, said = await navarch("store", "check", three.address)
        assert (code, said.count("MiB on disk")) == (0, 3), said

        three.kill(follower := (await three.leader() + 1) % 3)
        assert {alarm.name for alarm in (await maintenance.check()).alarms} == {"MEMBER"}
        with pytest.raises(UnavailableError, match="see that this member runs"):
            await maintenance.defragment_all(pytest.fail)
        spoil(tmp_path / f"m{follower}/member/snap/db")
        three.start(follower)
        await three.leader()
        (alarm,) = (await maintenance.check()).alarms
        assert "hold different data" in alarm.message
