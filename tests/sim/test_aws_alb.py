"""Ingresses and Gateways get Application Load Balancers of moto, on virtual time, and pay only the calls that they need."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager

from tests.support.aws import client_of, moto_api
from tests.support.aws_cluster import InlineApi, add_node, everything
from tests.support.cloud import node
from tests.support.gateways import gateway, listener, route
from tests.support.hollow import told

from navarch.api.objects import condition_of
from navarch.api.well_known import SERVICE_NAME
from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.resources import ENDPOINT_SLICES, GATEWAYS, HTTP_ROUTES, INGRESS_CLASSES, INGRESSES, NODES, SERVICES
from navarch.cloud.aws import policy
from navarch.cloud.aws.alb.annotations import PREFIX
from navarch.cloud.aws.alb.controller import RECHECK_SECONDS
from navarch.cloud.aws.controllers import Context
from navarch.cluster.addons.classes import give_alb_classes, give_ingress_class
from navarch.cluster.aws.joined import ALB_ACCOUNT, ALL_CONTROLLERS
from navarch.controlloop.loop import ControllerLoop
from navarch.ingress.gateway.gateway_status import abandoned_status
from navarch.machinery.types import Obj
from navarch.sim import virtual_time
from navarch.testing.inprocess import api_server

NS = "default"


def notes(**annotations: str | None) -> Obj:
    return {PREFIX + name.replace("__", ".").replace("_", "-"): value for name, value in annotations.items()}


def paths(*prefixes: str) -> Obj:
    backend = {"service": {"name": "web", "port": {"number": 80}}}
    return {"rules": [{"http": {"paths": [{"path": p, "pathType": "Prefix", "backend": backend} for p in prefixes]}}]}


def ingress(name: str, *prefixes: str, **annotations: str) -> Obj:
    metadata = {"name": name, "annotations": notes(**annotations)}
    return {"metadata": metadata, "spec": {"ingressClassName": "alb", **paths(*prefixes)}}


class Scene:
    def __init__(self, server: ApiServer) -> None:
        self.server, self.client = server, server.system
        self.api, self.hand = InlineApi(server.world), InlineApi(server.world)

    async def prepare(self) -> None:
        await client_of(self.server, ALB_ACCOUNT)
        await give_ingress_class(self.client)
        await give_alb_classes(self.client, self.server.world)
        instance = await add_node(self.server, self.hand, "")
        await self.client.create(NODES, node("a", providerID=f"aws:///us-east-1a/{instance['InstanceId']}"))
        for name, kind in (("web", "ClusterIP"), ("old", "NodePort")):
            service = {"metadata": {"name": name}, "spec": {"type": kind, "ports": [{"port": 80}]}}
            await self.client.create(SERVICES, service, NS)
        piece = {"metadata": {"name": "web", "labels": {SERVICE_NAME: "web"}}, "addressType": "IPv4"}
        piece |= {"ports": [{"port": 8080}], "endpoints": [{"addresses": ["10.244.0.5"]}]}
        await self.client.create(ENDPOINT_SLICES, piece, NS)

    @asynccontextmanager
    async def controllers(self) -> AsyncGenerator[None]:
        world, client = self.server.world, await client_of(self.server, ALB_ACCOUNT)
        informers = InformerFactory(self.client, world)
        made = [make(Context(self.api, informers, world)) for make, who in ALL_CONTROLLERS if who == ALB_ACCOUNT]
        loops = [ControllerLoop(each, client, informers, world) for each in made]
        informers.start()
        try:
            await asyncio.gather(*(each.start() for each in loops))
            yield
        finally:
            await asyncio.gather(*(each.stop() for each in loops), informers.stop())

    async def writes(self, seconds: float = 2) -> list[str]:
        """Returns the calls since it was last asked that change something. The policy must allow all."""
        await asyncio.sleep(seconds)
        calls = self.api.taken()
        allowed = {action.partition(":")[2] for each in policy.ACTIONS.values() for action in each}
        assert {call.title().replace("_", "") for call in calls} <= allowed
        return [each for each in calls if not each.startswith("describe_")]

    async def listeners(self) -> dict[int, Obj]:
        (balancer,) = (await everything(self.hand))["balancers"]
        found = await self.hand.call("elbv2", "describe_listeners", LoadBalancerArn=balancer["LoadBalancerArn"])
        return {each["Port"]: each for each in found["Listeners"]}

    async def rules(self, port: int = 80) -> list[Obj]:
        found = await self.hand.call(
            "elbv2", "describe_rules", ListenerArn=(await self.listeners())[port]["ListenerArn"]
        )
        return sorted((each for each in found["Rules"] if not each["IsDefault"]), key=lambda e: int(e["Priority"]))

    async def patterns(self, port: int = 80) -> list[str]:
        conditions = (one for each in await self.rules(port) for one in each["Conditions"])
        return [each["PathPatternConfig"]["Values"][0] for each in conditions if each["Field"] == "path-pattern"]

    async def targets(self) -> set[tuple[str, int]]:
        found: set[tuple[str, int]] = set()
        for group in (await everything(self.hand))["target groups"]:
            health = await self.hand.call("elbv2", "describe_target_health", TargetGroupArn=group["TargetGroupArn"])
            found |= {(each["Target"]["Id"], each["Target"]["Port"]) for each in health["TargetHealthDescriptions"]}
        return found


def play(story: Callable[[Scene], Awaitable[None]]) -> None:
    async def main() -> None:
        async with api_server(world=virtual_time.VirtualWorld(1)) as server:
            scene = Scene(server)
            await scene.prepare()
            await story(scene)

    with moto_api():
        virtual_time.run(main())


async def _an_ingress_lives(scene: Scene) -> None:
    client = scene.client
    async with scene.controllers():
        await client.create(INGRESSES, ingress("shop", "/", "/cart/items", scheme="internet-facing"), NS)
        await scene.writes()
        (balancer,) = (await everything(scene.hand))["balancers"]
        assert (balancer["Type"], balancer["Scheme"]) == ("application", "internet-facing")
        status = (await client.get(INGRESSES, "shop", NS))["status"]
        assert status["loadBalancer"]["ingress"] == [{"hostname": balancer["DNSName"]}]
        assert (await scene.patterns(), await scene.targets()) == (["/cart/items", "/*"], {("10.244.0.5", 8080)})

        await client.patch(INGRESSES, "shop", {"spec": paths("/", "/cart/items", "/cart")}, NS)
        assert (await scene.writes(), await scene.patterns()) == (["create_rule"], ["/cart/items", "/cart", "/*"])

        await client.patch(INGRESSES, "shop", {"metadata": {"annotations": notes(scheme="public")}}, NS)
        await client.patch(ENDPOINT_SLICES, "web", {"endpoints": [{"addresses": ["10.244.0.6"]}]}, NS)
        assert await scene.writes() == ["deregister_targets", "register_targets"]
        assert f"{PREFIX}scheme: 'public' is not supported" in told(scene.server, "FailedBuildModel")[0]

        made = await scene.hand.call("acm", "request_certificate", DomainName="shop.example")
        secure = notes(
            scheme="internet-facing",
            certificate_arn=made["CertificateArn"],
            listen_ports='[{"HTTP": 80}, {"HTTPS": 443}]',
            ssl_redirect="443",
            healthcheck_path="/up",
        )
        await client.patch(INGRESSES, "shop", {"metadata": {"annotations": secure}}, NS)
        assert {"modify_target_group", "modify_listener", "create_listener"} <= set(await scene.writes())
        assert (await scene.listeners())[80]["DefaultActions"][0]["RedirectConfig"]["Port"] == "443"
        assert (await scene.patterns(80), len(await scene.patterns(443))) == ([], 3)
    async with scene.controllers():
        assert await scene.writes() == []
        await scene.hand.call("elbv2", "delete_rule", RuleArn=(await scene.rules(443))[1]["RuleArn"])
        assert await scene.writes(RECHECK_SECONDS) == ["create_rule"]
        await client.delete(INGRESSES, "shop", NS)
        await scene.writes()
        assert ((await client.list(INGRESSES)).items, await everything(scene.hand)) == ([], {})


def test_an_ingress_is_changed_in_place_healed_and_removed() -> None:
    play(_an_ingress_lives)


async def _a_group_lives(scene: Scene) -> None:
    client = scene.client
    async with scene.controllers():
        for name, order in (("a", "2"), ("b", "1")):
            await client.create(INGRESSES, ingress(name, f"/{name}", group__name="all", group__order=order), NS)
        await scene.writes()
        assert await scene.patterns() == ["/b", "/a"]
        await client.patch(INGRESSES, "a", {"metadata": {"annotations": notes(group__order="0")}}, NS)
        assert (await scene.writes(), await scene.patterns()) == (["set_rule_priorities"], ["/a", "/b"])
        await client.patch(INGRESSES, "a", {"spec": {"ingressClassName": "navarch"}}, NS)
        await scene.writes()
        left = await client.get(INGRESSES, "a", NS)
        assert (left["metadata"].get("finalizers"), left["status"]["loadBalancer"]) == (None, {})
        assert await scene.patterns() == ["/b"]
    await client.patch(INGRESSES, "b", {"metadata": {"finalizers": None}}, NS)
    await client.delete(INGRESSES, "b", NS)
    async with scene.controllers():
        await scene.writes()
        assert await everything(scene.hand) == {}


def test_a_group_shares_a_load_balancer_which_is_found_when_it_is_orphaned() -> None:
    play(_a_group_lives)


async def _manifests_of_eks_are_applied(scene: Scene) -> None:
    client = scene.client
    await client.patch(INGRESS_CLASSES, "alb", {"spec": {"controller": "ingress.k8s.aws/alb"}})
    await client.create(
        INGRESS_CLASSES, {"metadata": {"name": "auto"}, "spec": {"controller": "eks.amazonaws.com/alb"}}
    )
    own = (await scene.hand.call("ec2", "create_security_group", GroupName="own", Description="own"))["GroupId"]
    shop = ingress(
        "shop", "/", security_groups=own, manage_backend_security_group_rules="true", target_node_labels="a=b"
    )
    shop["spec"]["ingressClassName"] = "auto"
    await client.patch(
        SERVICES, "web", {"metadata": {"annotations": notes(scheme="internal", success_codes="204")}}, NS
    )
    async with scene.controllers():
        await client.create(INGRESSES, shop, NS)
        await scene.writes()
        made = await everything(scene.hand)
        assert [each["FromPort"] for each in made["openings"]] == [8080]
        assert not any(each["IpPermissions"] for each in made["security groups"])
        (said,) = told(scene.server, "AnnotationsNotTaken")
        assert said.endswith(f": {PREFIX}target-node-labels, {PREFIX}scheme of Service web")
        parameters = {"apiGroup": "eks.amazonaws.com", "kind": "IngressClassParams", "name": "auto"}
        await client.patch(INGRESS_CLASSES, "auto", {"spec": {"parameters": parameters}})
        assert await scene.writes() == []
        assert "has parameters" in told(scene.server, "FailedBuildModel")[0]


def test_manifests_of_eks_work_or_are_told_what_does_not() -> None:
    play(_manifests_of_eks_are_applied)


async def _a_gateway_lives(scene: Scene) -> None:
    client = scene.client
    front = gateway(listener(), listener("raw", "TCP", 5432))
    front["spec"]["gatewayClassName"] = "alb"
    split = [{"name": "web", "port": 80, "weight": 9000}, {"name": "old", "port": 80, "weight": 1000}]
    rewrite = {"type": "URLRewrite", "urlRewrite": {"hostname": "b.test"}}
    async with scene.controllers():
        await client.create(GATEWAYS, front, NS)
        await client.create(HTTP_ROUTES, route({"backendRefs": split}, hostnames=["a.test"]), NS)
        await client.create(HTTP_ROUTES, route({"filters": [rewrite]}, name="rewriting"), NS)
        await scene.writes()
        (rule,) = await scene.rules()
        assert rule["Conditions"][0]["HostHeaderConfig"]["Values"] == ["a.test"]
        assert {each["Weight"] for each in rule["Actions"][0]["ForwardConfig"]["TargetGroups"]} == {999, 111}
        assert {target[:2] for target, _ in await scene.targets()} == {"10", "i-"}
        status = (await client.get(GATEWAYS, "front", NS))["status"]
        assert (status["addresses"][0]["type"], (condition_of(status, "Programmed") or {})["status"]) == (
            "Hostname",
            "True",
        )
        assert (condition_of(status["listeners"][1], "Accepted") or {})["reason"] == "UnsupportedProtocol"
        for name, reason in (("web", "Accepted"), ("rewriting", "UnsupportedValue")):
            (parent,) = (await client.get(HTTP_ROUTES, name, NS))["status"]["parents"]
            assert (parent["controllerName"], parent["conditions"][0]["reason"]) == ("navarch.io/alb", reason)

        split[0]["weight"] = 1000
        await client.patch(HTTP_ROUTES, "web", {"spec": {"rules": [{"backendRefs": split}]}}, NS)
        assert await scene.writes() == ["modify_rule"]

        made = await scene.hand.call("acm", "request_certificate", DomainName="a.test")
        listeners = [listener("a", "HTTPS", 443, hostname="a.test"), listener("any", "HTTPS", 443)]
        secure = {"metadata": {"annotations": notes(certificate_arn=made["CertificateArn"])}}
        await client.patch(GATEWAYS, "front", secure | {"spec": {"listeners": listeners}}, NS)
        await scene.writes()
        assert {port: each["Protocol"] for port, each in (await scene.listeners()).items()} == {443: "HTTPS"}
        assert [each["Actions"][0]["Type"] for each in await scene.rules(443)] == ["forward"]
        served = await client.get(GATEWAYS, "front", NS)
        assert abandoned_status(served, 0) == served["status"]  # the proxy's controller leaves it alone

        await client.delete(GATEWAYS, "front", NS)
        await scene.writes()
        assert ((await client.list(GATEWAYS)).items, await everything(scene.hand)) == ([], {})


def test_a_gateway_splits_traffic_and_says_what_it_cannot_do() -> None:
    play(_a_gateway_lives)
