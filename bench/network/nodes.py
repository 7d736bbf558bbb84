"""How long nodes take to come up and to join, and what an idle one costs."""

from __future__ import annotations

import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import psutil
from bench.report import Report
from bench.start import name_answers, until
from tests.support.harness import build_archives
from tests.support.hosts import Host
from tests.support.machines import Machine, Site
from tests.support.pods import container, pod

from navarch.cluster import local_nodes
from navarch.cluster.adminapi import AdminApi

IDLE_SECONDS, PODS = 30.0, 20


def ready_nodes(first: Machine) -> int:
    with first.host.entered():
        return list(AdminApi.of(first.config).nodes().values()).count("")


def up(first: Machine, report: Report) -> None:
    with ThreadPoolExecutor() as threads:
        started = time.monotonic()
        command = threads.submit(first.up, "--nodes", "3")
        until(lambda: len(list(first.place.run.glob("nodes/*/node.started"))) == 2 and ready_nodes(first) == 3)
        config = first.config
        for path in (first.host.path, *(local_nodes.namespace(node.layout) for node in config.nodes[1:])):
            with closing(Host("", str(path))) as host, host.entered():
                until(lambda: name_answers(config.spec.dns_ip))
        report.add("3 Ready, kube-dns on each, s", time.monotonic() - started, 5)
        command.result()
        report.add("  with images loaded, s", time.monotonic() - started, "")


def join(first: Machine, other: Machine, report: Report) -> None:
    with ThreadPoolExecutor() as threads:
        started = time.monotonic()
        command = threads.submit(other.join, first.navarch("token", "create").stdout)
        until(lambda: (other.place.run / "node.started").exists() and ready_nodes(first) == 4)
        report.add("token create to Ready, s", time.monotonic() - started, 3)
        command.result()


def idle(first: Machine, other: Machine, report: Report) -> None:
    spec = {"podSelector": {}, "ingress": [{"from": [{"podSelector": {}}]}]}
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "own"}, "spec": spec}
    first.apply(policy, *(pod(f"p{n}", container("exec sleep 3600"), nodeName="other") for n in range(PODS)))
    first.kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=100s")
    time.sleep(5)
    process = psutil.Process(other.process("node"))
    before = sum(process.cpu_times()[:4])
    time.sleep(IDLE_SECONDS)
    report.add(f"idle, {PODS} pods, % of a core", (sum(process.cpu_times()[:4]) - before) / IDLE_SECONDS * 100, 1)
    report.add(f"idle, {PODS} pods, MB resident", process.memory_info().rss / 1e6, 100)


def measure() -> None:
    report = Report("Nodes", ["what", "measured", "aim"])
    report.begin()
    with tempfile.TemporaryDirectory() as directory, closing(Site(Path(directory), build_archives())) as site:
        first, other = site.add("first"), site.add("other")
        up(first, report)
        join(first, other, report)
        idle(first, other, report)
