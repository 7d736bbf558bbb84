"""Auto Scaling groups as node groups. They are found, and described, by the tags that the Cluster Autoscaler reads."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from navarch.api.well_known import ARCH, OS, REGION, ZONE
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.tags import as_dict
from navarch.cloud.provider import NodeGroup
from navarch.machinery import durations
from navarch.machinery.clock import World
from navarch.machinery.quantity import Quantity
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

PREFIX = "k8s.io/cluster-autoscaler/"
ENABLED, TEMPLATE = f"{PREFIX}enabled", f"{PREFIX}node-template/"
EFFECTS = ("NoSchedule", "NoExecute", "PreferNoSchedule")
TYPE_SECONDS = 600.0
"""For so long, what a launch template says is not asked again."""
_GONE = ("Terminat", "Detach", "Standby", "EnteringStandby", "Warmed")


class AutoScalingGroups:
    def __init__(self, api: AwsApi, world: World) -> None:
        self._api, self._world = api, world
        self._types: dict[str, tuple[float, Obj | None]] = {}
        """By what a group launches: when its instance type was looked up, and EC2's description of it."""
        self._resized: dict[str, float] = {}

    async def list(self) -> Sequence[NodeGroup]:
        filters = [{"Name": "tag-key", "Values": [key]} for key in (ENABLED, PREFIX + self._api.spec.cluster)]
        found = await self._api.paginate(
            "autoscaling", "describe_auto_scaling_groups", "AutoScalingGroups", Filters=filters
        )
        found = [each for each in found if not each.get("Status") and as_dict(each["Tags"]).get(ENABLED) != "false"]
        moment, names = self._world.monotonic(), {each["AutoScalingGroupName"] for each in found}
        self._types = {key: each for key, each in self._types.items() if moment - each[0] < TYPE_SECONDS}
        self._resized = {name: at for name, at in self._resized.items() if name in names}
        groups = [node_group(each, await self._type(each), self._api.spec.region) for each in found]
        return [replace(each, failure=await self._failure(each)) for each in groups]

    async def resize(self, group: str, size: int) -> None:
        self._resized[group] = self._world.now()
        await self._api.call(
            "autoscaling", "set_desired_capacity", AutoScalingGroupName=group, DesiredCapacity=size, HonorCooldown=False
        )

    async def remove(self, group: str, machine: str) -> None:
        await self._api.call(
            "autoscaling",
            "terminate_instance_in_auto_scaling_group",
            InstanceId=machine.rpartition("/")[2],
            ShouldDecrementDesiredCapacity=True,
        )

    async def _failure(self, group: NodeGroup) -> str:
        if len(group.machines) >= group.size or group.name not in self._resized:
            return ""
        answer = await self._api.call(
            "autoscaling", "describe_scaling_activities", AutoScalingGroupName=group.name, MaxRecords=1
        )
        for each in answer.get("Activities") or ():
            if each["StatusCode"] == "Failed" and each["StartTime"].timestamp() >= self._resized[group.name]:
                return each.get("StatusMessage") or "an instance could not be launched"
        return ""

    async def _type(self, group: Obj) -> Obj | None:
        """A group whose launch template is gone must not hide the others."""
        key = repr([group.get(each) for each in ("LaunchTemplate", "MixedInstancesPolicy", "LaunchConfigurationName")])
        if key not in self._types:
            described = None
            try:
                if name := await self._type_name(group):
                    answer = await self._api.call("ec2", "describe_instance_types", InstanceTypes=[name])
                    described = next(iter(answer["InstanceTypes"]), None)
            except AwsError as error:
                if not error.code.startswith("Invalid"):
                    raise
            self._types[key] = self._world.monotonic(), described
        return self._types[key][1]

    async def _type_name(self, group: Obj) -> str:
        mixed: Obj = get(group, "MixedInstancesPolicy", "LaunchTemplate", default={})
        names = [each.get("InstanceType") for each in mixed.get("Overrides") or ()]
        if template := not any(names) and (group.get("LaunchTemplate") or mixed.get("LaunchTemplateSpecification")):
            field = "LaunchTemplateId" if template.get("LaunchTemplateId") else "LaunchTemplateName"
            which = {field: template[field], "Versions": [template.get("Version") or "$Default"]}
            answer = await self._api.call("ec2", "describe_launch_template_versions", **which)
            names = [each["LaunchTemplateData"].get("InstanceType") for each in answer["LaunchTemplateVersions"]]
        elif name := group.get("LaunchConfigurationName"):
            answer = await self._api.call(
                "autoscaling", "describe_launch_configurations", LaunchConfigurationNames=[name]
            )
            names = [each["InstanceType"] for each in answer["LaunchConfigurations"]]
        return next(filter(None, names), "")


def node_group(group: Obj, instance_type: Obj | None, region: str) -> NodeGroup:
    """Tags whose values make no sense are passed over."""
    tags = as_dict(group["Tags"])
    staying = [each for each in group.get("Instances") or () if not each["LifecycleState"].startswith(_GONE)]
    made = NodeGroup(
        name=group["AutoScalingGroupName"],
        least=group["MinSize"],
        most=group["MaxSize"],
        size=group["DesiredCapacity"],
        machines=[f"aws:///{each['AvailabilityZone']}/{each['InstanceId']}" for each in staying],
        template=instance_type and _template(tags, instance_type, region, group.get("AvailabilityZones") or ()),
    )
    options = _below(tags, "autoscaling-options/")
    with suppress(KeyError, ValueError):
        made = replace(made, idle_seconds=durations.parse(options["scaledownunneededtime"]))
    with suppress(KeyError, ValueError):
        made = replace(made, idle_share=min(1.0, float(options["scaledownutilizationthreshold"])))
    return made


def _template(tags: Mapping[str, str], described: Obj, region: str, zones: Sequence[str]) -> Obj:
    arm = "arm64" in get(described, "ProcessorInfo", "SupportedArchitectures", default=())
    labels = {OS: "linux", ARCH: "arm64" if arm else "amd64", REGION: region}
    labels["node.kubernetes.io/instance-type"] = described["InstanceType"]
    if zones:
        labels[ZONE] = labels["topology.ebs.csi.aws.com/zone"] = zones[0]
    if name := tags.get("eks:nodegroup-name"):
        labels["eks.amazonaws.com/nodegroup"] = name
    room = {
        "cpu": str(described["VCpuInfo"]["DefaultVCpus"]),
        "memory": f"{described['MemoryInfo']['SizeInMiB']}Mi",
        "pods": "110",
    }
    gpus = get(described, "GpuInfo", "Gpus", default=())
    if count := sum(each["Count"] for each in gpus if each.get("Manufacturer") == "NVIDIA"):
        room["nvidia.com/gpu"] = str(count)
    for resource, text in _below(tags, "resources/").items():
        with suppress(ValueError):
            Quantity.of(text)
            room[resource] = text
    parts = ((key, *text.rpartition(":")) for key, text in _below(tags, "taint/").items())
    taints = [{"key": key, "value": value, "effect": effect} for key, value, _, effect in parts if effect in EFFECTS]
    return {
        "metadata": {"labels": labels | _below(tags, "label/")},
        "spec": {"taints": taints},
        "status": {"allocatable": room},
    }


def _below(tags: Mapping[str, str], part: str) -> dict[str, str]:
    return {key.removeprefix(TEMPLATE + part): value for key, value in tags.items() if key.startswith(TEMPLATE + part)}
