"""Turns the model of an Application Load Balancer into what AWS is to have for it."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping, Sequence

from navarch.cloud.aws import security_groups, subnets, tags
from navarch.cloud.aws.alb import model
from navarch.cloud.aws.balancers import rules
from navarch.cloud.aws.balancers.shape import (
    APPLICATION,
    MARK_LENGTH,
    SECURITY_GROUP,
    Balancer,
    Listener,
    ListenerRule,
    Opening,
    Owner,
    Shape,
    TargetGroup,
    digest,
)
from navarch.cloud.aws.balancers.wanted import Surroundings
from navarch.machinery.types import Key, Obj

STACK = "navarch.io/alb"
"""The tag that names the owner: kind, namespace and name. A group of Ingresses has no namespace."""
Names = Mapping[model.Backend, str]


def owner_of(kind: str, key: Key, cluster: str, cluster_uid: str) -> Owner:
    stack = "/".join((kind, *key))
    words = "-".join("".join(filter(str.isalnum, each))[:8] for each in key if each)
    name = f"k8s-{words}-{digest(cluster_uid, stack)[:MARK_LENGTH]}"
    return Owner(name, {**tags.owned_by(cluster, cluster_uid), STACK: stack[:256]})


def shape_of(wanted: model.Wanted, owner: Owner, around: Surroundings) -> Shape:
    """Raises ValueError."""
    asked = wanted.balancer
    chosen = subnets.choose(around.subnets, around.cluster, internal=asked.scheme == "internal", named=asked.subnets)
    if len(chosen) < 2:
        raise ValueError("an ALB needs subnets in two zones at least")
    names = {each: _group_name(each, owner) for each in wanted.targets}
    groups = {names[each]: _target_group(each, targets, around) for each, targets in wanted.targets.items()}
    balancer = Balancer(
        name=asked.name or owner.name,
        kind=APPLICATION,
        scheme=asked.scheme,
        subnets=frozenset(chosen),
        security_groups=frozenset({SECURITY_GROUP, *asked.security_groups}),
        tags={**asked.tags, **owner.tags},
        attributes=asked.attributes,
        listeners={each.port: _listener(each, names) for each in asked.listeners},
    )
    if asked.security_groups and not asked.opens_nodes:
        return Shape(vpc=around.vpc, rules=frozenset(), groups=groups, balancer=balancer)
    guarded = () if asked.security_groups else asked.listeners
    inbound = (security_groups.Rule("tcp", each.port, each.port, source) for each in guarded for source in each.sources)
    ports = {port for each in wanted.targets.values() for _, port in each}
    ports.update(int(port) for each in groups.values() if (port := each.health["HealthCheckPort"]).isdecimal())
    openings = frozenset(Opening(each, "tcp", min(ports), max(ports)) for each in around.node_groups if ports)
    return Shape(vpc=around.vpc, rules=frozenset(inbound), openings=openings, groups=groups, balancer=balancer)


def _group_name(backend: model.Backend, owner: Owner) -> str:
    """Names a target group, with a digest of the settings that AWS cannot change in place."""
    fixed = digest(backend.owner, backend.service, backend.port, backend.node_port, backend.protocol, backend.version)
    return f"k8s-{backend.service.name.replace('-', '')[:7]}-{owner.mark}-{fixed[:9]}"


def _target_group(backend: model.Backend, targets: frozenset[model.Target], around: Surroundings) -> TargetGroup:
    ranges = [ipaddress.ip_network(each["CidrBlock"]) for each in around.subnets if each.get("CidrBlock")]
    pods = () if backend.node_port else (each.id for each in targets)
    return TargetGroup(
        protocol=backend.protocol,
        version=backend.version,
        port=backend.node_port or backend.port,
        target_type="instance" if backend.node_port else "ip",
        health={
            **dict(backend.health),
            "Matcher": {"GrpcCode" if backend.version == "GRPC" else "HttpCode": backend.codes},
        },
        attributes=dict(backend.attributes),
        targets=frozenset(each for each in targets if not backend.node_port or each.id in around.instances),
        outside=frozenset(each for each in pods if not any(ipaddress.ip_address(each) in one for one in ranges)),
    )


def _listener(listener: model.Listener, names: Names) -> Listener:
    """Builds a listener. Where rules have the same conditions, it keeps the first, since no other could match."""
    made: dict[str, ListenerRule] = {}
    for each in listener.rules:
        conditions = _conditions(each.conditions)
        made.setdefault(
            rules.name_of(listener.port, conditions), ListenerRule(conditions, [_action(each.action, names)])
        )
    return Listener(
        protocol="HTTPS" if listener.certificates else "HTTP",
        to="",
        certificates=(*listener.certificates[:1], *sorted(listener.certificates[1:])),
        ssl_policy=listener.ssl_policy,
        actions=[_action(listener.default, names)],
        rules=made,
    )


def _conditions(conditions: Sequence[model.Condition]) -> list[Obj]:
    made: list[Obj] = []
    for field, values, names in conditions:
        config: Obj = {"Values": list(values)}
        if field == "query-string":
            config = {"Values": [({"Key": k} if k else {}) | {"Value": v} for k, v in zip(names, values, strict=True)]}
        elif names:
            config["HttpHeaderName"] = names[0]
        made.append({"Field": field, rules.CONFIGS[field]: config})
    return made


def _action(action: model.Action, names: Names) -> Obj:
    if isinstance(action, model.Forward):
        return rules.forward({names[backend]: weight for backend, weight in action.backends}, action.sticky_seconds)
    if isinstance(action, model.Redirect):
        parts = {name.capitalize(): value for name, value in action._asdict().items() if name != "status"}
        return {"Type": "redirect", "RedirectConfig": {**parts, "StatusCode": f"HTTP_{action.status}"}}
    body = {"MessageBody": action.body} if action.body else {}
    config = {"StatusCode": str(action.status), "ContentType": action.content_type, **body}
    return {"Type": "fixed-response", "FixedResponseConfig": config}
