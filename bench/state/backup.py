"""What a backup costs the clients of a server, and a restore against a plain start. MEGABYTES sets the size."""

from __future__ import annotations

import asyncio
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Generator
from contextlib import contextmanager
from pathlib import Path

import orjson

from bench.http import Connection, Target
from bench.report import Report, percentile

MEGABYTES = int(os.environ.get("MEGABYTES", "1000"))
NAVARCH = sys.executable, "-m", "navarch.cli.main"
ROOT = "/api/v1/namespaces/default/configmaps"
OBJECT_BYTES, CLIENTS, QUIET_SECONDS = 10_000, 16, 5


@contextmanager
def _server(folder: Path) -> Generator[Target]:
    (kubeconfig := folder / "admin.kubeconfig").unlink(missing_ok=True)
    command = [*NAVARCH, "apiserver", "--secure-port", "0", "--data-dir", str(folder)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        try:
            while not kubeconfig.exists():
                if process.poll() is not None:
                    raise SystemExit("the API server did not start")
                time.sleep(0.01)
            yield Target(kubeconfig)
        finally:
            process.terminate()


def _config_map(number: int) -> bytes:
    """Random digits are slow to compress, and shrink to a half only."""
    return orjson.dumps({"metadata": {"name": f"c{number}"}, "data": {"a": os.urandom(OBJECT_BYTES // 2).hex()}})


async def _milliseconds(request: Awaitable[tuple[int, bytes]]) -> float:
    began = time.perf_counter()
    status, body = await request
    if status >= 300:
        raise RuntimeError(f"HTTP {status}: {body[:300]!r}")
    return (time.perf_counter() - began) * 1000


async def _fill(target: Target) -> None:
    numbers = iter(range(MEGABYTES * 10**6 // OBJECT_BYTES))

    async def work() -> None:
        connection = await Connection.open(target)
        for number in numbers:
            await _milliseconds(connection.ask(target, "POST", ROOT, _config_map(number)))
        connection.close()

    await asyncio.gather(*(work() for _ in range(CLIENTS)))


async def _p99_during(target: Target, command: list[str]) -> tuple[float, float]:
    """Returns that of reads, and that of writes."""
    connection, reads, writes = await Connection.open(target), list[float](), list[float]()
    with subprocess.Popen(command) as process:
        while process.poll() is None:
            reads.append(await _milliseconds(connection.ask(target, "GET", f"{ROOT}/c0")))
            writes.append(await _milliseconds(connection.ask(target, "PUT", f"{ROOT}/c0", _config_map(0))))
            await asyncio.sleep(0.005)
    connection.close()
    if process.returncode:
        raise SystemExit("the backup failed")
    return percentile(reads, 0.99), percentile(writes, 0.99)


def _cpu() -> float:
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def measure() -> None:
    report = Report(f"Backup of {MEGABYTES} MB", ["", "s", "s of CPU", "p99 of GET, ms", "p99 of PUT, ms", "load"])
    report.begin()
    with tempfile.TemporaryDirectory(prefix="navarch-bench-") as root:
        original, copy = Path(root, "original"), Path(root, "copy")
        where = f"{root}/backups", "--key-file", f"{root}/key", "--data-dir"
        create, quiet = [*NAVARCH, "backup", "create", *where, str(original)], ["sleep", str(QUIET_SECONDS)]
        with _server(original) as target:
            asyncio.run(_fill(target))
            for what, command in (("before", quiet), ("first backup", create), ("second", create), ("after", quiet)):
                began, cpu = time.perf_counter(), _cpu()
                waits = asyncio.run(_p99_during(target, command))
                report.add(what, time.perf_counter() - began, _cpu() - cpu, *waits, os.getloadavg()[0])
        for what, folder in (("plain start", original), ("restore and start", copy)):
            began, cpu = time.perf_counter(), _cpu()
            if folder == copy:
                subprocess.run([*NAVARCH, "backup", "restore", *where, copy, "--old-cluster-is-gone"], check=True)
            with _server(folder):
                seconds = time.perf_counter() - began
            report.add(what, seconds, _cpu() - cpu, "", "", os.getloadavg()[0])
