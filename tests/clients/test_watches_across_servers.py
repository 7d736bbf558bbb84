"""Watchers move between two servers on one etcd, which are killed while it is compacted: each sees every event once, in order, or is
told to list again. NAVARCH_TWIN_EVENTS makes it longer (`script/suite watches`)."""

from __future__ import annotations

import asyncio
import os
import random
import shutil
from collections.abc import Sequence
from contextlib import AsyncExitStack, aclosing, suppress
from functools import partial
from pathlib import Path

import pytest
from tests.support.etcd import etcd
from tests.support.restarts import Failure, Server

from navarch.apiserver.storage.watchcache import stored_form
from navarch.client.http import HttpClient
from navarch.client.resources import CONFIG_MAPS, NAMESPACES
from navarch.machinery.clock import RealWorld
from navarch.machinery.errors import StatusError
from navarch.store.engines import open_store
from navarch.store.interface import Event, Store, UnavailableError, Write
from navarch.testing.inprocess import until

EVENTS = int(os.environ.get("NAVARCH_TWIN_EVENTS", "3000"))
BETWEEN_KILLS = max(1_000, EVENTS // 25)
NS = "default"
PREFIX = f"/registry/core/configmaps/{NS}/"
Change = tuple[int, str, str]
"""Revision, type, name."""


class Watcher:
    """Lists and watches as an informer does, each time at any server."""

    def __init__(self, clients: Sequence[HttpClient]) -> None:
        self.stretches: list[tuple[int, dict[str, int], list[Change]]] = []
        """For each list: its revision, those of its objects, and the events after it."""
        self.revision = self.moves = 0
        self._clients = clients

    async def run(self) -> None:
        while True:
            try:
                await (self._watch if self.revision else self._list)(random.choice(self._clients))
            except Failure as error:
                if isinstance(error, StatusError) and error.code == 410:
                    self.revision = 0
                assert "Too large resource version" not in str(error)
                await asyncio.sleep(0.02)

    async def _list(self, client: HttpClient) -> None:
        revision, items, *_ = await client.list(CONFIG_MAPS, NS)
        self.revision = int(revision)
        listed = {each["metadata"]["name"]: int(each["metadata"]["resourceVersion"]) for each in items}
        self.stretches.append((self.revision, listed, []))

    async def _watch(self, client: HttpClient) -> None:
        async with aclosing(client.watch(CONFIG_MAPS, NS, resource_version=str(self.revision))) as batches:
            async for batch in batches:
                for type, obj in batch:
                    self.revision = int(obj["metadata"]["resourceVersion"])
                    if type != "BOOKMARK":
                        self.stretches[-1][2].append((self.revision, type, obj["metadata"]["name"]))
                if random.random() < 0.1:
                    self.moves += 1
                    return

    def judge(self, happened: Sequence[Change]) -> None:
        newest = 0
        for revision, listed, seen in self.stretches:
            assert revision >= newest
            last = {name: (at, type) for at, type, name in happened if at <= revision}
            assert listed == {name: at for name, (at, type) in last.items() if type != "DELETED"}
            assert seen == [change for change in happened if change[0] > revision][: len(seen)]
            newest = seen[-1][0] if seen else revision
        assert self.moves


async def write_as_a_third_server(store: Store, name: str) -> None:
    made = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": NS, "uid": name}}
    with suppress(UnavailableError):
        for value in (stored_form(made), stored_form({**made, "data": {"k": "v"}}), None):
            await store.commit([Write(PREFIX + name, value)])


async def write(clients: Sequence[HttpClient], store: Store, writer: int) -> None:
    """One object in eight goes through the servers. The others go straight to etcd, which costs much less."""
    for number in range(EVENTS):
        name = f"o{writer}-{number}"
        if (writer + number) % 8:
            await write_as_a_third_server(store, name)
            continue
        try:
            await random.choice(clients).create(CONFIG_MAPS, {"metadata": {"name": name}}, NS)
            await random.choice(clients).patch(CONFIG_MAPS, name, {"data": {"k": "v"}}, NS)
            await random.choice(clients).delete(CONFIG_MAPS, name, NS)
        except Failure as error:
            assert not isinstance(error, StatusError) or error.code != 404
            await asyncio.sleep(0.05)


async def answers(client: HttpClient) -> bool:
    with suppress(*Failure):
        return bool(await client.get(NAMESPACES, NS))
    return False


def change_of(event: Event) -> Change:
    type = "DELETED" if event.value is None else "MODIFIED" if event.previous else "ADDED"
    return event.revision, type, event.key.rpartition("/")[2]


@pytest.mark.slow
@pytest.mark.timeout(max(1800, EVENTS // 10))
async def test_watchers_move_between_servers_that_die(tmp_path: Path) -> None:
    async with etcd(tmp_path / "etcd") as one, AsyncExitStack() as stack:
        store = await open_store(one.address, RealWorld())
        stack.push_async_callback(store.close)
        events: list[Event] = []
        store.watch(PREFIX, 0, events.extend)
        servers = [Server(tmp_path / name, options=("--store", str(one.address))) for name in "ab"]
        clients: list[HttpClient] = []
        for server in servers:
            server.directory.mkdir()
            if clients:
                shutil.copytree(tmp_path / "a/pki", server.directory / "pki")
            stack.callback(server.kill)
            await server.start(warm=True)
            clients.append(HttpClient.from_kubeconfig(server.kubeconfig))
            stack.push_async_callback(clients[-1].close)
        watchers, marks = [Watcher(clients) for _ in range(3)], range(BETWEEN_KILLS, EVENTS + 1, BETWEEN_KILLS)
        async with asyncio.TaskGroup() as tasks:
            running = [tasks.create_task(watcher.run()) for watcher in watchers]
            running += [tasks.create_task(write(clients, store, number)) for number in range(32)]
            for mark in marks:
                await until("more is written", lambda mark=mark: len(events) >= mark, seconds=BETWEEN_KILLS)
                for client in clients:  # a server whose feed is behind a compaction would end
                    await until("it has caught up", partial(answers, client), seconds=300)
                await store.compact(events[mark - BETWEEN_KILLS // 2].revision)
                (victim := random.choice(servers)).kill()
                await victim.start(warm=True)
            last = events[-1].revision
            await until("all is seen", lambda: all(watcher.revision >= last for watcher in watchers), seconds=120)
            for task in running:
                task.cancel()
        await store.fresh()
    for watcher in watchers:
        watcher.judge([change_of(event) for event in events])
    moves, lists = sum(w.moves for w in watchers), sum(len(w.stretches) for w in watchers)
    done = f"{len(events):,} events, {len(marks)} kills and compactions, {moves:,} reconnects, {lists} lists"
    print(f"\n- {done}: no breach (load average {os.getloadavg()[0]:.1f})")
