"""How long a fork of many objects takes: in a test, and from the command."""

from __future__ import annotations

import asyncio
import os
import resource
import subprocess
import tempfile
import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

from bench.report import Report, median
from navarch.client.interface import Client, Resource
from navarch.client.resources import CONFIG_MAPS, PODS
from navarch.cluster import pki, state
from navarch.cluster.config import ClusterConfig
from navarch.cluster.forks import lifecycle as forks
from navarch.cluster.processes import navarch_command
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout
from navarch.store.engines import open_store
from navarch.testing import Cluster
from navarch.testing.inprocess import api_server

OBJECTS = 10_000
Seconds = tuple[float, float]
"""On the clock, and of CPU."""


def config_map(number: int) -> Obj:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"c{number}"}, "data": {"a": "x" * 1000}}


def pod(number: int) -> Obj:
    spec = {"nodeName": f"n{number % 100}", "containers": [{"name": "c", "image": "app"}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"p{number}"}, "spec": spec}


def entering(make: Callable[[], AbstractContextManager[Cluster]]) -> Seconds:
    clock, cpu = time.perf_counter(), time.process_time()
    with make():
        return time.perf_counter() - clock, time.process_time() - cpu


async def create(client: Client, kind: Resource, count: int) -> None:
    make = pod if kind == PODS else config_map
    for first in range(0, count, 200):
        await asyncio.gather(*(client.create(kind, make(n), "default") for n in range(count)[first : first + 200]))


async def fill(config: ClusterConfig, count: int) -> None:
    store = await open_store(config.store_address, RealWorld())
    async with api_server(store=store) as server:
        await create(server.system, CONFIG_MAPS, count)
    await store.close()


def commanding(config: ClusterConfig) -> Seconds:
    """Counts the CPU of the command, and that of the fork's process until the command has ended."""
    fork = forks.Fork(config, "bench")
    clock, before = time.perf_counter(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    try:
        subprocess.run(navarch_command(config.layout, "fork", fork.name), check=True, stdout=subprocess.DEVNULL)
        process = fork.process()
        assert process
        ticks = sum(map(int, Path(f"/proc/{process.pid}/stat").read_text().split()[13:15]))
        cpu = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before + ticks / os.sysconf("SC_CLK_TCK")
        return time.perf_counter() - clock, cpu
    finally:
        forks.remove(fork)


def measure() -> None:
    report = Report(f"Forks of {OBJECTS:,} objects, medians", ["", "ms", "ms of CPU", "load"])
    report.begin()

    def add(what: str, runs: list[Seconds]) -> None:
        report.add(what, *(1000 * median(list(column)) for column in zip(*runs, strict=True)), os.getloadavg()[0])

    add("an empty Cluster()", [entering(Cluster) for _ in range(5)])
    for what, kind in (("ConfigMaps", CONFIG_MAPS), ("bound pods", PODS)):
        with Cluster() as cluster:
            cluster.ask(create(cluster._thread.server.system, kind, OBJECTS))
            add(f"cluster.fork(), {what}", [entering(cluster.fork) for _ in range(5)])
    with tempfile.TemporaryDirectory() as root:
        os.environ["KUBECONFIG"] = f"{root}/kubeconfig"
        config = ClusterConfig(layout=MachineLayout(state_root=Path(root, "state"), run_root=Path(root, "run")))
        state.save(config)
        pki.ensure_alone(config.pki)
        asyncio.run(fill(config, OBJECTS))
        add("navarch fork, ConfigMaps", [commanding(config) for _ in range(3)])
