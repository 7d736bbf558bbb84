"""Classic load balancers: what their descriptions say, and the calls that change them. Source: cloud-provider-aws."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from navarch.cloud.aws import tags
from navarch.cloud.aws.balancers.shape import CLASSIC, HOSTNAME, Balancer, Call, Listener, covers, group_ids
from navarch.machinery.types import Obj

PROXY_POLICY = "k8s-proxyprotocol-enabled"
DEFAULTS: Obj = {
    "CrossZoneLoadBalancing": {"Enabled": False},
    "ConnectionSettings": {"IdleTimeout": 60},
    "ConnectionDraining": {"Enabled": False},
    "AccessLog": {"Enabled": False},
}


def described(found: Obj, security_groups: frozenset[str]) -> Balancer:
    """A description has everything but tags and attributes."""
    listeners = {
        each["LoadBalancerPort"]: Listener(
            protocol=each["Protocol"].upper(),
            to=f"{each.get('InstanceProtocol', each['Protocol']).upper()}:{each['InstancePort']}",
            certificates=(each["SSLCertificateId"],) if each.get("SSLCertificateId") else (),
        )
        for each in (description["Listener"] for description in found.get("ListenerDescriptions") or ())
    }
    backends = found.get("BackendServerDescriptions") or ()
    return Balancer(
        name=found["LoadBalancerName"],
        kind=CLASSIC,
        scheme=found.get("Scheme", "internet-facing"),
        subnets=frozenset(found.get("Subnets") or ()),
        security_groups=security_groups,
        listeners=listeners,
        health=found.get("HealthCheck") or {},
        instances=frozenset(each["InstanceId"] for each in found.get("Instances") or ()),
        proxied=frozenset(each["InstancePort"] for each in backends if PROXY_POLICY in each.get("PolicyNames", ())),
    )


def deletion(balancer: Balancer) -> Call:
    return Call("elb", "delete_load_balancer", {"LoadBalancerName": balancer.name})


def _listener(port: int, listener: Listener) -> Obj:
    protocol, _, number = listener.to.partition(":")
    made = {"Protocol": listener.protocol, "LoadBalancerPort": port, "InstanceProtocol": protocol}
    secure = {"SSLCertificateId": listener.certificates[0]} if listener.certificates else {}
    return {**made, "InstancePort": int(number), **secure}


def changes(old: Balancer | None, new: Balancer) -> Iterator[Call]:
    def call(operation: str, **params: Any) -> Call:
        return Call("elb", operation, {"LoadBalancerName": new.name, **params})

    groups, all_tags = group_ids(new.security_groups), tags.as_list(new.tags)
    if old is None:
        listeners = [_listener(*each) for each in new.listeners.items()]
        place = {"Subnets": sorted(new.subnets), "Scheme": new.scheme, "SecurityGroups": groups}
        made = call("create_load_balancer", Listeners=listeners, Tags=all_tags, **place)
        yield made._replace(brings=((HOSTNAME, ("DNSName",)),))
        old = replace(new, attributes=DEFAULTS, health={}, instances=frozenset(), proxied=frozenset())
    if gone := old.subnets - new.subnets:  # first, since a zone may have only one
        yield call("detach_load_balancer_from_subnets", Subnets=sorted(gone))
    if added := new.subnets - old.subnets:
        yield call("attach_load_balancer_to_subnets", Subnets=sorted(added))
    if old.security_groups != new.security_groups:
        yield call("apply_security_groups_to_load_balancer", SecurityGroups=groups)
    if not covers(old.tags, new.tags):
        yield Call("elb", "add_tags", {"LoadBalancerNames": [new.name], "Tags": all_tags})
    for port, listener in old.listeners.items():
        if new.listeners.get(port) != listener:
            yield call("delete_load_balancer_listeners", LoadBalancerPorts=[port])
    if fresh := [_listener(port, each) for port, each in new.listeners.items() if old.listeners.get(port) != each]:
        yield call("create_load_balancer_listeners", Listeners=fresh)
    if not covers(old.health, new.health):
        yield call("configure_health_check", HealthCheck=new.health)
    if not all(covers(old.attributes.get(key) or {}, each) for key, each in new.attributes.items()):
        yield call("modify_load_balancer_attributes", LoadBalancerAttributes=dict(new.attributes))
    if new.proxied and not old.proxied:
        policy = {"PolicyName": PROXY_POLICY, "PolicyTypeName": "ProxyProtocolPolicyType"}
        switch = [{"AttributeName": "ProxyProtocol", "AttributeValue": "true"}]
        yield call("create_load_balancer_policy", PolicyAttributes=switch, **policy)._replace(
            done_if="DuplicatePolicyName"
        )
    for port in sorted(old.proxied ^ new.proxied):
        names = [PROXY_POLICY] if port in new.proxied else []
        yield call("set_load_balancer_policies_for_backend_server", InstancePort=port, PolicyNames=names)
    for operation, instances in (
        ("register_instances_with_load_balancer", new.instances - old.instances),
        ("deregister_instances_from_load_balancer", old.instances - new.instances),
    ):
        if instances:
            yield call(operation, Instances=[{"InstanceId": each} for each in sorted(instances)])
