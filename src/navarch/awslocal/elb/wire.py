"""A connection of the proxy, to a client or to a target: its bytes, and HTTP/1 messages piece by piece."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple

import httptools

from navarch.awslocal.elb.rules import Headers, values

PIECE = HEAD_BYTES = 64 << 10


class Idle:
    """Raises TimeoutError in its block when nothing has touched it for some time."""

    def __init__(self, seconds: float) -> None:
        self._seconds, self._timeout = seconds, asyncio.timeout(seconds)
        self._open = False

    async def __aenter__(self) -> Idle:
        await self._timeout.__aenter__()
        self._open = True
        return self

    async def __aexit__(self, kind: Any, error: Any, traceback: Any) -> None:
        self._open = False
        await self._timeout.__aexit__(kind, error, traceback)

    def touch(self) -> None:
        if self._open and not self._timeout.expired():
            self._timeout.reschedule(asyncio.get_running_loop().time() + self._seconds)


class Stream:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer

    async def send(self, data: bytes) -> None:
        """Returns when there is room for more. Raises OSError."""
        if self.writer.transport.is_closing():
            raise ConnectionResetError
        self.writer.write(data)
        await self.writer.drain()

    def abort(self) -> None:
        self.writer.transport.abort()


async def splice(client: Stream, target: Stream, seconds: float) -> None:
    """Carries bytes both ways until both sides have ended. Raises OSError where one breaks off, or both are idle."""

    async def carry(source: Stream, sink: Stream) -> bool:
        """Returns whether the other direction can go on: TLS cannot close by half."""
        while data := await source.reader.read(PIECE):
            idle.touch()
            await sink.send(data)
        if sink.writer.transport.is_closing() or not sink.writer.can_write_eof():
            return False
        sink.writer.write_eof()
        return True

    async with Idle(seconds) as idle:
        tasks = [asyncio.create_task(carry(*each)) for each in ((client, target), (target, client))]
        try:
            done, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            if done.pop().result() and pending:
                await pending.pop()
        finally:
            await end(*tasks)


async def end(*tasks: asyncio.Task[Any]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


class MalformedError(ConnectionError):
    """The bytes are no HTTP, or their head is too long."""


class Head(NamedTuple):
    """The head of a request, with method and URL; or of an answer, with a status and its reason in place of the URL."""

    method: str
    status: int
    url: str
    headers: Headers
    version: str
    keep_alive: bool
    upgrade: bool

    @property
    def chunked(self) -> bool:
        return any(each.lower().endswith("chunked") for each in values(self.headers, "transfer-encoding"))

    @property
    def length(self) -> int | None:
        return next(map(int, values(self.headers, "content-length")), None)


class Messages:
    """Reads requests, or answers. It holds one piece of them at most. All raise OSError."""

    def __init__(self, stream: Stream, *, requests: bool) -> None:
        self.rest = b""
        """What came after the head of an upgrade."""
        self._stream, self._requests = stream, requests
        self._parser: Any = (httptools.HttpRequestParser if requests else httptools.HttpResponseParser)(self)
        self._parts: deque[Head | bytes | MalformedError] = deque()
        self._url, self._headers = b"", Headers()
        self._head_bytes = 0
        self._ends_with_connection = False

    async def head(self) -> Head:
        while not isinstance(part := await self._next(), Head):
            pass
        return part

    async def piece(self) -> bytes:
        """Returns more of the body; b"" at its end."""
        part = await self._next()
        assert isinstance(part, bytes)
        return part

    async def _next(self) -> Head | bytes:
        while not self._parts:
            if not (data := await self._stream.reader.read(PIECE)):
                if not self._ends_with_connection:
                    raise ConnectionResetError
                self._ends_with_connection = False
                return b""
            self._feed(data)
        part = self._parts.popleft()
        if isinstance(part, MalformedError):
            raise part
        return part

    def _feed(self, data: bytes) -> None:
        self._head_bytes += len(data)
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserUpgrade as upgrade:
            self.rest = data[upgrade.args[0] :]
        except httptools.HttpParserError as error:
            self._parts.append(MalformedError(str(error)))
        if self._head_bytes > HEAD_BYTES:
            self._parts.append(MalformedError("the head is too long"))

    # -- the parser's callbacks

    def on_message_begin(self) -> None:
        self._url, self._headers = b"", []

    def on_url(self, url: bytes) -> None:
        self._url += url

    on_status = on_url

    def on_header(self, name: bytes, value: bytes) -> None:
        self._headers.append((name.decode("latin-1"), value.decode("latin-1").strip(" \t")))

    def on_headers_complete(self) -> None:
        parser, self._head_bytes = self._parser, 0
        start = (parser.get_method().decode(), 0) if self._requests else ("", parser.get_status_code())
        ways = parser.get_http_version(), bool(parser.should_keep_alive()), bool(parser.should_upgrade())
        head = Head(*start, self._url.decode("latin-1"), self._headers, *ways)
        self._headers = []  # trailers are not passed on
        self._ends_with_connection = not self._requests and not head.chunked and head.length is None
        self._parts.append(head)

    def on_body(self, body: bytes) -> None:
        self._head_bytes = 0
        if body:
            self._parts.append(body)

    def on_message_complete(self) -> None:
        self._ends_with_connection = False
        self._parts.append(b"")


def packed(first_line: str, headers: Headers) -> bytes:
    return "\r\n".join([first_line, *(f"{name}: {value}" for name, value in headers), "\r\n"]).encode("latin-1")


async def carry_body(source: Messages, sink: Stream, chunked: bool, touch: Callable[[], None]) -> None:
    while piece := await source.piece():
        touch()
        await sink.send(b"%x\r\n%b\r\n" % (len(piece), piece) if chunked else piece)
    if chunked:
        await sink.send(b"0\r\n\r\n")
