"""Whatever becomes of calls to AWS, and wherever the controllers crash, Services get their load balancers and leave nothing.

`script/suite aws-faults` runs more seeds.
"""

from __future__ import annotations

import asyncio
import os
import random
from collections.abc import Callable

import pytest
from tests.support.aws import moto_api
from tests.support.aws_cluster import InlineApi, add_node, annotated, aws_cloud, everything
from tests.support.cloud import balanced, stored
from tests.support.hollow import told

from navarch.apiserver.server import ApiServer
from navarch.client.resources import SERVICES
from navarch.cloud.aws.api import AwsError
from navarch.cloud.balanced import ingress_of
from navarch.machinery.clock import World
from navarch.machinery.types import Obj
from navarch.sim import virtual_time
from navarch.testing.inprocess import api_server

SEEDS = int(os.environ.get("NAVARCH_TEST_AWS_SEEDS", "2"))
FAULTS = ("throttled", "failed", "slow", "unanswered", "half", "crash")
CALM_SECONDS = 130


class FaultyApi(InlineApi):
    """`fault` says what becomes of each call; "" is nothing bad."""

    def __init__(self, world: World, fault: Callable[[str], str]) -> None:
        super().__init__(world)
        self.fault, self.crashed = fault, asyncio.Event()

    async def _attempt(self, service: str, operation: str, params: Obj) -> Obj:
        fault = self.fault(operation)
        if refusal := {
            "throttled": ("Throttling", 400),
            "failed": ("InternalError", 500),
            "quota": ("TooManyLoadBalancers", 400),
        }.get(fault):
            raise AwsError(refusal[0], "not now", refusal[1])
        await asyncio.sleep(10 if fault == "slow" else 0.1)
        answer = await super()._attempt(service, operation, params)
        if fault == "unanswered":
            raise AwsError("ReadTimeoutError", "no answer", 503)
        if fault == "crash":
            self.crashed.set()
            await asyncio.Future()
        return {} if fault == "half" and operation.startswith("create_") else answer


async def keep_running(server: ApiServer, api: FaultyApi) -> None:
    """After a crash the controllers know nothing, and are away for a while."""
    while True:
        async with aws_cloud(server, api):
            await api.crashed.wait()
        api.crashed.clear()
        await asyncio.sleep(5)


async def remove(server: ApiServer, name: str, *, forced: bool) -> None:
    await server.system.delete(SERVICES, name, "default")
    if forced and stored(server, name):
        await server.system.patch(SERVICES, name, {"metadata": {"finalizers": None}}, "default")


async def act(server: ApiServer, dice: random.Random) -> None:
    name = dice.choice("abc")
    kind = annotated({}, type=dice.choice(["nlb", "nlb", "classic"]), internal=dice.choice(["true", "false"]))
    if not stored(server, name):
        await server.system.create(SERVICES, annotated(balanced(name), type=dice.choice(["nlb", "classic"])), "default")
    elif dice.random() < 0.35:
        await remove(server, name, forced=dice.random() < 0.5)
    else:
        ports = [{"name": f"p{port}", "port": port} for port in dice.sample([80, 81, 82], dice.randint(1, 2))]
        change = dice.choice(
            [kind, {"spec": {"ports": ports}}, {"spec": {"type": dice.choice(["NodePort", "LoadBalancer"])}}]
        )
        await server.system.patch(SERVICES, name, change, "default")


async def storm(seed: int) -> None:
    world, dice = virtual_time.VirtualWorld(seed), random.Random(seed)
    hand, api = InlineApi(world), FaultyApi(world, lambda _: dice.choice(FAULTS) if dice.random() < 0.12 else "")
    stormy = api.fault
    async with api_server(world=world) as server:
        await add_node(server, hand, "node")
        running = asyncio.create_task(keep_running(server, api))
        for _ in range(14):
            await act(server, dice)
            await asyncio.sleep(dice.choice([0.3, 1, 8]))
        api.fault = lambda _: ""
        await asyncio.sleep(CALM_SECONDS)
        found = await everything(hand)
        services = [each for name in "abc" if (each := stored(server, name)) and each["spec"]["type"] == "LoadBalancer"]
        ports = {
            each["DNSName"]: {listed["Listener"]["LoadBalancerPort"] for listed in each["ListenerDescriptions"]}
            for each in found.get("classics", ())
        }
        listeners = 0
        for each in found.get("balancers", ()):
            listed = (await hand.call("elbv2", "describe_listeners", LoadBalancerArn=each["LoadBalancerArn"]))[
                "Listeners"
            ]
            ports[each["DNSName"]], listeners = {listener["Port"] for listener in listed}, listeners + len(listed)
        assert ports == {
            ingress_of(each)[0]["hostname"]: {port["port"] for port in each["spec"]["ports"]} for each in services
        }
        assert len(found.get("balancers", ())) + len(found.get("classics", ())) == len(services)
        assert (len(found.get("security groups", ())), len(found.get("target groups", ()))) == (
            len(services),
            listeners,
        )
        api.fault = stormy
        for name in filter(lambda name: stored(server, name), "abc"):
            await remove(server, name, forced=dice.random() < 0.5)
        await asyncio.sleep(10)
        api.fault = lambda _: ""
        await asyncio.sleep(CALM_SECONDS)
        assert await everything(hand) == {} and not any(stored(server, name) for name in "abc")
        running.cancel()
        await asyncio.wait([running])


@pytest.mark.parametrize("seed", range(SEEDS))
def test_a_storm_of_faults_leaves_what_is_wanted_and_nothing_else(seed: int) -> None:
    with moto_api():
        virtual_time.run(storm(seed))


async def crash_after_each_write() -> None:
    world = virtual_time.VirtualWorld(1)
    hand, writes, fatal = InlineApi(world), list[str](), 0

    def fault(operation: str) -> str:
        writes.extend([] if operation.startswith("describe_") else [operation])
        return "crash" if len(writes) == fatal and operation == writes[-1] else ""

    api = FaultyApi(world, fault)
    async with api_server(world=world) as server:
        await add_node(server, hand, "node")
        running = asyncio.create_task(keep_running(server, api))
        while not fatal or len(writes) >= fatal:
            fatal += 1
            writes.clear()
            await server.system.create(SERVICES, balanced("web"), "default")
            await asyncio.sleep(3)
            await remove(server, "web", forced=not ingress_of(stored(server, "web")))  # while nobody looks
            await asyncio.sleep(15)
            assert await everything(hand) == {} and not stored(server, "web"), writes
        assert writes[-1] == "delete_security_group" and fatal == len(writes) + 1
        running.cancel()
        await asyncio.wait([running])


def test_a_crash_after_any_write_leaves_nothing() -> None:
    with moto_api():
        virtual_time.run(crash_after_each_write())


async def over_quota() -> None:
    world = virtual_time.VirtualWorld(1)
    api = FaultyApi(world, lambda operation: "quota" if operation == "create_load_balancer" else "")
    async with api_server(world=world) as server:
        await add_node(server, InlineApi(world), "node")
        async with aws_cloud(server, api):
            await asyncio.sleep(1)
            await server.system.create(SERVICES, balanced("web"), "default")
            await asyncio.sleep(10)
            assert told(server, "SyncLoadBalancerFailed") == [
                "Error syncing load balancer: TooManyLoadBalancers: not now"
            ]
            api.fault = lambda _: ""
            await asyncio.sleep(60)
            assert ingress_of(stored(server, "web"))


def test_a_quota_is_told_and_the_service_waits_for_room() -> None:
    with moto_api():
        virtual_time.run(over_quota())
