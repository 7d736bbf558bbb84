"""Services on three real nodes: from a pod's readiness to traffic, and a rolling update and a node's death under load."""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path

from bench.report import Report, median, percentile
from tests.support.harness import Cluster, Network, build_archives, new_cluster, wait_for
from tests.support.hosts import Host
from tests.support.traffic import deploy_web, load, node_hosts, request, vanished

from navarch.client.http import HttpClient
from navarch.client.resources import PODS

GATE, ROUNDS = "example.com/open", 100
RATE, SECONDS_AFTER_DEATH = 1000, 12
TIMEOUT = 0.9
"""Shorter than TCP waits before it repeats a lost packet, so that a single one counts as a failure."""


async def readiness(cluster: Cluster, hosts: list[Host]) -> list[float]:
    """Times the way from opening a pod's readiness gate, through its kubelet, to an answer on the last of the nodes."""
    address = deploy_web(cluster, "gated", 1, readinessGates=[{"conditionType": GATE}])["spec"]["clusterIP"]
    name = wait_for("the pod", lambda: cluster.get("pods", "-l", "app=gated")["items"])[0]["metadata"]["name"]
    client = HttpClient.from_kubeconfig(cluster.kubeconfig)

    async def turn(ready: bool) -> float:
        began, patch = time.monotonic(), {"status": {"conditions": [{"type": GATE, "status": str(ready)}]}}
        await client.patch(PODS, name, patch, "default", type="strategic", subresource="status")
        async with asyncio.timeout(60):
            for host in hosts:
                while bool((await request(host, address)).error) == ready:
                    await asyncio.sleep(0.002)
        return 1000 * (time.monotonic() - began)

    times: list[float] = []
    for _ in range(1 + ROUNDS):  # the first waits for the pod to start
        times.append(await turn(True))
        await turn(False)
    await client.close()
    return times[1:]


def under_load(cluster: Cluster, hosts: list[Host], report: Report) -> None:
    address = deploy_web(cluster, "web", 3)["spec"]["clusterIP"]
    cluster.kubectl("rollout", "status", "deployment/web")
    with load(hosts[0], address, RATE, TIMEOUT) as outcomes:
        cluster.kubectl("rollout", "restart", "deployment/web")
        cluster.kubectl("rollout", "status", "deployment/web")
        wait_for("the old pods are gone", lambda: len(cluster.get("pods", "-l", "app=web")["items"]) == 3)
    began = [outcome.began for outcome in outcomes]
    report.add("requests/s", round(len(began) / (max(began) - min(began))), "")
    report.add("update: failed", f"{sum(bool(outcome.error) for outcome in outcomes)} of {len(outcomes)}", "0")
    with vanished(hosts[2]), load(hosts[0], address, RATE, TIMEOUT) as outcomes:
        died = time.monotonic()
        time.sleep(SECONDS_AFTER_DEATH)
    failed = [outcome.began - died for outcome in outcomes if outcome.error]
    report.add("node dies: failed", f"{len(failed)} of {len(outcomes)}", "")
    report.add("  the last one after, s", max(failed, default=0.0), "5")


def measure() -> None:
    report = Report("Services on three nodes", ["", "measured", "at most"])
    archives, network = build_archives(), Network()
    with tempfile.TemporaryDirectory(prefix="navarch-bench-") as directory:
        cluster = new_cluster("failover", Path(directory), archives)
        try:
            cluster.up("--nodes", "3")
            report.begin()
            with node_hosts(cluster) as hosts:
                times = asyncio.run(readiness(cluster, hosts))
                report.add("ready to traffic, median ms", median(times), "")
                report.add("  p99", percentile(times, 0.99), "100")
                under_load(cluster, hosts, report)
        finally:
            cluster.navarch("down", check=False)
            network.leave()
