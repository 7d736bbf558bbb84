"""script/bench state cores: the CPU time of requests with one API process and with two, and of the ways to share a store.

With KUBE_APISERVER=PROGRAM a real one on etcd is measured too. Servers take turns, and the median of the rounds counts.
"""

from __future__ import annotations

import asyncio
import os
import tempfile
import time
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, nullcontext
from pathlib import Path

import orjson
import psutil
import uvloop
from tests.support.etcd import etcd
from tests.support.real_apiserver import real_apiserver
from tests.support.stores import over_etcd_api, over_link

from bench.api import pod
from bench.http import Connection, Target
from bench.load import CONFIG_MAPS, cpu, server
from bench.report import Report, median
from navarch.store.interface import Store, Write
from navarch.store.memory import MemoryStore

PODS = "/api/v1/namespaces/default/pods"
ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts"
ROUNDS, CLIENTS, WATCHERS = 3, 32, 500


class Load:
    """Requests to one server. Each kind returns how many it has made."""

    def __init__(self, target: Target, processes: list[psutil.Process]) -> None:
        self._target, self._processes = target, processes
        self._clients: list[Connection] = []
        self._arrived = asyncio.Semaphore(0)

    async def connect(self) -> None:
        for _ in range(WATCHERS // 50):
            for watcher in await self._open(50):
                watcher.on_chunk = self._count
                watcher.send(self._target, "GET", f"{CONFIG_MAPS}?watch=true&resourceVersion=0")
        self._clients = await self._open(CLIENTS)
        await self._ask(CLIENTS, "GET", PODS)  # a connection that never asks is soon closed
        await self._ask(1, "POST", ACCOUNTS, lambda _: b'{"metadata": {"name": "default"}}')

    async def _open(self, count: int) -> list[Connection]:
        return await asyncio.gather(*(Connection.open(self._target) for _ in range(count)))

    def _count(self, data: bytes) -> None:
        for _ in range(data.count(b"\n")):
            self._arrived.release()

    async def microseconds(self, kind: Callable[[Load, int], Awaitable[int]], round: int) -> float:
        before = sum(map(cpu, self._processes))
        count = await kind(self, round)
        return (sum(map(cpu, self._processes)) - before) / count * 1e6

    async def _ask(self, count: int, method: str, path: str, body: Callable[[int], bytes] = lambda _: b"") -> int:
        numbers = iter(range(count))
        media = "application/merge-patch+json" if method == "PATCH" else "application/json"

        async def work(client: Connection) -> None:
            for number in numbers:
                status, answer = await client.ask(self._target, method, path.format(number), body(number), media)
                assert status < 300, answer

        await asyncio.gather(*map(work, self._clients))
        return count

    async def create(self, round: int) -> int:
        return await self._ask(500, "POST", PODS, lambda number: pod(f"p-{round}-{number}"))

    async def patch(self, round: int) -> int:
        return await self._ask(400, "PATCH", f"{PODS}/p-{round}-{{}}", lambda _: b'{"metadata":{"labels":{"a":"b"}}}')

    async def get(self, round: int) -> int:
        return await self._ask(2000, "GET", f"{PODS}/p-{round}-0")

    async def list_of_100(self, round: int) -> int:
        return await self._ask(100, "GET", f"{PODS}?limit=100")

    async def delivery(self, round: int) -> int:
        """Each event is written when all watchers have the one before."""
        return sum([await self._deliver(f"one-{round}-{number}", 1) for number in range(20)])

    async def delivery_in_a_stream(self, round: int) -> int:
        """One writer writes without a pause."""
        return await self._deliver(f"stream-{round}", 50)

    async def _deliver(self, name: str, events: int) -> int:
        for number in range(events):
            body = orjson.dumps({"metadata": {"name": f"{name}-{number}"}, "data": {"key": "x" * 500}})
            await self._clients[0].ask(self._target, "POST", CONFIG_MAPS, body)
        async with asyncio.timeout(60):
            for _ in range(events * WATCHERS):
                await self._arrived.acquire()
        return events * WATCHERS


async def ours(stack: AsyncExitStack, home: Path, processes: int) -> Load:
    home.mkdir()
    first, target, *_ = stack.enter_context(server(home, f"--api-processes={processes}"))
    async with asyncio.timeout(60):
        while (home / "log").read_text().count(" is ready") < processes - 1:
            await asyncio.sleep(0.1)
    return Load(target, [first, *first.children()])


async def real(stack: AsyncExitStack, home: Path, program: Path) -> Load:
    others = psutil.Process().children()
    (member,) = (await stack.enter_async_context(etcd(home))).address.members
    kubeconfig = stack.enter_context(real_apiserver(program, home, f"http://{member}")).kubeconfig
    return Load(Target(kubeconfig), [each for each in psutil.Process().children() if each not in others])


async def requests() -> None:
    async with AsyncExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="navarch-bench-")))
        loads = {"one process": await ours(stack, home / "1", 1), "two": await ours(stack, home / "2", 2)}
        if program := os.environ.get("KUBE_APISERVER"):
            loads["real"] = await real(stack, home / "real", Path(program))
        for load in loads.values():
            await load.connect()
        report = Report("CPU of the server, in microseconds", ["request", *loads])
        report.begin()
        for kind in (Load.create, Load.patch, Load.get, Load.list_of_100, Load.delivery, Load.delivery_in_a_stream):
            rounds = [[await load.microseconds(kind, round) for load in loads.values()] for round in range(ROUNDS)]
            report.add(kind.__name__.replace("_", " "), *(median(list(each)) for each in zip(*rounds, strict=True)))


async def commits(store: Store, writers: int) -> float:
    async def write(writer: int) -> None:
        for number in range(960 // writers):
            await store.commit([Write(f"/{writers}/{writer}/{number}", bytes(3000), 0)])

    before = time.process_time()
    await asyncio.gather(*map(write, range(writers)))
    return (time.process_time() - before) / 960 * 1e6


async def ways() -> None:
    report = Report("CPU of a commit and its event at both ends, in microseconds", ["way", "1 writer", "32 writers"])
    report.begin()
    for name, reach in (("direct", nullcontext), ("framed socket", over_link), ("gRPC", over_etcd_api)):
        async with reach(MemoryStore()) as store:
            store.watch("", 0, lambda events: None)
            report.add(name, await commits(store, 1), await commits(store, CLIENTS))


def measure() -> None:
    uvloop.run(ways())
    uvloop.run(requests())
    print(f"load average: {os.getloadavg()[0]:.1f}")
