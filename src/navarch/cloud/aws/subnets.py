"""Chooses the subnets of a load balancer. Source: the AWS Load Balancer Controller's "Subnet auto-discovery"."""

from __future__ import annotations

import math
from collections.abc import Sequence

from navarch.cloud.aws import tags
from navarch.cloud.aws.api import AwsApi
from navarch.machinery.clock import World
from navarch.machinery.types import Obj

PUBLIC_ROLE, INTERNAL_ROLE = "kubernetes.io/role/elb", "kubernetes.io/role/internal-elb"
FRESH_SECONDS = 600.0


def choose(subnets: Sequence[Obj], cluster: str, *, internal: bool, named: Sequence[str] = ()) -> list[str]:
    """Returns the IDs of one subnet for each zone, or of those `named` by ID or tag Name. Raises ValueError."""
    tagged = {each["SubnetId"]: tags.as_dict(each.get("Tags")) for each in subnets}
    if named:
        known = {found.get("Name", ""): subnet for subnet, found in tagged.items()} | {each: each for each in tagged}
        if missing := [name for name in named if name not in known]:
            raise ValueError(f"the nodes' VPC has no subnet {missing[0]}")
        return [known[name] for name in named]
    role = INTERNAL_ROLE if internal else PUBLIC_ROLE
    free = [each for each in subnets if not tags.is_anothers(tagged[each["SubnetId"]], cluster)]
    fitting = [each for each in free if tagged[each["SubnetId"]].get(role) in ("", "1")]
    fitting = fitting or [each for each in free if internal or each.get("MapPublicIpOnLaunch")]
    if not fitting:
        raise ValueError(f"no subnet of the nodes' VPC is fit for it; tag one in each zone with {role}=1")
    by_zone: dict[str, str] = {}
    for each in sorted(fitting, key=lambda s: (tags.cluster_tag(cluster) not in tagged[s["SubnetId"]], s["SubnetId"])):
        by_zone.setdefault(each["AvailabilityZone"], each["SubnetId"])
    return [by_zone[zone] for zone in sorted(by_zone)]


class Subnets:
    """The subnets of a VPC, as they were a short while ago."""

    def __init__(self, api: AwsApi, world: World) -> None:
        self._api, self._world = api, world
        self._vpc, self._found, self._read_at = "", list[Obj](), -math.inf

    async def of(self, vpc: str) -> list[Obj]:
        if vpc != self._vpc or self._world.monotonic() - self._read_at > FRESH_SECONDS:
            within = tags.filters({"vpc-id": vpc})
            self._found = await self._api.paginate("ec2", "describe_subnets", "Subnets", Filters=within)
            self._vpc, self._read_at = vpc, self._world.monotonic()
        return self._found

    def forget(self) -> None:
        self._read_at = -math.inf
