"""What history costs a write: a server with it and one without take the same requests at the same time."""

from __future__ import annotations

import asyncio
from pathlib import Path

import orjson
import uvloop

from bench.api import Server, own_server, pod
from bench.http import Connection, Target
from bench.report import Report

ROOT = "/api/v1/namespaces/default"
COUNT, CLIENTS = 2000, 32
MEGABYTES = 8
"""So small that the last round also has to forget."""


async def _cost(kubeconfig: Path, turn: int) -> float:
    """Returns the server's microseconds of CPU for each write: creates in the first turn, patches in the others."""
    target, numbers = Target(kubeconfig), iter(range(COUNT))
    server, patch = Server(target.port, []), orjson.dumps({"metadata": {"labels": {"turn": str(turn)}}})
    connections = [await Connection.open(target) for _ in range(CLIENTS)]
    await connections[0].ask(target, "POST", f"{ROOT}/serviceaccounts", b'{"metadata": {"name": "default"}}')

    async def work(connection: Connection) -> None:
        for number in numbers:
            if turn:
                asked = connection.ask(target, "PATCH", f"{ROOT}/pods/p{number}", patch, "application/merge-patch+json")
            else:
                asked = connection.ask(target, "POST", f"{ROOT}/pods", pod(f"p{number}"))
            status, body = await asked
            if status >= 300:
                raise RuntimeError(f"HTTP {status}: {body[:300]!r}")
        connection.close()

    before = server.cpu()
    await asyncio.gather(*map(work, connections))
    await asyncio.sleep(2)  # the last batch
    return (server.cpu() - before) / COUNT * 1e6


async def _compare(without: Path, keeping: Path) -> None:
    report = Report("History: CPU for each write of a pod", ["request", "without, us", "with, us", "more, %"])
    report.begin()
    for turn, what in enumerate(("create", "patch", "patch, with a full log")):
        plain, logged = await asyncio.gather(_cost(without, turn), _cost(keeping, turn))
        report.add(what, plain, logged, (logged / plain - 1) * 100)


def measure() -> None:
    with own_server("--history-age", "0") as without, own_server("--history-size", str(MEGABYTES)) as keeping:
        uvloop.run(_compare(without, keeping))
