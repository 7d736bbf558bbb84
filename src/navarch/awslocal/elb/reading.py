"""Makes the model of what moto keeps. Runs on moto's thread, and returns nothing that moto would change later."""

from __future__ import annotations

import copy
import importlib
import logging
import re
import sys
from collections.abc import Iterator
from ipaddress import IPv4Network
from typing import Any

from navarch.awslocal.elb.model import (
    ENCRYPTED,
    WEB,
    Certificate,
    Check,
    Group,
    Listener,
    Model,
    Rule,
    Socket,
    Target,
    classic_group,
    weights,
)
from navarch.awslocal.interface import ACCOUNT
from navarch.dns import box_names
from navarch.machinery.names import parse_ip
from navarch.machinery.types import Obj

TRANSPORTS = {"UDP": ("udp",), "TCP_UDP": ("tcp", "udp")}
log = logging.getLogger(__name__)


def backend(service: str, region: str) -> Any:
    return getattr(importlib.import_module(f"moto.{service}.models"), f"{service}_backends")[ACCOUNT][region]


def in_use() -> Iterator[tuple[str, str, Any]]:
    """Yields service, region and backend, without loading what nobody has used."""
    for service in ("elb", "elbv2"):
        if module := sys.modules.get(f"moto.{service}.models"):
            for _, region, kept in list(getattr(module, f"{service}_backends").iter_backends()):
                yield service, region, kept


def read() -> Model | None:
    """Returns None while nobody has used load balancers. moto takes much that AWS would refuse: a load balancer or a group
    that makes no sense is left out, and does not keep the others from working."""
    model = None
    for service, region, kept in in_use():
        model = model or Model()
        work = [(_classic if service == "elb" else _balancer, each) for each in kept.load_balancers.values()]
        if service == "elbv2":
            link_groups(kept)
            work += [(_group, each) for each in kept.target_groups.values() if each.target_type != "lambda"]
        for add, each in work:
            try:
                add(model, region, each)
            except (ValueError, LookupError, TypeError) as error:
                log.warning("%s in %s carries no traffic: %r", each.name, region, error)
    return model


def link_groups(kept: Any) -> None:
    """Tells each target group which load balancers lead to it now. moto only ever adds to that."""
    for group in kept.target_groups.values():
        group.load_balancer_arns = []
    for balancer in kept.load_balancers.values():
        rules = [rule for listener in balancer.listeners.values() for rule in listener.rules.values()]
        for arn in {arn for rule in rules for action in rule.actions for arn in weights(action.data)}:
            if arn in kept.target_groups:
                kept.target_groups[arn].load_balancer_arns.append(balancer.arn)


def _balancer(model: Model, region: str, balancer: Any) -> None:
    if balancer.type == "gateway" or not (address := box_names.address_of(balancer.dns_name)):
        return
    model.names[balancer.dns_name] = address
    for each in balancer.listeners.values():
        idle = balancer.attrs.get("idle_timeout.timeout_seconds", 60)
        if balancer.type == "network":
            idle = each.attributes["tcp.idle_timeout.seconds"]
        rules = sorted(each.rules.values(), key=lambda rule: (rule.is_default, rule.is_default or int(rule.priority)))
        for transport in TRANSPORTS.get(each.protocol, ("tcp",)):
            where = Socket(address, int(each.port), transport)
            model.listeners[where] = Listener(
                protocol=each.protocol,
                name=balancer.dns_name,
                rules=tuple(copy.deepcopy(Rule(tuple(rule.conditions), _first(rule.actions))) for rule in rules),
                certificates=tuple(_certificates(region, each.certificates)),
                clients=_clients(region, balancer.security_groups, where),
                idle_seconds=float(idle),
                attributes=dict(balancer.attrs),
            )


def _first(actions: list[Any]) -> Obj:
    return min((each.data for each in actions), key=lambda action: int(action.get("Order", 0)), default={})


def _group(model: Model, region: str, group: Any) -> None:
    def is_on(attribute: str) -> bool:
        return group.attributes.get(attribute) == "true"

    version, web = 2 * is_on("proxy_protocol_v2.enabled"), group.protocol in WEB
    port = str(group.health_check_port)
    check = Check(
        protocol=group.health_check_protocol,
        port=int(port) if port.isdecimal() else 0,
        path=group.health_check_path or "/",
        codes=getattr(group, "matcher", {}).get("HttpCode") or ("200" if web else "200-399"),
        interval=max(1, int(group.health_check_interval_seconds)),
        timeout=max(1, int(group.health_check_timeout_seconds)),
        healthy_after=int(group.healthy_threshold_count),
        unhealthy_after=int(group.unhealthy_threshold_count),
        proxy_protocol=version,
    )
    model.groups[group.arn] = Group(
        targets=tuple(_targets(region, [(each["Id"], int(each["Port"])) for each in group.targets.values()])),
        check=check,
        proxy_protocol=version,
        encrypted=group.protocol in ENCRYPTED,
        in_use=bool(group.load_balancer_arns),
        drain_seconds=float(group.attributes["deregistration_delay.timeout_seconds"]),
        cuts=web or is_on("deregistration_delay.connection_termination.enabled"),
        sticky=is_on("stickiness.enabled") and not web,
    )


def _classic(model: Model, region: str, balancer: Any) -> None:
    """The instances are checked once for each port that they serve, and once more for DescribeInstanceHealth."""
    if not (address := box_names.address_of(balancer.dns_name)):
        return
    model.names[balancer.dns_name] = address
    check, draining = _classic_check(balancer), _lower(balancer.attributes["connection_draining"])
    drain_seconds = float(draining.get("timeout", 300)) if draining.get("enabled") else 0

    def add_group(port: int, encrypted: bool = False) -> str:
        model.groups[key := classic_group(region, balancer.name, port)] = Group(
            targets=tuple(_targets(region, [(each, port) for each in balancer.instance_ids])),
            check=check,
            proxy_protocol=_classic_proxy_protocol(balancer, port),
            encrypted=encrypted,
            drain_seconds=drain_seconds,
        )
        return key

    add_group(0)
    for each in balancer.listeners:
        where = Socket(address, int(each.load_balancer_port), "tcp")
        group = add_group(int(each.instance_port), instance_protocol(each) in ENCRYPTED)
        model.listeners[where] = Listener(
            protocol=each.protocol,
            name=balancer.dns_name,
            rules=(Rule((), {"Type": "forward", "TargetGroupArn": group}),),
            certificates=tuple(_certificates(region, [each.ssl_certificate_id] if each.ssl_certificate_id else [])),
            clients=_clients(region, balancer.security_groups, where),
            idle_seconds=float(_lower(balancer.attributes["connection_settings"])["idletimeout"]),
        )


def instance_protocol(listener: Any) -> str:
    """Returns what a classic listener speaks to instances: what classic.py has noted, or AWS's default."""
    return getattr(listener, "backend_protocol", "") or ("HTTP" if listener.protocol in WEB else "TCP")


def _lower(attribute: Obj) -> Obj:
    """moto spells its defaults `idle_timeout`, and what was set `IdleTimeout`."""
    return {key.lower().replace("_", ""): value for key, value in attribute.items()}


def _classic_check(balancer: Any) -> Check:
    given = balancer.health_check
    if not given or not (found := re.fullmatch(r"([A-Z]+):(\d+)(.*)", given.target)):
        return Check(port=next((int(each.instance_port) for each in balancer.listeners), 80), healthy_after=10)
    return Check(
        protocol=found[1],
        port=int(found[2]),
        path=found[3] or "/",
        interval=max(1, int(given.interval)),
        timeout=max(1, int(given.timeout)),
        healthy_after=int(given.healthy_threshold),
        unhealthy_after=int(given.unhealthy_threshold),
        proxy_protocol=_classic_proxy_protocol(balancer, int(found[2])),
    )


def _classic_proxy_protocol(balancer: Any, port: int) -> int:
    names = [name for each in balancer.backends if int(each.instance_port) == port for name in each.policy_names]
    return int(
        any(
            attribute.get("AttributeValue", "").lower() == "true"
            for policy in balancer.policies
            if policy.policy_name in names and policy.policy_type_name == "ProxyProtocolPolicyType"
            for attribute in policy.policy_attribute_descriptions
        )
    )


def _targets(region: str, registered: list[tuple[str, int]]) -> Iterator[Target]:
    for name, port in registered:
        if not name.startswith("i-"):
            yield Target(name, port, name if parse_ip(name) and ":" not in name else "")
        elif (instance := backend("ec2", region).get_instance_by_id(name)) and instance.state != "terminated":
            yield Target(name, port, instance.private_ip or "" if instance.state == "running" else "")


def _certificates(region: str, arns: list[str]) -> Iterator[Certificate]:
    for arn in arns:
        if ":iam:" in arn:
            if found := backend("iam", "aws").get_certificate_by_arn(arn):
                yield Certificate((), f"{found.cert_body}\n{found.private_key}".encode())
        elif found := backend("acm", region)._certificates.get(arn):
            chain = found.chain.replace(importlib.import_module("moto.acm.models").AWS_ROOT_CA, b"")
            names = tuple(name.lower() for name in (found.common_name, *found.sans))
            yield Certificate(names, b"\n".join((found.cert, chain, found.key)))


def _clients(region: str, groups: list[str], where: Socket) -> tuple[IPv4Network, ...] | None:
    """Returns who may connect. A rule that names a group stands for the instances in that."""
    if not groups:
        return None
    ec2, cidrs = backend("ec2", region), list[str]()
    for group in filter(None, map(ec2.get_security_group_from_id, groups)):
        for rule in group.ingress_rules:
            fits = rule.ip_protocol == where.transport and rule.from_port <= where.port <= rule.to_port
            if fits or rule.ip_protocol == "-1":
                cidrs.append(rule.cidr_ipv4)
                if source := rule.source_group.get("GroupId"):
                    members = (each for each in ec2.all_instances() if source in [g.id for g in each.security_groups])
                    cidrs += [each.private_ip for each in members]
    return tuple(IPv4Network(cidr, strict=False) for cidr in cidrs if cidr)
