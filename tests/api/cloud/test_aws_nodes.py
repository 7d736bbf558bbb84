"""Nodes and routes on AWS, against moto."""

from __future__ import annotations

from dataclasses import replace

import pytest
from tests.support.aws import SPEC, moto_api
from tests.support.aws_cluster import add_node, aws_cloud
from tests.support.cloud import node
from tests.support.hollow import hears

from navarch.api.objects import has_taint, node_addresses
from navarch.api.well_known import REGION, ZONE
from navarch.client.resources import NODES
from navarch.cloud.aws import tags
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.instances import Ec2Instances
from navarch.cloud.aws.routes import entries
from navarch.cloud.nodes import SHUTDOWN, UNINITIALIZED
from navarch.machinery.types import GroupResource, Obj
from navarch.testing.inprocess import api_server, until


async def test_a_node_follows_its_instance_and_its_route_follows_the_node() -> None:
    with moto_api() as api:
        table = (await api.call("ec2", "describe_route_tables"))["RouteTables"][0]["RouteTableId"]
        await api.call("ec2", "create_tags", Resources=[table], Tags=tags.as_list({tags.cluster_tag("test"): "owned"}))
        async with api_server() as server, aws_cloud(server, api):

            def seen() -> Obj:
                return server.core.lookup(GroupResource("", "nodes"), "", "a") or {}

            async def routes(wanted: dict[str, str]) -> bool:
                found = await api.call("ec2", "describe_route_tables", RouteTableIds=[table])
                return entries(found["RouteTables"][0]) == wanted

            async def ready(status: str) -> None:
                change = {"status": {"conditions": [{"type": "Ready", "status": status}]}}
                await server.system.patch(NODES, "a", change, subresource="status")

            namesake = (await add_node(server, api, ""))["InstanceId"]
            theirs = {"10.244.2.0/24": namesake}
            route = {"RouteTableId": table, "DestinationCidrBlock": "10.244.2.0/24", "InstanceId": namesake}
            await api.call("ec2", "create_route", **route)
            instance = await add_node(server, api, "a", podCIDR="10.244.1.0/24", podCIDRs=["10.244.1.0/24"])
            own, zone = instance["InstanceId"], instance["Placement"]["AvailabilityZone"]
            await until("it is initialized", lambda: not has_taint(seen(), UNINITIALIZED))
            assert seen()["spec"]["providerID"] == f"aws:///{zone}/{own}"
            assert seen()["metadata"]["labels"].items() >= {ZONE: zone, REGION: "us-east-1"}.items()
            assert seen()["metadata"]["labels"]["topology.k8s.aws/zone-id"].startswith("use1-az")
            assert node_addresses(seen(), "InternalDNS") == [instance["PrivateDnsName"]]
            await until("it has its route", lambda: routes({**theirs, "10.244.1.0/24": own}))
            check = await api.call("ec2", "describe_instance_attribute", InstanceId=own, Attribute="sourceDestCheck")
            assert check["SourceDestCheck"] == {"Value": False}
            await api.call("ec2", "stop_instances", InstanceIds=[own])
            await ready("Unknown")
            await until("it is tainted", lambda: has_taint(seen(), SHUTDOWN))
            await ready("True")
            await until("it is back", lambda: not has_taint(seen(), SHUTDOWN))
            await api.call("ec2", "terminate_instances", InstanceIds=[own])
            await ready("Unknown")
            await until("it is gone", lambda: not seen())
            await until("only its own route goes", lambda: routes(theirs))


async def test_a_node_without_an_instance_is_told_so_and_stays() -> None:
    with moto_api() as api:
        async with api_server() as server, aws_cloud(server, api):
            stray = node("stray", "192.0.2.1", taints=[{"key": UNINITIALIZED, "effect": "NoSchedule"}])
            stray["status"]["conditions"] = []
            await server.system.create(NODES, stray)
            said = "no instance in us-east-1 has the name stray or the address 192.0.2.1"
            await hears(server, "SyncNodeFailed", f"Error finding the node's machine: {said}")
            assert has_taint(await server.system.get(NODES, "stray"), UNINITIALIZED)


async def test_in_the_wrong_region_no_instance_counts_as_gone() -> None:
    with moto_api():
        instances = Ec2Instances(AwsApi(replace(SPEC, region="eu-west-1")))
        with pytest.raises(OSError, match="its instance is in us-east-1a, but the cluster's region is eu-west-1"):
            await instances.get(node("a", providerID="aws:///us-east-1a/i-0123456789abcdef0"))
