"""Auto Scaling groups as node groups, against moto."""

from __future__ import annotations

from tests.support.aws import moto_api

from navarch.cloud.aws.node_groups import ENABLED, PREFIX, TEMPLATE, AutoScalingGroups
from navarch.cloud.aws.tags import as_list
from navarch.machinery.clock import RealWorld


async def test_tagged_groups_are_found_described_and_resized() -> None:
    ours = {
        ENABLED: "true",
        f"{PREFIX}test": "owned",
        f"{TEMPLATE}label/team": "a",
        f"{TEMPLATE}taint/dedicated": "a:NoSchedule",
        f"{TEMPLATE}resources/ephemeral-storage": "20Gi",
        f"{TEMPLATE}resources/cpu": "plenty",
        f"{TEMPLATE}autoscaling-options/scaledownunneededtime": "1m30s",
    }
    with moto_api() as api:
        data = {"ImageId": "ami-12c6146b", "InstanceType": "t3.medium"}
        await api.call("ec2", "create_launch_template", LaunchTemplateName="nodes", LaunchTemplateData=data)
        for name, tags in (("ours", ours), ("theirs", {ENABLED: "true", f"{PREFIX}other": "owned"})):
            await api.call(
                "autoscaling",
                "create_auto_scaling_group",
                AutoScalingGroupName=name,
                MinSize=0,
                MaxSize=3,
                LaunchTemplate={"LaunchTemplateName": "nodes", "Version": "$Latest"},
                AvailabilityZones=["us-east-1a"],
                Tags=as_list(tags),
            )
        cloud = AutoScalingGroups(api, RealWorld())
        (group,) = await cloud.list()
        assert (group.name, group.size, group.most, group.idle_seconds) == ("ours", 0, 3, 90)
        assert group.template
        room = {"cpu": "2", "memory": "4096Mi", "pods": "110", "ephemeral-storage": "20Gi"}
        assert group.template["status"]["allocatable"] == room
        assert group.template["spec"]["taints"] == [{"key": "dedicated", "value": "a", "effect": "NoSchedule"}]
        assert group.template["metadata"]["labels"]["team"] == "a"

        await cloud.resize("ours", 2)
        first, second = (await cloud.list())[0].machines
        assert first.startswith("aws:///us-east-1a/i-")
        await cloud.remove("ours", first)
        (group,) = await cloud.list()
        assert (group.size, group.machines) == (1, [second])
