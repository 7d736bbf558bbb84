"""What cluster DNS answers, asked over the wire: the names of the Kubernetes DNS specification, and those that CoreDNS adds."""

from __future__ import annotations

import asyncio
import ipaddress
import itertools
import random
import socket
import struct
import tracemalloc
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from tests.fuzz.mutate import mutated
from tests.support.dns import HOST, Client, Told, cluster_dns

from navarch.client.resources import ENDPOINT_SLICES, SERVICES
from navarch.dns import wire
from navarch.testing.inprocess import api_server

PORT = {"name": "http", "port": 80, "protocol": "TCP"}


def service(name: str, **spec: Any) -> dict[str, Any]:
    return {"metadata": {"name": name}, "spec": {"ports": [PORT], **spec}}


def piece(of: str, *endpoints: dict[str, Any], ports: list[Any] | None = None, family: str = "IPv4") -> dict[str, Any]:
    labels = {"kubernetes.io/service-name": of}
    return {
        "metadata": {"name": f"{of}-{family.lower()}", "labels": labels},
        "addressType": family,
        "ports": [{"name": "http", "port": 8080, "protocol": "TCP"}] if ports is None else ports,
        "endpoints": list(endpoints),
    }


def at(address: str, **more: Any) -> dict[str, Any]:
    return {"addresses": [address], "conditions": {"ready": True}, **more}


OBJECTS = (
    (SERVICES, service("web", clusterIP="10.96.0.20", ports=[PORT, {"name": "dns", "port": 53, "protocol": "UDP"}])),
    (ENDPOINT_SLICES, piece("web", at("10.244.0.4"))),
    (SERVICES, service("nameless", clusterIP="10.96.0.21", ports=[{"port": 8000}])),
    (SERVICES, service("db", clusterIP="None")),
    (
        ENDPOINT_SLICES,
        piece(
            "db",
            at("10.244.0.5", hostname="db-0"),
            at("10.244.0.6"),
            {"addresses": ["10.244.0.7"], "conditions": {"ready": False}},
        ),
    ),
    (ENDPOINT_SLICES, piece("db", at("fd00::2"), at("fd00::"), family="IPv6")),
    (SERVICES, service("portless", clusterIP="None", ports=[])),
    (ENDPOINT_SLICES, piece("portless", at("10.244.0.8"), ports=[])),
    (SERVICES, service("empty", clusterIP="None")),
    (SERVICES, service("inside", type="ExternalName", externalName="web.default.svc.cluster.local", ports=[])),
    (SERVICES, service("nowhere", type="ExternalName", externalName="gone.default.svc.cluster.local", ports=[])),
    (SERVICES, service("ring", type="ExternalName", externalName="ring.default.svc.cluster.local", ports=[])),
    (SERVICES, service("outside", type="ExternalName", externalName="www.example.org.", ports=[])),
    (SERVICES, service("number", type="ExternalName", externalName="192.0.2.1", ports=[])),
    (SERVICES, service("overlong", type="ExternalName", externalName="x" * 200, ports=[])),
    (SERVICES, service("many", clusterIP="None")),
    (ENDPOINT_SLICES, piece("many", *(at(f"10.244.1.{n}") for n in range(1, 100)))),
)


@asynccontextmanager
async def dns(directory: Path) -> AsyncGenerator[Client]:
    async with api_server() as server:
        for resource, obj in OBJECTS:
            await server.system.create(resource, obj, "default")
        dns_ports = [{"name": "dns", "port": 53, "protocol": "UDP"}]
        await server.system.create(
            SERVICES, service("kube-dns", clusterIP="10.96.0.10", ports=dns_ports), "kube-system"
        )
        async with cluster_dns(server.system, directory) as client:
            yield client


S = "default.svc.cluster.local"
REVERSE = ipaddress.ip_address("fd00::2").reverse_pointer
CASES: tuple[tuple[str, int, int, list[str]], ...] = (
    (f"web.{S}", wire.A, 0, [f"web.{S} 10.96.0.20"]),
    (f"web.{S}", wire.AAAA, 0, []),
    (f"web.{S}", wire.SRV, 0, [f"50 80 web.{S}", f"50 53 web.{S}"]),
    (f"_http._tcp.web.{S}", wire.SRV, 0, [f"100 80 web.{S}"]),
    (f"_http._udp.web.{S}", wire.SRV, wire.NXDOMAIN, []),
    (f"_dns._udp.web.{S}", wire.SRV, 0, [f"100 53 web.{S}"]),
    (f"nameless.{S}", wire.SRV, 0, [f"100 8000 nameless.{S}"]),
    (f"10-244-0-4.web.{S}", wire.A, 0, [f"10-244-0-4.web.{S} 10.244.0.4"]),
    (f"db.{S}", wire.A, 0, [f"db.{S} 10.244.0.5", f"db.{S} 10.244.0.6"]),
    (f"db.{S}", wire.AAAA, 0, [f"db.{S} fd00::", f"db.{S} fd00::2"]),
    (f"db-0.db.{S}", wire.A, 0, [f"db-0.db.{S} 10.244.0.5"]),
    (f"fd00--0.db.{S}", wire.AAAA, 0, [f"fd00--0.db.{S} fd00::"]),
    (f"10-244-0-7.db.{S}", wire.A, wire.NXDOMAIN, []),
    (
        f"_http._tcp.db.{S}",
        wire.SRV,
        0,
        [f"25 8080 {host}.db.{S}" for host in ("10-244-0-6", "db-0", "fd00--0", "fd00--2")],
    ),
    (f"portless.{S}", wire.A, 0, [f"portless.{S} 10.244.0.8"]),
    (f"portless.{S}", wire.SRV, 0, []),
    (f"empty.{S}", wire.A, wire.NXDOMAIN, []),
    (f"gone.{S}", wire.AAAA, wire.NXDOMAIN, []),
    (f"a.b.c.web.{S}", wire.A, wire.NXDOMAIN, []),
    (S, wire.A, 0, []),
    ("none.svc.cluster.local", wire.A, wire.NXDOMAIN, []),
    ("svc.cluster.local", wire.NS, 0, []),
    ("pod.cluster.local", wire.A, 0, []),
    ("foo.cluster.local", wire.A, wire.NXDOMAIN, []),
    ("10-244-0-9.default.pod.cluster.local", wire.A, 0, ["10-244-0-9.default.pod.cluster.local 10.244.0.9"]),
    ("fd00--9.default.pod.cluster.local", wire.AAAA, 0, ["fd00--9.default.pod.cluster.local fd00::9"]),
    ("10-244-0-999.default.pod.cluster.local", wire.A, wire.NXDOMAIN, []),
    ("20.0.96.10.in-addr.arpa", wire.PTR, 0, [f"20.0.96.10.in-addr.arpa web.{S}"]),
    ("5.0.244.10.in-addr.arpa", wire.PTR, 0, [f"5.0.244.10.in-addr.arpa db-0.db.{S}"]),
    ("4.0.244.10.in-addr.arpa", wire.PTR, 0, [f"4.0.244.10.in-addr.arpa 10-244-0-4.web.{S}"]),
    ("cluster.local", wire.NS, 0, ["cluster.local kube-dns.kube-system.svc.cluster.local"]),
    ("ns.dns.cluster.local", wire.A, 0, ["ns.dns.cluster.local 10.96.0.10"]),
    ("dns-version.cluster.local", wire.TXT, 0, ["1.1.0"]),
    (f"web.{S}", wire.TXT, 0, []),
    (f"web.{S}", wire.ANY, 0, []),
    (f"inside.{S}", wire.A, 0, [f"inside.{S} web.{S}", f"web.{S} 10.96.0.20"]),
    (f"inside.{S}", wire.CNAME, 0, [f"inside.{S} web.{S}"]),
    (f"inside.{S}", wire.AAAA, 0, [f"inside.{S} web.{S}"]),
    (f"inside.{S}", wire.SRV, 0, [f"inside.{S} web.{S}", f"50 80 web.{S}", f"50 53 web.{S}"]),
    (f"x.inside.{S}", wire.A, wire.NXDOMAIN, []),
    (f"nowhere.{S}", wire.A, 0, [f"nowhere.{S} gone.{S}"]),
    (f"overlong.{S}", wire.A, wire.NXDOMAIN, []),
    (f"web{wire.INNER_DOT}{S}", wire.A, wire.NXDOMAIN, []),
    (f"w\xe9b.{S}", wire.A, wire.NXDOMAIN, []),
    ("kube-public.svc.cluster.local", wire.A, 0, []),
    ("10-244-0-9.none.pod.cluster.local", wire.A, wire.NXDOMAIN, []),
    (REVERSE, wire.PTR, 0, [f"{REVERSE} fd00--2.db.{S}"]),
    (REVERSE, wire.TXT, 0, []),
    (f"number.{S}", wire.A, wire.NXDOMAIN, []),
)
ELSEWHERE: tuple[tuple[str, int, int, list[str]], ...] = (
    (f"ring.{S}", wire.A, wire.SERVFAIL, []),
    ("forged", wire.A, wire.NXDOMAIN, []),
    ("9.9.9.9.in-addr.arpa", wire.PTR, wire.NXDOMAIN, []),
    (
        f"outside.{S}",
        wire.A,
        0,
        [f"outside.{S} www.example.org", "www.example.org a.example.org", "a.example.org 192.0.2.80"],
    ),
    ("www.example.org", wire.A, 0, ["www.example.org a.example.org", "a.example.org 192.0.2.80"]),
    ("gone.example.org", wire.A, wire.NXDOMAIN, []),
)


async def test_every_kind_of_question(tmp_path: Path) -> None:
    async with dns(tmp_path) as client:
        for name, kind, code, words in CASES:
            for tcp in (False, True):
                told = await client.ask(name, kind, tcp=tcp)
                assert told.code == code, name
                if any(record.type == wire.CNAME for record in told.records):
                    assert told.words == words, "an alias comes before what it leads to"
                assert sorted(told.words) == sorted(words), (name, kind, tcp)
                found = any(record.type == kind for record in told.records)
                assert bool(told.authority) != found, (name, "says for how long there is nothing")


async def test_names_outside_the_cluster_are_asked_of_others(tmp_path: Path) -> None:
    async with dns(tmp_path) as client:
        for name, kind, code, words in ELSEWHERE:
            told = await client.ask(name, kind)
            assert (told.code, told.words) == (code, words), name


async def test_a_service_with_many_pods_resolves_everywhere(tmp_path: Path) -> None:
    """Resolvers either take the part that fits into a datagram, or ask again over TCP."""
    async with dns(tmp_path) as client:
        short = await client.ask(f"many.{S}")
        assert short.truncated and 25 <= short.count < 99 and short.size <= 512
        more = await client.ask(f"many.{S}", edns=4096)
        assert more.truncated and more.count > 70 and more.size <= wire.MAX_EDNS and more.extra == 1
        for size in (0, 1232):
            whole = await client.ask(f"many.{S}", tcp=True, edns=size)
            assert whole.count == 99 and not whole.truncated


async def test_addresses_take_turns_and_answers_of_others_are_kept(tmp_path: Path) -> None:
    async with dns(tmp_path) as client:
        assert {(await client.ask(f"db.{S}")).words[0] for _ in range(30)} == {
            f"db.{S} 10.244.0.5",
            f"db.{S} 10.244.0.6",
        }
        for _ in range(3):
            await client.ask("www.example.org")
            await client.ask("gone.example.org")
        assert client.upstream.asked == 2


async def test_nobody_can_answer_in_the_name_of_others(tmp_path: Path) -> None:
    """Who asks knows neither the number of the question that goes on, nor has many of them open at once: else a pod could
    answer it itself, and all others would go where it says."""
    async with dns(tmp_path) as client:
        await asyncio.gather(*(client.ask("www.example.org") for _ in range(20)))
        assert client.upstream.asked == 1
        for number in range(5):
            await client.ask(f"{number}.example.org")
        assert len(client.upstream.numbers) > 1  # the client's own was always the same


async def test_who_asks_for_what_never_comes_leaves_room_for_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("navarch.dns.listeners.PENDING_EACH", 10)
    async with dns(tmp_path) as client:

        def question(name: str) -> bytes:
            return struct.pack("!6H", 7, 0, 1, 0, 0, 0) + wire.pack_name(name) + struct.pack("!HH", wire.A, 1)

        waiting = [asyncio.ensure_future(client.send(question(f"{number}.silent"))) for number in range(30)]
        done, _ = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
        assert {Told(task.result()).code for task in done} == {wire.REFUSED}
        assert Told(await client.send(question("www.example.org"), origin="127.0.0.2")).code == wire.NOERROR
        for task in waiting:
            task.cancel()


async def test_names_are_answered_in_the_case_that_they_were_asked_in(tmp_path: Path) -> None:
    async with dns(tmp_path) as client:
        message = struct.pack("!6H", 7, 0, 1, 0, 0, 0) + wire.pack_name(f"WEB.{S}") + struct.pack("!HH", wire.A, 1)
        answer = await client.send(message)
        assert wire.pack_name(f"WEB.{S}") in answer and struct.unpack_from("!H", answer, 6) == (1,)


async def test_a_changed_service_is_answered_anew(tmp_path: Path) -> None:
    async with api_server() as server, cluster_dns(server.system, tmp_path) as client:
        await server.system.create(SERVICES, service("web", clusterIP="10.96.0.20"), "default")
        await client.until(f"web.{S}", "10.96.0.20")
        await server.system.delete(SERVICES, "web", "default")
        await client.until(f"web.{S}", wire.NXDOMAIN)


async def test_clients_of_both_families_are_answered_and_strangers_are_not(tmp_path: Path) -> None:
    async with dns(tmp_path) as client:
        question = wire.pack_question(7, f"web.{S}", wire.A)
        with socket.socket(type=socket.SOCK_DGRAM) as stranger:
            stranger.bind(("127.0.1.1", 0))
            stranger.sendto(question, (HOST, client.port))
            for origin, tcp in itertools.product((HOST, "::1"), (False, True)):
                assert Told(await client.send(question, tcp, origin)).words == [f"web.{S} 10.96.0.20"]
            with pytest.raises(BlockingIOError):
                stranger.recv(512, socket.MSG_DONTWAIT)


async def test_a_long_answer_of_others_is_fetched_whole_and_cut_for_each_client(tmp_path: Path) -> None:
    async with dns(tmp_path) as client:
        short = await client.ask("many.example.org")
        assert short.truncated and short.size <= 512
        whole = await client.ask("MANY.example.org", tcp=True, edns=4096)
        assert len(set(whole.words)) == 200 and not whole.truncated
        assert (client.upstream.asked, client.upstream.asked_over_tcp) == (1, 1)


async def test_a_flood_of_broken_questions_harms_nobody(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    rng = random.Random(0)
    good = [wire.pack_question(7, name, kind) for name, kind, _, _ in CASES]
    async with dns(tmp_path) as client:
        with socket.socket(type=socket.SOCK_DGRAM) as flooder:
            for _ in range(60):
                for _ in range(50):
                    flooder.sendto(mutated(rng, rng.choice(good), good)[:300], (HOST, client.port))
                assert (await client.ask(f"web.{S}")).words == [f"web.{S} 10.96.0.20"]
    assert not [record for record in caplog.records if record.exc_info]


@pytest.mark.parametrize("junk", [b"", b"\0" * 11, b"\0" * 12, b"\0\7\1\0\0\1\0\0\0\0\0\0\x3fabc", b"\xff" * 40])
def test_junk_is_refused_and_answers_are_not_answered(junk: bytes) -> None:
    with pytest.raises(wire.FormatError):
        wire.parse_question(junk)


async def test_what_is_no_question_for_this_server(tmp_path: Path) -> None:
    async with dns(tmp_path) as client:
        update = struct.pack("!6H", 7, 5 << 11, 1, 0, 0, 0) + wire.pack_name("a") + struct.pack("!HH", 6, 1)
        assert (await client.send(update))[3] & 15 == wire.NOTIMP
        chaos = struct.pack("!6H", 7, 0, 1, 0, 0, 0) + wire.pack_name("version.bind") + struct.pack("!HH", wire.TXT, 3)
        assert (await client.send(chaos))[3] & 15 == wire.REFUSED
        assert (await client.ask("cluster.local", wire.AXFR, tcp=True)).code == wire.REFUSED
        next_edns = wire.pack_question(7, f"web.{S}", wire.A)[:-5] + bytes([1, 0, 0, 0, 0])
        assert (await client.send(next_edns))[-6:-4] == bytes([wire.BADVERS >> 4, 0])


def _asked(name: str, behind: bytes = b"") -> bytes:
    """A question as TCP carries it, with something behind it."""
    message = wire.pack_question(7, name, wire.A) + behind
    return struct.pack("!H", len(message)) + message


async def test_long_questions_take_no_memory(tmp_path: Path) -> None:
    """What a client adds to its questions is not kept with their answers."""
    async with dns(tmp_path) as client:
        reader, writer = await asyncio.open_connection(HOST, client.port)
        tracemalloc.start()
        for number in range(200):
            writer.write(_asked(f"web.{S}", number.to_bytes(2) * 30_000))
            (size,) = struct.unpack("!H", await reader.readexactly(2))
            await reader.readexactly(size)
        kept, _ = tracemalloc.get_traced_memory()
        tracemalloc.stop()
        writer.close()
        assert kept < 3_000_000


async def test_who_reads_no_answers_is_cut_off(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("navarch.dns.listeners.TCP_IDLE_SECONDS", 0.3)
    async with dns(tmp_path) as client:
        end = socket.socket()
        end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)  # full after a few answers, however slow the machine
        end.connect((HOST, client.port))
        _, writer = await asyncio.open_connection(sock=end, limit=1)
        writer.transport.pause_reading()
        with pytest.raises((ConnectionError, TimeoutError)):
            async with asyncio.timeout(120):
                while True:
                    writer.write(_asked(f"many.{S}") * 1000)
                    await writer.drain()
        assert writer.transport.is_closing(), "the connection is over, though nothing was read"


async def test_one_client_leaves_room_for_others(tmp_path: Path) -> None:
    async with dns(tmp_path) as client:
        silent = [await asyncio.open_connection(HOST, client.port) for _ in range(200)]
        reader, writer = await asyncio.open_connection(HOST, client.port, local_addr=("127.0.0.2", 0))
        writer.write(_asked(f"web.{S}"))
        async with asyncio.timeout(30):
            assert await reader.readexactly(2)
        for _, one in (*silent, (reader, writer)):
            one.close()
