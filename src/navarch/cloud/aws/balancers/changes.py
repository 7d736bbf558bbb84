"""The calls that make one shape of another.

The security group comes first and goes last, so whatever a crash leaves of a Service, a listing of security groups finds it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from navarch.cloud.aws import tags
from navarch.cloud.aws.balancers import classic
from navarch.cloud.aws.balancers.rules import changes as rule_changes
from navarch.cloud.aws.balancers.shape import (
    APPLICATION,
    BALANCER,
    CLASSIC,
    HOSTNAME,
    SECURITY_GROUP,
    SERVICE_NAME,
    Balancer,
    Call,
    Given,
    Listener,
    Opening,
    Owner,
    Shape,
    TargetGroup,
    covers,
    group_ids,
)
from navarch.cloud.aws.security_groups import Rule, permissions
from navarch.machinery.types import Obj

BALANCER_DEFAULTS = {"load_balancing.cross_zone.enabled": "false", "access_logs.s3.enabled": "false"}
APPLICATION_DEFAULTS = {"access_logs.s3.enabled": "false", "deletion_protection.enabled": "false"}
GROUP_DEFAULTS = {
    "proxy_protocol_v2.enabled": "false",
    "stickiness.enabled": "false",
    "deregistration_delay.timeout_seconds": "300",
}
"""Attributes that are set back when the Service no longer names them. Others stay as they are."""
AUTHORIZE, REVOKE = "authorize_security_group_ingress", "revoke_security_group_ingress"


def changes(owner: Owner, found: Shape, wanted: Shape) -> list[Call]:
    """Returns the calls that turn what was found into what is wanted.

    A new thing is ready before anything leads to it, and an old one goes when nothing does."""
    calls: list[Call] = []
    all_tags = tags.as_list(wanted.balancer.tags if wanted.balancer else owner.tags)
    had, rules = found.rules or frozenset[Rule](), wanted.rules or frozenset[Rule]()
    if found.rules is None and wanted.rules is not None:
        calls.append(_new_security_group(owner, wanted.vpc, all_tags))
    calls += _own_rules(AUTHORIZE, rules - had)
    calls += _openings(AUTHORIZE, wanted.openings - found.openings)
    old, new = found.balancer, wanted.balancer
    if old and (new is None or (old.name, old.kind, old.scheme) != (new.name, new.kind, new.scheme)):
        calls.append(classic.deletion(old) if old.kind == CLASSIC else _on_balancer("delete_load_balancer"))
        old = None
    for name, group in wanted.groups.items():
        calls += _group(name, found.groups.get(name), group, wanted.vpc, all_tags)
    if new:
        calls += classic.changes(old, new) if new.kind == CLASSIC else _balancer(old, new)
    calls += [_on_group("delete_target_group", name) for name in found.groups if name not in wanted.groups]
    calls += _openings(REVOKE, found.openings - wanted.openings)
    if wanted.rules is not None:
        calls += _own_rules(REVOKE, had - rules)
    elif found.rules is not None:
        calls.append(Call("ec2", "delete_security_group", {"GroupId": Given(SECURITY_GROUP)}))
    return calls


def _new_security_group(owner: Owner, vpc: str, all_tags: list[Obj]) -> Call:
    service = owner.tags.get(SERVICE_NAME)
    params = {
        "GroupName": owner.name,
        "Description": f"Load balancer of the Kubernetes Service {service}"
        if service
        else "Load balancer of Kubernetes",
        "VpcId": vpc,
        "TagSpecifications": [{"ResourceType": "security-group", "Tags": all_tags}],
    }
    return Call("ec2", "create_security_group", params, ((SECURITY_GROUP, ("GroupId",)),))


def _own_rules(operation: str, rules: frozenset[Rule]) -> Iterator[Call]:
    if rules:
        yield Call("ec2", operation, {"GroupId": Given(SECURITY_GROUP), "IpPermissions": permissions(rules)})


def _openings(operation: str, openings: frozenset[Opening]) -> Iterator[Call]:
    source = {"UserIdGroupPairs": [{"GroupId": Given(SECURITY_GROUP)}]}
    for group in sorted({each.group for each in openings}):
        own = sorted(each for each in openings if each.group == group)
        rules = [{"IpProtocol": each.protocol, "FromPort": each.first, "ToPort": each.last, **source} for each in own]
        yield Call("ec2", operation, {"GroupId": group, "IpPermissions": rules})


def _on_balancer(operation: str, **params: Any) -> Call:
    return Call("elbv2", operation, {"LoadBalancerArn": Given(BALANCER), **params})


def _on_group(operation: str, name: str, **params: Any) -> Call:
    return Call("elbv2", operation, {"TargetGroupArn": Given(name), **params})


def _on_listener(operation: str, port: int, **params: Any) -> Call:
    return Call("elbv2", operation, {"ListenerArn": Given(str(port)), **params})


def _attributes(found: Mapping[str, str], wanted: Mapping[str, str], defaults: Mapping[str, str]) -> list[Obj]:
    has = {**defaults, **found}
    return tags.as_list({key: value for key, value in {**defaults, **wanted}.items() if has.get(key) != value})


def _group(name: str, old: TargetGroup | None, new: TargetGroup, vpc: str, all_tags: list[Obj]) -> Iterator[Call]:
    if old is None:
        params = {"Name": name, "Protocol": new.protocol, "Port": new.port, "TargetType": new.target_type, "VpcId": vpc}
        params |= {"ProtocolVersion": new.version} if new.version else {}
        brings = ((name, ("TargetGroups", 0, "TargetGroupArn")),)
        yield Call("elbv2", "create_target_group", {**params, **new.health, "Tags": all_tags}, brings)
        old = replace(new, attributes={}, targets=frozenset())
    if not covers(old.health, new.health):
        yield _on_group("modify_target_group", name, **new.health)
    if attributes := _attributes(old.attributes, new.attributes, GROUP_DEFAULTS):
        yield _on_group("modify_target_group_attributes", name, Attributes=attributes)
    if gone := old.targets - new.targets:
        yield _on_group("deregister_targets", name, Targets=_targets(gone, old))
    if added := new.targets - old.targets:
        yield _on_group("register_targets", name, Targets=_targets(added, new))


def _targets(targets: Iterable[tuple[str, int]], group: TargetGroup) -> list[Obj]:
    return [
        {"Id": target, "Port": port, **({"AvailabilityZone": "all"} if target in group.outside else {})}
        for target, port in sorted(targets)
    ]


def _placement(balancer: Balancer) -> Obj:
    if not balancer.allocations:
        return {"Subnets": sorted(balancer.subnets)}
    return {"SubnetMappings": [{"SubnetId": key, "AllocationId": each} for key, each in balancer.allocations.items()]}


def _balancer(old: Balancer | None, new: Balancer) -> Iterator[Call]:
    if old is None:
        params = {"Name": new.name, "Type": new.kind, "Scheme": new.scheme, "IpAddressType": new.ip_type}
        params |= {**_placement(new), "SecurityGroups": group_ids(new.security_groups), "Tags": tags.as_list(new.tags)}
        brings = (BALANCER, ("LoadBalancers", 0, "LoadBalancerArn")), (HOSTNAME, ("LoadBalancers", 0, "DNSName"))
        yield Call("elbv2", "create_load_balancer", params, brings)
        old = replace(new, attributes={}, listeners={})
    if old.subnets != new.subnets:
        yield _on_balancer("set_subnets", **_placement(new))
    if old.security_groups != new.security_groups:
        yield _on_balancer("set_security_groups", SecurityGroups=group_ids(new.security_groups))
    if old.ip_type != new.ip_type:
        yield _on_balancer("set_ip_address_type", IpAddressType=new.ip_type)
    if not covers(old.tags, new.tags):
        yield Call("elbv2", "add_tags", {"ResourceArns": [Given(BALANCER)], "Tags": tags.as_list(new.tags)})
    defaults = APPLICATION_DEFAULTS if new.kind == APPLICATION else BALANCER_DEFAULTS
    if attributes := _attributes(old.attributes, new.attributes, defaults):
        yield _on_balancer("modify_load_balancer_attributes", Attributes=attributes)
    stay = {
        port
        for port, each in old.listeners.items()
        if port in new.listeners and new.listeners[port].protocol == each.protocol
    }
    yield from (_on_listener("delete_listener", port) for port in old.listeners if port not in stay)
    for port, listener in new.listeners.items():
        yield from _listener(port, old.listeners[port] if port in stay else None, listener)


def _certificates(arns: Iterable[str]) -> list[Obj]:
    return [{"CertificateArn": arn} for arn in sorted(arns)]


def _listener(port: int, old: Listener | None, new: Listener) -> Iterator[Call]:
    params: Obj = {"DefaultActions": new.actions or [{"Type": "forward", "TargetGroupArn": Given(new.to)}]}
    if new.certificates:
        params |= {"Certificates": _certificates(new.certificates[:1]), "SslPolicy": new.ssl_policy}
    if new.alpn or (old and old.alpn):
        params["AlpnPolicy"] = [new.alpn or "None"]
    if old is None:
        call = _on_balancer("create_listener", Protocol=new.protocol, Port=port, **params)
        yield call._replace(brings=((str(port), ("Listeners", 0, "ListenerArn")),))
    elif replace(old, certificates=old.certificates[:1], rules=new.rules) != replace(
        new, certificates=new.certificates[:1]
    ):
        yield _on_listener("modify_listener", port, **params)
    yield from rule_changes(port, old.rules if old else {}, new.rules)
    had, more = set(old.certificates[1:] if old else ()), set(new.certificates[1:])
    if more - had:
        yield _on_listener("add_listener_certificates", port, Certificates=_certificates(more - had))
    if gone := had - set(new.certificates):
        yield _on_listener("remove_listener_certificates", port, Certificates=_certificates(gone))
