"""How long a new Service of type LoadBalancer takes to have an address, and to answer there, on three real nodes."""

from __future__ import annotations

import asyncio
import tempfile
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from bench.report import Report, median
from tests.support.cloud import balanced
from tests.support.harness import ROOT, Cluster, Network, build_archives, new_cluster, run
from tests.support.hosts import Host

from navarch.client.http import HttpClient
from navarch.client.interface import Client
from navarch.client.resources import SERVICES
from navarch.cloud.balanced import ingress_ips
from navarch.testing.inprocess import until

ROUNDS = 10
PAUSE_SECONDS = 0.002


def measure() -> None:
    report = Report("A new load balancer, asked by another machine (ms)", ["", "address", "answer", "slowest"])
    archives, network = build_archives(), Network()
    with tempfile.TemporaryDirectory() as directory, closing(Host("neighbour")) as neighbour:
        run("ip", "link", "set", "outside", "netns", neighbour.path)
        neighbour.ip("link set outside up", "address add 192.0.2.2/24 dev outside")
        cluster = new_cluster("lb", Path(directory), archives)
        report.begin()
        try:
            for label, pool, first_port in (("the machine's address", "", 8000), ("a pool", "192.0.2.128/26", 8100)):
                cluster.up("--nodes", "3", "--load-balancer-pool", pool)
                cluster.kubectl("apply", "-f", str(ROOT / "examples" / "nginx"))
                cluster.kubectl("rollout", "status", "deployment/ngx", "--timeout=60s")
                addressed, answered = zip(*asyncio.run(_rounds(cluster, neighbour, first_port)), strict=True)
                report.add(label, median([*addressed]), median([*answered]), max(answered))
        finally:
            cluster.navarch("down", check=False)
            network.leave()


async def _rounds(cluster: Cluster, neighbour: Host, first_port: int) -> list[tuple[float, float]]:
    client = HttpClient.from_kubeconfig(cluster.kubeconfig, "bench")
    try:
        return [await _round(client, neighbour, port) for port in range(first_port, first_port + ROUNDS)]
    finally:
        await client.close()


async def _round(client: Client, neighbour: Host, port: int) -> tuple[float, float]:
    async def addresses() -> list[str]:
        return ingress_ips(await client.get(SERVICES, f"web-{port}", "default"))

    def answers() -> bool:
        try:
            with neighbour.entered(), closing(HTTPConnection(address, port, timeout=0.1)) as connection:
                connection.request("GET", "/")
                return connection.getresponse().status == 200
        except OSError:
            return False

    service = balanced(f"web-{port}", selector={"run": "ngx"}, ports=[{"port": port, "targetPort": 80}])
    began = time.monotonic()
    await client.create(SERVICES, service, "default")
    address = (await until("an address", addresses, PAUSE_SECONDS))[-1]
    addressed = time.monotonic()
    await until("an answer", answers, PAUSE_SECONDS)
    return (addressed - began) * 1000, (time.monotonic() - began) * 1000
