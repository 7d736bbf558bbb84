"""Clients write and read a few objects at once while the API server is killed again and again: one order explains it all.

`script/suite kills` makes it longer.
"""

from __future__ import annotations

import asyncio
import itertools
import random
import shutil
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import psutil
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
BETWEEN = 3
"""Answers that every client has had between two kills, at the least."""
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
            self.answers += 1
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


async def play(servers: Sequence[Server], kills: int, kill: Callable[[int], Awaitable[None]]) -> str:
    """Calls `kill`, which also starts anew what it killed, while clients write. Then judges what they saw, and says how much it was."""
    players = [Player(number, servers[number % len(servers)].kubeconfig) for number in range(CLIENTS)]

    async def progress() -> None:
        enough = {player: player.answers + BETWEEN for player in players}
        async with asyncio.timeout(300):
            while any(player.answers < enough[player] for player in players):
                await asyncio.sleep(0.01)

    async with asyncio.TaskGroup() as group:
        for player in players:
            group.create_task(player.run())
        for number in range(kills):
            await progress()
            for player in players:
                player.slow_from = time.monotonic() + 2
            await kill(number)
            for player in players:
                player.slow_from = NEVER
        await progress()
        for player in players:
            player.stopping = True
    operations = [each for player in players for each in player.operations]
    lists = [each for player in players for each in player.lists]
    assert not unexplained(operations, lists)
    cut_short = sum(each.ended == NEVER for each in operations)
    assert lists and cut_short, "no kill came between a request and its answer"
    return f"{len(operations)} operations are linearizable, {cut_short} of them without an answer"


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("batch", range(16 if FULL else 1))
async def test_kills_of_a_server_on_sqlite(tmp_path: Path, batch: int) -> None:
    server, kills, back = Server(tmp_path), 25 if FULL else 21, ""

    async def kill(number: int) -> None:
        nonlocal back
        began, is_last = time.monotonic(), number == kills - 1
        server.kill()
        await server.start(warm=not is_last)
        if is_last and server.process:
            cpu = sum(psutil.Process(server.process.pid).cpu_times()[:2])
            back = f"ready {time.monotonic() - began:.1f} s after the last, with {cpu:.1f} s of CPU"

    try:
        await server.start(warm=True)
        judged = await play([server], kills, kill)
    finally:
        server.kill()
    figure(f"{kills} kills of a server on SQLite: {judged}; {back}")


@pytest.mark.slow
@pytest.mark.parametrize("batch", range(4 if FULL else 1))
@pytest.mark.timeout(1800)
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
            await server.start(warm=True)

        async def kill_all() -> None:
            everything = list(members.processes)
            for member in everything:
                members.kill(member)
            for server in servers:
                server.kill()
            for member in everything:
                members.start(member)
            await members.leader()
            await asyncio.gather(*(server.start(warm=True) for server in servers))

        async def kill(number: int) -> None:
            if number % 5 == 3:
                await kill_all()
            elif number % 5 == 1:
                members.kill(leader := await members.leader())
                members.start(leader)
                await members.leader()
            else:
                server = servers[number // 2 % 2]
                server.kill()
                await server.start(warm=True)

        kills = 25 if FULL else 4
        judged = await play(servers, kills, kill)
    figure(f"{kills} kills of one of two servers, of the leader of their etcd, or of all five processes: {judged}")
