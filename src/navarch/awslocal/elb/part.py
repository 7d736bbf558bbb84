"""The load balancers as a part of the box: gives each an address and a name, keeps the proxy up to date, and tells of health."""

from __future__ import annotations

import asyncio
import logging
import re
from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property, partial
from ipaddress import IPv4Network

from navarch.awslocal.elb import classic, health, reading, records
from navarch.awslocal.elb.machine import Machine
from navarch.awslocal.elb.mended import Mended
from navarch.awslocal.elb.model import Model, classic_group
from navarch.awslocal.elb.proxy import Proxy
from navarch.awslocal.interface import Box, Call, Operation, Part
from navarch.cloud.aws.api import AwsError
from navarch.dns import box_names
from navarch.machinery.types import Obj

log = logging.getLogger(__name__)
RETRY_SECONDS = 5.0
"""After so long, a port that was taken is tried again."""
NAME = re.compile(r"(?!internal-)[a-zA-Z0-9]([-a-zA-Z0-9]{0,30}[a-zA-Z0-9])?")


class LoadBalancers(Part):
    def __init__(self, box: Box) -> None:
        super().__init__(box)
        self.machine = Machine(box)
        self._mended, self._classic = Mended(box), classic.Classic(box)
        self._published: tuple[dict[str, str], dict[str, str]] | None = None
        self._complete = True
        """Whether the last model was put to work, with a socket for every listener."""
        self._following, self._creating = asyncio.Lock(), asyncio.Lock()

    @cached_property
    def _proxy(self) -> Proxy:
        return Proxy(self.machine.is_here, self.box.world)

    @cached_property
    def _changed(self) -> asyncio.Event:
        return self.box.changes("elb", "elbv2", "ec2", "acm", "autoscaling", "route53")

    def operations(self) -> Mapping[tuple[str, str], Operation]:
        return {
            **{("elbv2", name): operation for name, operation in self._mended.operations().items()},
            **{("elb", name): operation for name, operation in self._classic.operations().items()},
            ("elbv2", "CreateLoadBalancer"): self._create,
            ("elb", "CreateLoadBalancer"): self._create,
            ("elbv2", "DescribeTargetHealth"): self._target_health,
            ("elb", "DescribeInstanceHealth"): self._instance_health,
        }

    async def run(self) -> None:
        try:
            while True:
                await self.settle()
                with suppress(TimeoutError):
                    async with asyncio.timeout(None if self._complete else RETRY_SECONDS):
                        await self._changed.wait()
        except asyncio.CancelledError:
            self._proxy.follow(Model())
            raise

    def remove(self, keep_data: bool) -> None:
        self.machine.remove()

    async def settle(self) -> None:
        """Returns when the proxy and the names are what all calls so far have asked for."""
        async with self._following:
            if self._changed.is_set() or not self._complete:
                self._changed.clear()
                self._complete = False
                if model := await self.box.in_moto(reading.read):
                    targets = await self.box.in_moto(records.read)
                    await asyncio.to_thread(self._prepare, model.names, records.addresses(targets, model.names))
                self._complete = not model or self._proxy.follow(model)

    def _prepare(self, names: dict[str, str], recorded: dict[str, str]) -> None:
        self.machine.prepare()
        if (names, recorded) != self._published:
            self._published = names, recorded
            try:
                self.machine.publish_records(recorded)
                self.machine.publish(names | records.for_hosts_file(recorded))
            except OSError as error:
                log.warning("the names of load balancers are not known everywhere: %s", error)

    async def _create(self, call: Call) -> Obj:
        """Answers when the new name resolves. moto's own would be one of AWS."""
        given, is_classic = call.params, call.service == classic.SERVICE
        name = given["LoadBalancerName" if is_classic else "Name"]
        if not NAME.fullmatch(name):
            rule = "up to 32 letters, digits and hyphens, with no hyphen at its ends and no 'internal-' in front"
            raise AwsError("ValidationError", f"The load balancer name '{name}' must have {rule}")
        given.setdefault("Scheme", "internet-facing")
        async with self._creating:
            if not is_classic and (answer := await self._mended.same_balancer(call)):
                return answer
            make = partial(
                _make, call, name, self.box.world.random().getrandbits(24), self.machine.range(), self.box.endpoint
            )
            answer = await self.box.in_moto(make, call.service)
        if is_classic:
            await self._classic.complete(call)
        await self.settle()
        return answer

    async def _target_health(self, call: Call) -> Obj:
        arn = call.params["TargetGroupArn"]
        api = self.box.api_in(call.region)
        (group,) = (await api.call("elbv2", "describe_target_groups", TargetGroupArns=[arn]))["TargetGroups"]
        await self.settle()
        if not (pool := self._proxy.pools.get(arn)):
            raise AwsError("HealthUnavailable", "The health of the targets of this group cannot be checked here", 500)
        asked = [(each["Id"], each.get("Port", group["Port"])) for each in call.params.get("Targets", ())]
        described = [
            {
                "Target": {"Id": name, "Port": port},
                "HealthCheckPort": str(pool.group.check.port or port),
                "TargetHealth": health.target_health(pool.verdict(name, port)),
            }
            for name, port in asked or pool.members
        ]
        return {"TargetHealthDescriptions": described}

    async def _instance_health(self, call: Call) -> Obj:
        name = call.params["LoadBalancerName"]
        await self.settle()
        if not (pool := self._proxy.pools.get(classic_group(call.region, name))):
            raise classic.not_found(name)
        asked = [each["InstanceId"] for each in call.params.get("Instances", ())] or [key[0] for key in pool.members]
        return {
            "InstanceStates": [{"InstanceId": each, **health.instance_state(pool.verdict(each, 0))} for each in asked]
        }


def _free_address(cidr: IPv4Network | None) -> str:
    balancers = (each for *_, kept in reading.in_use() for each in kept.load_balancers.values())
    taken = {box_names.address_of(each.dns_name) for each in balancers}
    for address in map(str, cidr.hosts() if cidr else ()):
        if address not in taken:
            return address
    raise AwsError("TooManyLoadBalancers", "The cluster's range for load balancers has no free IPv4 address")


def _make(call: Call, name: str, chance: int, cidr: IPv4Network | None, endpoint: str) -> Obj:
    """Has moto make a load balancer, and names it in the same step, so that nobody sees the name of AWS that moto gives.

    As on AWS the name has a part by `chance`: a successor may get the same address. A Network Load Balancer also
    gets the ARN of one."""
    from navarch.awslocal.core import wire

    label = "internal-" * (call.params["Scheme"] == "internal") + f"{name}-{chance:06x}"
    dns_name = box_names.name_of(label, call.region, _free_address(cidr))
    answer = wire.forward(call.service, call.operation, call.params, call.region, call.request, endpoint)
    created = answer.get("LoadBalancers", [answer])[0]
    kept, key = reading.backend(call.service, call.region), created.get("LoadBalancerArn", name)
    balancer = kept.load_balancers[key]
    created["DNSName"] = balancer.dns_name = dns_name
    if call.params.get("Type") == "network":
        created["LoadBalancerArn"] = balancer.arn = key.replace(":loadbalancer/app/", ":loadbalancer/net/")
        kept.load_balancers[balancer.arn] = kept.load_balancers.pop(key)
        kept.tagging_service.delete_all_tags_for_resource(key)
        kept.tagging_service.tag_resource(balancer.arn, call.params.get("Tags"))
    return answer
