"""Carries a connection's bytes to another server and back, unread, and tells that server whose they are."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

from navarch.http.connection import HttpConnection

GREETING_BYTES = 64


class End(asyncio.Protocol):
    """One of two connections, each of which sends what the other receives, and no faster than it is taken."""

    def __init__(self, lost: Callable[[End], None] = lambda end: None) -> None:
        self.transport: Any = None
        self._other: End | None = None
        self._lost, self._early = lost, b""

    def join(self, other: End) -> None:
        self._other, other._other = other, self
        if self.transport.is_closing() or other.transport.is_closing():
            self.abort()
            return
        for end in (self, other):
            early, end._early = end._early, b""
            end.transport.resume_reading()
            end.data_received(early)

    def abort(self) -> None:
        self.transport.abort()
        if self._other:
            self._other.transport.abort()

    def connection_made(self, transport: Any) -> None:
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        if self._other is None:
            self._early += data
            self.transport.pause_reading()
        elif not self._other.transport.is_closing():
            self._other.transport.write(data)

    def pause_writing(self) -> None:
        if self._other and not self._other.transport.is_closing():
            self._other.transport.pause_reading()

    def resume_writing(self) -> None:
        if self._other and not self._other.transport.is_closing():
            self._other.transport.resume_reading()

    def connection_lost(self, exc: Exception | None) -> None:
        self._lost(self)
        if self._other:
            self._other.transport.close()
        self._other = None


def greeting(client: End) -> bytes:
    """Returns what a relay sends to a `Relayed` first: its client's address."""
    host, port = (client.transport.get_extra_info("peername") or ("", 0))[:2]
    return f"{host} {port}".encode().ljust(GREETING_BYTES)


class Relayed(asyncio.Protocol):
    """A connection from a relay, until it has sent its greeting. That is believed, so only relays may reach the listener."""

    def __init__(self, connection: HttpConnection) -> None:
        self._connection, self._received = connection, b""
        self._transport: Any = None

    def connection_made(self, transport: Any) -> None:
        self._transport = transport
        if self._connection.server.gives_away(transport):  # now, since what is read here would be lost
            transport.abort()

    def data_received(self, data: bytes) -> None:
        self._received += data
        if len(self._received) < GREETING_BYTES:
            return
        host, _, port = self._received[:GREETING_BYTES].decode().partition(" ")
        self._transport.set_protocol(self._connection)
        self._connection.connection_made(self._transport, unread=False)
        self._connection.peer_address = host, int(port)
        if (rest := self._received[GREETING_BYTES:]) and not self._transport.is_closing():
            self._connection.data_received(rest)
