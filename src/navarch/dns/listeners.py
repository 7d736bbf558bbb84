"""The DNS server's sockets, UDP and TCP, and the limits that keep one client from taking what all need."""

from __future__ import annotations

import asyncio
import ipaddress
import socket
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from typing import Any

from navarch.dns.metrics import Measures
from navarch.dns.resolver import Answer, Pending, Resolver
from navarch.host.part_cpu import counted
from navarch.host.part_logs import DNS
from navarch.machinery.clock import World

PENDING_EACH = 250
"""Questions of one client that wait for others: one that asks for names whose servers never answer would take all places."""
TCP_LIMIT, TCP_EACH = 512, 128
"""Connections in all, and of one client."""
TCP_IDLE_SECONDS = 10.0
SLICE_SECONDS = 0.002
"""For how long datagrams are read in a row. Then the rest of the node has its turn, whatever the flood."""
QUERY_BYTES = 4096
RECEIVE_BYTES = 1 << 20
PORT_ATTEMPTS = 20
"""Where any port will do: how many are tried until one is free for both TCP and UDP."""


class _Seats:
    """Counts what clients hold of something scarce."""

    def __init__(self) -> None:
        self._total = 0
        self._held: dict[str, int] = {}

    def take(self, client: str, each: int, total: int) -> bool:
        held = self._held.get(client, 0)
        if held >= each or self._total >= total:
            return False
        self._held[client] = held + 1
        self._total += 1
        return True

    def release(self, client: str) -> None:
        self._total -= 1
        if held := self._held.pop(client) - 1:
            self._held[client] = held


class Listeners:
    """Serves the clients in some networks with the current resolver, and ignores all others."""

    def __init__(
        self, clients: Iterable[str], resolver: Callable[[], Resolver], measures: Measures, world: World
    ) -> None:
        self._networks = [ipaddress.ip_network(network, strict=False) for network in clients]
        self._resolver, self._measures, self._world = resolver, measures, world
        self._allowed: dict[str, bool] = {}
        self._open = ExitStack()
        self._tasks: set[asyncio.Task[None]] = set()
        self._pending, self._connections = _Seats(), _Seats()
        self._turn = asyncio.Lock()

    async def listen(self, addresses: Sequence[str], port: int) -> int:
        """Takes one port at all addresses, and returns it. Raises OSError."""
        for _ in range(0 if port else PORT_ATTEMPTS):
            with suppress(OSError):
                return await self._listen(addresses, port)
        return await self._listen(addresses, port)

    async def _listen(self, addresses: Sequence[str], port: int) -> int:
        loop = asyncio.get_running_loop()
        with ExitStack() as opened:
            for address in addresses:
                tcp = await asyncio.start_server(self._connected, address, port, limit=QUERY_BYTES)
                opened.callback(tcp.close)
                port = tcp.sockets[0].getsockname()[1]
                udp = opened.enter_context(socket.socket(tcp.sockets[0].family, socket.SOCK_DGRAM))
                udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BYTES)
                udp.setblocking(False)
                udp.bind((address, port))
                loop.add_reader(udp.fileno(), counted(DNS, self._read), udp)
                opened.callback(loop.remove_reader, udp.fileno())
            self._open = opened.pop_all()
        return port

    async def close(self) -> None:
        self._open.close()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def _keep(self, task: asyncio.Task[None]) -> None:
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _allows(self, client: str) -> bool:
        known = self._allowed.get(client)
        if known is None:
            if len(self._allowed) > 4096:
                self._allowed.clear()
            address = ipaddress.ip_address(client)
            known = self._allowed[client] = any(address in network for network in self._networks)
        return known

    async def _forward(self, resolver: Resolver, pending: Pending, client: str) -> Answer:
        if not self._pending.take(client, PENDING_EACH, pending.forwarded.forward.max_concurrent):
            self._measures.rejected()
            return resolver.refuse(pending)
        try:
            return await resolver.forward(pending)
        finally:
            self._pending.release(client)

    def _finish(self, proto: str, client: str, message: bytes, answer: Answer, started: float) -> bytes:
        """Returns the answer to send, and counts it."""
        packed = message[:2] + next(answer.bodies)
        seconds = self._world.monotonic() - started
        self._measures.answered(proto, client, answer.labels, len(message), len(packed), seconds)
        return packed

    # -- UDP

    def _read(self, udp: socket.socket) -> None:
        resolver = self._resolver()
        until = self._world.monotonic() + SLICE_SECONDS
        while (now := self._world.monotonic()) < until:
            try:
                message, peer = udp.recvfrom(QUERY_BYTES)
            except OSError:
                return
            found = resolver.answer(message, False, now) if self._allows(peer[0]) else None
            if isinstance(found, Answer):
                _send(udp, self._finish("udp", peer[0], message, found, now), peer)
            elif found:
                self._keep(asyncio.create_task(self._send_later(udp, peer, message, resolver, found)))

    async def _send_later(
        self, udp: socket.socket, peer: Any, message: bytes, resolver: Resolver, pending: Pending
    ) -> None:
        started = self._world.monotonic()
        answer = await self._forward(resolver, pending, peer[0])
        _send(udp, self._finish("udp", peer[0], message, answer, started), peer)

    # -- TCP

    def _connected(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        peer = writer.get_extra_info("peername")
        if peer and self._allows(peer[0]) and self._connections.take(peer[0], TCP_EACH, TCP_LIMIT):
            self._keep(asyncio.create_task(self._serve(reader, writer, peer[0])))
        else:
            writer.close()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, client: str) -> None:
        """Answers a connection's messages, one after the other."""
        try:
            writer.transport.set_write_buffer_limits(0)
            while not writer.is_closing():
                async with asyncio.timeout(TCP_IDLE_SECONDS):
                    message = await reader.readexactly(int.from_bytes(await reader.readexactly(2)))
                async with self._turn:  # one answer in each round of the loop, however many connections want long ones
                    await asyncio.sleep(0)
                    resolver, started = self._resolver(), self._world.monotonic()
                    found = resolver.answer(message, True, started)
                if isinstance(found, Pending):
                    found = await self._forward(resolver, found, client)
                if found is None or writer.is_closing():
                    return
                packed = self._finish("tcp", client, message, found, started)
                writer.write(len(packed).to_bytes(2) + packed)
                async with asyncio.timeout(TCP_IDLE_SECONDS):
                    await writer.drain()
        except (OSError, EOFError):
            pass
        finally:
            self._connections.release(client)
            writer.transport.abort()  # who reads no answers would keep a closed connection open


def _send(udp: socket.socket, message: bytes, peer: Any) -> None:
    """Sends a datagram now or never: clients ask again, and a queue here would have no end."""
    try:
        udp.sendto(message, peer)
    except OSError:
        return
