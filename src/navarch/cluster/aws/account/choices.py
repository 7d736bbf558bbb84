"""Turns what somebody asks for into a new cluster's settings, with what the region has. It only reads."""

from __future__ import annotations

import ipaddress
from dataclasses import replace

from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.tags import cluster_tag
from navarch.cluster import ranges
from navarch.cluster.aws.account.observed import instances, unless_missing, where
from navarch.cluster.aws.account.settings import CONTROL_PLANE, MAX_ZONES, Place, Settings
from navarch.cluster.errors import ClusterError
from navarch.node.spec import ClusterSpec

UBUNTU = "/aws/service/canonical/ubuntu/server/24.04/stable/current/{}/hvm/ebs-gp3/ami-id"
"""The public parameter that names the current image. It comes with the agent of Systems Manager, which Debian's lacks."""
ARCHITECTURES = {"x86_64": "amd64", "arm64": "arm64"}


async def completed(api: AwsApi, place: Place, asked: Settings) -> Settings:
    """Adds zones and an image. Raises ClusterError for what would fail half-way, and AwsError."""
    _judge(asked)
    await _refuse_a_namesake(api, place)
    types = sorted({asked.instance_type, *(group.instance_type for group in asked.node_groups)})
    zones = await _zones(api, place, types)
    described = await api.paginate("ec2", "describe_instance_types", "InstanceTypes", InstanceTypes=types)
    common = set(ARCHITECTURES).intersection(*(each["ProcessorInfo"]["SupportedArchitectures"] for each in described))
    if not common:
        raise ClusterError(f"{' and '.join(types)} have different processors, and all instances share one image")
    id = asked.image or await _ubuntu(api, ARCHITECTURES[min(common)])
    images = await unless_missing(api.paginate("ec2", "describe_images", "Images", ImageIds=[id]))
    if not images or images[0]["Architecture"] not in common:
        raise ClusterError(f"--image: {place.region} has no image {id} for {min(common)}")
    return replace(asked, zones=zones, image=id, root_device=images[0]["RootDeviceName"])


def _judge(asked: Settings) -> None:
    if asked.control_planes % 2 == 0:
        raise ClusterError("--control-planes: more than half of them must run, so choose 1, 3 or 5")
    if not 16 <= ipaddress.ip_network(asked.cidr).prefixlen <= 24:
        raise ClusterError("--cidr: the network is a /16 to a /24")
    if met := ranges.overlapped(asked.cidr, ClusterSpec().cidrs):
        raise ClusterError(f"--cidr: {asked.cidr} overlaps with {met}, which pods or Services have")
    names = [CONTROL_PLANE, *(group.name for group in asked.node_groups)]
    if len(set(names)) < len(names):
        raise ClusterError(f"--node-group: each needs a name of its own, and not {CONTROL_PLANE}")


async def _refuse_a_namesake(api: AwsApi, place: Place) -> None:
    """Two clusters with one tag would take each other's resources for their own, and remove them."""
    tagged = where("tag-key", cluster_tag(place.name))
    found = [each["InstanceId"] for each in await instances(api, tagged)]
    for kind in ("Volume", "Snapshot", "Subnet"):
        owner = {"OwnerIds": ["self"]} if kind == "Snapshot" else {}
        listed = await api.paginate("ec2", f"describe_{kind.lower()}s", f"{kind}s", Filters=[tagged], **owner)
        found += [each[f"{kind}Id"] for each in listed]
    if found:
        raise ClusterError(
            f"{found[0]} belongs to another cluster called {place.name}, or is left of one; "
            f"choose another name, or take the tag {cluster_tag(place.name)} off what is left"
        )


async def _zones(api: AwsApi, place: Place, types: list[str]) -> tuple[str, ...]:
    ordinary = [where("state", "available"), where("zone-type", "availability-zone")]
    found = await api.paginate("ec2", "describe_availability_zones", "AvailabilityZones", Filters=ordinary)
    asked = {"LocationType": "availability-zone", "Filters": [where("instance-type", *types)]}
    offerings = await api.paginate("ec2", "describe_instance_type_offerings", "InstanceTypeOfferings", **asked)
    offered = {(each["Location"], each["InstanceType"]) for each in offerings}
    zones = sorted(each["ZoneName"] for each in found if all((each["ZoneName"], kind) in offered for kind in types))
    if not zones:
        raise ClusterError(f"no zone of {place.region} has instances of {' and '.join(types)}")
    return tuple(zones[:MAX_ZONES])


async def _ubuntu(api: AwsApi, architecture: str) -> str:
    found = await unless_missing(api.call("ssm", "get_parameter", Name=UBUNTU.format(architecture)))
    if not found:
        raise ClusterError("this region names no image of Ubuntu 24.04; choose one of Ubuntu or Debian with --image")
    return found["Parameter"]["Value"]
