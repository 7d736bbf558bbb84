"""One connection of the server: parsing, order, flow control. Callbacks throughout; a task only where a handler awaits."""

from __future__ import annotations

import asyncio
import logging
import time
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Any

import httptools

from navarch.http.heads import BODILESS, REASONS, RequestHead, gzipped, header_block, path_problem
from navarch.http.messages import Request, Response
from navarch.http.streaming import HIGH_WATER, LOW_WATER, TUNNEL_STALL_SECONDS, Outgoing, ServerStream, ServerTunnel
from navarch.http.tls import ServerTls, TlsError

if TYPE_CHECKING:
    from navarch.http.server import Server

log = logging.getLogger(__name__)

SLICE = 128 * 1024
"""Large bodies are sent in pieces of this size, one per turn of the event loop."""
FOREVER = float("inf")


class HttpConnection(asyncio.Protocol):
    """Requests are answered in the order in which they came, one at a time."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.peer_certificate: bytes | None = None
        self.peer_address: tuple[str, int] = ("", 0)
        self.cache: dict[str, Any] = {}
        self.deadline = FOREVER
        self._transport: Any = None
        self._tls: ServerTls | None = None
        self._parser: Any = httptools.HttpRequestParser(self)
        self._head = RequestHead()
        self._told = 0
        """How often the parser has handed on something of a request."""
        self._untold = 0
        """Bytes that it keeps: those of one header that does not end."""
        self._body: list[bytes] = []
        self._body_bytes = 0
        self.held = 0
        """Memory that bodies take which no handler has yet."""
        self.unread = 0
        """Bytes of answers that the peer has not taken yet, where they are many."""
        self.unread_since = FOREVER
        """When it last took enough of them."""
        self._waiting: deque[tuple[Request, bool, bool]] = deque()
        """(request, keep-alive, upgrade)"""
        self._rest = b""
        self.answered = False
        """Whether a request of it has been answered."""
        self.busy = False
        """Whether the server has work for it; else it waits for its client."""
        self._closing = False
        self._lingering = False
        """What is left of a refused body is read and thrown away."""
        self._paused = False
        self._lost = False
        self._outgoing = Outgoing()
        self._drains: list[Callable[[], None]] = []
        self._on_gone: Callable[[], None] | None = None
        self._stream: ServerStream | None = None
        self._chunked = True
        """Whether the stream is sent in chunks; HTTP/1.0 knows none, and its streams end with the connection."""
        self._tunnel: ServerTunnel | None = None
        self._task: asyncio.Task[None] | None = None

    # -- the transport's callbacks

    def connection_made(self, transport: Any, unread: bool = True) -> None:
        self._transport = transport
        if (unread and self.server.gives_away(transport)) or not self.server.admit(self):
            transport.abort()
            return
        transport.set_write_buffer_limits(HIGH_WATER, LOW_WATER)
        self.peer_address = (transport.get_extra_info("peername") or ("", 0))[:2]
        self._expect(self.server.limits.header_seconds)

    def connection_lost(self, exc: Exception | None) -> None:
        self._lost, self._parser, self._stream = True, None, None  # or their cycles would wait for the collector
        self.server.connections.discard(self)
        self.server.hold(self, -self.held)
        self._outgoing.clear()
        self.server.owe(self, 0)
        gone, self._on_gone = self._on_gone, None
        if gone:
            gone()
        if self._tunnel:
            self._tunnel.ended()
        self._drained()

    def data_received(self, data: bytes) -> None:
        if self._tls is None:
            if self.server.tls is None:
                self._plain_received(data)
                return
            self._tls = ServerTls(self.server.tls.current())  # silent connections cost nothing yet
        fresh = not self._tls.established
        try:
            pieces = self._tls.receive(data)
        except TlsError:
            self._send_raw(self._tls.outgoing())
            self._transport.close()
            return
        if fresh:
            if self._tls.established:
                self.peer_certificate = self._tls.peer_certificate()
            if out := self._tls.outgoing():
                self._send_raw(out)
        for piece in pieces:
            if not piece:
                if not self.eof_received():
                    self._transport.close()
                return
            self._plain_received(piece)

    def eof_received(self) -> bool:
        """Whether to keep the connection: a half-closed client may still wait for its answer; a stream's has gone."""
        if self._tunnel:
            self._tunnel.ended()
            return True
        return self.busy and self._stream is None

    def pause_writing(self) -> None:
        self._paused = True
        self.unread_since = time.monotonic()
        self.server.owe(self, self.buffered)
        self._expect(TUNNEL_STALL_SECONDS if self._tunnel else self.server.limits.stall_seconds)

    def resume_writing(self) -> None:
        self._paused = False
        self.deadline = self.unread_since = FOREVER
        self._pump()
        if not self._paused:
            self.server.owe(self, self._outgoing.size)
            self._drained()

    # -- parsing

    def _plain_received(self, data: bytes) -> None:
        if self._tunnel:
            self._tunnel.feed(data)
            return
        if self._closing and not self._lingering:
            return
        told = self._told
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserUpgrade as upgrade:
            self._upgrade_requested(data[upgrade.args[0] :])
        except httptools.HttpParserError as error:
            if not self._closing:
                self._refuse(400, f"malformed HTTP request: {error}")
        self._untold = self._untold + len(data) if self._told == told else 0
        self._bound_header(self._untold)

    def on_message_begin(self) -> None:
        self._head = RequestHead()
        self._body, self._body_bytes = [], 0
        if not self.busy:
            self._expect(self.server.limits.header_seconds)

    def on_url(self, url: bytes) -> None:
        self._head.url += url
        self._count_header(len(url))

    def on_header(self, name: bytes, value: bytes) -> None:
        self._head.add(name, value)
        self._count_header(len(name) + len(value))

    def _count_header(self, size: int) -> None:
        self._told += 1
        self._head.size += size
        self._bound_header(self._head.size)

    def _bound_header(self, size: int) -> None:
        if size > self.server.limits.header_bytes and not self._closing:
            self._refuse(431, "request header fields too large")

    def on_headers_complete(self) -> None:
        if self._closing:
            return
        headers = self._head.joined()
        if not self.busy:
            self._expect(self.server.limits.body_seconds)
        length = headers.get("content-length", "")
        if length.isdecimal() and int(length) > self.server.limits.body_bytes:
            self._refuse_body()
        elif headers.get("expect", "").lower() == "100-continue" and not self.busy:
            self._send(b"HTTP/1.1 100 Continue\r\n\r\n")

    def on_body(self, body: bytes) -> None:
        self._told += 1
        self._body_bytes += len(body)
        if self._closing:
            if self._lingering and self._body_bytes > self.server.limits.linger_bytes:
                self.abort()
        elif self._body_bytes > self.server.limits.body_bytes:
            self._refuse_body()
        else:
            self._keep(body)

    def _keep(self, piece: bytes) -> None:
        self._body.append(piece)
        self.server.hold(self, len(piece) + 64)  # a small piece takes more than its bytes

    def _whole_body(self) -> bytes:
        return b"".join(self._body) if self._body else b""

    def on_message_complete(self) -> None:
        if self._closing:
            if self._lingering:
                self._lingering = False
                self._close_when_sent()
            return
        path, _, query = self._head.url.decode("latin-1").partition("?")
        if wrong := path_problem(path, self.server.limits.path_bytes):
            self._refuse(*wrong)
            return
        if "://" in path:  # absolute form, as proxies send it
            path = "/" + path.partition("://")[2].partition("/")[2]
        method, body, self._body = self._parser.get_method().decode("latin-1"), self._whole_body(), []
        request = self.server.request_type(method, path, query, self._head.headers, body, self)
        self._waiting.append((request, bool(self._parser.should_keep_alive()), bool(self._parser.should_upgrade())))
        if len(self._waiting) >= self.server.limits.pipelined:
            self._transport.pause_reading()
        if not self.busy:
            self._next()

    def _upgrade_requested(self, rest: bytes) -> None:
        """The bytes behind an upgrade's headers belong to the tunnel, which may be there already or come later."""
        if self._tunnel:
            self._tunnel.feed(rest)
        else:
            self._rest = rest

    # -- answering

    def _next(self) -> None:
        while self._waiting and not self.busy and not self._lost:
            request, keep, upgrade = self._waiting.popleft()
            if self.held and not self._waiting and not self._body:
                self.server.hold(self, -self.held)
            if len(self._waiting) == self.server.limits.pipelined - 1:
                self._transport.resume_reading()
            self.busy = True
            self.deadline = FOREVER
            keep = keep and not upgrade and not self.server.closing
            try:
                answer = self.server.handler(request)
            except Exception:
                answer = self._crashed(request)
            if isinstance(answer, Response):
                self._answer(request, answer, keep)
            else:
                self._task = asyncio.get_running_loop().create_task(self._answer_later(request, answer, keep))

    async def _answer_later(self, request: Request, answer: Awaitable[Response], keep: bool) -> None:
        try:
            response = await answer
        except Exception:
            response = self._crashed(request)
        if not self._lost:
            self._answer(request, response, keep)
            self._next()

    def _crashed(self, request: Request) -> Response:
        log.exception("%s %s", request.method, request.path)
        return self.server.error(500, "internal server error")

    def _answer(self, request: Request, response: Response, keep: bool) -> None:
        if response.upgrade is not None:
            self._begin_tunnel(response)
        elif response.stream is not None:
            self._begin_stream(request, response, keep)
        else:
            size = len(body) if isinstance(body := response.body, bytes) else sum(map(len, body))
            if request.method == "HEAD":
                size = response.length or size
            elif size >= SLICE and response.compress and "gzip" in request.headers.get("accept-encoding", ""):
                self._task = asyncio.create_task(self._answer_compressed(request, response, keep))
                return
            self._send_whole(request, response, body, size, keep)

    async def _answer_compressed(self, request: Request, response: Response, keep: bool) -> None:
        body = await asyncio.to_thread(gzipped, response.body)
        if not self._lost:
            response.headers = [*response.headers, ("Content-Encoding", "gzip"), ("Vary", "Accept-Encoding")]
            self._send_whole(request, response, body, len(body), keep)
            self._next()

    def _send_whole(
        self, request: Request, response: Response, body: bytes | Sequence[bytes], size: int, keep: bool
    ) -> None:
        bodiless = response.status in BODILESS
        framing = b"" if bodiless else f"Content-Length: {size}\r\n".encode()
        head = header_block(response, self.server.date(), keep, framing)
        if request.method == "HEAD" or bodiless:
            self._send(head)
        elif size <= SLICE:
            self._send(head + (body if isinstance(body, bytes) else b"".join(body)))
        else:
            self._outgoing.add(head)
            for chunk in (body,) if isinstance(body, bytes) else body:
                self._outgoing.add(chunk)
            self.server.owe(self, self.buffered)
            self._pump()
        self._done(keep)

    def _done(self, keep: bool) -> None:
        """An answer is complete."""
        self.busy = False
        self.answered = True
        self._stream = None
        self._on_gone = None
        if not keep or self._closing:
            self._close_when_sent()
            return
        if not self._paused:
            self._expect(self.server.limits.idle_seconds)

    def _refuse(self, status: int, message: str) -> None:
        """Answers what cannot become a request (after the answers before it), and ends the connection."""
        self._closing = True
        if self.busy:
            return  # the answer under way is the last
        response = self.server.error(status, message)
        body = response.body if isinstance(response.body, bytes) else b"".join(response.body)
        self._send(header_block(response, self.server.date(), False, b"Content-Length: %d\r\n" % len(body)) + body)
        if self._lingering:
            self._expect(self.server.limits.linger_seconds)
        else:
            self._close_when_sent()

    def _refuse_body(self) -> None:
        """A client that is still sending would find its connection reset, and no answer: what it sends is read for a while."""
        self._body = []
        self.server.hold(self, -self.held)
        self._lingering = not self.busy and "expect" not in self._head.headers
        self._refuse(413, f"Request entity too large: limit is {self.server.limits.body_bytes}")

    # -- streams and tunnels

    def _begin_stream(self, request: Request, response: Response, keep: bool) -> None:
        assert response.stream
        self._chunked = self._lost or self._parser.get_http_version() != "1.0"
        keep = keep and self._chunked
        framing = b"Transfer-Encoding: chunked\r\n" if self._chunked else b""
        self._send(header_block(response, self.server.date(), keep, framing))
        if request.method == "HEAD":
            self._done(keep)
            return
        self._stream = ServerStream(self, keep)
        self._on_gone = response.stream(self._stream)
        if self._lost and self._on_gone:
            self._on_gone()

    def _begin_tunnel(self, response: Response) -> None:
        assert response.upgrade
        head = [f"HTTP/1.1 {response.status} {REASONS.get(response.status, '')}\r\n"]
        head += [f"{name}: {value}\r\n" for name, value in response.headers]
        self._send("".join([*head, "\r\n"]).encode("latin-1"))
        self._tunnel = ServerTunnel(self, self._transport)
        if self._rest:
            self._tunnel.feed(self._rest)
        self._task = asyncio.get_running_loop().create_task(self._run_tunnel(response.upgrade, self._tunnel))

    async def _run_tunnel(self, upgrade: Callable[[Any], Awaitable[None]], tunnel: ServerTunnel) -> None:
        try:
            await upgrade(tunnel)
        except ConnectionError:
            pass
        except Exception:
            log.exception("a tunnel broke")
        finally:
            tunnel.close()

    # -- sending

    @property
    def buffered(self) -> int:
        return self._outgoing.size + (self._transport.get_write_buffer_size() if not self._lost else 0)

    def _send(self, data: bytes) -> None:
        if self._lost:
            return
        if self._outgoing or len(data) > SLICE:
            self._outgoing.add(data)
            self.server.owe(self, self.buffered)
            if self._outgoing.size == len(data):
                self._pump()
        else:
            self._encrypt_and_send(data)

    def _encrypt_and_send(self, data: bytes | memoryview) -> None:
        try:
            self._transport.write(data if self._tls is None else self._tls.encrypt(data))
        except TlsError:
            self._transport.abort()

    def _send_gathered(self, views: list[memoryview], size: int) -> None:
        try:
            self._transport.writelines(views if self._tls is None else (self._tls.encrypt_all(views, size),))
        except TlsError:
            self._transport.abort()

    def _send_raw(self, data: bytes) -> None:
        if data and not self._lost:
            self._transport.write(data)

    def _pump(self) -> None:
        """Sends one slice; the next comes in another turn of the loop, or when the peer has taken enough."""
        if self._lost or self._paused or not self._outgoing:
            return
        self._send_gathered(*self._outgoing.take(SLICE))
        if self._outgoing:
            asyncio.get_running_loop().call_soon(self._pump)
            return
        self.server.owe(self, self.buffered if self._paused else 0)
        if not self._paused:
            self._drained()
        if self._closing and not self.busy:
            self._transport.close()

    def _close_when_sent(self) -> None:
        self._closing = True
        if self._lost:
            return
        if not self._outgoing:
            if self._tls:
                self._tls.shut_down()
                self._send_raw(self._tls.outgoing())
            self._transport.close()
        self._expect(self.server.limits.stall_seconds)

    def _drained(self) -> None:
        drains, self._drains = self._drains, []
        for callback in drains:
            callback()

    # -- ends

    def _expect(self, seconds: float) -> None:
        self.deadline = time.monotonic() + seconds

    def expire(self) -> None:
        """A deadline has passed: a half-sent request, an idle connection, or a peer that takes nothing."""
        if self.busy or self._paused or self._closing or not self._head.size:
            self.abort()
        else:
            self._refuse(408, "the request was not completed in time")

    def wind_down(self) -> None:
        """The server is closing: idle connections go now, streams end, others after their answer."""
        if self._stream:
            self._stream.finish()
        elif self._tunnel:
            self._tunnel.close()
        elif not self.busy:
            self._close_when_sent()

    def abort(self) -> None:
        if self._transport:
            self._transport.abort()

    # -- for ServerStream and ServerTunnel

    def stream_write(self, chunks: Sequence[bytes]) -> None:
        size = sum(map(len, chunks))
        if size and not self._lost:
            self._send(b"".join((f"{size:x}\r\n".encode(), *chunks, b"\r\n") if self._chunked else chunks))

    def stream_finish(self, keep: bool) -> None:
        if self.busy and not self._lost:
            if self._chunked:
                self._send(b"0\r\n\r\n")
            self._done(keep)
            self._next()

    def when_drained(self, callback: Callable[[], None]) -> None:
        if self._paused or self._outgoing:
            self._drains.append(callback)
        else:
            asyncio.get_running_loop().call_soon(callback)

    def tunnel_write(self, data: bytes) -> None:
        if self._lost:
            raise ConnectionError("the peer is gone")
        self._send(data)

    def tunnel_close(self) -> None:
        self.busy = False
        self._close_when_sent()
