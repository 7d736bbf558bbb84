"""script/bench dashboard: the first view of many pods, what a viewer costs, and what the dashboard costs while nobody looks.

An API server, `navarch dashboard` and a headless Chromium run as processes. The pods are copies of one that a Deployment made
on a hollow node, a hundred to a node and fifty to a Service. While a viewer is measured, one pod changes every second.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path

import orjson
import psutil
import uvloop
import yaml
from tests.support.browser import chromium, viewing
from tests.support.objects import deployment
from tests.support.shop import service

from bench.load import cpu, server
from bench.report import Report, median, write_json
from navarch.cluster.adminapi import AdminApi
from navarch.machinery.clock import RealWorld
from navarch.store.interface import Write
from navarch.store.sqlite import SqliteStore

PODS = "/api/v1/namespaces/default/pods"
PER_NODE, PER_SERVICE = 100, 50
VIEWS = {"map": ("/", ".box .squares, .box .pod"), "list": ("/list/pods", ".rows tbody a")}
PAINTED = """selector => new Promise(done => {
  const look = () => document.querySelector(selector) ? setTimeout(() => done(performance.now())) : requestAnimationFrame(look)
  requestAnimationFrame(look)
})"""
SCRIPT = "performance.getEntriesByType('resource').filter(e => e.name.endsWith('.js')).reduce((n, e) => n + e.encodedBodySize, 0)"
SCROLLED = """async box => {
  let most = 0
  for (let step = 0; step <= 50; step++) {
    box.scrollTop = box.scrollHeight * step / 50
    await new Promise(requestAnimationFrame)
    most = Math.max(most, box.querySelectorAll('tbody tr').length)
  }
  return most
}"""


def admin(directory: Path) -> AdminApi:
    return AdminApi(yaml.safe_load((directory / "admin.kubeconfig").read_text()))


def prepare(directory: Path, count: int) -> None:
    nodes = -(-count // PER_NODE)
    with server(directory, "--controllers", "--scheduler", "--nodes", str(nodes)):
        api = admin(directory)
        api.request("POST", "/apis/apps/v1/namespaces/default/deployments", deployment())
        while not (running := api.get(f"{PODS}?fieldSelector=status.phase=Running")["items"]):
            time.sleep(0.05)
        for number in range(-(-count // PER_SERVICE)):
            api.request("POST", "/api/v1/namespaces/default/services", service(f"app-{number}"))
    uvloop.run(copy(directory, running[0], count - 1, nodes))


async def copy(directory: Path, pod: dict, count: int, nodes: int) -> None:
    world = RealWorld()
    store = await SqliteStore.open(directory / "store.db", world)
    for first in range(0, count, 100):
        writes: list[Write] = []
        for number in range(first, min(first + 100, count)):
            name, labels = f"pod-{number}", {**pod["metadata"]["labels"], "app": f"app-{number // PER_SERVICE}"}
            own = {"resourceVersion": "", "name": name, "uid": world.uid(), "labels": labels}
            spec = {**pod["spec"], "nodeName": f"hollow-{number % nodes}"}
            made = {"apiVersion": "v1", "kind": "Pod", **pod, "metadata": own | pod["metadata"] | own, "spec": spec}
            writes.append(Write(f"/registry/core/pods/default/{name}", orjson.dumps(made)))
        await store.commit(writes)
    await store.close()


@contextmanager
def dashboard(count: int) -> Generator[tuple[str, AdminApi, psutil.Process, psutil.Process]]:
    """Yields the address, a client, and the processes of API server and gateway."""
    with tempfile.TemporaryDirectory() as name:
        prepare(directory := Path(name), count)
        words = [sys.executable, "-m", "navarch.cli.main", "dashboard", "--no-open", "--port", "0"]
        environment = {**os.environ, "KUBECONFIG": str(directory / "admin.kubeconfig")}
        with (
            server(directory) as (process, *_),
            subprocess.Popen(words, env=environment, stdout=subprocess.PIPE, text=True) as gateway,
        ):
            try:
                url = next(line for line in gateway.stdout or () if "#token=" in line).strip()
                yield url, admin(directory), process, psutil.Process(gateway.pid)
            finally:
                gateway.terminate()


def first_views(report: Report, count: int, runs: int) -> None:
    with dashboard(count) as (url, *_), chromium() as browser:
        for view, (route, selector) in VIEWS.items():
            times: list[float] = []
            for run in range(runs):
                with viewing(browser, url.partition("#")[0] + "icon.svg") as page:
                    page.wait_for_timeout(1000)  # the browser's new window has started by then
                    page.goto(f"{url}&route={route}")
                    times.append(page.evaluate(PAINTED, selector))
                    if view == "list" and not run:
                        report.add("script, compressed", f"{page.evaluate(SCRIPT) / 1000:.1f} KB", "60 KB")
                        report.add("rows in the page", page.locator(".rows").evaluate(SCROLLED), 200)
            report.add(f"{view}, {count:,} pods, first", f"{times[0]:.0f} ms", "1,000 ms")
            report.add(f"{view}, {count:,} pods, median", f"{median(times):.0f} ms", "1,000 ms")


def shares(groups: list[list[psutil.Process]], seconds: int, each: Callable[[int], object]) -> list[float]:
    """Returns the per cent of a core that each group of processes takes, while `each` is called once a second."""
    before, began = [sum(map(cpu, group)) for group in groups], time.monotonic()
    for second in range(seconds):
        each(second)
        time.sleep(1)
    taken = time.monotonic() - began
    return [100 * (sum(map(cpu, group)) - used) / taken for group, used in zip(groups, before, strict=True)]


def costs(report: Report, count: int, seconds: int) -> None:
    with dashboard(count) as (url, api, process, gateway), chromium() as browser:

        def change(second: int) -> None:
            api.request(
                "PATCH", f"{PODS}/pod-{second % (count - 1)}", {"metadata": {"labels": {"at": str(time.time())}}}
            )

        change(0)
        (alone,) = shares([[process]], seconds, change)
        memory = process.memory_info().rss
        with viewing(browser, url) as page:
            page.evaluate(PAINTED, VIEWS["map"][1])
            page.wait_for_timeout(3000)
            chromiums = [each for each in psutil.Process().children(recursive=True) if "chromium" in each.name()]
            served, passed, drawn = shares([[process], [gateway], chromiums], seconds, change)
        report.add(f"a viewer of {count:,}: server", f"{served - alone:.2f} %", "1 %")
        report.add("  the gateway", f"{passed:.2f} %", "")
        report.add("  the viewer's browser", f"{drawn:.2f} %", "")
        (after,) = shares([[process]], seconds, change)
        report.add("nobody looks: server", f"{after - alone:.2f} %", "0 %")
        report.add("  its memory since before", f"{(process.memory_info().rss - memory) / 1e6:.1f} MB", "15 MB")
        report.add("  the gateway's memory", f"{gateway.memory_info().rss / 1e6:.1f} MB", "")


def main() -> None:
    parser = argparse.ArgumentParser(prog="script/bench dashboard", description=__doc__)
    parser.add_argument("--pods", type=int, default=5000, help="for the first view")
    parser.add_argument("--viewed", type=int, default=500, help="pods for the cost of a viewer")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=30)
    parser.add_argument("--json", type=Path)
    options = parser.parse_args()
    report = Report("The dashboard (each view with an empty browser cache)", ["what", "measured", "at most"])
    report.begin()
    first_views(report, options.pods, options.runs)
    costs(report, options.viewed, options.seconds)
    write_json(options.json, [report])


if __name__ == "__main__":
    main()
