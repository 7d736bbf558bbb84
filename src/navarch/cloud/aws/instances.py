"""The EC2 instances of nodes. Source: cloud-provider-aws, instances_v2.go."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from navarch.api.objects import node_addresses
from navarch.cloud.aws import tags
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.provider import Instance
from navarch.machinery.types import Obj

LIVING = ("pending", "running", "shutting-down", "stopping", "stopped")
ZONE_ID = "topology.k8s.aws/zone-id"
FILTER_VALUES = 200
"""EC2 takes no more in one call."""
KEPT = 10_000


def instance_id(node: Obj) -> str:
    """Returns the ID in a provider ID such as aws:///us-east-1a/i-0abc; empty where the node has none of EC2's."""
    provider_id: str = node["spec"].get("providerID") or ""
    last = provider_id.rpartition("/")[2]
    return last if provider_id.startswith(("aws://", "i-")) and last.startswith("i-") else ""


def as_instance(found: Obj, node: Obj, region: str, zone_id: str) -> Instance:
    """A node's internal addresses stay those that its kubelet names: the pod network is built on them."""
    zone = found["Placement"]["AvailabilityZone"]
    addresses = [
        *(("InternalIP", ip) for ip in node_addresses(node, "InternalIP") or [found.get("PrivateIpAddress")]),
        ("ExternalIP", found.get("PublicIpAddress")),
        ("InternalDNS", found.get("PrivateDnsName")),
        ("ExternalDNS", found.get("PublicDnsName")),
    ]
    return Instance(
        provider_id=f"aws:///{zone}/{found['InstanceId']}",
        type=found["InstanceType"],
        zone=zone,
        region=region,
        addresses=[{"type": kind, "address": address} for kind, address in addresses if address],
        labels={ZONE_ID: zone_id} if zone_id else {},
        shut_down=found["State"]["Name"] in ("shutting-down", "stopping", "stopped"),
    )


def choose(found: Sequence[Obj], cluster: str) -> list[Obj]:
    """Returns those that may be the cluster's, of instances with one name or address. Each VPC may have one."""
    own = [each for each in found if tags.cluster_tag(cluster) in tags.as_dict(each.get("Tags"))]
    return own or [each for each in found if not tags.is_anothers(tags.as_dict(each.get("Tags")), cluster)]


class Ec2Instances:
    """Finds instances, and remembers how EC2 last described each."""

    def __init__(self, api: AwsApi) -> None:
        self._api = api
        self._described: dict[str, Obj] = {}
        self._zone_ids: dict[str, str] = {}

    async def get(self, node: Obj) -> Instance | None:
        """Only an instance that was known by its ID can be gone for certain."""
        region, provider_id = self._api.spec.region, node["spec"].get("providerID")
        if not provider_id:
            return await self._instance(await self._search(node), node)
        if not (wanted := instance_id(node)):
            raise OSError(f"its provider ID {provider_id} names no instance of EC2")
        if found := await self._describe("instance-id", [wanted]):
            return await self._instance(found[0], node)
        zone = provider_id.removeprefix("aws://").strip("/").rpartition("/")[0]
        if zone and not zone.startswith(region):
            raise OSError(f"its instance is in {zone}, but the cluster's region is {region}")
        self._described.pop(wanted, None)
        return None

    async def of(self, nodes: Sequence[Obj]) -> list[Obj]:
        """Returns the instances of those nodes that have one. It asks only about those that it has never seen."""
        wanted = sorted({*map(instance_id, nodes)} - {""})
        unknown = [each for each in wanted if each not in self._described]
        for start in range(0, len(unknown), FILTER_VALUES):
            await self._describe("instance-id", unknown[start : start + FILTER_VALUES])
        return [self._described[each] for each in wanted if each in self._described]

    def forget(self) -> None:
        """Drops the remembered instances, which have proved to be out of date."""
        self._described.clear()

    async def _instance(self, found: Obj, node: Obj) -> Instance:
        """The zones are listed where an instance does not come with its zone's ID."""
        zone, zone_id = found["Placement"]["AvailabilityZone"], found["Placement"].get("AvailabilityZoneId")
        if not zone_id and zone not in self._zone_ids:
            zones = (await self._api.call("ec2", "describe_availability_zones")).get("AvailabilityZones", ())
            self._zone_ids |= {zone: ""} | {each["ZoneName"]: each["ZoneId"] for each in zones}
        return as_instance(found, node, self._api.spec.region, zone_id or self._zone_ids[zone])

    async def _search(self, node: Obj) -> Obj:
        name, ips, spec = node["metadata"]["name"], node_addresses(node, "InternalIP"), self._api.spec
        ways = {
            "instance-id": [name.partition(".")[0]] if name.startswith("i-") else [],
            "private-dns-name": [name] if "." in name else [],
            "private-ip-address": [ip for ip in ips if ":" not in ip],
        }
        for way, values in ways.items():
            found = choose(await self._describe(way, values), spec.cluster) if values else []
            if len(found) > 1:
                raise OSError(f"{len(found)} instances have {values[0]}; give the kubelet its providerID")
            if found:
                return found[0]
        raise OSError(f"no instance in {spec.region} has the name {name} or the address {' or '.join(ips)}")

    async def _describe(self, way: str, values: Collection[str]) -> list[Obj]:
        wanted = tags.filters({way: values, "instance-state-name": LIVING})
        reservations = await self._api.paginate("ec2", "describe_instances", "Reservations", Filters=wanted)
        found = [each for reservation in reservations for each in reservation["Instances"]]
        if len(self._described) > KEPT:
            self.forget()
        self._described.update({each["InstanceId"]: each for each in found})
        return found
