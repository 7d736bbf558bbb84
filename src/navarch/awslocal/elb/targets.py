"""Target groups at work: checks their targets, chooses one, and dials it. Nothing else in the proxy opens a connection."""

from __future__ import annotations

import asyncio
import socket
import ssl
import string
import zlib
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager, closing
from functools import cache, partial
from urllib.parse import quote

from navarch.awslocal.elb import health, rules
from navarch.awslocal.elb.health import Health, Verdict
from navarch.awslocal.elb.model import ENCRYPTED, WEB, Check, Group, Target
from navarch.awslocal.elb.wire import Messages, Stream, packed
from navarch.machinery.clock import Timer, World

CONNECT_SECONDS = 10.0
STALL_MILLISECONDS = 120_000
IsHere = Callable[[Target], bool]
"""Whether a target is on this machine."""


class ElsewhereError(TimeoutError):
    """The target is not on this machine, and was not dialled. On AWS, nobody would have answered."""


class Member:
    """A target in a group, from its registration until it has drained."""

    def __init__(self, target: Target) -> None:
        self.target = target
        self.health = Health()
        self.connections: set[Stream] = set()
        self.checking: asyncio.Task[None] | None = None
        self.draining: Timer | None = None

    def stop(self) -> None:
        for each in filter(None, (self.checking, self.draining)):
            each.cancel()
        self.checking = self.draining = None


class Pool:
    """One target group."""

    def __init__(self, is_here: IsHere, world: World) -> None:
        self.group = Group()
        self.members: dict[tuple[str, int], Member] = {}
        self._is_here, self._world = is_here, world
        self._turn = 0

    def follow(self, group: Group) -> None:
        before, self.group = self.group, group
        wanted = {(each.id, each.port): each for each in group.targets}
        for key, target in wanted.items():
            member = self.members.setdefault(key, Member(target))
            if member.draining or member.target != target or before.in_use != group.in_use:
                member.stop()
                member.target, member.health = target, Health()
            elif before.check != group.check:
                member.stop()
            if group.in_use and target.address and not member.checking:
                member.checking = asyncio.create_task(self._keep_checking(member))
        for key, member in self.members.items():
            if key not in wanted and not member.draining:
                member.stop()
                seconds = group.drain_seconds if group.in_use else 0
                member.draining = self._world.call_later(seconds, partial(self._drained, key))

    def close(self) -> None:
        for member in self.members.values():
            member.stop()

    def _drained(self, key: tuple[str, int]) -> None:
        for connection in self.members.pop(key).connections:
            if self.group.cuts:
                connection.abort()

    def verdict(self, target: str, port: int) -> Verdict:
        member = self.members.get((target, port))
        if member is None:
            return health.NOT_REGISTERED
        if member.draining:
            return health.DRAINING
        if not member.target.address and member.target.is_instance:
            return health.STOPPED
        if not self.group.in_use:
            return health.NOT_IN_USE
        return member.health.verdict if member.target.address else health.ELSEWHERE

    def choose(self, client: str) -> Member | None:
        """Returns the healthy targets in turn. Where there is none it returns the others, as AWS does."""
        usable = [each for each in self.members.values() if each.checking]
        healthy = [each for each in usable if each.health.verdict == health.HEALTHY]
        choice = healthy or [each for each in usable if self._is_here(each.target)] or usable
        self._turn += 1
        turn = zlib.crc32(client.encode()) if self.group.sticky else self._turn
        return choice[turn % len(choice)] if choice else None

    def socket_for(self, target: Target, kind: socket.SocketKind) -> socket.socket:
        """Returns a socket that may be connected to the target. Raises OSError."""
        if not self._is_here(target):
            raise ElsewhereError(f"{target.id} is not on this machine")
        made = socket.socket(socket.AF_INET, kind)
        made.setblocking(False)
        return made

    @asynccontextmanager
    async def connected(self, member: Member, client: rules.Peer, server: rules.Peer) -> AsyncGenerator[Stream]:
        """Raises OSError."""
        group, target = self.group, member.target
        async with asyncio.timeout(CONNECT_SECONDS):
            stream = await self._dial(target, target.port, group.encrypted, group.proxy_protocol, (client, server))
        member.connections.add(stream)
        try:
            yield stream
        finally:
            member.connections.discard(stream)
            stream.writer.close()

    async def _dial(
        self,
        target: Target,
        port: int,
        encrypted: bool,
        version: int,
        ends: tuple[rules.Peer, rules.Peer] | None = None,
    ) -> Stream:
        loop, made = asyncio.get_running_loop(), self.socket_for(target, socket.SOCK_STREAM)
        try:
            bound_stalls(made)
            await loop.sock_connect(made, (target.address, port))
            if version:
                ends = ends or (made.getsockname(), made.getpeername())
                await loop.sock_sendall(made, rules.proxy_header(version, *ends))
            tls, name = (_trusting(), "") if encrypted else (None, None)
            return Stream(*await asyncio.open_connection(sock=made, ssl=tls, server_hostname=name))
        except BaseException:
            made.close()
            raise

    async def _keep_checking(self, member: Member) -> None:
        check = self.group.check
        while True:
            member.health = health.after(member.health, await self._check(member.target, check), check)
            await self._world.sleep(health.pause(member.health, check))

    async def _check(self, target: Target, check: Check) -> Verdict:
        port = check.port or target.port
        try:
            async with asyncio.timeout(check.timeout):
                stream = await self._dial(target, port, check.protocol in ENCRYPTED, check.proxy_protocol)
                with closing(stream.writer):
                    if check.protocol not in WEB:
                        return health.HEALTHY
                    headers = [("Host", f"{target.address}:{port}"), ("User-Agent", "ELB-HealthChecker/2.0")]
                    line = f"GET {quote(check.path, string.punctuation)} HTTP/1.1"
                    await stream.send(packed(line, [*headers, ("Connection", "close")]))
                    return health.of_status((await Messages(stream, requests=False).head()).status, check)
        except ElsewhereError:
            return health.ELSEWHERE
        except TimeoutError:
            return health.TIMED_OUT
        except (OSError, OverflowError):  # moto takes any number for a port
            return health.FAILED


def bound_stalls(connection: socket.socket) -> None:
    """Ends a connection whose peer takes nothing for long: closing it would wait for that peer for ever."""
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, STALL_MILLISECONDS)


@cache
def _trusting() -> ssl.SSLContext:
    """AWS takes any certificate of a target."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context
