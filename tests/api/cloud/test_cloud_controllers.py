"""The cloud controllers, with a cloud that lives in memory."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest
from tests.support.cloud import balanced, cloud, node, stored
from tests.support.hollow import hears

from navarch.api.objects import condition_of, has_taint
from navarch.api.well_known import LOAD_BALANCER_CLEANUP, ZONE
from navarch.apiserver.server import ApiServer
from navarch.client.resources import NODES, SERVICES
from navarch.cloud.balanced import EXCLUDED, ingress_of
from navarch.cloud.nodes import PROVIDED_IPS, SHUTDOWN, UNINITIALIZED
from navarch.cloud.provider import Instance, LoadBalancer, Route
from navarch.machinery.types import GroupResource, Obj, key_of
from navarch.testing.inprocess import api_server, until


class Balancers:
    def __init__(self) -> None:
        self.targets: dict[str, list[str]] = {}
        self.calls, self.throttled = 0, False

    async def ensure(self, service: Obj, nodes: Sequence[Obj]) -> LoadBalancer:
        assert LOAD_BALANCER_CLEANUP in service["metadata"]["finalizers"]
        self.calls += 1
        self.targets[key_of(service).name] = [key_of(each).name for each in nodes]
        return LoadBalancer([{"hostname": "lb.example"}])

    async def delete(self, service: Obj) -> None:
        if self.throttled:
            raise OSError("throttled")
        self.targets.pop(key_of(service).name, None)


class Machines:
    def __init__(self) -> None:
        self.by_name: dict[str, Instance] = {}

    async def get(self, node: Obj) -> Instance | None:
        return self.by_name.get(key_of(node).name)


class RouteTable:
    def __init__(self) -> None:
        self.entries: set[Route] = set()
        self.refused = ""

    async def list(self) -> Sequence[Route]:
        return [*self.entries]

    async def create(self, destination: str, node: Obj) -> None:
        if destination == self.refused:
            raise OSError("over quota")
        self.entries.add(Route(destination, key_of(node).name))

    async def delete(self, route: Route) -> None:
        self.entries.discard(route)


class Cloud:
    name = "memory"

    def __init__(self) -> None:
        self.load_balancers, self.instances, self.routes = Balancers(), Machines(), RouteTable()
        self.volumes = None


def seen(server: ApiServer, name: str) -> Obj:
    return server.core.lookup(GroupResource("", "nodes"), "", name) or {}


async def test_a_load_balancer_follows_the_nodes_and_goes_before_its_service() -> None:
    provider = Cloud()
    balancers = provider.load_balancers
    async with api_server() as server:
        client = server.system
        for name in "ab":
            await client.create(NODES, node(name))
        async with cloud(server, lambda _: provider):
            await client.create(SERVICES, balanced("web"), "default")
            await hears(server, "EnsuredLoadBalancer", "Ensured load balancer")
            assert ingress_of(stored(server, "web")) == [{"hostname": "lb.example"}]
            await client.patch(SERVICES, "web", {"metadata": {"labels": {"matters": "no"}}}, "default")
            await client.patch(NODES, "a", {"metadata": {"labels": {EXCLUDED: ""}}})
            await hears(server, "UpdatedLoadBalancer", "Updated load balancer with new hosts")
            assert (balancers.targets, balancers.calls) == ({"web": ["b"]}, 2)
            balancers.throttled = True
            await client.delete(SERVICES, "web", "default")
            await hears(server, "SyncLoadBalancerFailed", "Error syncing load balancer: throttled")
        assert stored(server, "web")
        balancers.throttled = False
        async with cloud(server, lambda _: provider):
            await until("both are gone", lambda: not stored(server, "web") and not balancers.targets)


@pytest.mark.parametrize("forced", [False, True])
async def test_no_load_balancer_outlives_a_change_of_type_or_a_forced_deletion(forced: bool) -> None:
    provider = Cloud()
    async with api_server() as server, cloud(server, lambda _: provider):
        await server.system.create(SERVICES, balanced("web"), "default")
        await hears(server, "EnsuredLoadBalancer", "Ensured load balancer")
        provider.load_balancers.throttled = True
        if forced:
            await server.system.delete(SERVICES, "web", "default")
        change = {"metadata": {"finalizers": None}} if forced else {"spec": {"type": "NodePort"}}
        await server.system.patch(SERVICES, "web", change, "default")
        provider.load_balancers.throttled = False
        await until("it is gone", lambda: not provider.load_balancers.targets)
        await until("so is the finalizer", lambda: LOAD_BALANCER_CLEANUP not in str(stored(server, "web")))


async def test_a_node_is_initialized_tainted_and_deleted_with_its_machine() -> None:
    provider = Cloud()
    machines, addresses = provider.instances.by_name, node("", "192.0.2.1", "192.0.2.2")["status"]["addresses"]
    labels = {"rack": "7", "node-role.kubernetes.io/control-plane": ""}
    machines["a"] = Instance(provider_id="memory://1", zone="z", addresses=addresses, labels=labels)
    async with api_server() as server, cloud(server, lambda _: provider):

        async def ready(status: str) -> None:
            change = {"status": {"conditions": [{"type": "Ready", "status": status}]}}
            await server.system.patch(NODES, "a", change, subresource="status")

        new = node("a", taints=[{"key": UNINITIALIZED, "effect": "NoSchedule"}])
        new["metadata"]["annotations"] = {PROVIDED_IPS: "192.0.2.2"}
        await server.system.create(NODES, new)
        await until("it is initialized", lambda: not has_taint(seen(server, "a"), UNINITIALIZED))
        found = seen(server, "a")
        assert (found["spec"]["providerID"], found["status"]["addresses"]) == ("memory://1", addresses[1:])
        assert found["metadata"]["labels"] == {"rack": "7", ZONE: "z", "failure-domain.beta.kubernetes.io/zone": "z"}
        machines["a"] = replace(machines["a"], shut_down=True)
        await ready("Unknown")
        await until("it is tainted", lambda: has_taint(seen(server, "a"), SHUTDOWN))
        await ready("True")
        await until("it is back", lambda: not has_taint(seen(server, "a"), SHUTDOWN))
        machines.clear()
        await ready("Unknown")
        await until("it is gone", lambda: not seen(server, "a"))


async def test_routes_follow_the_nodes_and_one_that_fails_holds_up_no_other() -> None:
    provider = Cloud()
    table, foreign = provider.routes, Route("0.0.0.0/0", "gateway")
    table.entries, table.refused = {foreign, Route("10.244.1.0/24", "")}, "10.244.0.0/24"
    async with api_server() as server, cloud(server, lambda _: provider):

        def reasons() -> list[str]:
            found = (condition_of(seen(server, name)["status"], "NetworkUnavailable") for name in "ab")
            return [each["reason"] for each in found if each]

        for name, cidr in (("a", "10.244.0.0/24"), ("b", "10.244.1.0/24")):
            await server.system.create(NODES, node(name, podCIDR=cidr, podCIDRs=[cidr]))
        await hears(server, "FailedToCreateRoute", "Could not create route 10.244.0.0/24 for node a: over quota")
        await until("both say how it went", lambda: reasons() == ["NoRouteCreated", "RouteCreated"])
        table.refused = ""
        await until("it is tried again", lambda: reasons() == ["RouteCreated"] * 2)
        await server.system.delete(NODES, "b")
        await until("its route goes", lambda: table.entries == {foreign, Route("10.244.0.0/24", "a")})
