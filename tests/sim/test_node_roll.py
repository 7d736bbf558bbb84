"""An upgrade goes through hollow nodes, is interrupted at each, and never breaks a disruption budget."""

from __future__ import annotations

import asyncio
import io
import itertools
from collections.abc import Generator
from contextlib import AsyncExitStack, suppress
from email.message import Message
from types import SimpleNamespace
from typing import Any
from urllib.error import HTTPError
from urllib.parse import parse_qsl

import pytest
from tests.support.objects import deployment

from navarch.client.interface import Client
from navarch.client.resources import NODES, PODS
from navarch.cluster import drain
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.cluster.upgrade import plan
from navarch.cluster.upgrade.nodes import Draining, drained, is_held
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.sim.virtual_time import VirtualLoop, VirtualWorld
from navarch.testing.inprocess import api_server, control_plane
from navarch.testing.options import Options

REPLICAS, NEEDED = 20, 18


class SimulatedApi(AdminApi):
    """The simulation runs while a command asks it something, or sleeps. Some evictions lose their connection."""

    def __init__(self, runner: asyncio.Runner, client: Client) -> None:
        self.runner, self.client = runner, client
        self._evictions = itertools.count()

    def request(self, method: str, path: str, body: Obj | None = None, timeout: float = 30) -> Any:
        path, _, query = path.partition("?")
        if path.endswith("/eviction") and next(self._evictions) % 7 == 0:
            raise ConnectionResetError
        try:
            if method == "PATCH":
                return self.runner.run(self.client.patch(NODES, path.rpartition("/")[2], body))
            return self.runner.run(self.client.raw(method, path, dict(parse_qsl(query)), body))
        except StatusError as error:
            raise HTTPError(path, error.code, error.message, Message(), io.BytesIO()) from None

    def sleep(self, seconds: float) -> None:
        self.runner.run(asyncio.sleep(seconds))


@pytest.fixture
def api(monkeypatch: pytest.MonkeyPatch) -> Generator[SimulatedApi]:
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        stack = AsyncExitStack()
        server = runner.run(stack.enter_async_context(api_server(world=VirtualWorld(1))))
        runner.run(stack.enter_async_context(control_plane(server, Options(controllers=True, scheduler=True, nodes=6))))
        made = SimulatedApi(runner, server.system)
        monkeypatch.setattr(drain, "time", SimpleNamespace(sleep=made.sleep, monotonic=runner.get_loop().time))
        yield made
        runner.run(stack.aclose())


async def count_ready(client: Client, counts: list[int]) -> None:
    ready: dict[str, bool] = {}
    async for batch in client.watch(PODS, "default"):
        for change, pod in (event for event in batch if event[0] != "BOOKMARK"):
            true = {each["type"] for each in pod["status"].get("conditions", ()) if each["status"] == "True"}
            stays = change != "DELETED" and "deletionTimestamp" not in pod["metadata"]
            ready[pod["metadata"]["uid"]] = stays and "Ready" in true
            counts.append(sum(ready.values()))


def test_nodes_are_emptied_one_at_a_time_within_the_budget(api: SimulatedApi) -> None:
    def nodes() -> dict[str, Obj]:
        return {node["metadata"]["name"]: node for node in api.get("/api/v1/nodes")["items"]}

    def cordoned() -> set[str]:
        return {name for name, node in nodes().items() if node["spec"].get("unschedulable")}

    def left() -> list[plan.Step]:
        parts = [plan.Part(name, "", name in old, is_held=is_held(node)) for name, node in nodes().items()]
        return plan.steps(plan.Observed(nodes=parts), "1.36")

    counts: list[int] = []
    counting = api.runner.get_loop().create_task(count_ready(api.client, counts))
    budget = {"metadata": {"name": "web"}, "spec": {"minAvailable": NEEDED, "selector": {}}}
    api.request("POST", "/apis/policy/v1/namespaces/default/poddisruptionbudgets", budget)
    api.request("PATCH", "/api/v1/nodes/hollow-3", {"spec": {"unschedulable": True}})
    web = deployment(replicas=REPLICAS, hollow={"start-seconds": "3"})
    api.request("POST", "/apis/apps/v1/namespaces/default/deployments", web)
    api.sleep(20)
    old, interrupted = set(nodes()), set[str]()
    for _ in range(2 * len(old)):
        name = left()[0].name
        with suppress(InterruptedError), drained(api, name, Draining(), Progress()):
            assert cordoned() == {name, "hollow-3"}
            assert not api.get(f"/api/v1/pods?fieldSelector=spec.nodeName={name}")["items"]
            if name not in interrupted:
                interrupted.add(name)
                raise InterruptedError
            old.remove(name)
    api.sleep(20)
    assert counting.cancel()
    assert (left(), cordoned()) == ([], {"hollow-3"})
    assert (min(counts[counts.index(REPLICAS) :]), counts[-1]) == (NEEDED, REPLICAS)


def test_a_pod_that_nobody_would_replace_leaves_its_node_untouched(api: SimulatedApi) -> None:
    spec = {"nodeName": "hollow-1", "containers": [{"name": "c", "image": "c"}]}
    api.request("POST", "/api/v1/namespaces/default/pods", {"metadata": {"name": "bare"}, "spec": spec})
    api.sleep(5)
    with (
        pytest.raises(ClusterError, match=r"default/bare.*--no-drain"),
        drained(api, "hollow-1", Draining(), Progress()),
    ):
        pass
    assert not is_held(api.get("/api/v1/nodes/hollow-1"))
