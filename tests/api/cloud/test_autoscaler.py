"""Node groups grow and shrink: the real API server, controllers and scheduler, with hollow nodes as machines."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

import pytest
from tests.support.aws import client_of
from tests.support.hollow import cluster, hears, is_running, manifest, seen, told, until
from tests.support.objects import deployment

from navarch.api.objects import has_taint, is_ready
from navarch.api.well_known import TO_BE_DELETED
from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.resources import DAEMON_SETS, DEPLOYMENTS, DISRUPTION_BUDGETS, NODES, PODS
from navarch.cloud.autoscaler import decision
from navarch.cloud.autoscaler.controller import Autoscaler
from navarch.cloud.autoscaler.groups import CANDIDATE
from navarch.cloud.provider import NodeGroup
from navarch.controlloop.loop import ControllerLoop
from navarch.machinery.types import Obj
from navarch.scheduler.what_if import WhatIf
from navarch.sim.hollow_nodes import HollowNodes, Shape

NS = "default"


def group(name: str, cpu: str, taints: Sequence[Obj] = (), **more: Any) -> NodeGroup:
    template = {
        "metadata": {"labels": {"group": name}},
        "spec": {"taints": list(taints)},
        "status": {"allocatable": {"cpu": cpu, "memory": "8Gi", "pods": "110"}},
    }
    return replace(NodeGroup(name=name, least=0, most=5, size=0, template=template), **more)


class Groups:
    """A cloud whose machines come when the test says so."""

    def __init__(self, server: ApiServer, groups: Sequence[NodeGroup]) -> None:
        self.server, self.groups = server, {each.name: each for each in groups}
        self.running: dict[str, HollowNodes] = {}
        self.sold_out: set[str] = set()
        self.sizes: list[tuple[str, int]] = []
        self.removed: list[str] = []

    async def list(self) -> Sequence[NodeGroup]:
        return [*self.groups.values()]

    async def resize(self, group: str, size: int) -> None:
        self.sizes.append((group, size))
        failure = "no capacity" if size and group in self.sold_out else ""
        self.groups[group] = replace(self.groups[group], size=size, failure=failure)

    async def remove(self, group: str, machine: str) -> None:
        old = self.groups[group]
        self.groups[group] = replace(old, size=old.size - 1, machines=[m for m in old.machines if m != machine])
        self.removed.append(machine)

    async def boot(self, name: str) -> None:
        while len((old := self.groups[name]).machines) < old.size:
            node = old.template or {}
            shape = Shape(capacity=node["status"]["allocatable"], labels={"group": name}, taints=node["spec"]["taints"])
            prefix = f"{name}-{len(self.running)}"
            self.running[prefix] = HollowNodes(self.server.system, self.server.world, 1, shape=shape, prefix=prefix)
            self.groups[name] = replace(old, machines=[*old.machines, f"{prefix}0"])
            closed = {"metadata": {"name": f"{prefix}0"}, "spec": {"providerID": f"{prefix}0"}}
            await self.running[prefix].start()
            await self.server.system.patch(NODES, f"{prefix}0", closed)


@asynccontextmanager
async def autoscaled(*groups: NodeGroup, boot: bool = False) -> AsyncGenerator[tuple[ApiServer, Groups]]:
    async with cluster(1) as (server, _):
        await server.system.patch(NODES, "hollow-0", {"spec": {"taints": [{"key": "plane", "effect": "NoSchedule"}]}})
        cloud, informers = Groups(server, groups), InformerFactory(server.system, server.world)
        scaler = Autoscaler(cloud, WhatIf(informers), server.world)
        loop = ControllerLoop(scaler, await client_of(server, scaler.name), informers, server.world)
        informers.start()
        try:
            for each in groups if boot else ():
                await cloud.boot(each.name)
            await loop.start()
            yield server, cloud
            assert not loop.metrics.errors
        finally:
            for each in (loop, informers, *cloud.running.values()):
                await each.stop()


@pytest.fixture(autouse=True)
def _brisk(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("FRESH_SECONDS", "BUSY_SECONDS", "EVICT_SECONDS"):
        monkeypatch.setattr(decision, name, 0.2)
    monkeypatch.setattr(decision, "SETTLE_SECONDS", 0)


async def test_pending_pods_bring_as_many_nodes_as_they_need_from_the_group_that_suits_them() -> None:
    gpu = group("gpu", "3", [{"key": "gpu", "effect": "NoSchedule"}])
    async with autoscaled(group("small", "4"), group("large", "64"), gpu) as (server, cloud):
        agent = deployment("agent", requests={"cpu": "1"})
        del agent["spec"]["replicas"]
        await server.system.create(DAEMON_SETS, {**agent, "kind": "DaemonSet"}, NS)
        for name in "abc":  # beside the agent, a small node has room for one
            await server.system.create(PODS, manifest(name, "2"), NS)
        await until("three nodes are asked for", lambda: cloud.groups["small"].size == 3)
        await server.system.create(PODS, manifest("huge", "100"), NS)
        await hears(
            server,
            "NotTriggerScaleUp",
            "pod didn't trigger scale-up: small: 1 Insufficient cpu; large: 1 Insufficient cpu; "
            "gpu: 1 node(s) had untolerated taint(s)",
        )
        assert {name: each.size for name, each in cloud.groups.items()} == {"small": 3, "large": 0, "gpu": 0}
        assert any("small 0->" in each for each in told(server, "TriggeredScaleUp"))
        await cloud.boot("small")
        await until("the pods run", lambda: all(is_running(server, name) for name in "abc"))


async def test_a_group_that_gets_no_machines_gives_way_to_another() -> None:
    async with autoscaled(group("small", "4"), group("large", "64")) as (server, cloud):
        cloud.sold_out.add("small")
        await server.system.create(PODS, manifest("a", "3"), NS)
        await hears(server, "ScaleUpFailed", "Group small gets no machines: no capacity")
        await hears(server, "TriggeredScaleUp", "pod triggered scale-up: [{large 0->1 (max: 5)}]")
        assert cloud.sizes == [("small", 1), ("small", 0), ("large", 1)]


async def test_idle_nodes_are_drained_as_budgets_and_annotations_allow() -> None:
    async with autoscaled(group("g", "16", size=4), boot=True) as (server, cloud):
        client, (held, budgeted, empty, plane) = server.system, cloud.groups["g"].machines
        await client.patch(NODES, plane, {"metadata": {"labels": {"node-role.kubernetes.io/control-plane": ""}}})
        await client.create(PODS, manifest("bare", "1", nodeName=held), NS)
        for name in (held, empty, plane):
            await client.patch(NODES, name, {"spec": {"unschedulable": True}})
        await client.create(DEPLOYMENTS, deployment("web", 2, requests={"cpu": "1"}), NS)
        budget = {"metadata": {"name": "web"}, "spec": {"minAvailable": 2, "selector": {"matchLabels": {"app": "web"}}}}
        await client.create(DISRUPTION_BUDGETS, budget, NS)

        async def web_runs_on() -> list[str]:
            pods = (await client.list(PODS, NS, label_selector="app=web")).items
            return [each["spec"]["nodeName"] for each in pods if is_ready(each)]

        async def runs_twice_on(name: str) -> bool:
            return await web_runs_on() == [name, name]

        async def is_candidate(name: str) -> bool:
            return has_taint(await client.get(NODES, name), CANDIDATE)

        await until("web runs", lambda: runs_twice_on(budgeted))
        await client.patch(NODES, held, {"spec": {"unschedulable": False}})
        await until("the empty node is found idle", lambda: is_candidate(empty))
        assert not cloud.removed
        cloud.groups["g"] = replace(cloud.groups["g"], idle_seconds=0)
        await client.create(PODS, manifest("huge", "100"), NS)  # has the groups listed anew
        await until("the empty node goes", lambda: cloud.removed == [empty])
        assert not has_taint(await client.get(NODES, budgeted), TO_BE_DELETED)

        await client.patch(DISRUPTION_BUDGETS, "web", {"spec": {"minAvailable": 1}}, NS)
        await until("the drained node goes", lambda: cloud.removed == [empty, budgeted])
        await until("web runs again", lambda: runs_twice_on(held))
        await hears(server, "ScaleDown", "deleting pod for node scale down")
        assert (list(cloud.groups["g"].machines), bool(seen(server, "bare"))) == ([held, plane], True)
