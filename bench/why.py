"""script/bench why: how long an explanation takes, at the endpoint and as a whole command."""

from __future__ import annotations

import argparse
import os
import resource
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from bench.report import Report, median, percentile, write_json
from navarch.machinery.types import Obj
from navarch.testing import Cluster
from navarch.why.explanation import Question

PODS_OF_A_NODE = 100
REPLICAS = 10


def deployment(name: str, **more: object) -> Obj:
    spec = {"containers": [{"name": "app", "image": "app:1"}], **more}
    template = {"metadata": {"labels": {"app": name}}, "spec": spec}
    whole = {"replicas": REPLICAS, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": whole}


def timed(work: Callable[[], object], runs: int) -> list[float]:
    """Returns the first run's, the median and the 95th percentile of the later runs' ms, and the CPU ms of a command."""
    took: list[float] = []
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    for _ in range(runs + 1):
        start = time.perf_counter()
        work()
        took.append((time.perf_counter() - start) * 1e3)
    cpu = (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before) * 1e3 / len(took)
    return [took[0], median(took[1:]), percentile(took[1:], 0.95), cpu]


def main() -> None:
    parser = argparse.ArgumentParser(prog="script/bench why", description=__doc__)
    parser.add_argument("--pods", type=int, default=500, help="in the namespace, besides those that are asked about")
    parser.add_argument("--runs", type=int, default=20)
    parser.add_argument("--json", type=Path)
    options = parser.parse_args()
    report = Report(f"navarch why, among {options.pods} pods", ["what", "first ms", "median ms", "p95 ms", "CPU ms"])
    with Cluster(nodes=options.pods // PODS_OF_A_NODE + 1, subprocess=True) as cluster:
        client = cluster.client
        client.apply([deployment(f"fine-{number}") for number in range(options.pods // REPLICAS)])
        client.apply(deployment("big", nodeSelector={"disk": "none"}))
        client.wait(
            lambda: len(client.list("pods", fields="status.phase=Running")) >= options.pods // REPLICAS * REPLICAS, 300
        )
        report.begin()
        for name, what in (("fine-0", "well"), ("big", "broken")):
            path = Question("apps/v1", "Deployment", "default", name).path
            report.add(f"endpoint, {what}", *timed(partial(client.raw, "GET", path), options.runs)[:3], "")
        env = {**os.environ, "KUBECONFIG": str(cluster.kubeconfig)}
        navarch = str(Path(sys.executable).with_name("navarch"))
        commands = {
            "navarch why deploy/big": [navarch, "why", "deploy/big"],
            "navarch why": [navarch, "why"],
            "navarch --version": [navarch, "--version"],
        }
        for name, words in commands.items():
            run = partial(subprocess.run, words, env=env, check=True, stdout=subprocess.DEVNULL)
            report.add(name, *timed(run, options.runs))
    write_json(options.json, [report])


if __name__ == "__main__":
    main()
