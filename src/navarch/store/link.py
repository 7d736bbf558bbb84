"""Calls between two processes of ours over a socket pair, both ways and in order.

All messages of one turn of the event loop travel as one frame: a length and a pickle. Only a parent and its child have the
sockets, so nothing that a stranger made is unpickled.
"""

from __future__ import annotations

import asyncio
import itertools
import pickle
import socket
import struct
from collections.abc import Awaitable, Callable
from typing import Any

from navarch.store.interface import UnavailableError

LENGTH = struct.Struct("=Q")
BACKLOG_BYTES = 256 << 20
"""A peer that leaves more unread is cut off."""
GONE = "another process of this server has ended"


class Link(asyncio.Protocol):
    """One end. Fill `listeners` and `methods`, then `connect`."""

    def __init__(self) -> None:
        self.listeners: dict[str, Callable[..., None]] = {
            "call": self._called,
            "result": self._returned,
            "error": self._raised,
        }
        """What the peer may `tell`."""
        self.methods: dict[str, Callable[..., Awaitable[Any]]] = {}
        """What the peer may `call`."""
        self.before_sending: Callable[[], None] = lambda: None
        """May `tell` what is to be the last message of a frame."""
        self.closed = asyncio.Event()
        self._loop = asyncio.get_running_loop()
        self._transport: Any = None
        self._received = bytearray()
        self._outbox: list[tuple[str, tuple[Any, ...]]] = []
        self._ids = itertools.count()
        self._calls: dict[int, asyncio.Future[Any]] = {}
        self._answering: dict[int, asyncio.Task[None]] = {}

    async def connect(self, end: socket.socket) -> None:
        await self._loop.create_unix_connection(lambda: self, sock=end)

    def close(self) -> None:
        if self._transport is not None:
            self._transport.abort()

    def tell(self, name: str, *arguments: Any) -> None:
        if not self._outbox:
            self._loop.call_soon(self._send)
        self._outbox.append((name, arguments))

    def call(self, name: str, *arguments: Any) -> asyncio.Future[Any]:
        """Returns what the peer's method returns. Raises what it raises, or UnavailableError."""
        if self.closed.is_set():
            raise UnavailableError(GONE)
        id = next(self._ids)
        future = self._calls[id] = self._loop.create_future()
        self.tell("call", id, name, arguments)
        return future

    def _send(self) -> None:
        self.before_sending()
        messages, self._outbox = self._outbox, []
        if self._transport.is_closing() or self._transport.get_write_buffer_size() > BACKLOG_BYTES:
            self.close()
            return
        frame = pickle.dumps(messages)
        self._transport.write(LENGTH.pack(len(frame)) + frame)

    # -- the transport's callbacks

    def connection_made(self, transport: Any) -> None:
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        received = self._received
        received += data
        while len(received) >= LENGTH.size and len(received) >= (end := LENGTH.size + LENGTH.unpack_from(received)[0]):
            messages = pickle.loads(memoryview(received)[LENGTH.size : end])
            del received[:end]
            for name, arguments in messages:
                self.listeners[name](*arguments)

    def connection_lost(self, exc: Exception | None) -> None:
        self.closed.set()
        for future in self._calls.values():
            if not future.done():
                future.set_exception(UnavailableError(GONE))

    # -- calls

    def _called(self, id: int, name: str, arguments: tuple[Any, ...]) -> None:
        self._answering[id] = self._loop.create_task(self._answer(id, name, arguments))

    async def _answer(self, id: int, name: str, arguments: tuple[Any, ...]) -> None:
        try:
            self.tell("result", id, await self.methods[name](*arguments))
        except Exception as error:
            self.tell("error", id, type(error), error.args, vars(error))
        finally:
            del self._answering[id]

    def _returned(self, id: int, result: Any) -> None:
        if not (future := self._calls.pop(id)).done():
            future.set_result(result)

    def _raised(self, id: int, kind: type[Exception], args: tuple[Any, ...], fields: dict[str, Any]) -> None:
        error = kind.__new__(kind, *args)  # pickle would call __init__, which takes other arguments
        error.__dict__.update(fields)
        if not (future := self._calls.pop(id)).done():
            future.set_exception(error)
