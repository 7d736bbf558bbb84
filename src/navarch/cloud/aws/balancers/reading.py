"""Reads what AWS has for a Service."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from navarch.cloud.aws import tags
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.balancers import classic, rules
from navarch.cloud.aws.balancers.shape import (
    BALANCER,
    HOSTNAME,
    NETWORK,
    SECURITY_GROUP,
    Balancer,
    Found,
    Listener,
    ListenerRule,
    Opening,
    Owner,
    Shape,
    TargetGroup,
    covers,
)
from navarch.cloud.aws.security_groups import rules_of
from navarch.machinery.trees import get
from navarch.machinery.types import Obj


async def security_groups(api: AwsApi, filters: Mapping[str, str | list[str]]) -> list[Obj]:
    return await api.paginate("ec2", "describe_security_groups", "SecurityGroups", Filters=tags.filters(filters))


async def balancers(api: AwsApi) -> list[Obj]:
    return await api.paginate("elbv2", "describe_load_balancers", "LoadBalancers")


async def target_groups(api: AwsApi) -> list[Obj]:
    return await api.paginate("elbv2", "describe_target_groups", "TargetGroups")


async def classics(api: AwsApi) -> list[Obj]:
    return await api.paginate("elb", "describe_load_balancers", "LoadBalancerDescriptions")


def groups_of(description: Obj, ids: Mapping[str, str]) -> frozenset[str]:
    """Returns the security groups of a load balancer of either kind."""
    own = ids.get(SECURITY_GROUP)
    return frozenset(SECURITY_GROUP if each == own else each for each in description.get("SecurityGroups") or ())


def described(found: Obj, ids: Mapping[str, str]) -> Balancer:
    """Returns a network load balancer as far as a listing shows it."""
    return Balancer(
        name=found["LoadBalancerName"],
        kind=found.get("Type", NETWORK),
        scheme=found["Scheme"],
        subnets=frozenset(each["SubnetId"] for each in found.get("AvailabilityZones") or ()),
        security_groups=groups_of(found, ids),
        ip_type=found.get("IpAddressType", "ipv4"),
    )


async def read(api: AwsApi, owner: Owner, name: str = "") -> Found:
    """`name` is the one that the Service wants for its load balancer."""
    return await _Reader(api, owner, name).read()


class _Reader:
    def __init__(self, api: AwsApi, owner: Owner, name: str) -> None:
        self._api, self._owner, self._name = api, owner, name
        self._ids: dict[str, str] = {}

    async def read(self) -> Found:
        api, shape = self._api, Shape()
        for group in (await security_groups(api, {"group-name": self._owner.name}))[:1]:
            own = self._ids[SECURITY_GROUP] = group["GroupId"]
            openings = frozenset(
                Opening(other["GroupId"], rule.protocol, rule.first, rule.last)
                for other in await security_groups(api, {"ip-permission.group-id": own})
                for rule in rules_of(other)
                if rule.source == own and other["GroupId"] != own
            )
            shape = Shape(vpc=group.get("VpcId", ""), rules=rules_of(group), openings=openings)
        mark = f"-{self._owner.mark}-"
        named = {each["TargetGroupName"]: each for each in await target_groups(api) if mark in each["TargetGroupName"]}
        groups = {name: await self._target_group(each) for name, each in named.items()}
        balancer = await self._network() or await self._classic()
        return Found(replace(shape, groups=groups, balancer=balancer), self._ids)

    def _may_be_ours(self, found: Obj) -> bool:
        named = found["LoadBalancerName"] in (self._owner.name, self._name)
        return named or SECURITY_GROUP in groups_of(found, self._ids)

    def _is_ours(self, balancer: Balancer) -> bool:
        return balancer.name == self._owner.name or covers(balancer.tags, self._owner.tags)

    async def _target_group(self, found: Obj) -> TargetGroup:
        arn = self._ids[found["TargetGroupName"]] = found["TargetGroupArn"]
        attributes = await self._api.call("elbv2", "describe_target_group_attributes", TargetGroupArn=arn)
        health = await self._api.call("elbv2", "describe_target_health", TargetGroupArn=arn)
        listed = health.get("TargetHealthDescriptions") or ()
        targets = [each["Target"] for each in listed if get(each, "TargetHealth", "State") != "draining"]
        return TargetGroup(
            protocol=found["Protocol"],
            port=found["Port"],
            target_type=found["TargetType"],
            health=found,
            attributes=tags.as_dict(attributes["Attributes"]),
            targets=frozenset((each["Id"], each["Port"]) for each in targets),
            outside=frozenset(each["Id"] for each in targets if each.get("AvailabilityZone") == "all"),
        )

    async def _network(self) -> Balancer | None:
        api = self._api
        for found in filter(self._may_be_ours, await balancers(api)):
            arn = found["LoadBalancerArn"]
            tagged = (await api.call("elbv2", "describe_tags", ResourceArns=[arn]))["TagDescriptions"]
            balancer = replace(described(found, self._ids), tags=tags.as_dict(tagged[0].get("Tags") if tagged else ()))
            if self._is_ours(balancer):
                self._ids |= {BALANCER: arn, HOSTNAME: found["DNSName"]}
                attributes = await api.call("elbv2", "describe_load_balancer_attributes", LoadBalancerArn=arn)
                listed = await api.paginate("elbv2", "describe_listeners", "Listeners", LoadBalancerArn=arn)
                listeners = {each["Port"]: await self._listener(each) for each in listed}
                return replace(balancer, attributes=tags.as_dict(attributes["Attributes"]), listeners=listeners)
        return None

    async def _listener(self, found: Obj) -> Listener:
        arn = self._ids[str(found["Port"])] = found["ListenerArn"]
        leads_to = [each.get("TargetGroupArn") for each in found.get("DefaultActions") or ()]
        to = next((name for name, each in self._ids.items() if [each] == leads_to), "")
        plain = Listener(protocol=found["Protocol"], to=to)
        if plain.protocol in ("HTTP", "HTTPS"):
            actions = rules.described(found["DefaultActions"], self._ids)
            plain = replace(plain, to="", actions=actions, rules=await self._rules(found))
        if plain.protocol not in ("TLS", "HTTPS"):
            return plain
        listed = await self._api.paginate("elbv2", "describe_listener_certificates", "Certificates", ListenerArn=arn)
        default = [each["CertificateArn"] for each in found.get("Certificates", [])[:1]]
        return replace(
            plain,
            certificates=(*default, *sorted({each["CertificateArn"] for each in listed} - {*default})),
            ssl_policy=found.get("SslPolicy", ""),
            alpn="".join(found.get("AlpnPolicy") or ()).replace("None", ""),
        )

    async def _rules(self, listener: Obj) -> dict[str, ListenerRule]:
        listed = await self._api.paginate("elbv2", "describe_rules", "Rules", ListenerArn=listener["ListenerArn"])
        found: dict[str, ListenerRule] = {}
        for each in sorted((each for each in listed if not each["IsDefault"]), key=lambda each: int(each["Priority"])):
            name = rules.name_of(listener["Port"], each["Conditions"])
            name += f"/{each['Priority']}" if name in found else ""
            self._ids[name] = each["RuleArn"]
            found[name] = ListenerRule(
                each["Conditions"], rules.described(each["Actions"], self._ids), int(each["Priority"])
            )
        return found

    async def _classic(self) -> Balancer | None:
        api = self._api
        for found in filter(self._may_be_ours, await classics(api)):
            balancer = classic.described(found, groups_of(found, self._ids))
            tagged = (await api.call("elb", "describe_tags", LoadBalancerNames=[balancer.name]))["TagDescriptions"]
            balancer = replace(balancer, tags=tags.as_dict(tagged[0].get("Tags") if tagged else ()))
            if self._is_ours(balancer):
                self._ids[HOSTNAME] = found["DNSName"]
                answer = await api.call("elb", "describe_load_balancer_attributes", LoadBalancerName=balancer.name)
                return replace(balancer, attributes=answer["LoadBalancerAttributes"])
        return None
