"""The first process' part: it keeps its siblings running, deals out connections in turn, and answers what only it can."""

from __future__ import annotations

import asyncio
import itertools
import logging
import pickle
import socket
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from contextlib import AsyncExitStack, closing, suppress
from typing import NamedTuple

from navarch.api import releases
from navarch.apiserver.request import Request, Response
from navarch.apiserver.server import ApiServer
from navarch.http.server import Server
from navarch.http.tls import TlsConfig
from navarch.machinery import metrics
from navarch.store.interface import Store, UnavailableError
from navarch.store.link import Link
from navarch.store.remote import StoreService, shared_number

log = logging.getLogger(__name__)

HEARTBEAT_SECONDS = 0.5
START_SECONDS, SILENCE_SECONDS = 300.0, 30.0
"""A sibling that takes longer to get ready, or to answer, is replaced."""
STOP_SECONDS = 7.0
METRICS_SECONDS = 5.0
FIRST_PAUSE, LONGEST_PAUSE = 0.1, 30.0


class _Sibling(NamedTuple):
    link: Link
    connections: socket.socket


class Siblings:
    """Processes are numbered from 0, which is this one."""

    def __init__(self, server: ApiServer, store: Store, tls: TlsConfig, processes: int) -> None:
        """Takes the settings before the server has started: a sibling gets these, whatever the files say by then."""
        self._server, self._store, self._processes = server, store, processes
        self._settings = pickle.dumps((server.core.config, tls))
        self._ready: dict[int, _Sibling] = {}
        self._turns = itertools.cycle(range(processes))
        self._keeping: list[asyncio.Task[None]] = []

    def start(self, listener: Server) -> None:
        """Returns at once: this process keeps the connections of those that are not ready."""
        listener.hand_over = self._hand_over
        self._server.routes.extra["/metrics"] = self._metrics
        self._keeping = [asyncio.create_task(self._keep(number)) for number in range(1, self._processes)]

    async def stop(self) -> None:
        for task in self._keeping:
            task.cancel()
        await asyncio.gather(*self._keeping, return_exceptions=True)

    def _hand_over(self, descriptor: int) -> bool:
        if sibling := self._ready.get(next(self._turns)):
            with suppress(OSError):  # it has just died, or has too many waiting
                return socket.send_fds(sibling.connections, [b"c"], [descriptor]) > 0
        return False

    async def _keep(self, number: int) -> None:
        world, pause = self._server.world, FIRST_PAUSE
        while True:
            began = world.monotonic()
            try:
                await self._run(number)
            except* (OSError, UnavailableError) as errors:
                log.warning("API process %d is started again: %r", number, errors.exceptions[0])
            pause = FIRST_PAUSE if world.monotonic() - began > LONGEST_PAUSE else min(2 * pause, LONGEST_PAUSE)
            await world.sleep(pause)

    async def _run(self, number: int) -> None:
        """Runs one sibling, until it ends or falls silent."""
        async with AsyncExitStack() as stack:
            calls, its_calls = map(stack.enter_context, socket.socketpair())
            connections, its_connections = map(stack.enter_context, socket.socketpair())
            connections.setblocking(False)
            memory = stack.enter_context(tempfile.TemporaryFile()).fileno()  # noqa: SIM115 - the stack closes it
            link, ready = stack.enter_context(closing(Link())), asyncio.Event()
            link.listeners["ready"] = ready.set
            link.methods |= {"settings": self._give_settings, "answer": self._answer}
            link.methods["usage"] = lambda node: self._server.usage.source(node)
            stack.enter_context(closing(StoreService(self._store, link, shared_number(memory))))
            await link.connect(calls.dup())  # the link closes its own
            with its_calls, its_connections:
                process = _spawn([its_calls.fileno(), its_connections.fileno(), memory])
            stack.push_async_callback(asyncio.to_thread, _end, process)
            stack.callback(self._ready.pop, number, None)
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._attend(number, _Sibling(link, connections), ready))
                await link.closed.wait()
                raise ChildProcessError("it has ended")

    async def _attend(self, number: int, sibling: _Sibling, ready: asyncio.Event) -> None:
        async with asyncio.timeout(START_SECONDS):
            await ready.wait()
        log.info("API process %d is ready", number)
        while True:
            async with asyncio.timeout(SILENCE_SECONDS):
                await sibling.link.call("heartbeat", self._server.core.progress.components)
            self._ready[number] = sibling
            await self._server.world.sleep(HEARTBEAT_SECONDS)

    async def _give_settings(self) -> bytes:
        return self._settings

    async def _answer(self, request: Request) -> Response:
        """Answers a request that a sibling has authorized and audited. The answer cannot be a stream."""
        answer = self._server.routes.handle(request)
        return answer if isinstance(answer, Response) else await answer

    async def _metrics(self, request: Request) -> Response:
        """Shows the metrics of all processes: counters would jump if each scrape got those of another."""
        texts = {"0": self._server.metrics.text()}
        for number, sibling in list(self._ready.items()):
            with suppress(TimeoutError, UnavailableError):
                texts[str(number)] = await asyncio.wait_for(sibling.link.call("metrics"), METRICS_SECONDS)
        return Response(200, metrics.merged("process", texts).encode(), metrics.CONTENT_TYPE)


def _spawn(descriptors: Sequence[int]) -> subprocess.Popen[bytes]:
    """Starts a sibling. It imports nothing from the current folder, and Ctrl-C reaches only the first process."""
    command = [sys.executable, "-P", "-m", "navarch.cluster.siblings", releases.current(), *map(str, descriptors)]
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, pass_fds=descriptors, start_new_session=True)


def _end(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    with suppress(subprocess.TimeoutExpired):
        process.wait(STOP_SECONDS)
    process.kill()
    process.wait()
