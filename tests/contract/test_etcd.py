"""The etcd engine against real members: ones that die, freeze or are cut off, that want a password, or that are somebody else's."""

from __future__ import annotations

import asyncio
import shutil
import signal
import subprocess
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path

import pytest
from tests.support.etcd import Etcd, etcd

from navarch.apiserver.config import ApiServerConfig
from navarch.client.resources import CONFIG_MAPS
from navarch.cluster.certificates import Authority
from navarch.cluster.moving.copying import is_same_etcd
from navarch.cluster.own_store import open_own
from navarch.machinery.clock import RealWorld
from navarch.store import engines
from navarch.store.etcd import client
from navarch.store.etcd.address import EtcdAddress
from navarch.store.etcd.maintenance import NOSPACE
from navarch.store.interface import ConflictError, Event, FullError, UnavailableError, Write
from navarch.store.shared import Fence, SharedStore
from navarch.testing.files import keep_pair
from navarch.testing.inprocess import api_server, until

pytestmark = pytest.mark.slow


@asynccontextmanager
async def opened(address: EtcdAddress) -> AsyncGenerator[SharedStore]:
    store = await engines.open_store(engines.parse(str(address)), RealWorld())
    try:
        yield store
    finally:
        await store.close()


async def is_alone(members: Etcd, number: int) -> bool:
    return not (await members.status(number)).get("leader")


async def test_nothing_is_lost_or_seen_twice_while_members_die_freeze_and_are_cut_off(tmp_path: Path) -> None:
    async with etcd(tmp_path, members=3, relayed=True) as members, opened(members.address) as store:
        seen: list[Event] = []
        acknowledged: dict[str, int] = {}
        store.watch("", 0, seen.extend)

        async def write(writer: int) -> None:
            for number in range(20_000):
                with suppress(UnavailableError):
                    key = f"/{writer}/{number}"
                    acknowledged[key] = (await store.commit([Write(key, b"x", 0)])).revision
                await asyncio.sleep(0.01)

        async def goes_on() -> None:
            before = len(acknowledged)
            await until("writes go on", lambda: len(acknowledged) > before + 50, seconds=90)

        writers = [asyncio.create_task(write(number)) for number in range(8)]
        await goes_on()
        members.processes[0].send_signal(signal.SIGSTOP)
        await goes_on()
        members.processes[0].send_signal(signal.SIGCONT)
        members.cut_off = 1  # the one that the store has turned to
        await goes_on()
        await until("it has no leader", lambda: is_alone(members, 1), seconds=90)
        members.cut_off = None
        members.kill(await members.leader())
        await goes_on()
        assert all(writer.cancel() for writer in writers)
        assert [event.revision for event in seen] == list(range(2, len(seen) + 2))
        stored = {kv.key: kv.mod_revision async for page in engines.snapshot(members.address) for kv in page.kvs}
        assert acknowledged.items() <= {event.key: event.revision for event in seen}.items()
        assert acknowledged.items() <= stored.items()


async def test_a_revision_that_comes_in_fragments_is_delivered_whole(tmp_path: Path) -> None:
    async with etcd(tmp_path) as one, opened(one.address) as store:
        for number in range(5):
            await store.commit([Write(f"/{number}", bytes(1_000_000))])
        sizes: list[int] = []
        store.watch("/", 0, lambda events: sizes.append(len(events)))
        await store.commit([Write(f"/{number}", None) for number in range(5)])
        assert sizes == [5]


async def test_etcd_itself_refuses_a_write_behind_a_fence_that_has_moved(tmp_path: Path) -> None:
    async with etcd(tmp_path) as one, opened(one.address) as old, opened(one.address) as new:
        await old.take_fence("/fence", b"old", 0)
        fence = Fence("/fence", old.revision)
        await new.take_fence("/fence", b"new", fence.revision)
        with pytest.raises(ConflictError):
            await old.backend.commit([Write("/late", b"x")], b"", fence)
        await until("the old leader knows", old.lost.is_set)


async def test_an_etcd_that_has_gone_back_in_time_is_noticed(tmp_path: Path) -> None:
    async with etcd(tmp_path) as one, opened(one.address) as store:
        await store.commit([Write("/a", b"1")])
        one.kill(0)
        shutil.rmtree(tmp_path / "m0")
        one.start(0)
        await until("the store is lost", store.lost.is_set, seconds=90)
        assert "back in time" in store.failure


async def test_a_user_logs_in_and_does_so_again_after_a_restart(tmp_path: Path) -> None:
    async with etcd(tmp_path, "--bcrypt-cost=4") as one:
        for words in ("user add root:right", "auth enable"):
            subprocess.run(["etcdctl", "--endpoints", one.address.members[0], *words.split()], check=True)
        password = tmp_path / "password"
        address = replace(one.address, user="root", password_file=password)
        password.write_text("wrong\n")
        for tried, said in ((one.address, "wants a user"), (address, "password is wrong")):
            with pytest.raises(UnavailableError, match=said):
                await engines.open_store(tried, RealWorld())
        password.write_text("right\n")
        async with opened(address) as store:
            one.kill(0)
            await until("etcd is missed", lambda: store.failure, seconds=90)
            one.start(0)
            await until("etcd is back", lambda: not store.failure, seconds=90)
            await store.commit([Write("/a", b"1")])


async def test_what_is_somebody_elses_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ours, other, world = Authority.new("ours").pem, Authority.new("other").pem, RealWorld()
    async with etcd(tmp_path, tls=True) as one:
        for _ in range(2):
            await (await open_own(one.address, ours, world)).close()
        with pytest.raises(ConnectionError, match="belongs to a cluster with another"):
            await open_own(one.address, other, world)
        (tmp_path / "other.crt").write_bytes(other)
        monkeypatch.setattr(client, "PATIENCE_SECONDS", 0)
        with pytest.raises(ConnectionError, match="not from the authority"):
            await open_own(replace(one.address, ca=tmp_path / "other.crt"), ours, world)
        cert, key = keep_pair(tmp_path, "stranger", Authority.new("other").client("api"))
        with pytest.raises(ConnectionError, match="may not accept the certificate in"):
            await open_own(replace(one.address, cert=cert, key=key), ours, world)


async def test_a_read_tries_every_member(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "PATIENCE_SECONDS", 0)  # as when waiting for the first has taken it all
    async with etcd(tmp_path) as one:
        both = client.EtcdClient(EtcdAddress(("127.0.0.1:1", *one.address.members)))
        try:
            assert "header" in await both.read("Range", {"key": b"/a"})
        finally:
            await both.close()


async def test_an_etcd_with_the_id_of_another_is_not_the_same(tmp_path: Path) -> None:
    async with etcd(tmp_path / "one") as one, etcd(tmp_path / "other") as other:
        other.kill(0)
        one.kill(0)
        shutil.rmtree(tmp_path / "other/m0")
        shutil.copytree(tmp_path / "one/m0", tmp_path / "other/m0")
        for each in (one, other):
            each.start(0)
            await each.leader()
        async with opened(one.address) as store:
            await store.commit([Write("/a", b"1")])
        assert await is_same_etcd(one.address, one.address)
        assert not await is_same_etcd(one.address, other.address)


async def test_a_server_starts_on_a_full_etcd_and_deletes(tmp_path: Path) -> None:
    ca, world = Authority.new("ours").pem, RealWorld()
    async with etcd(tmp_path) as one:
        store = await open_own(one.address, ca, world)
        async with api_server(store=store, config=ApiServerConfig(advertise_address="192.0.2.1")) as server:
            await server.system.create(CONFIG_MAPS, {"metadata": {"name": "c"}}, "default")
            member = (await one.status(0))["header"]["member_id"]
            await store.backend.client.call("Alarm", {"action": 1, "alarm": NOSPACE, "member_id": member})
            with pytest.raises(FullError):
                await store.commit([Write("/a", b"")])
        await store.close()
        store = await open_own(one.address, ca, world)
        async with api_server(store=store, config=ApiServerConfig(advertise_address="192.0.2.2")) as server:
            await server.system.delete(CONFIG_MAPS, "c", "default")
            assert not (await server.system.list(CONFIG_MAPS, "default")).items
        await store.close()
