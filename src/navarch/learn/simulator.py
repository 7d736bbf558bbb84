"""The process of the simulated cluster: six empty machines, of which every exercise gets a new fork.

All its forks have one address and one authority, so that a dashboard that is open goes on working.
"""

from __future__ import annotations

import asyncio
import sys
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from pathlib import Path

from navarch.apiserver.server import ApiServer
from navarch.apiserver.storage.watchcache import ROOT, WarmStore
from navarch.client.resources import NODES, STORAGE_CLASSES
from navarch.cluster.addons.objects import STANDARD
from navarch.cluster.certificates import Authority
from navarch.cluster.forks.origin import Origin, of_server
from navarch.host.daemon import run_until_stopped
from navarch.learn.simulated import DONE, FOLDER, FORK, SOCKET, STOP
from navarch.sim.hollow_nodes import Shape, node_object
from navarch.store.interface import Page
from navarch.testing.inprocess import NODES as NODE_CACHE
from navarch.testing.inprocess import api_server, served, until
from navarch.testing.options import Options

MACHINES = 6
REVISIONS = 1_000_000
"""More than one exercise makes."""
SHAPE = Shape(capacity={"cpu": "2", "memory": "4Gi", "ephemeral-storage": "20Gi", "pods": "110"})
LOOK_SECONDS, IDLE_SECONDS = 10.0, 12 * 3600.0
"""It ends when its socket has been removed, or when no exercise has begun for so long."""


class Simulator:
    def __init__(self, original: ApiServer, folder: Path, stop_event: asyncio.Event) -> None:
        self._original, self._folder, self._stop_event = original, folder, stop_event
        self._authority, self._port = Authority.new("navarch-learn"), 0
        self._revision = 0
        self._busy = asyncio.Lock()
        self._fork = AsyncExitStack()
        self.used = original.world.monotonic()
        self.listener: asyncio.Server | None = None

    async def obey(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            order = await asyncio.wait_for(reader.readline(), LOOK_SECONDS)
            async with self._busy:
                if order == FORK:
                    await self._renew()
                elif order == STOP:
                    await self.close()
                writer.write(DONE)
        except Exception:
            await self.close()  # the next command starts a new process
            raise
        finally:
            writer.close()

    async def close(self) -> None:
        """Ends the fork, and takes no more orders. Its files are left to whoever comes next."""
        if self.listener:
            self.listener.close()
        await self._fork.aclose()
        self._stop_event.set()

    async def _renew(self) -> None:
        self.used = self._original.world.monotonic()
        await self._fork.aclose()
        options = Options(controllers=True, scheduler=True, nodes=MACHINES)
        fork = served(self._folder, options, await self._origin(), authority=self._authority, port=self._port)
        nodes = (await self._fork.enter_async_context(fork)).core.caches[NODE_CACHE]
        self._port = int((self._folder / "url").read_text().rpartition(":")[2])
        await until(
            "all nodes take pods", lambda: not any(n.peek()["spec"].get("taints") for n in nodes.range()), 0.005
        )

    async def _origin(self) -> Origin:
        """Copies the empty cluster, at a later revision than any fork before it: whoever watched that one has to list again."""
        origin, store = await of_server(self._original.core), WarmStore()
        self._revision += REVISIONS
        store.load(Page(self._revision, (await origin.store.range(ROOT)).kvs, 0))
        return replace(origin, store=store)


async def serve(home: Path, stop_event: asyncio.Event) -> None:
    (home / FOLDER).mkdir(0o700, exist_ok=True)
    async with api_server() as original:
        await original.system.create(STORAGE_CLASSES, STANDARD)
        for index in range(MACHINES):
            await original.system.create(NODES, node_object(f"node-{index + 1}", index, SHAPE, original.world.now()))
        simulator = Simulator(original, home / FOLDER, stop_event)
        simulator.listener = await asyncio.start_unix_server(simulator.obey, home / SOCKET)
        print("ready", flush=True)
        while not stop_event.is_set():
            with suppress(TimeoutError):
                await asyncio.wait_for(stop_event.wait(), LOOK_SECONDS)
            if not (home / SOCKET).exists() or original.world.monotonic() - simulator.used > IDLE_SECONDS:
                break
        await simulator.close()


if __name__ == "__main__":
    run_until_stopped(lambda stop_event: serve(Path(sys.argv[1]), stop_event))
