"""The service proxy at 10,000 Services of 5 endpoints: loading them, one change, and what they cost a packet."""

from __future__ import annotations

import asyncio
import gc
import socket
import struct
import time
from collections.abc import Callable
from contextlib import closing
from unittest.mock import patch

from bench.report import Report, median, percentile
from tests.support.apiserver import api_server
from tests.support.hosts import Host
from tests.support.services import TARGET_PORT, endpoint, endpoint_slice, service

from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import ENDPOINT_SLICES, SERVICES
from navarch.host.gc_tuning import collect_rarely
from navarch.kernel.nft_batch import Batch
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj
from navarch.proxy.proxy import Proxy, ProxyConfig

MANY, FEW, ENDPOINTS, CHANGES = 10_000, 10, 5, 500
ROUNDS, PER_ROUND = 100, 100
CONFIG = ProxyConfig(
    node_name="n0", node_ips=("192.0.2.1",), pod_cidrs=("10.240.0.0/12",), table="navarch", bridge="br0"
)


def address(number: int) -> str:
    return f"10.96.{1 + number // 250}.{1 + number % 250}"


def objects(number: int, endpoints: int = ENDPOINTS) -> tuple[Obj, Obj]:
    """Makes a Service and its slice. The pods are spread over 500 nodes."""
    made = service(address(number), f"s{number}")
    pods = [address(number).replace("10.96.", f"10.{245 - i}.") for i in range(endpoints)]
    return made, endpoint_slice(made, [endpoint(pod, f"n{(number + i) % 500}") for i, pod in enumerate(pods)])


async def until_idle() -> None:
    """Waits for the API server to finish what follows from so many new objects."""
    for _ in range(100):
        used = time.process_time()
        await asyncio.sleep(0.2)
        if time.process_time() - used < 0.005:
            return


async def program(count: int, report: Report | None = None) -> None:
    """Runs a proxy for so many Services on this thread's host. The rules stay."""
    async with api_server() as server:
        for number in range(count):
            for resource, obj in zip((SERVICES, ENDPOINT_SLICES), objects(number), strict=True):
                await server.system.create(resource, obj, "default")
        collect_rarely()  # as a node does, in whose process the API server's objects would not be
        informers = InformerFactory(server.system, RealWorld())
        proxy = Proxy(CONFIG, server.system, informers, RealWorld())
        informers.start()
        await informers.wait_synced()
        await until_idle()
        began, used = time.perf_counter(), time.process_time()
        await proxy.start()
        if report:
            report.add("all loaded, ms", 1000 * (time.perf_counter() - began), "", "1,000")
            report.add("  CPU time of that, ms", 1000 * (time.process_time() - used), "", "")
            await change(server.system, informers, report)
        await proxy.stop()
        await informers.stop()
        gc.unfreeze()


async def change(client: Client, informers: InformerFactory, report: Report) -> None:
    """Takes an endpoint from a Service and gives it back, and times the way from the watch's event to the commit."""
    loop, commit = asyncio.get_running_loop(), Batch.commit
    events, commits = list[float](), asyncio.Queue[tuple[float, float]]()

    def timed(batch: Batch, channel: socket.socket) -> None:
        began = time.perf_counter()
        commit(batch, channel)
        if batch:
            loop.call_soon_threadsafe(commits.put_nowait, (began, time.perf_counter()))

    informers[ENDPOINT_SLICES].add_handler(lambda old, new: events.append(time.perf_counter()))
    whole, kernel = list[float](), list[float]()
    with patch.object(Batch, "commit", timed):
        for turn in range(CHANGES):
            await client.update(ENDPOINT_SLICES, objects(turn // 2 * 37, ENDPOINTS - 1 + turn % 2)[1], "default")
            began, done = await asyncio.wait_for(commits.get(), 10)
            whole.append(1000 * (done - events[-1]))
            kernel.append(1000 * (done - began))
            await asyncio.sleep(0.005)
    for name, times, goal in (("one change, ms", whole, "p99 20"), ("  in the kernel, ms", kernel, "1")):
        report.add(name, f"{median(times):.2f}", f"{percentile(times, 0.99):.2f}", goal)


def connections(count: int, turn: int, server: socket.socket) -> None:
    """Opens connections to Services all over the table, and resets them."""
    for number in range(turn * PER_ROUND, (turn + 1) * PER_ROUND):
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.connect((address(number % count), 80))
        server.accept()[0].close()


def packets(count: int, turn: int, server: socket.socket) -> None:
    with socket.create_connection((address(turn % count), 80)) as client, server.accept()[0] as peer:
        for sender, receiver in ((client, peer), (peer, client)) * 5 * PER_ROUND:
            sender.send(b"?")
            receiver.recv(1)


def ratio(work: Callable[[int, int, socket.socket], None], *hosts: tuple[Host, int]) -> str:
    """Compares the CPU time of the same work on two hosts, which take turns. The kernel works in the sender's thread."""
    times: list[list[float]] = [[], []]
    for turn in range(ROUNDS):
        for (host, count), taken in zip(hosts, times, strict=True):
            with host.entered(), socket.create_server(("", TARGET_PORT)) as server:
                began = time.thread_time()
                work(count, turn, server)
                taken.append(time.thread_time() - began)
    return f"{median([first / second for first, second in zip(*times, strict=True)]):.3f}"


def measure() -> None:
    report = Report(f"Service proxy, {MANY:,} Services x {ENDPOINTS} endpoints", ["", "median", "p99", "at most"])
    report.begin()
    with closing(Host("many")) as many, closing(Host("few")) as few, closing(Host("again")) as again:
        for host, count in ((many, MANY), (few, FEW), (again, FEW)):
            host.ip(
                "address add 192.0.2.1 dev lo",
                "route add local 10.240.0.0/12 dev lo",
                "route add 10.96.0.0/12 dev lo src 192.0.2.1",
            )
            with host.entered():
                asyncio.run(program(count, report if host is many else None))
        for name, work in (("packet", packets), ("connection", connections)):
            report.add(f"a {name}, against {FEW}", ratio(work, (many, MANY), (few, FEW)), "", "1.05")
            report.add(f"  {FEW} against {FEW}", ratio(work, (again, FEW), (few, FEW)), "", "")
