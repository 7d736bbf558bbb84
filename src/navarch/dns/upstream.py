"""Asks the name servers outside the cluster, and knows which of them are silent or send our questions back to us."""

from __future__ import annotations

import asyncio
import itertools
import math
import os
import socket
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeVar

from navarch.dns import wire
from navarch.dns.answers import Forwarded
from navarch.dns.cache import AnswerCache, Query
from navarch.dns.corefile import Forward, NameServer
from navarch.dns.metrics import Measures
from navarch.dns.wire import Reply
from navarch.machinery.clock import World

TIMEOUT = 2.0
"""Seconds that one server has for an answer."""
SERVERS = 3
"""How many are asked for one question, and how many of a resolv.conf are used, as libc does it."""
LOOK_SECONDS = 5.0
"""Between two looks at resolv.conf: a machine may move to another network."""
SHUNNED_SECONDS = 30.0
"""For how long a silent server is asked last, and one that loops is not asked."""
T = TypeVar("T")


class ResolvConf:
    """The name servers of a resolv.conf, as it is now; none where it cannot be read."""

    def __init__(self, path: Path, port: int) -> None:
        self._path = path
        self._port = port
        self._looked = -math.inf
        self._servers: Sequence[NameServer] = ()

    def servers(self, now: float) -> Sequence[NameServer]:
        if now - self._looked > LOOK_SECONDS:
            self._looked, self._servers = now, ()
            with suppress(OSError):
                lines = map(str.split, self._path.read_text(errors="replace").splitlines())
                hosts = [words[1] for words in lines if len(words) >= 2 and words[0] == "nameserver"]
                self._servers = [(host, self._port) for host in hosts[:SERVERS]]
        return self._servers


class Upstream:
    """Forwards questions under one Corefile, and caches the answers."""

    def __init__(
        self, resolv_conf: ResolvConf, measures: Measures, world: World, on_loop: Callable[[NameServer], None]
    ) -> None:
        self.cache = AnswerCache()
        self._resolv_conf, self._measures, self._world, self._on_loop = resolv_conf, measures, world, on_loop
        self._asking: dict[Query, asyncio.Task[Reply]] = {}
        self._tasks: set[asyncio.Task[Any]] = set()
        self._turns = itertools.count()
        self._silent_until: dict[NameServer, float] = {}
        self._looping_until: dict[NameServer, float] = {}
        self._probes: dict[str, NameServer] = {}

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()

    def _start(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def ask(self, query: Query, forwarded: Forwarded) -> Reply:
        """Returns the answer. Who asks the same meanwhile waits for the same answer: so a question passes a loop only once,
        and nobody gets a thousand chances to answer it in the server's name."""
        if server := self._probes.pop(query.name, None):
            self._looping_until[server] = self._world.monotonic() + SHUNNED_SECONDS
            self._on_loop(server)
            return wire.FAILED
        if (asking := self._asking.get(query)) is None:
            asking = self._asking[query] = self._start(self._ask_in_turn(query, forwarded))
            asking.add_done_callback(lambda _: self._asking.pop(query))
        return await asyncio.shield(asking)

    def _servers(self, forward: Forward) -> list[NameServer]:
        """Returns the servers in the order in which they are asked."""
        now = self._world.monotonic()
        named = (
            each for server in forward.servers for each in ([server] if server else self._resolv_conf.servers(now))
        )
        servers = [server for server in named if self._looping_until.get(server, now) <= now]
        if forward.policy == "random":
            self._world.random().shuffle(servers)
        elif forward.policy == "round_robin" and servers:
            servers.insert(0, servers.pop(next(self._turns) % len(servers)))
        return sorted(servers, key=lambda server: self._silent_until.get(server, now) > now)[:SERVERS]

    async def _ask_in_turn(self, query: Query, forwarded: Forwarded) -> Reply:
        for server in self._servers(forwarded.forward):
            started = self._world.monotonic()
            try:
                message = await exchange(server, query, forwarded.forward.force_tcp)
                reply = self.cache.put(query, message, forwarded.block.cache, self._world.monotonic())
            except (OSError, EOFError, wire.FormatError):
                now = self._world.monotonic()
                self._measures.forwarded(server, wire.SERVFAIL, now - started)
                if self._silent_until.get(server, now) <= now:
                    self._silent_until[server] = now + SHUNNED_SECONDS
                    self._start(self._probe(server, forwarded))
            else:
                self._measures.forwarded(server, reply.code, self._world.monotonic() - started)
                return reply
        return wire.FAILED

    async def _probe(self, server: NameServer, forwarded: Forwarded) -> None:
        """Asks a server that gave no answer for a random name. If that comes back to us, there is a loop; if it is
        answered, the server is well. The name is of no client's choice, or its owner could feign a loop."""
        zone = max(forwarded.zone, forwarded.forward.zones[0], key=len)
        name = f"{os.urandom(12).hex()}.{zone}".removesuffix(".")
        self._probes[name] = server
        try:
            with suppress(OSError, EOFError, wire.FormatError):
                await exchange(server, Query(forwarded.zone, name, wire.HINFO, 0), forwarded.forward.force_tcp)
                self._silent_until.pop(server, None)
        finally:
            self._probes.pop(name, None)


async def exchange(server: NameServer, query: Query, force_tcp: bool) -> bytes:
    """Returns a server's whole answer. Raises OSError, EOFError or FormatError.

    Id and port are random and never the client's: who knows them could answer in the server's name, for all to hear."""
    message = wire.pack_question(int.from_bytes(os.urandom(2)), query.name, query.type, query.dnssec)
    question = wire.parse_question(message)
    async with asyncio.timeout(TIMEOUT):
        if not force_tcp and not wire.is_truncated(answer := await _over_udp(server, message, question)):
            return answer
        reader, writer = await asyncio.open_connection(*server)
        try:
            writer.write(len(message).to_bytes(2) + message)
            answer = await reader.readexactly(int.from_bytes(await reader.readexactly(2)))
        finally:
            writer.close()
    if not wire.is_answer_to(question, answer):
        raise wire.FormatError(None)
    return answer


async def _over_udp(server: NameServer, message: bytes, question: wire.Question) -> bytes:
    family, kind, _, _, address = socket.getaddrinfo(*server, type=socket.SOCK_DGRAM, flags=socket.AI_NUMERICHOST)[0]
    with socket.socket(family, kind) as end:
        end.setblocking(False)
        end.connect(address)
        end.send(message)
        while not wire.is_answer_to(question, answer := await asyncio.get_running_loop().sock_recv(end, 4096)):
            await asyncio.sleep(0)
        return answer
