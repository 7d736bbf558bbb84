"""Clients write and read a few objects at once while the API server is killed again and again: one order explains it all.

`script/suite durability kills` makes it longer.
"""

from __future__ import annotations

import asyncio
import itertools
import random
import shutil
import statistics
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
from tests.support.etcd import etcd
from tests.support.history import ABSENT, NEVER, Listed, Operation, unexplained
from tests.support.restarts import Failure, Server
from tests.support.workload import FULL, figure

from navarch.client.http import HttpClient
from navarch.client.resources import CONFIG_MAPS
from navarch.machinery.errors import StatusError

CLIENTS = 32
KEYS = 32
BETWEEN = 250
"""Answers between two kills."""
NS = "default"
REFUSED = (404, 409)


class Player:
    """One client: random operations, each with what came of it. It knows what it saw last, and expects that."""

    def __init__(self, number: int, kubeconfig: Path) -> None:
        self.client = HttpClient.from_kubeconfig(kubeconfig)
        self.random = random.Random(None if FULL else number)
        self.number = number
        self.seen: dict[str, tuple[str, str]] = {}
        """Key -> (value, revision)."""
        self.numbers = itertools.count()
        self.operations: list[Operation] = []
        self.lists: list[Listed] = []
        self.answers = 0
        self.slow_from = NEVER
        """From then on it leaves the CPU to a server that starts."""
        self.stopping = False

    async def run(self) -> None:
        while not self.stopping:
            if time.monotonic() > self.slow_from:
                await asyncio.sleep(0.5)
            if self.random.random() < 0.03:
                await self._list()
            else:
                await self._operate(f"key-{self.random.randrange(KEYS)}")
        await self.client.close()

    async def _operate(self, key: str) -> None:
        kind: Any = self.random.choice(("create", "update", "update", "update", "delete", "get", "get", "get"))
        value, revision = self.seen.get(key, (ABSENT, ""))
        if kind in ("update", "delete") and not revision:
            kind = self.random.choice(("create", "get"))
        operation = Operation(kind, key, time.monotonic())
        if kind in ("create", "update"):
            operation.value = f"{self.number}-{next(self.numbers)}"
        if kind in ("update", "delete"):
            operation.expects = value
        if kind == "delete" and self.random.random() < 0.5:
            operation.expects, revision = None, ""
        self.operations.append(operation)
        try:
            found = await self._send(operation, revision)
        except StatusError as error:
            if error.reason == "ServerTimeout":  # the store has not answered: a write may have happened
                self.seen.pop(key, None)
                return
            if error.code not in REFUSED:
                raise
            operation.ended = time.monotonic()
            operation.done = kind == "get"
            self.seen.pop(key, None)
        except Failure as error:
            self.seen.pop(key, None)
            if kind == "get" or isinstance(error.__cause__, ConnectionRefusedError):  # nothing can have happened
                self.operations.remove(operation)
            await asyncio.sleep(0.1)
        else:
            operation.ended, operation.done = time.monotonic(), True
            self.answers += 1
            self._saw(operation, found)

    async def _send(self, operation: Operation, revision: str) -> Any:
        key = operation.key
        match operation.kind:
            case "get":
                return await self.client.get(CONFIG_MAPS, key, NS)
            case "create":
                body = {"metadata": {"name": key}, "data": {"value": operation.value}}
                return await self.client.create(CONFIG_MAPS, body, NS)
            case "update":
                body = {"metadata": {"name": key, "resourceVersion": revision}, "data": {"value": operation.value}}
                return await self.client.update(CONFIG_MAPS, body, NS)
            case "delete":
                return await self.client.delete(CONFIG_MAPS, key, NS, resource_version=revision)

    def _saw(self, operation: Operation, found: Any) -> None:
        if operation.kind == "delete":
            self.seen.pop(operation.key, None)
            return
        value, revision = found["data"]["value"], found["metadata"]["resourceVersion"]
        operation.revision = int(revision)
        self.seen[operation.key] = value, revision
        if operation.kind == "get":
            operation.value = value
        assert operation.value == value

    async def _list(self) -> None:
        began = time.monotonic()
        try:
            found = await self.client.list(CONFIG_MAPS, NS)
        except Failure:
            await asyncio.sleep(0.1)
            return
        items = {o["metadata"]["name"]: o for o in found.items if o["metadata"]["name"].startswith("key-")}
        values = {name: (o["data"]["value"], int(o["metadata"]["resourceVersion"])) for name, o in items.items()}
        self.lists.append(Listed(began, time.monotonic(), int(found.resource_version), values))


async def play(servers: Sequence[Server], kills: int, kill: Callable[[int], Awaitable[None]]) -> None:
    """Calls `kill`, which also starts anew what it killed, while clients write. Then judges what they saw."""
    players = [Player(number, servers[number % len(servers)].kubeconfig) for number in range(CLIENTS)]
    seconds: list[float] = []

    async def progress() -> None:
        enough = sum(player.answers for player in players) + BETWEEN
        async with asyncio.timeout(120):
            while sum(player.answers for player in players) < enough:
                await asyncio.sleep(0.01)

    async with asyncio.TaskGroup() as group:
        for player in players:
            group.create_task(player.run())
        for number in range(kills):
            await progress()
            began = time.monotonic()
            for player in players:
                player.slow_from = began + 2
            await kill(number)
            for player in players:
                player.slow_from = NEVER
            seconds.append(time.monotonic() - began)
        await progress()
        for player in players:
            player.stopping = True
    operations = [each for player in players for each in player.operations]
    lists = [each for player in players for each in player.lists]
    assert not unexplained(operations, lists)
    assert lists and any(o.ended == NEVER for o in operations), "no kill came between a request and its answer"
    back = f"back in {statistics.median(seconds):.1f} s (median), {max(seconds):.1f} s at most"
    figure(f"{kills} kills with {len(servers)} API server(s): {len(operations)} operations are linearizable; {back}")


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("batch", range(16 if FULL else 1))
async def test_kills_of_a_server_on_sqlite(tmp_path: Path, batch: int) -> None:
    server = Server(tmp_path)

    async def kill(number: int) -> None:
        server.kill()
        await server.start()

    try:
        await server.start()
        await play([server], 25 if FULL else 21, kill)
    finally:
        server.kill()


@pytest.mark.slow
@pytest.mark.parametrize("batch", range(10 if FULL else 1))
async def test_kills_of_two_servers_and_their_etcd(tmp_path: Path, batch: int) -> None:
    async with etcd(tmp_path / "etcd", members=3) as members, AsyncExitStack() as stack:
        servers = [Server(tmp_path / name, options=("--store", str(members.address))) for name in "ab"]
        servers[0].directory.mkdir()
        for server in servers:
            if server is not servers[0]:  # the same authority and keys
                shutil.copytree(
                    servers[0].directory, server.directory, ignore=shutil.ignore_patterns("*.kubeconfig", "*.db*")
                )
            stack.callback(server.kill)
            await server.start()

        async def kill(number: int) -> None:
            if number % 2:
                members.kill(leader := await members.leader())
                members.start(leader)
                await members.leader()
            else:
                server = servers[number // 2 % 2]
                server.kill()
                await server.start()

        await play(servers, 10 if FULL else 4, kill)
