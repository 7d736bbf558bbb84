"""Finds what an account has of a cluster. It only reads, and keeps AWS's own descriptions."""

from __future__ import annotations

from collections.abc import Awaitable, Iterable
from dataclasses import dataclass, field
from typing import Any, TypeVar

from navarch.cloud.aws.api import AwsApi, AwsError
from navarch.cloud.aws.tags import OWNED, as_dict, cluster_tag
from navarch.cluster.aws.account.settings import CLUSTER, CONTROL_PLANE, NODE, SECRETS, SETTINGS_KEY, Place, Settings
from navarch.host import config_file
from navarch.machinery.types import Obj

T = TypeVar("T")
POLICY = "navarch"
"""The name of the one policy that each role has."""
NOT_TERMINATED = {
    "Name": "instance-state-name",
    "Values": ["pending", "running", "shutting-down", "stopping", "stopped"],
}


@dataclass(slots=True)
class Observed:
    bucket: Obj | None = None
    """Its `Keys`, `Tags` and `Policy`."""
    settings: Settings | None = None
    vpcs: list[Obj] = field(default_factory=list[Obj])
    """Each with `DnsHostnames`. There are several only where a call was repeated whose answer got lost."""
    gateways: list[Obj] = field(default_factory=list[Obj])
    subnets: list[Obj] = field(default_factory=list[Obj])
    route_tables: list[Obj] = field(default_factory=list[Obj])
    security_groups: list[Obj] = field(default_factory=list[Obj])
    balancers: list[Obj] = field(default_factory=list[Obj])
    """The API's has `Listeners`."""
    classic_balancers: list[Obj] = field(default_factory=list[Obj])
    target_groups: list[Obj] = field(default_factory=list[Obj])
    """The API's has the ids of its `Targets`."""
    roles: dict[str, Obj] = field(default_factory=dict[str, Obj])
    """Each with its `Policies` by name, and the ARNs of those that somebody has `Attached`."""
    profiles: dict[str, Obj] = field(default_factory=dict[str, Obj])
    has_oidc_provider: bool = False
    secrets: dict[str, Obj] = field(default_factory=dict[str, Obj])
    templates: dict[str, Obj] = field(default_factory=dict[str, Obj])
    """The latest version of each launch template, by its name."""
    groups: list[Obj] = field(default_factory=list[Obj])
    instances: list[Obj] = field(default_factory=list[Obj])
    volumes: list[Obj] = field(default_factory=list[Obj])
    snapshots: list[Obj] = field(default_factory=list[Obj])


def where(name: str, *values: str) -> Obj:
    return {"Name": name, "Values": list(values)}


async def unless_missing(call: Awaitable[T]) -> T | None:
    """Returns None where AWS says, in one of its many ways, that there is no such thing."""
    try:
        return await call
    except AwsError as error:
        if "NotFound" in error.code or error.code.startswith("NoSuch"):
            return None
        raise


async def observe(api: AwsApi, place: Place, with_controllers: bool = False) -> Observed:
    """`with_controllers` adds what the cluster's controllers have made. Raises AwsError."""
    seen, ours = Observed(), [where(f"tag:{CLUSTER}", place.name)]
    await _bucket(api, place, seen)
    await _identities(api, place, seen)
    seen.gateways = await api.paginate("ec2", "describe_internet_gateways", "InternetGateways", Filters=ours)
    seen.vpcs = await api.paginate("ec2", "describe_vpcs", "Vpcs", Filters=ours)
    if seen.vpcs:
        await _network(api, place, seen)
        await (_all_balancers if with_controllers else _api_balancer)(api, place, seen)
    for each in await api.paginate("ec2", "describe_launch_templates", "LaunchTemplates", Filters=ours):
        name, latest = each["LaunchTemplateName"], [str(each["LatestVersionNumber"])]
        found = await api.call("ec2", "describe_launch_template_versions", LaunchTemplateName=name, Versions=latest)
        seen.templates[name] = found["LaunchTemplateVersions"][0]
    seen.groups = await api.paginate("autoscaling", "describe_auto_scaling_groups", "AutoScalingGroups", Filters=ours)
    seen.instances = await instances(api, *ours)
    if with_controllers and seen.settings:  # without settings, what has the tag is another cluster's of that name
        owned = [where(f"tag:{cluster_tag(place.name)}", OWNED)]
        seen.volumes = await api.paginate("ec2", "describe_volumes", "Volumes", Filters=owned)
        seen.snapshots = await api.paginate("ec2", "describe_snapshots", "Snapshots", Filters=owned, OwnerIds=["self"])
    return seen


async def instances(api: AwsApi, condition: Obj) -> list[Obj]:
    reservations = await api.paginate("ec2", "describe_instances", "Reservations", Filters=[condition, NOT_TERMINATED])
    return [instance for each in reservations for instance in each["Instances"]]


async def settings_of(api: AwsApi, place: Place) -> Settings | None:
    """Raises AwsError, also where the bucket of that name is somebody else's."""
    asked = api.call("s3", "get_object", Bucket=place.bucket, Key=SETTINGS_KEY, ExpectedBucketOwner=place.account)
    found = await unless_missing(asked)
    return config_file.decode(found["Body"].read(), Settings) if found else None


async def _bucket(api: AwsApi, place: Place, seen: Observed) -> None:
    bucket = {"Bucket": place.bucket, "ExpectedBucketOwner": place.account}
    if (listed := await unless_missing(api.call("s3", "list_objects_v2", **bucket))) is not None:
        tags = await unless_missing(api.call("s3", "get_bucket_tagging", **bucket)) or {}
        policy = await unless_missing(api.call("s3", "get_bucket_policy", **bucket)) or {}
        block = await unless_missing(api.call("s3", "get_public_access_block", **bucket)) or {}
        keys = [each["Key"] for each in listed.get("Contents", ())]
        seen.bucket = {"Keys": keys, "Tags": tags.get("TagSet"), "Policy": policy.get("Policy"), **block}
        seen.settings = await settings_of(api, place)


async def _identities(api: AwsApi, place: Place, seen: Observed) -> None:
    for role in (CONTROL_PLANE, NODE):
        name = place.role(role)
        if found := await unless_missing(api.call("iam", "get_instance_profile", InstanceProfileName=name)):
            seen.profiles[role] = found["InstanceProfile"]
        if names := await unless_missing(api.call("iam", "list_role_policies", RoleName=name)):
            attached = await api.paginate("iam", "list_attached_role_policies", "AttachedPolicies", RoleName=name)
            policies = {
                each: (await api.call("iam", "get_role_policy", RoleName=name, PolicyName=each))["PolicyDocument"]
                for each in names["PolicyNames"]
            }
            seen.roles[role] = {"Policies": policies, "Attached": [each["PolicyArn"] for each in attached]}
    provider = api.call("iam", "get_open_id_connect_provider", OpenIDConnectProviderArn=place.oidc_provider)
    seen.has_oidc_provider = await unless_missing(provider) is not None
    for secret in SECRETS:
        found = await unless_missing(api.call("secretsmanager", "describe_secret", SecretId=place.secret(secret)))
        if found and not found.get("DeletedDate"):
            seen.secrets[secret] = found


async def _network(api: AwsApi, place: Place, seen: Observed) -> None:
    for vpc in seen.vpcs:
        found = await api.call("ec2", "describe_vpc_attribute", VpcId=vpc["VpcId"], Attribute="enableDnsHostnames")
        vpc["DnsHostnames"] = found["EnableDnsHostnames"]["Value"]
    ours, inside = [where(f"tag:{CLUSTER}", place.name)], [where("vpc-id", *(vpc["VpcId"] for vpc in seen.vpcs))]
    seen.subnets = await api.paginate("ec2", "describe_subnets", "Subnets", Filters=ours)
    seen.route_tables = await api.paginate("ec2", "describe_route_tables", "RouteTables", Filters=ours)
    groups = await api.paginate("ec2", "describe_security_groups", "SecurityGroups", Filters=inside)
    seen.security_groups = [group for group in groups if _is_owned(place, group.get("Tags"))]


async def _api_balancer(api: AwsApi, place: Place, seen: Observed) -> None:
    async def named(operation: str, key: str) -> list[Obj]:
        return _inside(seen, await unless_missing(api.paginate("elbv2", operation, key, Names=[place.balancer])) or ())

    seen.balancers = await named("describe_load_balancers", "LoadBalancers")
    seen.target_groups = await named("describe_target_groups", "TargetGroups")
    for each in seen.balancers:
        arn = each["LoadBalancerArn"]
        each["Listeners"] = await api.paginate("elbv2", "describe_listeners", "Listeners", LoadBalancerArn=arn)
    for each in seen.target_groups:
        found = await api.call("elbv2", "describe_target_health", TargetGroupArn=each["TargetGroupArn"])
        each["Targets"] = [target["Target"]["Id"] for target in found["TargetHealthDescriptions"]]


async def _all_balancers(api: AwsApi, place: Place, seen: Observed) -> None:
    async def owned(service: str, operation: str, key: str, id: str, parameter: str) -> list[Obj]:
        found: list[Obj] = []
        for each in _inside(seen, await api.paginate(service, operation, key)):
            asked: dict[str, Any] = {parameter: [each[id]]}
            tags = await unless_missing(api.paginate(service, "describe_tags", "TagDescriptions", **asked))
            found += [each] if tags and _is_owned(place, tags[0].get("Tags")) else []
        return found

    listing = "describe_load_balancers"
    seen.balancers = await owned("elbv2", listing, "LoadBalancers", "LoadBalancerArn", "ResourceArns")
    seen.target_groups = await owned(
        "elbv2", "describe_target_groups", "TargetGroups", "TargetGroupArn", "ResourceArns"
    )
    seen.classic_balancers = await owned(
        "elb", listing, "LoadBalancerDescriptions", "LoadBalancerName", "LoadBalancerNames"
    )


def _inside(seen: Observed, found: Iterable[Obj]) -> list[Obj]:
    vpcs = {vpc["VpcId"] for vpc in seen.vpcs}
    return [each for each in found if each.get("VpcId", each.get("VPCId")) in vpcs]


def _is_owned(place: Place, tags: Iterable[Obj] | None) -> bool:
    """AWS's own load balancer controller, which people install, has a tag of its own."""
    found = as_dict(tags)
    return found.get(cluster_tag(place.name)) == OWNED or found.get("elbv2.k8s.aws/cluster") == place.name
