"""Cluster DNS on an API server, name servers for it to ask, and a client that puts answers into words."""

from __future__ import annotations

import asyncio
import ipaddress
import struct
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from tests.support.ports import free_port

from navarch.client.informer import InformerFactory
from navarch.client.interface import Client as Api
from navarch.dns import wire
from navarch.dns.server import DnsConfig, DnsServer
from navarch.machinery.clock import RealWorld
from navarch.testing.inprocess import until

HOST = "127.0.0.1"


class NoObjects:
    """A cluster that has namespaces and nothing in them."""

    revision = 1
    synced = True

    def _nothing(self, *key: str) -> tuple[()]:
        return ()

    slices = services_at = slices_at = has_pod = _nothing

    def service(self, namespace: str, name: str) -> None:
        return None

    def has_namespace(self, name: str) -> bool:
        return True


class Example(asyncio.DatagramProtocol):
    """A name server with an alias and its address, and a name with 200 addresses. It never answers for `silent`, and
    another question first for `forged`. It notes how often it was asked, and with which ids."""

    def __init__(self, address: str) -> None:
        self.address, self.port = address, free_port()
        self.asked = self.asked_over_tcp = 0
        self.numbers: set[int] = set()

    def connection_made(self, transport: asyncio.DatagramTransport) -> None:  # type: ignore[override]
        self.transport = transport

    def datagram_received(self, data: bytes, addr: tuple[str, int]) -> None:
        self.asked += 1
        question = wire.parse_question(data)
        self.numbers.add(question.id)
        if question.name == "forged":
            other = wire.parse_question(wire.pack_question(question.id, "www.example.org", wire.A))
            self.transport.sendto(wire.pack_answer(other, self._reply(other)), addr)
        if not question.name.endswith("silent"):
            self.transport.sendto(wire.pack_answer(question, self._reply(question), question.size), addr)

    async def connected(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.asked_over_tcp += 1
        question = wire.parse_question(await reader.readexactly(int.from_bytes(await reader.readexactly(2))))
        answer = wire.pack_answer(question, self._reply(question))
        writer.write(len(answer).to_bytes(2) + answer)
        writer.close()

    def _reply(self, question: wire.Question) -> wire.Reply:
        name = question.name
        if name.startswith("www."):
            alias = wire.Record(name, wire.CNAME, 60, wire.pack_name("a.example.org"))
            return wire.Reply(0, [alias, wire.Record("a.example.org", wire.A, 60, wire.pack_address(self.address))])
        if name.startswith("many."):
            return wire.Reply(0, [wire.Record(name, wire.A, 60, bytes([192, 0, 2, n])) for n in range(200)])
        soa = wire.Record("example.org", wire.SOA, 60, wire.pack_soa("example.org", 1, 60))
        return wire.Reply(wire.NXDOMAIN, authority=[soa])


@asynccontextmanager
async def name_server(address: str = "192.0.2.80", host: str = HOST) -> AsyncGenerator[Example]:
    example = Example(address)
    udp, _ = await asyncio.get_running_loop().create_datagram_endpoint(lambda: example, local_addr=(host, example.port))
    tcp = await asyncio.start_server(example.connected, host, example.port)
    try:
        yield example
    finally:
        udp.close()
        tcp.close()


@asynccontextmanager
async def cluster_dns(api: Api, directory: Path, start: bool = True, **options: Any) -> AsyncGenerator[Client]:
    """Without `start` it only listens, as on a node that waits for its API server."""
    async with name_server() as upstream:
        (directory / "resolv.conf").write_text(f"nameserver {HOST}\n")
        config = DnsConfig(
            addresses=(HOST, "::1"),
            port=0,
            domain="cluster.local",
            clients=("127.0.0.0/24", "::1/128"),
            resolv_conf=directory / "resolv.conf",
            upstream_port=upstream.port,
            last_good=directory / "Corefile",
            **options,
        )
        informers = InformerFactory(api, RealWorld())
        server = DnsServer(config, api, informers, RealWorld())
        await (server.start() if start else server.listen())
        try:
            yield Client(server, upstream)
        finally:
            await server.stop()
            await informers.stop()


class Client:
    """Asks like a resolver: over UDP, or over TCP."""

    def __init__(self, server: DnsServer, upstream: Example) -> None:
        self.server, self.port, self.upstream = server, server.port, upstream

    async def ask(self, name: str, kind: int = wire.A, *, tcp: bool = False, edns: int = 0) -> Told:
        extra = struct.pack("!BHHIH", 0, wire.OPT, edns, 0, 0) if edns else b""
        header = struct.pack("!6H", 7, wire.RD, 1, 0, 0, 1 if edns else 0)
        return Told(await self.send(header + wire.pack_name(name) + struct.pack("!HH", kind, wire.IN) + extra, tcp))

    async def address(self, name: str) -> str | int:
        """Returns the address of a name, or the code of an answer without one."""
        told = await self.ask(name)
        return told.words[-1].split()[-1] if told.words else told.code

    async def until(self, name: str, expected: str | int) -> None:
        async def holds() -> bool:
            return await self.address(name) == expected

        await until(f"{name} is {expected}", holds)

    async def send(self, message: bytes, tcp: bool = False, origin: str = HOST) -> bytes:
        host = "::1" if ":" in origin else HOST
        async with asyncio.timeout(30):
            if tcp:
                reader, writer = await asyncio.open_connection(host, self.port)
                writer.write(struct.pack("!H", len(message)) + message)
                answer = await reader.readexactly(*struct.unpack("!H", await reader.readexactly(2)))
                writer.close()
                return answer
            answered: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
            transport, _ = await asyncio.get_running_loop().create_datagram_endpoint(
                lambda: _Once(answered), local_addr=(origin, 0), remote_addr=(host, self.port)
            )
            transport.sendto(message)
            try:
                return await answered
            finally:
                transport.close()


class _Once(asyncio.DatagramProtocol):
    def __init__(self, answered: asyncio.Future[bytes]) -> None:
        self._answered = answered

    def datagram_received(self, data: bytes, addr: Any) -> None:
        self._answered.set_result(data)


class Told:
    """An answer, in words: `name TYPE data`."""

    def __init__(self, message: bytes) -> None:
        self.size = len(message)
        flags, _, self.count, self.authority, self.extra = struct.unpack_from("!5H", message, 2)
        self.code, self.truncated = flags & 15, bool(flags & wire.TC)
        self.records = wire.parse_answer(message).answers
        self.words = [_words(record) for record in self.records]


def _words(record: wire.Record) -> str:
    match record.type:
        case wire.A | wire.AAAA:
            return f"{record.name} {ipaddress.ip_address(record.data)}"
        case wire.CNAME | wire.PTR | wire.NS:
            return f"{record.name} {wire.unpack_name(record.data)}"
        case wire.SRV:
            _, weight, port = struct.unpack_from("!3H", record.data)
            return f"{weight} {port} {wire.unpack_name(record.data[6:])}"
        case _:
            return record.data[1:].decode("latin")
