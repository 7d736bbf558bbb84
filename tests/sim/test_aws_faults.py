"""Whatever becomes of calls to AWS, and wherever the controllers crash, what is asked for is made and nothing is left.

That is load balancers for Services and Ingresses, and volumes for claims. `script/suite aws-faults` runs more seeds.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import random
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from typing import Any

import pytest
from tests.support.aws import client_of, moto_api
from tests.support.aws_cluster import InlineApi, add_node, annotated, aws_cloud, everything
from tests.support.cloud import balanced, stored
from tests.support.hollow import told
from tests.support.objects import claim

from navarch.api.objects import is_deleting
from navarch.api.storage.migration import EBS_DRIVER
from navarch.api.well_known import ZONE
from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.interface import Resource
from navarch.client.resources import CSI_NODES, INGRESSES, SERVICES, STORAGE_CLASSES, VOLUME_ATTACHMENTS
from navarch.client.resources import PERSISTENT_VOLUME_CLAIMS as CLAIMS
from navarch.client.resources import PERSISTENT_VOLUMES as VOLUMES
from navarch.cloud.aws.alb.annotations import PREFIX
from navarch.cloud.aws.alb.controller import AlbController
from navarch.cloud.aws.alb.groups import IngressGroups
from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.provider import Entry
from navarch.cloud.balanced import ingress_of
from navarch.cluster.addons.classes import give_alb_classes
from navarch.cluster.aws.joined import ALB_ACCOUNT
from navarch.controllers.volume_protection import ClaimProtectionController, VolumeProtectionController
from navarch.controllers.volumes.binder import BinderController
from navarch.controlloop.loop import ControllerLoop
from navarch.machinery.clock import World
from navarch.machinery.trees import get
from navarch.machinery.types import GroupResource, Obj
from navarch.sim import virtual_time
from navarch.testing.inprocess import api_server

SEEDS = int(os.environ.get("NAVARCH_TEST_AWS_SEEDS", "2"))
FAULTS = ("throttled", "failed", "slow", "unanswered", "half", "crash")
CALM_SECONDS = 130
NS, NAMES = "default", "abc"
ALB: Entry = (lambda context: AlbController(IngressGroups(), context), ALB_ACCOUNT)


class FaultyApi(InlineApi):
    """`fault` says what becomes of each call; "" is nothing bad."""

    def __init__(self, world: World, fault: Callable[[str], str]) -> None:
        super().__init__(world)
        self.fault, self.crashed = fault, asyncio.Event()
        self._made: dict[str, Obj] = {}
        """Answers by client token. EC2 makes one volume for a token, however often it is sent; moto takes no notice of it."""

    async def _attempt(self, service: str, operation: str, params: Obj) -> Obj:
        fault = self.fault(operation)
        if refusal := {
            "throttled": ("Throttling", 400),
            "failed": ("InternalError", 500),
            "quota": ("TooManyLoadBalancers", 400),
        }.get(fault):
            raise AwsError(refusal[0], "not now", refusal[1])
        await asyncio.sleep(10 if fault == "slow" else 0.1)
        token = params.get("ClientToken", "")
        answer = self._made.get(token) or await super()._attempt(service, operation, params)
        if token:
            self._made[token] = answer
        if fault == "unanswered":
            raise AwsError("ReadTimeoutError", "no answer", 503)
        if fault == "crash":
            self.crashed.set()
            await asyncio.Future()
        return {} if fault == "half" and operation.startswith("create_") else answer


async def keep_running(server: ApiServer, api: FaultyApi) -> None:
    """After a crash the controllers know nothing, and are away for a while."""
    while True:
        async with aws_cloud(server, api, [ALB]):
            await api.crashed.wait()
        api.crashed.clear()
        await asyncio.sleep(5)


@asynccontextmanager
async def cluster(api: FaultyApi, hand: InlineApi, world: World) -> AsyncGenerator[ApiServer]:
    """One node, a Service for Ingresses to lead to, and a class of volumes. The controllers that bind claims do not crash."""
    async with api_server(world=world) as server:
        client, informers = server.system, InformerFactory(server.system, world)
        await client_of(server, ALB_ACCOUNT)
        await give_alb_classes(client, world)
        instance = await add_node(server, hand, "node")
        drivers = [{"name": EBS_DRIVER, "nodeID": instance["InstanceId"], "topologyKeys": [ZONE]}]
        await client.create(CSI_NODES, {"metadata": {"name": "node"}, "spec": {"drivers": drivers}})
        growing = {"metadata": {"name": "now"}, "provisioner": EBS_DRIVER, "allowVolumeExpansion": True}
        await client.create(STORAGE_CLASSES, growing)
        for name in ("old", "new"):
            await client.create(SERVICES, balanced(name, type="NodePort"), NS)
        binding: list[Any] = [BinderController(False), ClaimProtectionController(False), VolumeProtectionController()]
        loops = [ControllerLoop(each, client, informers, world) for each in binding]
        informers.start()
        await asyncio.gather(*(loop.start() for loop in loops))
        running = asyncio.create_task(keep_running(server, api))
        try:
            yield server
        finally:
            running.cancel()
            await asyncio.wait([running])
            await asyncio.gather(*(loop.stop() for loop in loops), informers.stop())


def seen(server: ApiServer, resource: Resource, name: str) -> Obj:
    kind = GroupResource(resource.group, resource.plural)
    return server.core.lookup(kind, NS if resource.namespaced else "", name) or {}


def routes(backend: str, *paths: str) -> Obj:
    to = {"service": {"name": backend, "port": {"number": 80}}}
    listed = [{"path": path, "pathType": "Exact", "backend": to} for path in paths]
    return {"ingressClassName": "alb", "rules": [{"http": {"paths": listed}}]}


async def create(server: ApiServer, resource: Resource, name: str, kind: str = "nlb") -> None:
    made = {
        SERVICES: annotated(balanced(name), type=kind),
        INGRESSES: {"metadata": {"name": name}, "spec": routes("old", f"/{name}")},
        CLAIMS: claim(name, storageClassName="now"),
    }
    await server.system.create(resource, made[resource], NS)


async def remove(server: ApiServer, resource: Resource, name: str, *, forced: bool) -> None:
    """A claim is never forced: nothing looks for volumes whose claims have lost their finalizers."""
    if resource == CLAIMS and seen(server, VOLUME_ATTACHMENTS, name):
        await server.system.delete(VOLUME_ATTACHMENTS, name)
    await server.system.delete(resource, name, NS)
    if forced and resource != CLAIMS and seen(server, resource, name):
        await server.system.patch(resource, name, {"metadata": {"finalizers": None}}, NS)


async def change_service(server: ApiServer, name: str, dice: random.Random) -> None:
    kind = annotated({}, type=dice.choice(["nlb", "nlb", "classic"]), internal=dice.choice(["true", "false"]))
    ports = [{"name": f"p{port}", "port": port} for port in dice.sample([80, 81, 82], dice.randint(1, 2))]
    changes = [kind, {"spec": {"ports": ports}}, {"spec": {"type": dice.choice(["NodePort", "LoadBalancer"])}}]
    await server.system.patch(SERVICES, name, dice.choice(changes), NS)


async def change_ingress(server: ApiServer, name: str, dice: random.Random) -> None:
    paths = dice.sample([f"/{name}", f"/{name}1", f"/{name}2"], dice.randint(1, 2))
    change: Obj = {"spec": routes(dice.choice(["old", "new"]), *paths)}
    if note := dice.choice([{}, {"group.name": dice.choice(["all", None])}, {"listen-ports": '[{"HTTP": 81}]'}]):
        change["metadata"] = {"annotations": {PREFIX + key: value for key, value in note.items()}}
    await server.system.patch(INGRESSES, name, change, NS)


async def change_claim(server: ApiServer, name: str, dice: random.Random) -> None:
    """Has its volume attached, or else grown."""
    found = seen(server, CLAIMS, name)
    if get(found, "status", "phase") != "Bound" or is_deleting(found):
        return
    if seen(server, VOLUME_ATTACHMENTS, name):
        await server.system.patch(CLAIMS, name, {"spec": {"resources": {"requests": {"storage": "2Gi"}}}}, NS)
    else:
        source = {"persistentVolumeName": found["spec"]["volumeName"]}
        spec = {"attacher": EBS_DRIVER, "nodeName": "node", "source": source}
        await server.system.create(VOLUME_ATTACHMENTS, {"metadata": {"name": name}, "spec": spec})


CHANGES = {SERVICES: change_service, INGRESSES: change_ingress, CLAIMS: change_claim}


async def act(server: ApiServer, resource: Resource, dice: random.Random) -> None:
    name = dice.choice(NAMES)
    if not seen(server, resource, name):
        await create(server, resource, name, dice.choice(["nlb", "classic"]))
    elif dice.random() < 0.35:
        await remove(server, resource, name, forced=dice.random() < 0.5)
    else:
        await CHANGES[resource](server, name, dice)


async def check_balancers(server: ApiServer, hand: InlineApi) -> None:
    """Each host name has the ports or the paths that are asked of it, and there is nothing besides."""
    found, wanted = await everything(hand), dict[str, set[int | str]]()
    for name in NAMES:
        if (each := stored(server, name)) and each["spec"]["type"] == "LoadBalancer":
            wanted[ingress_of(each)[0]["hostname"]] = {port["port"] for port in each["spec"]["ports"]}
        if each := seen(server, INGRESSES, name):
            paths = each["spec"]["rules"][0]["http"]["paths"]
            wanted.setdefault(ingress_of(each)[0]["hostname"], set()).update(path["path"] for path in paths)
    has: dict[str, set[int | str]] = {
        each["DNSName"]: {listed["Listener"]["LoadBalancerPort"] for listed in each["ListenerDescriptions"]}
        for each in found.get("classics", ())
    }
    actions: list[Obj] = []
    for each in found.get("balancers", ()):
        served = has[each["DNSName"]] = set()
        listed = await hand.call("elbv2", "describe_listeners", LoadBalancerArn=each["LoadBalancerArn"])
        for listener in listed["Listeners"]:
            if each["Type"] == "network":
                served.add(listener["Port"])
                actions += listener["DefaultActions"]
                continue
            for rule in (await hand.call("elbv2", "describe_rules", ListenerArn=listener["ListenerArn"]))["Rules"]:
                served.update(path for one in rule["Conditions"] for path in one["PathPatternConfig"]["Values"])
                actions += rule["Actions"]
    assert has == wanted
    assert len(found.get("balancers", ())) + len(found.get("classics", ())) == len(wanted)
    assert len(found.get("security groups", ())) == len(wanted)
    targets = [*actions, *(one for each in actions for one in get(each, "ForwardConfig", "TargetGroups", default=()))]
    used = {each["TargetGroupArn"] for each in targets if "TargetGroupArn" in each}
    assert {each["TargetGroupArn"] for each in found.get("target groups", ())} == used


async def check_volumes(server: ApiServer, hand: InlineApi) -> None:
    """Each claim has one volume, of its size and attached if that is asked, and there is none besides."""
    wanted: dict[str, tuple[str, bool]] = {}
    for name in NAMES:
        if each := seen(server, CLAIMS, name):
            volume = each["spec"]["volumeName"]
            attached = get(seen(server, VOLUME_ATTACHMENTS, name), "spec", "source", "persistentVolumeName") == volume
            handle = seen(server, VOLUMES, volume)["spec"]["csi"]["volumeHandle"]
            wanted[handle] = each["spec"]["resources"]["requests"]["storage"], attached
    disks = await hand.paginate("ec2", "describe_volumes", "Volumes")
    made = [each for each in disks if not any(one["Device"] == "/dev/sda1" for one in each.get("Attachments", ()))]
    assert {each["VolumeId"]: (f"{each['Size']}Gi", bool(each.get("Attachments"))) for each in made} == wanted
    assert len((await server.system.list(VOLUMES)).items) == len(wanted)


async def check_nothing_is_left(server: ApiServer, hand: InlineApi) -> None:
    assert not any(seen(server, resource, name) for resource in (*CHANGES, VOLUME_ATTACHMENTS) for name in NAMES)
    assert await everything(hand) == {}
    await check_volumes(server, hand)


async def storm(seed: int) -> None:
    world, dice = virtual_time.VirtualWorld(seed), random.Random(seed)
    hand, api = InlineApi(world), FaultyApi(world, lambda _: dice.choice(FAULTS) if dice.random() < 0.12 else "")
    stormy = api.fault
    async with cluster(api, hand, world) as server:
        for _ in range(14):
            for resource in CHANGES:
                await act(server, resource, dice)
            await asyncio.sleep(dice.choice([0.3, 1, 8]))
        api.fault = lambda _: ""
        await asyncio.sleep(CALM_SECONDS)
        await check_balancers(server, hand)
        await check_volumes(server, hand)
        api.fault = stormy
        for resource, name in itertools.product(CHANGES, NAMES):
            if seen(server, resource, name):
                await remove(server, resource, name, forced=dice.random() < 0.5)
        await asyncio.sleep(10)
        api.fault = lambda _: ""
        await asyncio.sleep(CALM_SECONDS)
        await check_nothing_is_left(server, hand)


@pytest.mark.parametrize("seed", range(SEEDS))
def test_a_storm_of_faults_leaves_what_is_wanted_and_nothing_else(seed: int) -> None:
    with moto_api():
        virtual_time.run(storm(seed))


async def crash_after_each_write(resource: Resource, last: str) -> None:
    world = virtual_time.VirtualWorld(1)
    hand, writes, fatal = InlineApi(world), list[str](), 0

    def fault(operation: str) -> str:
        writes.extend([] if operation.startswith("describe_") else [operation])
        return "crash" if fatal and len(writes) == fatal and operation == writes[-1] else ""

    async with cluster(FaultyApi(world, fault), hand, world) as server:
        await asyncio.sleep(3)
        while not fatal or len(writes) >= fatal:
            fatal += 1
            writes.clear()
            await create(server, resource, "a")
            await asyncio.sleep(3)
            await remove(
                server, resource, "a", forced=not ingress_of(seen(server, resource, "a"))
            )  # while nobody looks
            await asyncio.sleep(15)
            await check_nothing_is_left(server, hand)
        assert writes[-1] == last and fatal == len(writes) + 1


@pytest.mark.parametrize(
    ("resource", "last"),
    [(SERVICES, "delete_security_group"), (INGRESSES, "delete_security_group"), (CLAIMS, "delete_volume")],
    ids=["service", "ingress", "claim"],
)
def test_a_crash_after_any_write_leaves_nothing(resource: Resource, last: str) -> None:
    with moto_api():
        virtual_time.run(crash_after_each_write(resource, last))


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
