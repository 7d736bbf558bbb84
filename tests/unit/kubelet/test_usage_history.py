"""A node keeps the last hour of what its pods use, and no more; on virtual time."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from navarch.kubelet import usage_history
from navarch.kubelet.cgroup_tree import CgroupTree
from navarch.kubelet.cgroup_usage import CgroupReader
from navarch.kubelet.stats import Stats
from navarch.kubelet.usage_history import UsageHistory
from navarch.machinery.selectors import parse_label_selector
from navarch.machinery.types import Obj
from navarch.sim import virtual_time


class Node:
    """A node whose cgroups are files in a folder."""

    def __init__(self, root: Path) -> None:
        (root / "cgroup.controllers").touch()
        self.root, self.tree, self.world = root, CgroupTree(), virtual_time.VirtualWorld(1)
        self.pods: dict[str, Obj] = {}
        self.history = UsageHistory(
            "n", lambda: list(self.pods.values()), Stats(self.tree, CgroupReader(root)), self.world
        )

    def uses(self, name: str, seconds: float, memory: int = 1000, namespace: str = "shop") -> None:
        metadata = {"name": name, "namespace": namespace, "uid": name, "labels": {"app": name.partition("-")[0]}}
        pod = self.pods[name] = {"metadata": metadata, "spec": {"containers": [{"name": "c"}]}}
        folder = self.root / self.tree.of_pod(pod).lstrip("/")
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "cpu.stat").write_text(f"usage_usec {int(seconds * 1e6)}\n")
        (folder / "memory.current").write_text(f"{memory}\n")
        (folder / "memory.stat").write_text("inactive_file 0\n")

    async def told(self, selector: str = "", name: str = "") -> dict[str, Obj]:
        return {each["name"]: each for each in await self.history.of_pods("shop", name, parse_label_selector(selector))}


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Node:
    async def at_once(function: Callable[[], Any]) -> Any:
        return function()

    monkeypatch.setattr(asyncio, "to_thread", at_once)  # virtual time waits for no thread
    return Node(tmp_path)


def test_the_hour_is_there_although_nobody_asked_and_outlasts_its_pod(node: Node) -> None:
    async def scene() -> None:
        asyncio.ensure_future(node.history.run())  # noqa: RUF006
        await asyncio.sleep(30)
        for minute in range(90):
            node.uses("web-1", 15 * minute, memory=minute)
            await asyncio.sleep(60)
        del node.pods["web-1"]
        node.world.set_forward = 1e6
        web = (await node.told())["web-1"]
        assert not web["running"] and web["points"][-1][0] == node.world.now() - 30
        assert [point[1:] for point in web["points"]] == [(None, 30), *((0.25, minute) for minute in range(31, 90))]
        assert len((await node.history.of_node())[0]["points"]) == 61
        await asyncio.sleep(3600)
        assert await node.told() == {}

    virtual_time.run(scene())


def test_a_question_gets_its_own_pods_and_a_fresh_reading_but_not_one_for_each_of_a_flood(node: Node) -> None:
    async def scene() -> None:
        for name, namespace in (("web-1", "shop"), ("db-1", "shop"), ("web-2", "other")):
            node.uses(name, 0, namespace=namespace)
        assert list(await node.told("app=web")) == list(await node.told(name="web-1")) == ["web-1"]
        await asyncio.sleep(2)
        node.uses("web-1", 1)
        for _ in range(9):
            await node.told()
            await asyncio.sleep(1)
        node.uses("web-1", 0)  # its cgroup was made anew
        await asyncio.sleep(1)
        assert [cores for _, cores, _ in (await node.told())["web-1"]["points"]] == [None, 0.5, None]

    virtual_time.run(scene())


def test_pods_that_ended_make_room(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(usage_history, "MOST_PODS", 3)

    async def scene() -> None:
        node.uses("db-1", 0)
        for number in range(5):
            node.uses(f"job-{number}", 0)
            await node.told()
            del node.pods[f"job-{number}"]
        assert sorted(await node.told()) == ["db-1", "job-3", "job-4"]

    virtual_time.run(scene())


def test_the_pods_of_an_earlier_namespace_of_that_name_are_not_told(node: Node) -> None:
    async def scene() -> None:
        for name, created in (("old", "1970-01-01T00:00:09Z"), ("new", "1970-01-01T00:00:10Z")):
            node.uses(name, 0)
            node.pods[name]["metadata"]["creationTimestamp"] = created
        assert sorted(await node.told()) == ["new", "old"]
        node.pods.clear()
        told = await node.history.of_pods("shop", "", parse_label_selector(""), since=10)
        assert [each["name"] for each in told] == ["new"]

    virtual_time.run(scene())
