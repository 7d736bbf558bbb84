"""Cluster DNS as one process: how many cached names it answers in a second, and how soon at half the promised rate."""

from __future__ import annotations

import itertools
import json
import os
import select
import socket
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from bench.report import Report, median, percentile
from tests.support.harness import wait_for
from tests.support.ports import free_port
from tests.support.processes import Processes

from navarch.dns import wire

SERVICES = 200
SECONDS = 5
WINDOW = 64
"""Questions under way at once, at full rate."""
RATE = 10_000


def measure() -> None:
    report = Report(f"DNS, one process, A and AAAA of {SERVICES} Services", ["what", "measured", "target"])
    report.begin()
    names = [f"s{number}.default.svc.cluster.local" for number in range(SERVICES)]
    questions = itertools.cycle(wire.pack_question(0, name, kind) for name in names for kind in (wire.A, wire.AAAA))
    with tempfile.TemporaryDirectory() as directory, socket.socket(type=socket.SOCK_DGRAM) as client:
        processes, port = Processes(Path(directory)), free_port()
        try:
            pid = _start(processes, port)
            client.settimeout(5)
            client.connect(("127.0.0.1", port))
            wait_for("an address", lambda: client.send(next(questions)) and wire.parse_answer(client.recv(512)).answers)
            before = _cpu_seconds(pid)
            answered = _flat_out(client, questions)
            report.add("queries/s", answered // SECONDS, 2 * RATE)
            report.add("queries per second of CPU", int(answered / (_cpu_seconds(pid) - before)), "")
            delays = _paced(client, questions)
            report.add(f"median at {RATE:,}/s, µs", median(delays) * 1e6, "")
            report.add(f"p99 at {RATE:,}/s, µs", percentile(delays, 0.99) * 1e6, 2000)
            report.add("unanswered", RATE * SECONDS - len(delays), 0)
        finally:
            processes.stop()


def _start(processes: Processes, port: int) -> int:
    processes.api_server()
    service = {"apiVersion": "v1", "kind": "Service", "spec": {"ports": [{"port": 80}]}}
    manifest = "\n".join(json.dumps(service | {"metadata": {"name": f"s{number}"}}) for number in range(SERVICES))
    processes.kubectl("create", "--validate=false", "-f", "-", input=manifest)
    options = "--node-ip", "127.0.0.1", "--port", str(port), "--clients", "127.0.0.0/8", "--metrics-port", "0"
    return processes.start("dns", "--kubeconfig", str(processes.kubeconfig), *options).pid


def _cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def _flat_out(client: socket.socket, questions: Iterator[bytes]) -> int:
    """Returns how many questions were answered without an error."""
    answered, until = 0, time.monotonic() + SECONDS
    for _ in range(WINDOW):
        client.send(next(questions))
    while time.monotonic() < until:
        answered += client.recv(512)[3] & 15 == wire.NOERROR
        client.send(next(questions))
    for _ in range(WINDOW):
        client.recv(512)
    return answered


def _paced(client: socket.socket, questions: Iterator[bytes]) -> list[float]:
    """Returns the delays of answers, each from when its question was due: a slow server does not slow the questions."""
    delays: list[float] = []
    began, total = time.monotonic(), RATE * SECONDS

    def receive_until(due: float) -> None:
        while select.select([client], [], [], max(0, due - time.monotonic()))[0]:
            asked = began + int.from_bytes(client.recv(512)[:2]) / RATE
            delays.append(time.monotonic() - asked)

    for number in range(total):
        receive_until(began + number / RATE)
        client.send(number.to_bytes(2) + next(questions)[2:])
    receive_until(time.monotonic() + 1)
    return delays
