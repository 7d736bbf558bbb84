"""Services get load balancers of moto, on virtual time, and pay only the calls that they need."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import wraps

from tests.support.aws import moto_api
from tests.support.aws_cluster import InlineApi, add_node, annotated, aws_cloud, everything
from tests.support.cloud import balanced, stored
from tests.support.hollow import told

from navarch.api.well_known import SERVICE_NAME
from navarch.apiserver.server import ApiServer
from navarch.client.resources import ENDPOINT_SLICES, SERVICES
from navarch.cloud.aws import policy, tags
from navarch.cloud.aws.balancers.annotations import PREFIX
from navarch.cloud.aws.balancers.sweeper import LISTING_SECONDS, READING_SECONDS
from navarch.cloud.aws.security_groups import Rule, permissions, rules_of
from navarch.cloud.balanced import ingress_of
from navarch.machinery.types import Obj
from navarch.sim import virtual_time
from navarch.testing.inprocess import api_server

LISTING = ["describe_security_groups", "describe_load_balancers", "describe_target_groups"]


@dataclass
class Scene:
    server: ApiServer
    api: InlineApi
    """The controllers'."""
    hand: InlineApi

    async def settled(self, seconds: float = 2) -> list[str]:
        """Returns the controllers' calls, which the policy must allow."""
        await asyncio.sleep(seconds)
        calls = self.api.taken()
        allowed = {action.partition(":")[2] for each in policy.ACTIONS.values() for action in each}
        assert {call.title().replace("_", "") for call in calls} <= allowed
        return calls

    async def create(self, service: Obj) -> list[str]:
        await self.server.system.create(SERVICES, service, "default")
        return await self.settled()

    async def patch(self, change: Obj) -> list[str]:
        await self.server.system.patch(SERVICES, "web", change, "default")
        return await self.settled()

    async def one(self, kind: str) -> Obj:
        (found,) = (await everything(self.hand))[kind]
        return found

    async def targets(self) -> set[tuple[str, int]]:
        arn = (await self.one("target groups"))["TargetGroupArn"]
        found = await self.hand.call("elbv2", "describe_target_health", TargetGroupArn=arn)
        return {(each["Target"]["Id"], each["Target"]["Port"]) for each in found["TargetHealthDescriptions"]}

    async def changes_after_a_restart(self) -> list[str]:
        async with aws_cloud(self.server, self.api):
            return [call for call in await self.settled() if not call.startswith("describe_")]


def staged(test: Callable[[Scene], Awaitable[None]]) -> Callable[[], None]:
    """Runs a test on an empty account and a cluster of one node."""

    async def main() -> None:
        world = virtual_time.VirtualWorld(1)
        async with api_server(world=world) as server:
            scene = Scene(server, InlineApi(world), InlineApi(world))
            await add_node(server, scene.hand, "a")
            await test(scene)

    @wraps(test, assigned=("__name__", "__doc__"))
    def run() -> None:
        with moto_api():
            virtual_time.run(main())

    del run.__wrapped__  # or pytest would look for a fixture
    return run


@staged
async def test_a_network_load_balancer_is_made_changed_in_place_and_removed(scene: Scene) -> None:
    server, hand = scene.server, scene.hand
    async with aws_cloud(server, scene.api):
        await scene.settled()
        guard = ["create_security_group", *["authorize_security_group_ingress"] * 2]
        four = ["create_target_group", "register_targets", "create_load_balancer", "create_listener"]
        assert await scene.create(balanced("web")) == ["describe_subnets", *guard, *four]
        made, node_port = await scene.one("balancers"), stored(server, "web")["spec"]["ports"][0]["nodePort"]
        assert (made["Type"], made["Scheme"]) == ("network", "internet-facing")
        assert ingress_of(stored(server, "web")) == [{"hostname": made["DNSName"]}]
        assert (await scene.one("openings"))["FromPort"] == node_port
        assert await scene.patch({"metadata": {"annotations": {"matters": "no"}}}) == []
        at_rest = await scene.settled(LISTING_SECONDS + 60)
        assert sorted(at_rest) == sorted([*LISTING, "describe_route_tables", *["describe_instances"] * 2])

        second = (await add_node(server, hand, "b"))["InstanceId"]
        assert [call for call in await scene.settled() if not call.startswith("describe_")] == ["register_targets"]
        assert (second, node_port) in await scene.targets()
        ranges = await scene.patch({"spec": {"loadBalancerSourceRanges": ["192.0.2.0/24"]}})
        assert ranges == ["authorize_security_group_ingress", "revoke_security_group_ingress"]
        assert rules_of(await scene.one("security groups")) == {Rule("tcp", 80, 80, "192.0.2.0/24")}
        assert await scene.patch({"spec": {"externalTrafficPolicy": "Local"}}) == [
            "authorize_security_group_ingress",
            "modify_target_group",
            "revoke_security_group_ingress",
        ]
        both = annotated({}, cross_zone_load_balancing_enabled="true", proxy_protocol="*", unheard_of="1")
        assert await scene.patch(both) == ["modify_target_group_attributes", "modify_load_balancer_attributes"]
        assert told(server, "AnnotationsNotTaken") == [
            f"These have no effect on this load balancer: {PREFIX}unheard-of"
        ]
        arns = [
            (await hand.call("acm", "request_certificate", DomainName=f"{n}.example"))["CertificateArn"] for n in "ab"
        ]
        secured = await scene.patch(annotated({}, ssl_cert=",".join(arns)))
        assert secured == ["delete_listener", "create_listener", "add_listener_certificates"]
        assert await scene.patch(annotated({}, scheme="sideways")) == []
        assert 'is "sideways", and not one of' in told(server, "SyncLoadBalancerFailed")[0]
        assert ingress_of(stored(server, "web")) == [{"hostname": made["DNSName"]}]
        await scene.patch(annotated({}, scheme="internal"))
        assert (await scene.one("balancers"))["Scheme"] == "internal"
    assert await scene.changes_after_a_restart() == []
    async with aws_cloud(server, scene.api):
        await server.system.delete(SERVICES, "web", "default")
        await scene.settled()
    assert not stored(server, "web") and await everything(hand) == {}


@staged
async def test_elastic_addresses_that_come_too_late_are_told(scene: Scene) -> None:
    async with aws_cloud(scene.server, scene.api):
        await scene.create(balanced("web"))
        zones = (await scene.one("balancers"))["AvailabilityZones"]
        assert (
            await scene.patch(annotated({}, eip_allocations=",".join(f"eipalloc-{n}" for n in range(len(zones))))) == []
        )
        (said,) = told(scene.server, "AnnotationsNotTaken")
        assert "eip-allocations (a change counts only" in said


@staged
async def test_a_classic_load_balancer_where_it_is_asked_for(scene: Scene) -> None:
    service = balanced("web", ports=[{"port": 80, "nodePort": 30081}])
    async with aws_cloud(scene.server, scene.api):
        await scene.create(annotated(service, type="classic", proxy_protocol="*", connection_idle_timeout="9"))
        await scene.patch({"spec": {"ports": [{"port": 81, "nodePort": 30081}]}})
        made = await scene.one("classics")
        assert ingress_of(stored(scene.server, "web")) == [{"hostname": made["DNSName"]}]
        assert [each["Listener"]["LoadBalancerPort"] for each in made["ListenerDescriptions"]] == [81]
        assert (made["HealthCheck"]["Target"], len(made["Instances"])) == ("TCP:30081", 1)
        assert [call for call in await scene.settled(LISTING_SECONDS + 60) if call in LISTING] == LISTING[:2]
    assert await scene.changes_after_a_restart() == []
    async with aws_cloud(scene.server, scene.api):
        await scene.patch(annotated({}, type="nlb"))
    assert (await everything(scene.hand)).keys() == {"balancers", "target groups", "security groups", "openings"}


@staged
async def test_targets_that_are_pods_follow_the_endpoints(scene: Scene) -> None:
    def endpoints(*ready: bool) -> list[Obj]:
        return [{"addresses": [f"10.244.0.{n}"], "conditions": {"ready": each}} for n, each in enumerate(ready, 1)]

    async with aws_cloud(scene.server, scene.api):
        await scene.create(annotated(balanced("web", loadBalancerClass="service.k8s.aws/nlb"), nlb_target_type="ip"))
        metadata = {"name": "web", "labels": {SERVICE_NAME: "web"}}
        piece = {
            "metadata": metadata,
            "addressType": "IPv4",
            "ports": [{"port": 80}],
            "endpoints": endpoints(True, False),
        }
        await scene.server.system.create(ENDPOINT_SLICES, piece, "default")
        assert await scene.settled() == ["register_targets"]
        await scene.server.system.patch(ENDPOINT_SLICES, "web", {"endpoints": endpoints(False, True)}, "default")
        assert await scene.settled() == ["deregister_targets", "register_targets"]
        assert await scene.targets() == {("10.244.0.2", 80)}


@staged
async def test_what_is_changed_or_deleted_by_hand_is_put_right(scene: Scene) -> None:
    hand = scene.hand
    async with aws_cloud(scene.server, scene.api):
        await scene.create(balanced("web"))
        group, targets = await scene.one("security groups"), await scene.targets()
        ssh = permissions([Rule("tcp", 22, 22, "0.0.0.0/0")])
        await hand.call("ec2", "authorize_security_group_ingress", GroupId=group["GroupId"], IpPermissions=ssh)
        await hand.call(
            "elbv2", "delete_load_balancer", LoadBalancerArn=(await scene.one("balancers"))["LoadBalancerArn"]
        )
        await scene.settled(LISTING_SECONDS + 60)
        assert rules_of(await scene.one("security groups")) == rules_of(group)
        assert await scene.one("balancers") and "create_load_balancer" in told(scene.server, "LoadBalancerRestored")[0]
        arn = (await scene.one("target groups"))["TargetGroupArn"]
        await hand.call("elbv2", "deregister_targets", TargetGroupArn=arn, Targets=[{"Id": i} for i, _ in targets])
        await scene.settled(READING_SECONDS + LISTING_SECONDS + 60)
        assert await scene.targets() == targets


@staged
async def test_orphans_are_removed_but_not_those_of_another_cluster_with_the_same_name(scene: Scene) -> None:
    async with aws_cloud(scene.server, scene.api):
        await scene.create(balanced("web"))
    await scene.server.system.delete(SERVICES, "web", "default")
    await scene.patch({"metadata": {"finalizers": None}})
    left = await everything(scene.hand)
    assert tags.cluster_tag("test") in tags.as_dict(left["security groups"][0]["Tags"])
    async with api_server(world=virtual_time.VirtualWorld(2)) as namesake, aws_cloud(namesake, scene.api):
        await scene.settled(70)
    assert await everything(scene.hand) == left
    await scene.changes_after_a_restart()
    assert await everything(scene.hand) == {}
