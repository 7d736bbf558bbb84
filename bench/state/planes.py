"""Three control planes: the longest wait of clients that write, when each in turn is killed or frozen with its member of etcd."""

from __future__ import annotations

import asyncio
import os
import signal
import tempfile
import time
from contextlib import suppress
from pathlib import Path

import psutil
from tests.support.harness import Cluster, Network, build_archives, new_cluster, wait_for
from tests.support.planes import pids, run_pod

from navarch.client.http import HttpClient
from navarch.client.resources import CONFIG_MAPS
from navarch.cluster import processes
from navarch.machinery.errors import StatusError

CLIENTS, SECONDS, READS = 9, 8.0, 1000


async def longest_wait(cluster: Cluster) -> float:
    """Returns the longest time between two writes of a client that keeps its connection, and has no time-out of its own."""
    client, longest = HttpClient.from_kubeconfig(cluster.kubeconfig), 0.0
    started = last = time.monotonic()
    while last - started < SECONDS:
        assert time.monotonic() - last < 60, "the cluster is gone"
        with suppress(OSError, StatusError):
            await client.create(CONFIG_MAPS, {"metadata": {"generateName": "a"}}, "default")
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
        await asyncio.sleep(0.1)
    await client.close()
    return longest


async def fail(cluster: Cluster, number: int, how: signal.Signals) -> float:
    victims, waits = pids(cluster, number), asyncio.gather(*(longest_wait(cluster) for _ in range(CLIENTS)))
    await asyncio.sleep(2)
    for pid in victims:
        os.kill(pid, how)
    try:
        return max(await waits)
    finally:
        for pid in victims if how == signal.SIGSTOP else ():
            os.kill(pid, signal.SIGCONT)


async def balancer_cost(cluster: Cluster) -> str:
    client, balancer = HttpClient.from_kubeconfig(cluster.kubeconfig), psutil.Process(cluster.process("balancer"))
    before = sum(balancer.cpu_times()[:2])
    for _ in range(READS):
        await client.raw("GET", "/version")
    await client.close()
    each = (sum(balancer.cpu_times()[:2]) - before) / READS
    return f"balancer: {each * 1e6:.0f} us of CPU a request, {balancer.memory_info().rss >> 20} MB"


def measure() -> None:
    archives, network = build_archives(), Network()
    with tempfile.TemporaryDirectory() as directory:
        cluster = new_cluster("planes", Path(directory), archives)
        try:
            cluster.up("--control-planes", "3")
            run_pod(cluster, "stays", cluster.config.node_name)
            before = cluster.get("pod", "stays")["status"]
            for how in (signal.SIGKILL, signal.SIGSTOP):
                for number in cluster.config.planes:
                    # Else all new clients go to the one that failed last, which has the fewest.
                    processes.restart(cluster.place, processes.BALANCER)
                    wait_for("the balancer is back", lambda: cluster.navarch("status"))
                    print(f"{how.name} to number {number}: {asyncio.run(fail(cluster, number, how)):.1f} s", flush=True)
                    wait_for("all are back", lambda: cluster.navarch("status"))
            print(f"pod untouched: {cluster.get('pod', 'stays')['status'] == before}")
            print(f"{asyncio.run(balancer_cost(cluster))}; load average {os.getloadavg()[0]:.1f}")
        finally:
            cluster.navarch("down", check=False)
            network.leave()
