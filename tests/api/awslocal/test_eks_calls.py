"""EKS's calls, and the instances behind them, for a cluster that is configured but does not run. tests/e2e has real nodes."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from tests.support.aws import SPEC, RunningBox, running_box

from navarch.cloud.aws.api import AwsError
from navarch.cloud.aws.tags import as_dict
from navarch.cluster import state
from navarch.cluster.config import ClusterConfig
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout
from navarch.node.spec import ClusterSpec

ROLE = "arn:aws:iam::123456789012:role/eks"
GROUP = {"clusterName": "test", "nodegroupName": "g"}
TAG = "kubernetes.io/cluster/test"


@pytest.fixture
def config(tmp_path: Path) -> ClusterConfig:
    layout = MachineLayout(name="test", state_root=tmp_path / "state", run_root=tmp_path / "run")
    made = ClusterConfig(spec=ClusterSpec(aws=SPEC), layout=layout, node_ips=("192.0.2.10",))
    state.save(made)
    return made


async def until(probe: Callable[[], Awaitable[Any]], holds: Callable[[Any], bool]) -> Any:
    found: Any = None
    for _ in range(1200):
        if holds(found := await probe()):
            return found
        await asyncio.sleep(0.05)
    raise AssertionError(found)


async def instances(box: RunningBox) -> dict[str, Obj]:
    filters = [{"Name": "tag-key", "Values": [TAG]}, {"Name": "instance-state-name", "Values": ["running"]}]
    found = await box.api.paginate("ec2", "describe_instances", "Reservations", Filters=filters)
    return {each["PrivateIpAddress"]: each for reservation in found for each in reservation["Instances"]}


async def refused(code: str, call: Awaitable[Obj]) -> None:
    with pytest.raises(AwsError, match=code):
        await call


async def test_nodes_and_node_groups_have_instances_which_outlast_the_box(
    config: ClusterConfig, tmp_path: Path
) -> None:
    async with running_box(tmp_path / "box", place=config.layout) as box:
        call = box.admin.call
        state.save(replace(config, local_nodes=(2,)))
        found = await until(lambda: instances(box), lambda found: len(found) == 2)
        assert {ip: each["PrivateDnsName"] for ip, each in found.items()} == {
            "192.0.2.10": "node",
            "10.200.0.2": "node-2",
        }
        network = (await call("eks", "describe_cluster", name="test"))["cluster"]["resourcesVpcConfig"]
        assert found["10.200.0.2"]["SubnetId"] in network["subnetIds"]
        assert [each["GroupId"] for each in found["10.200.0.2"]["SecurityGroups"]] == [
            network["clusterSecurityGroupId"]
        ]
        tagged = await call("ec2", "describe_route_tables", Filters=[{"Name": "tag-key", "Values": [TAG]}])
        assert [table["VpcId"] for table in tagged["RouteTables"]] == [network["vpcId"]]
        await refused(
            "NotPermitted", call("ec2", "terminate_instances", InstanceIds=[found["192.0.2.10"]["InstanceId"]])
        )
        state.save(config)

        sizes = {"minSize": 0, "maxSize": 99, "desiredSize": 2}
        asked = GROUP | {"nodeRole": ROLE, "subnets": network["subnetIds"], "scalingConfig": sizes}
        await refused("InvalidParameter", call("eks", "create_nodegroup", **asked, instanceTypes=["none"]))
        group = (await call("eks", "create_nodegroup", **asked, labels={"a": "b"}))["nodegroup"]
        await refused("ResourceInUse", call("eks", "create_nodegroup", **asked))
        found = await until(
            lambda: instances(box), lambda found: {*found} == {"192.0.2.10", "10.200.0.101", "10.200.0.102"}
        )
        assert len({each["Placement"]["AvailabilityZone"] for each in found.values()}) == 2

    async with running_box(tmp_path / "box", place=config.layout) as box:
        call, name = box.admin.call, group["resources"]["autoScalingGroups"][0]["name"]
        names = {ip: (each["InstanceId"], each["PrivateDnsName"]) for ip, each in (await instances(box)).items()}
        assert names == {ip: (each["InstanceId"], each["PrivateDnsName"]) for ip, each in found.items()}
        (scaling,) = (await call("autoscaling", "describe_auto_scaling_groups"))["AutoScalingGroups"]
        assert as_dict(scaling["Tags"])["k8s.io/cluster-autoscaler/node-template/label/a"] == "b"
        for size, code in ((100, "ValidationError"), (21, "LimitExceeded")):
            await refused(
                code, call("autoscaling", "set_desired_capacity", AutoScalingGroupName=name, DesiredCapacity=size)
            )
        await call("eks", "delete_nodegroup", **GROUP)
        await until(lambda: call("eks", "list_nodegroups", clusterName="test"), lambda found: not found["nodegroups"])
        assert [*await instances(box)] == ["192.0.2.10"]
        assert not (await call("ec2", "describe_launch_templates"))["LaunchTemplates"]


async def test_a_cluster_that_cannot_be_made_says_why(config: ClusterConfig) -> None:
    async with running_box(place=config.layout) as box:
        call, asked = box.admin.call, {"name": "two", "roleArn": ROLE, "resourcesVpcConfig": dict[str, Any]()}
        for bad in ({"name": "../two"}, {"version": "1.19"}, {"resourcesVpcConfig": {"subnetIds": ["subnet-0"]}}):
            await refused("InvalidParameterException", call("eks", "create_cluster", **asked | bad))
        await refused("ResourceInUse", call("eks", "create_cluster", **asked | {"name": "test"}))
        await refused("InvalidRequest", call("eks", "delete_cluster", name="test"))
        await refused("ResourceNotFound", call("eks", "describe_cluster", name="two"))
        for _ in range(2):
            await call("eks", "create_cluster", **asked, clientRequestToken="sent twice")
        assert (await call("eks", "list_clusters"))["clusters"] == ["test", "two"]
        found = await until(
            lambda: call("eks", "describe_cluster", name="two"), lambda found: found["cluster"]["status"] == "FAILED"
        )
        assert "the supervisor of cluster test does not run" in found["cluster"]["health"]["issues"][0]["message"]
