"""The proxy: a socket for each listener of the model, and a pool for each target group.

A new model changes what new connections and new requests meet. Open connections end only with their listener, or when
their target has drained."""

from __future__ import annotations

import asyncio
import logging
import socket
import ssl
import struct
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, cast

from navarch.awslocal.elb import rules
from navarch.awslocal.elb.model import ENCRYPTED, WEB, Certificate, Listener, Model, Socket
from navarch.awslocal.elb.rules import Peer
from navarch.awslocal.elb.targets import IsHere, Member, Pool, bound_stalls
from navarch.awslocal.elb.web import WebConnection
from navarch.awslocal.elb.wire import Stream, splice
from navarch.http.server import RESERVED_FILES, most_files
from navarch.machinery.clock import Timer, World

log = logging.getLogger(__name__)
CLIENTS = 4096
"""Connections and UDP flows of all listeners together."""
HANDSHAKE_SECONDS, FLOW_SECONDS = 10.0, 120.0
DATAGRAM = 65535


class Proxy:
    def __init__(self, is_here: IsHere, world: World) -> None:
        self.pools: dict[str, Pool] = {}
        self.world = world
        self._is_here = is_here
        self._doors: dict[Socket, TcpDoor | UdpDoor] = {}
        self._refused: set[Socket] = set()
        self._room = min(CLIENTS, (most_files() - RESERVED_FILES) // 2)

    def follow(self, model: Model) -> bool:
        """Returns whether every listener has its socket."""
        for key in self.pools.keys() - model.groups.keys():
            self.pools.pop(key).close()
        for key, group in model.groups.items():
            self.pools.setdefault(key, Pool(self._is_here, self.world)).follow(group)
        for where in self._doors.keys() - model.listeners.keys():
            self._doors.pop(where).close()
        told, self._refused = self._refused, set()
        for where, listener in model.listeners.items():
            try:
                if where not in self._doors:
                    self._doors[where] = (TcpDoor if where.transport == "tcp" else UdpDoor)(self, where, listener)
                self._doors[where].listener = listener
            except (OSError, OverflowError) as error:
                self._refused.add(where)
                if where not in told:
                    log.warning("%s cannot listen at port %d: %s", listener.name, where.port, error)
        return not self._refused

    def has_room(self) -> bool:
        return sum(len(door.clients) for door in self._doors.values()) < self._room

    def choose(self, listener: Listener, client: Peer) -> tuple[Pool, Member]:
        """Returns the target of a connection or a flow. Raises OSError."""
        pool = self.pools.get(rules.group_for(listener.rules[-1].action, self.world.random().random()))
        if pool and (member := pool.choose(client[0])):
            return pool, member
        raise ConnectionRefusedError("no target is registered")


def _bound(where: Socket) -> socket.socket:
    made = socket.socket(socket.AF_INET, socket.SOCK_STREAM if where.transport == "tcp" else socket.SOCK_DGRAM)
    try:
        made.setblocking(False)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, where.transport == "tcp")
        made.bind(where[:2])
        if where.transport == "tcp":
            made.listen(1024)
    except BaseException:
        made.close()
        raise
    return made


def _close(watched: socket.socket) -> None:
    asyncio.get_running_loop().remove_reader(watched.fileno())
    watched.close()


class TcpDoor:
    """A listener's socket, and its clients."""

    def __init__(self, proxy: Proxy, where: Socket, listener: Listener) -> None:
        self.listener = listener
        self.clients: set[asyncio.Task[None]] = set()
        self._proxy, self._address, self._socket = proxy, where[:2], _bound(where)
        asyncio.get_running_loop().add_reader(self._socket.fileno(), self._accept)

    def close(self) -> None:
        _close(self._socket)
        for task in self.clients:
            task.cancel()

    def _accept(self) -> None:
        with suppress(OSError):
            accepted, client = self._socket.accept()
            if self.listener.admits(client[0]) and self._proxy.has_room():
                self.clients.add(task := asyncio.create_task(self._serve(accepted, client)))
                task.add_done_callback(self.clients.discard)
            else:
                with accepted:
                    accepted.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    async def _serve(self, accepted: socket.socket, client: Peer) -> None:
        listener, proxy = self.listener, self._proxy
        try:
            stream = await _opened(accepted, listener)
        except OSError:
            accepted.close()
            return
        try:
            if listener.protocol in WEB:
                ends = client, self._address
                await WebConnection(stream, ends, lambda: self.listener, proxy.pools, proxy.world).serve()
            else:
                pool, member = proxy.choose(listener, client)
                async with pool.connected(member, client, self._address) as target:
                    await splice(stream, target, listener.idle_seconds)
        except OSError:
            stream.abort()
        finally:
            stream.writer.close()


async def _opened(accepted: socket.socket, listener: Listener) -> Stream:
    loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
    bound_stalls(accepted)
    tls, seconds = (
        (_context(listener.certificates), HANDSHAKE_SECONDS) if listener.protocol in ENCRYPTED else (None, None)
    )
    protocol = asyncio.StreamReaderProtocol(reader)  # with TLS, uvloop returns another than it was given
    transport, _ = await loop.connect_accepted_socket(
        lambda: protocol, accepted, ssl=tls, ssl_handshake_timeout=seconds
    )
    return Stream(reader, asyncio.StreamWriter(cast(Any, transport), protocol, reader, loop))


@lru_cache(maxsize=256)
def _context(certificates: tuple[Certificate, ...]) -> ssl.SSLContext:
    """Returns what shows the certificate for the name that a client asks for. Raises OSError."""
    if not certificates:
        raise ssl.SSLError("the listener has no certificate")

    def choose(connection: Any, name: str | None, _: Any) -> None:
        connection.context = _context((rules.certificate_for(certificates, name or ""),))

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with tempfile.NamedTemporaryFile() as file:  # the ssl module reads keys only from files
        file.write(certificates[0].pem)
        file.flush()
        context.load_cert_chain(file.name, password="")
    if len(certificates) > 1:
        context.sni_callback = choose
    return context


@dataclass(slots=True)
class Flow:
    socket: socket.socket
    pool: Pool
    member: Member
    expiry: Timer | None = None


class UdpDoor:
    """A listener's socket, and a socket to a target for each client. A flow stays with its target while that is registered."""

    def __init__(self, proxy: Proxy, where: Socket, listener: Listener) -> None:
        self.listener = listener
        self.clients: dict[Peer, Flow] = {}
        self._proxy, self._address, self._socket = proxy, where[:2], _bound(where)
        asyncio.get_running_loop().add_reader(self._socket.fileno(), self._from_client)

    def close(self) -> None:
        _close(self._socket)
        for client in list(self.clients):
            self._end(client)

    def _from_client(self) -> None:
        with suppress(OSError):
            data, client = self._socket.recvfrom(DATAGRAM)
            if not self.listener.admits(client[0]):
                return
            if client in self.clients and not self.clients[client].member.checking:
                self._end(client)
            flow = self.clients.get(client) or self._begin(client)
            self._touch(client)
            flow.socket.send(rules.proxy_header(flow.pool.group.proxy_protocol, client, self._address, "udp") + data)

    def _from_target(self, client: Peer) -> None:
        try:
            self._socket.sendto(self.clients[client].socket.recv(DATAGRAM), client)
            self._touch(client)
        except BlockingIOError:
            pass
        except OSError:
            self._end(client)

    def _begin(self, client: Peer) -> Flow:
        if not self._proxy.has_room():
            raise ConnectionRefusedError("too many clients")
        pool, member = self._proxy.choose(self.listener, client)
        made = pool.socket_for(member.target, socket.SOCK_DGRAM)
        try:
            made.connect((member.target.address, member.target.port))
        except OSError:
            made.close()
            raise
        asyncio.get_running_loop().add_reader(made.fileno(), self._from_target, client)
        return self.clients.setdefault(client, Flow(made, pool, member))

    def _touch(self, client: Peer) -> None:
        flow = self.clients[client]
        if flow.expiry:
            flow.expiry.cancel()
        flow.expiry = self._proxy.world.call_later(FLOW_SECONDS, lambda: self._end(client))

    def _end(self, client: Peer) -> None:
        flow = self.clients.pop(client)
        if flow.expiry:
            flow.expiry.cancel()
        _close(flow.socket)
