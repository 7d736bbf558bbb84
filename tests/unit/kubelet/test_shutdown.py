"""What happens to pods when their machine goes down."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import pytest

from navarch.kubelet.cgroup_tree import CgroupTree
from navarch.kubelet.context import KubeletConfig
from navarch.kubelet.eviction import CRITICAL
from navarch.kubelet.node_shutdown import NodeShutdown
from navarch.kubelet.shutdown_periods import Step, grace, groups, steps
from navarch.machinery.clock import RealWorld


def pod(priority: int | None, seconds: int | None = 30) -> dict[str, Any]:
    spec = {"priority": priority, "terminationGracePeriodSeconds": seconds}
    return {"spec": {name: value for name, value in spec.items() if value is not None}}


def test_critical_pods_have_the_last_part_of_the_time() -> None:
    assert steps(0, 0) == []
    parts = steps(30, 10)
    assert parts == [Step(0, 20), Step(CRITICAL, 10)]
    ordinary, system, node = pod(None), pod(CRITICAL), pod(CRITICAL + 1000)
    assert groups(parts, [node, ordinary, system]) == [(parts[0], [ordinary]), (parts[1], [node, system])]


def test_priorities_may_have_times_of_their_own() -> None:
    parts = [Step(10, 5), Step(1000, 60), Step(5000, 7)]
    low, between, high = pod(-5), pod(4999), pod(9999)
    assert groups(parts, [low, between]) == [(parts[0], [low]), (parts[1], [between])]
    assert groups(parts, [high]) == [(parts[2], [high])]


def test_no_pod_has_more_time_than_it_asks_for() -> None:
    assert [grace(Step(0, 20), pod(0, seconds)) for seconds in (5, 60, None)] == [5, 20, 20]


BUSCTL = """#!/bin/sh
case "$*" in
*get-property*) echo '{"type":"t","data":60000000}' ;;
*monitor*)
    echo '{"type":"signal","member":"NameAcquired","payload":{"type":"s","data":[":1.9"]}}'
    echo '{"type":"signal","member":"PrepareForShutdown","payload":{"type":"b","data":[true]}}'
    exec sleep 60 ;;
esac
"""
INHIBIT = """#!/bin/sh
touch "$0.held"
while [ "$1" != sh ]; do shift; done
"$@"
rm "$0.held"
"""


class Worker:
    """A pod that ends when it is told to."""

    def __init__(self, uid: str, priority: int, ended: list[tuple[str, int | None]], held: Path) -> None:
        self.uid, self.pod, self._ended, self._held = uid, pod(priority) | {"metadata": {"uid": uid}}, ended, held

    def fail(self, reason: str, message: str, *, grace: int | None = None, disruption: str = "") -> None:
        assert reason == "Terminated" and self._held.exists()
        self._ended.append((self.uid, grace))

    async def over(self) -> None: ...


async def test_a_shutdown_waits_until_pods_have_ended(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With programs that answer as systemd's do."""
    for name, text in (("busctl", BUSCTL), ("systemd-inhibit", INHIBIT)):
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    held, ended = tmp_path / "systemd-inhibit.held", list[tuple[str, int | None]]()
    workers: Any = [Worker("critical", CRITICAL, ended, held), Worker("ordinary", 0, ended, held)]
    settings: dict[str, Any] = {"root": tmp_path, "log_root": tmp_path, "cgroups": CgroupTree(), "cluster_dns": ""}
    config = KubeletConfig(node_name="n", node_ips=(), shutdown=steps(30, 10), **settings)
    shutdown = NodeShutdown(config, RealWorld(), lambda *event: None, lambda: workers, lambda: None)
    running = asyncio.ensure_future(shutdown.run())
    async with asyncio.timeout(30):
        while len(ended) < 2 or held.exists():
            await asyncio.sleep(0.01)
    assert shutdown.is_under_way and ended == [("ordinary", 20), ("critical", 10)]
    running.cancel()
    await asyncio.wait({running})
