"""Whatever becomes of calls to AWS, and wherever the controllers crash, what is asked for is made and nothing is left.

That is load balancers for Services, Ingresses and Gateways, volumes for claims, and their snapshots.
`script/suite aws-faults` runs more seeds.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import random
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import asynccontextmanager
from typing import Any

import pytest
from moto.moto_api._internal import mock_random
from tests.support.aws import client_of, moto_api
from tests.support.aws_cluster import InlineApi, add_node, annotated, aws_cloud, everything
from tests.support.cloud import balanced, stored
from tests.support.gateways import listener, make, route
from tests.support.hollow import told
from tests.support.objects import claim

from navarch.api.objects import is_deleting
from navarch.api.storage.migration import EBS_DRIVER
from navarch.api.well_known import ZONE
from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.interface import Resource
from navarch.client.resources import (
    CSI_NODES,
    GATEWAY_CLASSES,
    GATEWAYS,
    HTTP_ROUTES,
    INGRESSES,
    SERVICES,
    STORAGE_CLASSES,
    VOLUME_ATTACHMENTS,
)
from navarch.client.resources import PERSISTENT_VOLUME_CLAIMS as CLAIMS
from navarch.client.resources import PERSISTENT_VOLUMES as VOLUMES
from navarch.client.resources import VOLUME_SNAPSHOT_CLASSES as SNAPSHOT_CLASSES
from navarch.client.resources import VOLUME_SNAPSHOT_CONTENTS as CONTENTS
from navarch.client.resources import VOLUME_SNAPSHOTS as SNAPSHOTS
from navarch.cloud.aws.alb.annotations import PREFIX
from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.ebs import SNAPSHOT_NAME
from navarch.cloud.balanced import ingress_of
from navarch.cloud.volumes.snapshots import API_VERSION, content_name, is_ready
from navarch.cluster.addons.classes import give_alb_classes
from navarch.cluster.aws.joined import ALB_ACCOUNT, ALL_CONTROLLERS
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
NS, NAMES, SOURCE = "default", "abc", "source"
ALB = [(made, account) for made, account in ALL_CONTROLLERS if account == ALB_ACCOUNT]
SWEPT = SERVICES, INGRESSES, GATEWAYS
"""Only these are ever forced: as upstream, nothing deletes data whose object has lost its finalizers."""


@pytest.fixture(autouse=True)
def without_images(monkeypatch: pytest.MonkeyPatch) -> None:
    """moto would make a thousand of them for each test, and a snapshot for each."""
    monkeypatch.setenv("MOTO_EC2_LOAD_DEFAULT_AMIS", "false")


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
        async with aws_cloud(server, api, ALB):
            await api.crashed.wait()
        api.crashed.clear()
        await asyncio.sleep(5)


@asynccontextmanager
async def cluster(api: FaultyApi, hand: InlineApi, world: World) -> AsyncGenerator[ApiServer]:
    """One node, Services for routes to lead to, and classes. The controllers that bind claims do not crash."""
    async with api_server(world=world) as server:
        client, informers = server.system, InformerFactory(server.system, world)
        await client_of(server, ALB_ACCOUNT)
        await give_alb_classes(client, world)
        instance = await add_node(server, hand, "node")
        drivers = [{"name": EBS_DRIVER, "nodeID": instance["InstanceId"], "topologyKeys": [ZONE]}]
        await client.create(CSI_NODES, {"metadata": {"name": "node"}, "spec": {"drivers": drivers}})
        growing = {"metadata": {"name": "now"}, "provisioner": EBS_DRIVER, "allowVolumeExpansion": True}
        await client.create(STORAGE_CLASSES, growing)
        kind = {"apiVersion": API_VERSION, "kind": "VolumeSnapshotClass", "metadata": {"name": "ebs"}}
        await client.create(SNAPSHOT_CLASSES, kind | {"driver": EBS_DRIVER, "deletionPolicy": "Delete"})
        await client.create(GATEWAY_CLASSES, make("GatewayClass", "other", controllerName="example.com/other"))
        for name in NAMES:
            await client.create(
                HTTP_ROUTES, route(rule_to(["old"], f"/{name}"), name=name, parentRefs=[{"name": name}]), NS
            )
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


def rule_to(backends: list[str], path: str) -> Obj:
    to = [{"name": each, "port": 80} for each in backends]
    return {"matches": [{"path": {"type": "Exact", "value": path}}], "backendRefs": to}


async def create(server: ApiServer, resource: Resource, name: str, kind: str = "nlb", source: str = SOURCE) -> None:
    """`source` is the claim of a snapshot."""
    taken = {"volumeSnapshotClassName": "ebs", "source": {"persistentVolumeClaimName": source}}
    made = {
        SERVICES: annotated(balanced(name), type=kind),
        INGRESSES: {"metadata": {"name": name}, "spec": routes("old", f"/{name}")},
        GATEWAYS: make("Gateway", name, gatewayClassName="alb", listeners=[listener()]),
        CLAIMS: claim(name, storageClassName="now"),
        SNAPSHOTS: {"apiVersion": API_VERSION, "kind": "VolumeSnapshot", "metadata": {"name": name}, "spec": taken},
    }
    await server.system.create(resource, made[resource], NS)


async def remove(server: ApiServer, resource: Resource, name: str, *, forced: bool) -> None:
    if resource == CLAIMS and seen(server, VOLUME_ATTACHMENTS, name):
        await server.system.delete(VOLUME_ATTACHMENTS, name)
    await server.system.delete(resource, name, NS)
    if forced and resource in SWEPT and seen(server, resource, name):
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


async def change_gateway(server: ApiServer, name: str, dice: random.Random) -> None:
    """Changes its route, and its ports, its scheme or its class."""
    paths = dice.sample([f"/{name}", f"/{name}1", f"/{name}2"], dice.randint(1, 2))
    rules = [rule_to(dice.sample(["old", "new"], dice.randint(1, 2)), path) for path in paths]
    await server.system.patch(HTTP_ROUTES, name, {"spec": {"rules": rules}}, NS)
    listeners = [listener(f"p{port}", port=port) for port in dice.sample([80, 81, 82], dice.randint(1, 2))]
    changes: list[Obj] = [
        {"spec": {"listeners": listeners, "gatewayClassName": "alb"}},
        {"metadata": {"annotations": {f"{PREFIX}scheme": dice.choice(["internal", "internet-facing"])}}},
        {"spec": {"gatewayClassName": dice.choice(["alb", "other"])}},
    ]
    await server.system.patch(GATEWAYS, name, dice.choice(changes), NS)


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


async def restore(server: ApiServer, name: str, dice: random.Random) -> None:
    """Makes a claim of a snapshot, which may then be deleted at once."""
    found, free = seen(server, SNAPSHOTS, name), [each for each in NAMES if not seen(server, CLAIMS, each)]
    if is_ready(found) and not is_deleting(found) and free:
        source = {"apiGroup": SNAPSHOTS.group, "kind": "VolumeSnapshot", "name": name}
        await server.system.create(CLAIMS, claim(free[0], "2Gi", storageClassName="now", dataSource=source), NS)
        if dice.random() < 0.5:
            await asyncio.sleep(0.1)
            await remove(server, SNAPSHOTS, name, forced=False)


CHANGES = {
    SERVICES: change_service,
    INGRESSES: change_ingress,
    GATEWAYS: change_gateway,
    CLAIMS: change_claim,
    SNAPSHOTS: restore,
}


async def act(server: ApiServer, resource: Resource, dice: random.Random) -> None:
    name = dice.choice(NAMES)
    if not seen(server, resource, name):
        await create(server, resource, name, dice.choice(["nlb", "classic"]), dice.choice(NAMES))
    elif dice.random() < 0.35:
        await remove(server, resource, name, forced=dice.random() < 0.5)
    else:
        await CHANGES[resource](server, name, dice)


def asked_of_balancers(server: ApiServer) -> dict[str, set[int | str]]:
    """Returns the ports and the paths that each host name is to have. An Ingress's ports are left out."""
    wanted: dict[str, set[int | str]] = {}
    for name in NAMES:
        if (each := stored(server, name)) and each["spec"]["type"] == "LoadBalancer":
            wanted[ingress_of(each)[0]["hostname"]] = {port["port"] for port in each["spec"]["ports"]}
        if each := seen(server, INGRESSES, name):
            paths = each["spec"]["rules"][0]["http"]["paths"]
            wanted.setdefault(ingress_of(each)[0]["hostname"], set()).update(path["path"] for path in paths)
        if (each := seen(server, GATEWAYS, name)) and each["spec"]["gatewayClassName"] == "alb":
            paths = [rule["matches"][0]["path"]["value"] for rule in seen(server, HTTP_ROUTES, name)["spec"]["rules"]]
            served = {f"{one['port']}{path}" for one in each["spec"]["listeners"] for path in paths}
            wanted[each["status"]["addresses"][0]["value"]] = {*served}
        elif each:
            assert not each["metadata"].get("finalizers") and not get(each, "status", "addresses")
    return wanted


async def check_balancers(server: ApiServer, hand: InlineApi) -> None:
    """Each host name has the ports or the paths that are asked of it, and there is nothing besides."""
    found, wanted = await everything(hand), asked_of_balancers(server)
    gateways = {
        one["value"] for name in NAMES for one in get(seen(server, GATEWAYS, name), "status", "addresses", default=())
    }
    has: dict[str, set[int | str]] = {
        each["DNSName"]: {listed["Listener"]["LoadBalancerPort"] for listed in each["ListenerDescriptions"]}
        for each in found.get("classics", ())
    }
    actions: list[Obj] = []
    for each in found.get("balancers", ()):
        served = has[each["DNSName"]] = set()
        listed = await hand.call("elbv2", "describe_listeners", LoadBalancerArn=each["LoadBalancerArn"])
        for door in listed["Listeners"]:
            if each["Type"] == "network":
                served.add(door["Port"])
                actions += door["DefaultActions"]
                continue
            port = door["Port"] if each["DNSName"] in gateways else ""
            for rule in (await hand.call("elbv2", "describe_rules", ListenerArn=door["ListenerArn"]))["Rules"]:
                served.update(
                    f"{port}{path}" for one in rule["Conditions"] for path in one["PathPatternConfig"]["Values"]
                )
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
    for name in (*NAMES, SOURCE):
        if each := seen(server, CLAIMS, name):
            assert not is_deleting(each)
            volume = each["spec"]["volumeName"]
            attached = get(seen(server, VOLUME_ATTACHMENTS, name), "spec", "source", "persistentVolumeName") == volume
            handle = seen(server, VOLUMES, volume)["spec"]["csi"]["volumeHandle"]
            wanted[handle] = each["spec"]["resources"]["requests"]["storage"], attached
    disks = await hand.paginate("ec2", "describe_volumes", "Volumes")
    made = [each for each in disks if not any(one["Device"] == "/dev/sda1" for one in each.get("Attachments", ()))]
    assert {each["VolumeId"]: (f"{each['Size']}Gi", bool(each.get("Attachments"))) for each in made} == wanted
    assert len((await server.system.list(VOLUMES)).items) == len(wanted)


async def check_snapshots(server: ApiServer, hand: InlineApi) -> None:
    """Each VolumeSnapshot has one snapshot, unless it still waits for a claim of that name, and there is none besides."""
    wanted: list[str] = []
    for each in filter(None, (seen(server, SNAPSHOTS, name) for name in NAMES)):
        assert not is_deleting(each)
        if is_ready(each):
            wanted.append(seen(server, CONTENTS, content_name(each))["status"]["snapshotHandle"])
        else:
            assert not seen(server, CLAIMS, each["spec"]["source"]["persistentVolumeClaimName"])
    ours = [{"Name": "tag-key", "Values": [SNAPSHOT_NAME]}]
    made = await hand.paginate("ec2", "describe_snapshots", "Snapshots", Filters=ours)
    assert sorted(each["SnapshotId"] for each in made) == sorted(wanted)
    assert len((await server.system.list(CONTENTS)).items) == len(wanted)


async def check_nothing_is_left(server: ApiServer, hand: InlineApi) -> None:
    assert not any(seen(server, resource, name) for resource in (*CHANGES, VOLUME_ATTACHMENTS) for name in NAMES)
    assert await everything(hand) == {}
    await check_volumes(server, hand)
    await check_snapshots(server, hand)


async def storm(seed: int, kinds: Sequence[Resource], rounds: int) -> None:
    world, dice = virtual_time.VirtualWorld(seed), random.Random(seed)
    hand, api = InlineApi(world), FaultyApi(world, lambda _: dice.choice(FAULTS) if dice.random() < 0.12 else "")
    stormy = api.fault
    async with cluster(api, hand, world) as server:
        for _ in range(rounds):
            for resource in kinds:
                await act(server, resource, dice)
            await asyncio.sleep(dice.choice([0.3, 1, 8]))
        api.fault = lambda _: ""
        await asyncio.sleep(CALM_SECONDS)
        await check_balancers(server, hand)
        await check_volumes(server, hand)
        await check_snapshots(server, hand)
        api.fault = stormy
        for resource, name in itertools.product(CHANGES, NAMES):
            if seen(server, resource, name):
                await remove(server, resource, name, forced=dice.random() < 0.5)
        await asyncio.sleep(10)
        api.fault = lambda _: ""
        await asyncio.sleep(CALM_SECONDS)
        await check_nothing_is_left(server, hand)


@pytest.mark.parametrize("seed", range(SEEDS))
@pytest.mark.parametrize(("kinds", "rounds"), [(SWEPT, 14), ((CLAIMS, SNAPSHOTS), 60)], ids=["balancers", "volumes"])
def test_a_storm_of_faults_leaves_what_is_wanted_and_nothing_else(
    seed: int, kinds: Sequence[Resource], rounds: int
) -> None:
    """Volumes get more rounds: it takes several steps to come to a claim that is restored from a snapshot."""
    with moto_api():
        mock_random.seed(seed)  # moto's IDs decide in which order some things are done
        virtual_time.run(storm(seed, kinds, rounds))


async def crash_after_each_write(resource: Resource, last: str) -> None:
    world = virtual_time.VirtualWorld(1)
    hand, writes, fatal = InlineApi(world), list[str](), 0

    def fault(operation: str) -> str:
        writes.extend([] if operation.startswith("describe_") else [operation])
        return "crash" if fatal and len(writes) == fatal and operation == writes[-1] else ""

    async with cluster(FaultyApi(world, fault), hand, world) as server:
        if resource == SNAPSHOTS:
            await create(server, CLAIMS, SOURCE)
        await asyncio.sleep(3)
        while not fatal or len(writes) >= fatal:
            fatal += 1
            writes.clear()
            await create(server, resource, "a")
            await asyncio.sleep(3)
            found = seen(server, resource, "a")
            crashed = not (ingress_of(found) or get(found, "status", "addresses"))
            await remove(server, resource, "a", forced=crashed)  # while nobody looks
            await asyncio.sleep(15)
            await check_nothing_is_left(server, hand)
        assert writes[-1] == last and fatal == len(writes) + 1


@pytest.mark.parametrize(
    ("resource", "last"),
    [*((each, "delete_security_group") for each in SWEPT), (CLAIMS, "delete_volume"), (SNAPSHOTS, "delete_snapshot")],
    ids=["service", "ingress", "gateway", "claim", "snapshot"],
)
def test_a_crash_after_any_write_leaves_nothing(resource: Resource, last: str) -> None:
    with moto_api():
        virtual_time.run(crash_after_each_write(resource, last))


async def deleted_before_it_had_a_volume() -> None:
    world = virtual_time.VirtualWorld(1)
    hand, api = InlineApi(world), FaultyApi(world, lambda operation: "failed" if operation == "create_volume" else "")
    async with cluster(api, hand, world) as server:
        await create(server, CLAIMS, "a")
        await create(server, SNAPSHOTS, "a", source="a")
        await asyncio.sleep(3)
        await remove(server, CLAIMS, "a", forced=False)
        await asyncio.sleep(30)
        assert not seen(server, CLAIMS, "a")


def test_a_snapshot_does_not_keep_a_claim_that_has_no_volume() -> None:
    with moto_api():
        virtual_time.run(deleted_before_it_had_a_volume())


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
