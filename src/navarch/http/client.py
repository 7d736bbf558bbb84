"""HTTP/1.1 from the other side: a pool of kept connections, streamed answers, upgrades."""

from __future__ import annotations

import asyncio
import errno
import os
import socket
import ssl
from collections import deque
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import httptools

from navarch.http.messages import Tunnel
from navarch.machinery.go_text import host_port

CONNECT_SECONDS = 10.0
KEEP_ALIVE = {"TCP_KEEPIDLE": 15, "TCP_KEEPINTVL": 15, "TCP_KEEPCNT": 3}
"""A peer that says nothing for so many seconds is asked whether it is there, so often and so many times. A watch that has
nothing to tell would never notice that its server's machine is gone."""
IDLE_LIMIT, IDLE_SECONDS = 32, 1.0
"""Connections kept for later, and for how long: less than any server keeps them, since a write that meets a closing one fails."""
OPEN_LIMIT = 256
"""Requests under way at once; more wait."""
FRAMING = frozenset(("content-length", "transfer-encoding"))
"""Headers that tell where a body ends; without them it ends with the connection."""
READ_LIMIT = 1 << 20
"""Bytes of a streamed answer that may wait for the reader."""
HEAD_LIMIT = 1 << 20
"""Bytes of status lines and headers, or of trailers."""
WHOLE_LIMIT = 64 << 20
"""Bytes of an answer that is read as a whole. Pods, webhooks and nodes are asked, too, and may never end."""


Headers = Mapping[str, "str | Sequence[str]"]
"""A name with several values is sent several times."""
Reachable = Callable[[str], bool]
"""Whether an IP address may be dialled."""


def nowhere(address: str) -> bool:
    """The `Reachable` of a server that calls nobody, not even a name server."""
    return False


class Answer(NamedTuple):
    status: int
    headers: dict[str, str]
    """Names in lower case."""
    body: bytes


class Channel(asyncio.Protocol):
    """One connection to a server; one request at a time."""

    def __init__(self) -> None:
        self.closed = False
        self.generation = 0
        self._parser: Any = None
        self._transport: Any = None
        self._headers: dict[str, str] = {}
        self._fields: dict[str, list[str]] = {}
        """The headers while they come."""
        self._head_size = 0
        self._chunks: deque[bytes] = deque()
        self._size = 0
        self._head: asyncio.Future[int] | None = None
        self._arrived = asyncio.Event()
        self._complete = False
        self._upgraded = False
        self._bodiless = self._keep_alive = False
        self._writable = asyncio.Event()
        self._writable.set()

    # -- the transport's and the parser's callbacks

    def connection_made(self, transport: Any) -> None:
        self._transport = transport
        if connection := transport.get_extra_info("socket"):
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for name, value in KEEP_ALIVE.items():
                if option := getattr(socket, name, 0):  # not every system has all
                    connection.setsockopt(socket.IPPROTO_TCP, option, value)

    def connection_lost(self, exc: Exception | None) -> None:
        self.closed = True
        if self._head and not self._head.done():
            self._head.set_exception(ConnectionError(f"the server closed the connection{f': {exc}' if exc else ''}"))
        elif exc is None and not self._upgraded and not FRAMING & self._headers.keys():
            self._complete = True  # the body was to end with the connection
        self._arrived.set()
        self._writable.set()

    def pause_writing(self) -> None:
        self._writable.clear()

    def resume_writing(self) -> None:
        self._writable.set()

    def data_received(self, data: bytes) -> None:
        if self._upgraded:
            self.on_body(data)
            return
        if self._parser is None:
            self._transport.abort()  # bytes that nobody asked for
            return
        self._head_size += len(data)
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserUpgrade as upgrade:
            self._upgraded = True
            self._got_head()
            if rest := data[upgrade.args[0] :]:
                self.on_body(rest)
        except httptools.HttpParserError as error:
            self._broken(f"not an HTTP answer: {error}")
        if self._head_size > HEAD_LIMIT:
            self._broken(f"the answer's headers are longer than {HEAD_LIMIT} bytes")

    def _broken(self, why: str) -> None:
        self._keep_alive = False
        if self._head and not self._head.done():
            self._head.set_exception(ConnectionError(why))
        self._transport.abort()

    def on_message_begin(self) -> None:
        if self._complete:
            raise ConnectionError("a second answer to one request")  # stops the parser

    def on_header(self, name: bytes, value: bytes) -> None:
        key, text = name.decode("latin-1").lower(), value.decode("latin-1")
        if key == "set-cookie":
            self._fields[key] = [text]
        else:
            self._fields.setdefault(key, []).append(text)

    def on_headers_complete(self) -> None:
        self._headers, self._fields = {name: ", ".join(values) for name, values in self._fields.items()}, {}
        self._keep_alive = bool(self._parser.should_keep_alive())  # it forgets when the answer ends
        if self._parser.get_status_code() == 101:
            self._upgraded = True
        if self._upgraded or self._is_final():
            if self._bodiless:
                self._complete = True
            self._got_head()

    def _is_final(self) -> bool:
        """Whether this is the answer itself, and not one like `100 Continue` that comes before it."""
        return self._parser.get_status_code() >= 200

    def _got_head(self) -> None:
        if self._head and not self._head.done():
            self._head.set_result(self._parser.get_status_code())

    def on_body(self, body: bytes) -> None:
        self._head_size = 0
        self._chunks.append(body)
        self._size += len(body)
        self._arrived.set()
        if self._size > READ_LIMIT:
            self._transport.pause_reading()

    def on_message_complete(self) -> None:
        if not self._upgraded and self._is_final():
            self._complete = True
            self._arrived.set()

    # -- asking

    async def send(self, head: bytes, body: bytes) -> tuple[int, dict[str, str]]:
        """Sends a request; returns status and headers. Raises ConnectionError."""
        if self.closed:
            raise ConnectionError("the connection is closed")
        self._parser = httptools.HttpResponseParser(self)
        self._headers, self._fields, self._head_size = {}, {}, 0
        self._chunks.clear()
        self._size = 0
        self._complete = self._upgraded = False
        self._bodiless = head.startswith(b"HEAD ")
        self._head = asyncio.get_running_loop().create_future()
        self._transport.write(head + body)
        return await self._head, self._headers

    async def read(self) -> bytes:
        """Returns what has come of the body; b"" at its end. Raises ConnectionError when it breaks off."""
        while not self._chunks:
            if self._complete:
                return b""
            if self.closed:
                if self._upgraded:
                    return b""
                raise ConnectionError("the answer broke off")
            self._arrived.clear()
            await self._arrived.wait()
        data = self._chunks.popleft() if len(self._chunks) == 1 else b"".join(self._chunks)
        self._chunks.clear()
        if self._size > READ_LIMIT and not self.closed:
            self._transport.resume_reading()
        self._size = 0
        return data

    async def read_all(self, most: int = WHOLE_LIMIT) -> bytes:
        """The whole body. Raises ConnectionError, also where it is longer than `most` bytes."""
        parts: list[bytes] = []
        while part := await self.read():
            parts.append(part)
            most -= len(part)
            if most < 0:
                raise ConnectionError("the answer is too long")
        return parts[0] if len(parts) == 1 else b"".join(parts)

    async def write(self, data: bytes) -> None:
        """After an upgrade."""
        if self.closed:
            raise ConnectionError("the peer is gone")
        self._transport.write(data)
        await self._writable.wait()

    @property
    def reusable(self) -> bool:
        """The parser does not know of answers without the body that their headers tell of."""
        return self._keep_alive and self._complete and not self._bodiless and not self.closed and not self._chunks

    def rest(self) -> None:
        """Takes no more bytes until the next request."""
        self._parser = None

    def close(self) -> None:
        if self._transport:
            self._transport.abort()

    def finish(self) -> None:
        """Closes after what was written is sent."""
        if self._transport:
            self._transport.close()


class Stream:
    """An answer that is read as it comes. Close it when done with it."""

    def __init__(self, status: int, headers: dict[str, str], channel: Channel, pool: Pool) -> None:
        self.status = status
        self.headers = headers
        self._channel = channel
        self._pool = pool
        self._closed = False

    async def chunks(self) -> AsyncIterator[bytes]:
        while data := await self._channel.read():
            yield data

    async def read_all(self) -> bytes:
        return await self._channel.read_all(self._pool.whole)

    def close(self) -> None:
        if not self._closed:
            self._closed = True
            self._pool.give_back(self._channel)


class ChannelTunnel:
    """The Tunnel of an upgraded connection."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel

    async def read(self) -> bytes:
        return await self._channel.read()

    async def write(self, data: bytes) -> None:
        await self._channel.write(data)

    def close(self) -> None:
        self._channel.finish()


class Pool:
    """Connections to one server."""

    def __init__(
        self,
        host: str,
        port: int,
        tls: ssl.SSLContext | None,
        server_name: str = "",
        *,
        repeatable: bool = False,
        reachable: Reachable | None = None,
        whole: int = WHOLE_LIMIT,
        reuse: bool = True,
    ) -> None:
        """`repeatable`: every request, not only GET, may be sent again where a kept connection breaks. `reachable` is asked
        about the host's addresses before any is dialled; None: all may be. `whole`: how long answers may be that are read as
        a whole. Without `reuse` each request has a connection of its own."""
        self._idle_limit = IDLE_LIMIT if reuse else 0
        self.whole = whole
        self.host, self.port = host, port
        self._repeatable = repeatable
        self._reachable = reachable
        self._tls = tls
        self.server_name = (server_name or host) if tls else None
        self._idle: dict[Channel, asyncio.TimerHandle] = {}
        self._generation = 0
        """Counts calls of `close`. A connection from before one is not kept: it may show an old certificate."""
        self._room = asyncio.Semaphore(OPEN_LIMIT)

    async def request(
        self, method: str, path: str, headers: Headers, body: bytes = b"", timeout: float = 60.0
    ) -> Answer:
        """One request and its whole answer. Raises ConnectionError (a time-out is one)."""
        try:
            async with asyncio.timeout(timeout), self._room:
                stream = await self._open(method, path, headers, body)
                try:
                    return Answer(stream.status, stream.headers, await stream.read_all())
                finally:
                    stream.close()
        except TimeoutError:
            raise ConnectionError(f"no answer from {host_port(self.host, self.port)} within {timeout:.0f} s") from None

    async def stream(self, method: str, path: str, headers: Headers, body: bytes = b"") -> Stream:
        """An answer to be read as it comes. Raises ConnectionError."""
        return await self._open(method, path, headers, body)

    async def upgrade(
        self, method: str, path: str, headers: Headers, body: bytes = b""
    ) -> tuple[Answer, Tunnel | None]:
        """Asks for an upgrade: (answer without body, tunnel), or (the whole refusal, None)."""
        head = self._head(method, path, headers, body)
        channel = await self._connect()
        status, answered = await self._ask(channel, head, body)
        if status == 101:
            return Answer(status, answered, b""), ChannelTunnel(channel)
        try:
            return Answer(status, answered, await channel.read_all()), None
        finally:
            channel.close()

    def give_back(self, channel: Channel) -> None:
        if channel.reusable and channel.generation == self._generation and len(self._idle) < self._idle_limit:
            channel.rest()
            self._idle[channel] = asyncio.get_running_loop().call_later(IDLE_SECONDS, self._drop, channel)
        else:
            channel.close()

    def close(self) -> None:
        self._generation += 1
        for channel in list(self._idle):
            self._drop(channel)

    def _drop(self, channel: Channel) -> None:
        self._idle.pop(channel).cancel()
        channel.close()

    async def _open(self, method: str, path: str, headers: Headers, body: bytes) -> Stream:
        head = self._head(method, path, headers, body)
        while self._idle:
            channel, expiry = self._idle.popitem()
            expiry.cancel()
            if channel.closed:
                continue
            try:
                return Stream(*await self._ask(channel, head, body), channel, self)
            except ConnectionError:
                if (
                    method != "GET" and not self._repeatable
                ):  # it may have arrived; only what is harmless is asked again
                    raise
        generation = self._generation
        channel = await self._connect()
        channel.generation = generation
        return Stream(*await self._ask(channel, head, body), channel, self)

    async def _ask(self, channel: Channel, head: bytes, body: bytes) -> tuple[int, dict[str, str]]:
        try:
            return await channel.send(head, body)
        except BaseException:
            channel.close()
            raise

    async def _connect(self) -> Channel:
        if self._reachable is nowhere:
            raise ConnectionError("this is an isolated copy of a cluster, which calls nobody")
        try:
            async with asyncio.timeout(CONNECT_SECONDS):
                if self._reachable is None:
                    return await self._dial(self.host)
                return await self._dial_reachable(self._reachable)
        except TimeoutError:
            raise ConnectionError(f"{host_port(self.host, self.port)} did not answer") from None
        except OSError as error:  # TLS failures are among them
            raise ConnectionError(f"{host_port(self.host, self.port)}: {error}") from error

    async def _dial(self, host: str) -> Channel:
        loop = asyncio.get_running_loop()
        tls, name = self._tls, self.server_name
        _, channel = await loop.create_connection(Channel, host, self.port, ssl=tls, server_hostname=name)
        return channel

    async def _dial_reachable(self, reachable: Reachable) -> Channel:
        """Dials the host's addresses in turn, those that may be."""
        loop = asyncio.get_running_loop()
        found = await loop.getaddrinfo(self.host, self.port, type=socket.SOCK_STREAM)
        addresses = [address for address in dict.fromkeys(str(info[4][0]) for info in found) if reachable(address)]
        for address in addresses[:-1]:
            with suppress(OSError):
                return await self._dial(address)
        if not addresses:
            raise OSError(errno.EHOSTUNREACH, os.strerror(errno.EHOSTUNREACH))
        return await self._dial(addresses[-1])

    def _head(self, method: str, path: str, headers: Headers, body: bytes) -> bytes:
        lines = [f"{method} {path} HTTP/1.1\r\n"]
        for name, value in {"Host": host_port(self.host, self.port), **headers}.items():
            lines += [f"{name}: {one}\r\n" for one in ((value,) if isinstance(value, str) else value)]
        if body or method in ("POST", "PUT", "PATCH"):
            lines.append(f"Content-Length: {len(body)}\r\n")
        head = "".join(lines)
        if not head.count("\r") == head.count("\n") == len(lines):
            raise ConnectionError("the request has a line break in its path or in a header")
        return f"{head}\r\n".encode("latin-1")


async def relay(one: Tunnel, other: Tunnel) -> None:
    """Carries bytes both ways until either side ends; closes both."""

    async def carry(source: Tunnel, sink: Tunnel) -> None:
        with suppress(ConnectionError):
            while data := await source.read():
                await sink.write(data)

    tasks = [asyncio.ensure_future(carry(one, other)), asyncio.ensure_future(carry(other, one))]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        one.close()
        other.close()
