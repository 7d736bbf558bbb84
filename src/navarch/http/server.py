"""The server: listening, limits that hold for all connections, and a graceful end."""

from __future__ import annotations

import asyncio
import logging
import resource
import socket
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from email.utils import formatdate
from functools import partial

from navarch.http.connection import HttpConnection
from navarch.http.messages import REVOKED, Connection, Handler, Request, Response
from navarch.http.relay import Relayed
from navarch.http.tls import ServerContexts, TlsConfig

log = logging.getLogger(__name__)

SWEEP_SECONDS = 1.0
RESERVED_FILES = 512
"""Descriptors that are not for clients."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """Bounds that no client can exceed."""

    header_bytes: int = 1 << 17
    """Request line and headers."""
    path_bytes: int = 1 << 14
    """The path in the request line, without its query."""
    body_bytes: int = 3 * 1024 * 1024
    held_bytes: int = 256 << 20
    """All bodies that are still coming in, before anybody knows whose they are. Where they are more, the oldest go."""
    unread_bytes: int = 512 << 20
    """All answers that wait for who asked to take them. Where they are more, those go who have taken nothing for longest."""
    connections: int = 10_000
    """Where there are more, those that wait for their client go: first who has never asked anything."""
    header_seconds: float = 32.0
    """From the first byte of a request to its last header; also how long a TLS handshake may take."""
    body_seconds: float = 60.0
    idle_seconds: float = 180.0
    """Between requests."""
    pipelined: int = 16
    """Requests of one connection that wait for their turn; then it is read no further."""
    linger_seconds: float = 10.0
    linger_bytes: int = 64 << 20
    """How long, and how much, the rest of a refused body is read: most clients look for the answer when they have sent it."""
    stall_seconds: float = 120.0
    """How long a peer may take nothing of what waits for it."""


def plain_error(status: int, message: str) -> Response:
    return Response(status, message.encode() + b"\n", "text/plain; charset=utf-8")


class Server:
    """A listening server. Made by `serve`."""

    connection_type: type[HttpConnection] = HttpConnection

    def __init__(
        self,
        handler: Handler,
        limits: Limits,
        request_type: Callable[..., Request],
        error: Callable[[int, str], Response],
        tls: ServerContexts | None,
    ) -> None:
        self.handler = handler
        self.limits = limits
        self.request_type = request_type
        self.error = error
        self.tls = tls
        self.connections: set[HttpConnection] = set()
        self.closing = False
        self.port = 0
        self.hand_over: Callable[[int], bool] | None = None
        """Is offered the descriptor of each new connection, and says whether another process has taken it."""
        self._source: socket.socket | None = None
        self._taking: set[asyncio.Task[object]] = set()
        self._held = 0
        self._unread = 0
        self._room = max(1, min(limits.connections, most_files() - RESERVED_FILES))
        self._listener: asyncio.Server | None = None
        self._sweeper: asyncio.TimerHandle | None = None
        self._date = (0, b"")

    async def listen(self, host: str | list[str], port: int) -> None:
        loop = asyncio.get_running_loop()
        await self._bind(host, port)
        self._sweeper = loop.call_later(SWEEP_SECONDS, self._sweep)

    def take_from(self, source: socket.socket) -> None:
        """Serves connections whose descriptors come over a unix socket, instead of listening."""
        self._source = source
        asyncio.get_running_loop().add_reader(source.fileno(), self._take, source)
        self._sweep()

    def _take(self, source: socket.socket) -> None:
        loop = asyncio.get_running_loop()
        data, descriptors, _, _ = socket.recv_fds(source, 1, 1)
        if not data:
            loop.remove_reader(source.fileno())
        for descriptor in descriptors:
            accepted = socket.socket(fileno=descriptor)
            task = loop.create_task(loop.connect_accepted_socket(partial(self._protocol_for, accepted), accepted))
            self._taking.add(task)
            task.add_done_callback(self._taking.discard)

    def _protocol_for(self, accepted: socket.socket) -> asyncio.Protocol:
        """Only relays come by a unix socket."""
        connection = HttpConnection(self)
        return Relayed(connection) if accepted.family == socket.AF_UNIX else connection

    async def move(self, host: str | list[str]) -> None:
        """Listens at other addresses from now on; connections stay. Where it cannot, it stays where it was and raises OSError."""
        assert self._listener
        before = [each.getsockname()[0] for each in self._listener.sockets]
        self._listener.close()
        try:
            await self._bind(host, self.port)
        except OSError:
            await self._bind(before, self.port)
            raise

    async def _bind(self, host: str | list[str], port: int) -> None:
        loop = asyncio.get_running_loop()
        self._listener = await loop.create_server(lambda: self.connection_type(self), host, port, backlog=1024)
        self.port = self._listener.sockets[0].getsockname()[1]

    def gives_away(self, transport: asyncio.BaseTransport) -> bool:
        """Offers a new connection to another process, and returns whether that has taken it."""
        return self.hand_over is not None and self.hand_over(transport.get_extra_info("socket").fileno())

    def admit(self, connection: HttpConnection) -> bool:
        """Takes a new connection in, if there is room or can be made."""
        if self.closing or (len(self.connections) >= self._room and not self._make_room()):
            return False
        self.connections.add(connection)
        return True

    def _make_room(self) -> bool:
        """Ends a twentieth of the connections that wait for their client."""
        waiting = [c for c in self.connections if not c.busy]
        waiting.sort(key=lambda c: (c.answered, c.deadline))
        for connection in waiting[: 1 + self._room // 20]:
            self.connections.discard(connection)
            connection.abort()
        return bool(waiting)

    def hold(self, connection: HttpConnection, size: int) -> None:
        """Counts what a connection's bodies take, or give back; makes room where all take too much."""
        connection.held += size
        self._held += size
        if self._held > self.limits.held_bytes:
            holding = [c for c in self.connections if c.held]
            oldest = min(holding, key=lambda c: (not c.busy, c.deadline), default=connection)
            self.hold(oldest, -oldest.held)
            self.connections.discard(oldest)
            oldest.abort()

    def owe(self, connection: HttpConnection, size: int) -> None:
        """Counts what of a connection's answers waits to be taken; makes room where all leave too much."""
        self._unread += size - connection.unread
        connection.unread = size
        if self._unread <= self.limits.unread_bytes:
            return
        slow = sorted((c for c in self.connections if c.unread and c is not connection), key=lambda c: c.unread_since)
        for other in slow:
            if self._unread <= self.limits.unread_bytes:
                break
            self.owe(other, 0)
            self.connections.discard(other)
            other.abort()

    def date(self) -> bytes:
        """The Date header's value, made once a second."""
        second = int(time.time())
        if second != self._date[0]:
            self._date = (second, formatdate(second, usegmt=True).encode())
        return self._date[1]

    def _sweep(self) -> None:
        """Ends connections that are past a deadline, or busy for somebody whose certificate is revoked."""
        now = time.monotonic()
        for connection in [c for c in self.connections if c.deadline < now]:
            connection.expire()
        for connection in [c for c in self.connections if c.busy and REVOKED in c.cache and c.cache[REVOKED]()]:
            connection.abort()
        self._sweeper = asyncio.get_running_loop().call_later(SWEEP_SECONDS, self._sweep)

    async def close(self, grace: float = 5.0) -> None:
        """Stops listening, lets requests under way finish for `grace` seconds, ends streams, then aborts what is left."""
        self.closing = True
        if self._source:
            asyncio.get_running_loop().remove_reader(self._source.fileno())
            self._source.close()
        if self._listener:
            self._listener.close()
        for connection in list(self.connections):
            connection.wind_down()
        deadline = time.monotonic() + grace
        while self.connections and time.monotonic() < deadline:
            await asyncio.sleep(0.01)
        for connection in list(self.connections):
            connection.abort()
        if self._sweeper:
            self._sweeper.cancel()


def most_files() -> int:
    """Returns how many files the process may have open, once it has asked for all that it may have."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with suppress(ValueError, OSError):
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        soft = hard
    return soft if soft != resource.RLIM_INFINITY else sys.maxsize


async def serve(
    handler: Handler,
    host: str | list[str],
    port: int,
    tls: TlsConfig | None = None,
    *,
    limits: Limits | None = None,
    request_type: Callable[[str, str, str, dict[str, str], bytes, Connection], Request] = Request,
    error: Callable[[int, str], Response] = plain_error,
) -> Server:
    """Serves until `close()`. Port 0 picks one (`Server.port`). `error` words the answers that the wire itself gives:
    400, 408, 413, 431, 500."""
    server = Server(handler, limits or Limits(), request_type, error, ServerContexts(tls) if tls else None)
    await server.listen(host, port)
    return server
