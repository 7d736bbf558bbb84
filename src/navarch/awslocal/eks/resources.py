"""Makes the resources in the account for a cluster and its node groups. Each step may be taken again after a crash."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress

from navarch.awslocal.eks import plan
from navarch.awslocal.eks.records import Cluster, NodeGroup
from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.tags import OWNED, SHARED, as_list, cluster_tag
from navarch.machinery.types import Obj

IMAGE = "ami-12c6146b"
"""One that moto knows. Nothing boots from it."""
ROLES = {"kubernetes.io/role/elb": "1", "kubernetes.io/role/internal-elb": "1"}
SIZES = {"minSize": "MinSize", "maxSize": "MaxSize", "desiredSize": "DesiredCapacity"}


async def network(api: AwsApi, subnets: Sequence[str]) -> tuple[str, list[str]]:
    """Returns the VPC of the subnets, and them; without any, those of the default VPC. Raises AwsError."""
    default = [{"Name": "default-for-az", "Values": ["true"]}]
    try:
        which = {"SubnetIds": list(subnets)} if subnets else {"Filters": default}
        found = (await api.call("ec2", "describe_subnets", **which))["Subnets"]
    except AwsError as error:
        raise AwsError("InvalidParameterException", error.message) from None
    if len({subnet["VpcId"] for subnet in found}) != 1:
        raise AwsError("InvalidParameterException", "Subnets specified must belong to the same VPC")
    return found[0]["VpcId"], [each["SubnetId"] for each in sorted(found, key=lambda each: each["AvailabilityZone"])]


async def prepare(api: AwsApi, cluster: Cluster) -> str:
    """Tags the cluster's network for its provider, and returns its security group."""
    tag = cluster_tag(cluster.name)
    await api.call("ec2", "create_tags", Resources=cluster.subnets, Tags=as_list(ROLES))
    await api.call("ec2", "create_tags", Resources=await _shared(api, cluster), Tags=as_list({tag: SHARED}))
    if found := await _security_groups(api, cluster):
        group = found[0]["GroupId"]
    else:
        tags = as_list({"Name": _group_name(cluster), "aws:eks:cluster-name": cluster.name, tag: OWNED})
        made = await api.call(
            "ec2",
            "create_security_group",
            GroupName=_group_name(cluster),
            Description=f"The nodes of EKS cluster {cluster.name}",
            VpcId=cluster.vpc,
            TagSpecifications=[{"ResourceType": "security-group", "Tags": tags}],
        )
        group = made["GroupId"]
    if not (found and found[0]["IpPermissions"]):
        among = [{"IpProtocol": "-1", "UserIdGroupPairs": [{"GroupId": group}]}]
        await api.call("ec2", "authorize_security_group_ingress", GroupId=group, IpPermissions=among)
    return group


async def clear(api: AwsApi, cluster: Cluster) -> None:
    """Takes back what `prepare` did, and the routes to the cluster's nodes. What somebody else still uses stays."""
    for group in await _security_groups(api, cluster):
        with suppress(AwsError):
            await api.call("ec2", "delete_security_group", GroupId=group["GroupId"])
    with suppress(AwsError):
        shared = await _shared(api, cluster)
        await api.call("ec2", "delete_tags", Resources=shared, Tags=[{"Key": cluster_tag(cluster.name)}])


async def remove_routes(api: AwsApi, cluster: Cluster, instances: Sequence[str]) -> None:
    for table in await _route_tables(api, cluster):
        for route in table["Routes"]:
            if route.get("InstanceId") in instances:
                destination = {key: value for key, value in route.items() if key.startswith("Destination")}
                await api.call("ec2", "delete_route", RouteTableId=table["RouteTableId"], **destination)


def _group_name(cluster: Cluster) -> str:
    return f"eks-cluster-sg-{cluster.name}"


async def _security_groups(api: AwsApi, cluster: Cluster) -> list[Obj]:
    filters = [{"Name": "vpc-id", "Values": [cluster.vpc]}, {"Name": "group-name", "Values": [_group_name(cluster)]}]
    return (await api.call("ec2", "describe_security_groups", Filters=filters))["SecurityGroups"]


async def _route_tables(api: AwsApi, cluster: Cluster) -> list[Obj]:
    filters = [{"Name": "vpc-id", "Values": [cluster.vpc]}]
    return (await api.call("ec2", "describe_route_tables", Filters=filters))["RouteTables"]


async def _shared(api: AwsApi, cluster: Cluster) -> list[str]:
    return [*cluster.subnets, *(table["RouteTableId"] for table in await _route_tables(api, cluster))]


async def create_group(api: AwsApi, cluster: Cluster, group: NodeGroup) -> None:
    """Makes a node group's launch template and Auto Scaling group."""
    name, given = group.scaling_group, group.given
    data = {"ImageId": IMAGE, "InstanceType": given["instanceTypes"][0], "SecurityGroupIds": [cluster.security_group]}
    await _delete_template(api, name)
    await api.call("ec2", "create_launch_template", LaunchTemplateName=name, LaunchTemplateData=data)
    await api.call(
        "autoscaling",
        "create_auto_scaling_group",
        AutoScalingGroupName=name,
        LaunchTemplate={"LaunchTemplateName": name, "Version": "1"},
        VPCZoneIdentifier=",".join(given["subnets"]),
        Tags=_tags(name, plan.tags_of(cluster, group)),
        **{SIZES[key]: size for key, size in given["scalingConfig"].items()},
    )


async def resize(api: AwsApi, group: NodeGroup, scaling: Mapping[str, int]) -> None:
    sizes = {SIZES[key]: size for key, size in scaling.items()}
    await api.call("autoscaling", "update_auto_scaling_group", AutoScalingGroupName=group.scaling_group, **sizes)


async def retag(api: AwsApi, cluster: Cluster, group: NodeGroup, has: Mapping[str, str]) -> None:
    """Has the tags of the Auto Scaling group tell of the node group's labels and taints. Those of others stay."""
    name, wanted = group.scaling_group, plan.tags_of(cluster, group)
    ours = f"{plan.TEMPLATE}/label/", f"{plan.TEMPLATE}/taint/"
    if stale := {key: value for key, value in has.items() if key.startswith(ours) and key not in wanted}:
        await api.call("autoscaling", "delete_tags", Tags=_tags(name, stale))
    if missing := dict(wanted.items() - has.items()):
        await api.call("autoscaling", "create_or_update_tags", Tags=_tags(name, missing))


async def delete_group(api: AwsApi, group: NodeGroup, exists: bool) -> None:
    name = group.scaling_group
    if exists:
        await api.call("autoscaling", "delete_auto_scaling_group", AutoScalingGroupName=name, ForceDelete=True)
    await _delete_template(api, name)


async def _delete_template(api: AwsApi, name: str) -> None:
    with suppress(AwsError):  # there is none
        await api.call("ec2", "delete_launch_template", LaunchTemplateName=name)


def _tags(group: str, tags: Mapping[str, str]) -> list[Obj]:
    of_group = {"ResourceId": group, "ResourceType": "auto-scaling-group"}
    return [tag | of_group | {"PropagateAtLaunch": not tag["Key"].startswith(plan.TEMPLATE)} for tag in as_list(tags)]
