"""Says what a Service should have in AWS. Source: the AWS Load Balancer Controller's pkg/service, and cloud-provider-aws."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from navarch.api import objects
from navarch.client.backends import Endpoint, ServicePort
from navarch.cloud.aws import subnets
from navarch.cloud.aws.balancers.annotations import Annotations, InvalidError, invalid, is_number
from navarch.cloud.aws.balancers.shape import (
    CLASSIC,
    NETWORK,
    SECURITY_GROUP,
    Balancer,
    Listener,
    Opening,
    Owner,
    Shape,
    TargetGroup,
    digest,
)
from navarch.cloud.aws.security_groups import Rule
from navarch.cloud.balanced import is_local
from navarch.machinery.types import Obj

CLASSES = ("service.k8s.aws/nlb", "eks.amazonaws.com/nlb")
SOURCE_RANGES = "service.beta.kubernetes.io/load-balancer-source-ranges"
NAME = re.compile(r"(?!internal-)[a-zA-Z0-9]([a-zA-Z0-9-]{0,30}[a-zA-Z0-9])?")
SSL_POLICY = "ELBSecurityPolicy-2016-08"
ALPN = ("HTTP1Only", "HTTP2Only", "HTTP2Optional", "HTTP2Preferred", "None")
TRAFFIC_PORT = "traffic-port"
PROXY_HEALTH_PORT = 10256
ONLY_CLASSIC = (
    "connection-idle-timeout",
    "connection-draining-enabled",
    "connection-draining-timeout",
    "access-log-emit-interval",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Surroundings:
    """The facts of cluster and network that a load balancer depends on, besides its Service."""

    cluster: str
    vpc: str
    subnets: Sequence[Obj]
    instances: frozenset[str]
    node_groups: frozenset[str]
    """The security groups that guard the nodes."""
    endpoints: Mapping[ServicePort, Sequence[Endpoint]] = field(default_factory=dict[ServicePort, Sequence[Endpoint]])
    proxy_health_port: int = PROXY_HEALTH_PORT


class Wanted(NamedTuple):
    shape: Shape
    not_taken: Sequence[str]
    """Annotations that have no effect."""


def wanted(service: Obj, owner: Owner, around: Surroundings) -> Wanted:
    """Raises InvalidError."""
    spec, notes = service["spec"], Annotations(service)
    if spec.get("loadBalancerIP"):
        raise InvalidError("AWS gives no chosen address; take away spec.loadBalancerIP, or name elastic addresses")
    if "IPv4" not in spec.get("ipFamilies", ["IPv4"]):
        raise InvalidError("load balancers lead only to Services that have IPv4")
    style = notes.choice("type", "nlb", "external", "nlb-ip", "classic", "clb", "elb", default="nlb")
    balancer = _balancer(service, style, notes, owner, around)
    if balancer.kind == CLASSIC:
        shape, reached = _classic(service, notes, balancer, around)
    else:
        by_ip = style == "nlb-ip" or spec.get("loadBalancerClass") == CLASSES[1]
        target_type = notes.choice("nlb-target-type", "instance", "ip", default="ip" if by_ip else "instance")
        shape, reached = _network(service, notes, balancer, owner, target_type, around)
    assert shape.balancer
    own_groups = bool(notes.words("security-groups"))
    opens = notes.flag("manage-backend-security-group-rules")
    openings = _openings(reached, around) if (not own_groups if opens is None else opens) else frozenset[Opening]()
    rules = frozenset[Rule]() if own_groups else _rules(service, notes, shape.balancer)
    return Wanted(replace(shape, vpc=around.vpc, rules=rules, openings=openings), _not_taken(service, notes, shape))


def _not_taken(service: Obj, notes: Annotations, shape: Shape) -> list[str]:
    """Returns what was never read, and what the rest of the Service leaves without effect."""
    assert shape.balancer
    spec, backend = service["spec"], notes.text("backend-protocol").lower()
    if not any(each.certificates for each in shape.balancer.listeners.values()):
        encrypting = ["backend-protocol"] if backend in ("ssl", "https") else []
        notes.idle("no port has TLS", "ssl-cert", "ssl-ports", "ssl-negotiation-policy", "alpn-policy", *encrypting)
    if shape.balancer.kind == NETWORK:
        notes.idle("it needs the type classic", *ONLY_CLASSIC)
        if backend == "http":
            notes.idle("only the type classic speaks HTTP, and adds X-Forwarded-For", "backend-protocol")
    checks = (each.health["HealthCheckProtocol"] for each in shape.groups.values())
    if not any(each.startswith("HTTP") for each in (*checks, shape.balancer.health.get("Target", ""))):
        notes.idle("the health check is not by HTTP", "healthcheck-path", "healthcheck-success-codes")
    ranges = ["spec.loadBalancerSourceRanges"] if spec.get("loadBalancerSourceRanges") else []
    ranges += [SOURCE_RANGES] if SOURCE_RANGES in objects.annotations_of(service) else []
    if notes.words("security-groups"):
        return [*notes.not_taken(), *(f"{each} (the named security groups say who may come)" for each in ranges)]
    return [*notes.not_taken(), *(f"{each} (the spec has ranges)" for each in ranges[1:])]


def _balancer(service: Obj, style: str, notes: Annotations, owner: Owner, around: Surroundings) -> Balancer:
    """Returns what both kinds have. Of a Service that is written for the AWS Load Balancer Controller it is internal, as there."""
    internal = True if notes.text("internal") == "0.0.0.0/0" else notes.flag("internal")
    if internal is None:
        internal = style in ("external", "nlb-ip") or bool(service["spec"].get("loadBalancerClass"))
    scheme = notes.choice("scheme", "internal", "internet-facing") or ("internal" if internal else "internet-facing")
    if not NAME.fullmatch(name := notes.text("name", owner.name)):
        raise invalid("name", "must be up to 32 letters, digits and inner hyphens, and not begin with internal-")
    more_tags = notes.pairs("additional-resource-tags", bare_keys=True)
    if taken := sorted(key for key in more_tags if key in owner.tags or key.startswith("aws:")):
        raise invalid("additional-resource-tags", f"may not set {taken[0]}")
    groups = {SECURITY_GROUP}
    for annotation in ("security-groups", "extra-security-groups"):
        if unknown := [each for each in notes.words(annotation) if not each.startswith("sg-")]:
            raise invalid(annotation, f'takes IDs, and "{unknown[0]}" is none')
        groups.update(notes.words(annotation))
    try:
        chosen = subnets.choose(
            around.subnets, around.cluster, internal=scheme == "internal", named=notes.words("subnets")
        )
    except ValueError as error:
        raise InvalidError(str(error)) from None
    kind = CLASSIC if style in ("classic", "clb", "elb") else NETWORK
    allocations = notes.words("eip-allocations") if kind == NETWORK else []
    if allocations and (scheme == "internal" or len(allocations) != len(chosen)):
        raise invalid("eip-allocations", f"needs the scheme internet-facing, and one for each of {len(chosen)} subnets")
    return Balancer(
        name=name,
        kind=kind,
        scheme=scheme,
        subnets=frozenset(chosen),
        security_groups=frozenset(groups),
        allocations=dict(zip(chosen, allocations, strict=False)),
        tags={**more_tags, **owner.tags},
    )


def _rules(service: Obj, notes: Annotations, balancer: Balancer) -> frozenset[Rule]:
    listed = service["spec"].get("loadBalancerSourceRanges")
    listed = listed or objects.annotations_of(service).get(SOURCE_RANGES, "").split(",")
    try:
        sources = [str(ipaddress.ip_network(each.strip(), strict=False)) for each in listed if each.strip()]
    except ValueError as error:
        raise InvalidError(f"of the source ranges, {error}") from None
    lists = notes.words("security-group-prefix-lists")
    if unknown := [each for each in lists if not each.startswith("pl-")]:
        raise invalid("security-group-prefix-lists", f'takes IDs, and "{unknown[0]}" is none')
    sources = [*sources, *lists] or ["0.0.0.0/0", *(["::/0"] if balancer.ip_type == "dualstack" else ())]
    return frozenset(
        Rule(transport, port, port, source)
        for port, listener in balancer.listeners.items()
        for transport in _transports(listener.protocol)
        for source in sources
    )


def _transports(protocol: str) -> tuple[str, ...]:
    return {"UDP": ("udp",), "TCP_UDP": ("tcp", "udp")}.get(protocol, ("tcp",))


def _openings(reached: set[tuple[str, int]], around: Surroundings) -> frozenset[Opening]:
    """One range for each protocol: a security group has room for only 60 rules."""
    ports = {transport: [port for each, port in reached if each == transport] for transport, _ in reached}
    return frozenset(
        Opening(group, transport, min(each), max(each))
        for group in around.node_groups
        for transport, each in ports.items()
    )


def _node_port(port: Obj) -> int:
    if not port.get("nodePort"):
        raise InvalidError(f"port {port['port']} has no node port; allocate one, or take the target type ip")
    return port["nodePort"]


def _certificates(service: Obj, notes: Annotations, port: Obj) -> tuple[str, ...]:
    """Returns the certificates of a port; none where it has no TLS."""
    arns, chosen = notes.words("ssl-cert"), notes.words("ssl-ports")
    if unknown := [each for each in arns if not each.startswith("arn:")]:
        raise invalid("ssl-cert", f'takes ARNs, and "{unknown[0]}" is none')
    names = {"*", *(str(each.get(key)) for each in service["spec"]["ports"] for key in ("name", "port"))}
    if unknown := [each for each in chosen if each not in names]:
        raise invalid("ssl-ports", f'names "{unknown[0]}", which is no port of the Service')
    if not arns or (chosen and not {"*", port.get("name"), str(port["port"])}.intersection(chosen)):
        return ()
    return arns[0], *sorted({*arns} - {arns[0]})


def _proxy_protocol(notes: Annotations) -> bool:
    return bool(notes.choice("proxy-protocol", "*"))


class Check(NamedTuple):
    protocol: str
    port: str
    path: str


def _check(service: Obj, notes: Annotations, usual: Check, *protocols: str) -> Check:
    """Returns the health check as the annotations change it. They may name a port of the Service."""
    port = notes.text("healthcheck-port", usual.port)
    named = [each for each in service["spec"]["ports"] if each.get("name") == port]
    if not (named or port == TRAFFIC_PORT or (is_number(port) and 0 < int(port) < 65536)):
        raise invalid("healthcheck-port", f'is "{port}", and neither a port nor {TRAFFIC_PORT}')
    if not (path := notes.text("healthcheck-path", usual.path)).startswith("/"):
        raise invalid("healthcheck-path", "must begin with /")
    return Check(notes.choice("healthcheck-protocol", *protocols, default=usual.protocol), port, path)


def _check_port(service: Obj, check: Check, traffic: str, *, by_ip: bool) -> str:
    for port in service["spec"]["ports"]:
        if port.get("name") == check.port:
            if by_ip and not isinstance(port["targetPort"], int):
                raise invalid("healthcheck-port", f"names {check.port}, whose target port is no number")
            return str(port["targetPort"] if by_ip else _node_port(port))
    return traffic if check.port == TRAFFIC_PORT else check.port


def _usual_check(service: Obj, protocol: str, around: Surroundings, *, by_ip: bool) -> Check:
    """Nothing can be checked by UDP: there, a node's service proxy answers for it."""
    if not by_ip and is_local(service):
        return Check("HTTP", str(service["spec"]["healthCheckNodePort"]), "/healthz")
    if not by_ip and protocol == "UDP":
        return Check("HTTP", str(around.proxy_health_port), "/healthz")
    return Check("TCP", TRAFFIC_PORT, "/")


# -- network load balancers


def _network(
    service: Obj, notes: Annotations, balancer: Balancer, owner: Owner, target_type: str, around: Surroundings
) -> tuple[Shape, set[tuple[str, int]]]:
    """Also returns the protocols and ports at which the targets are reached."""
    listeners, groups, reached = dict[int, Listener](), dict[str, TargetGroup](), set[tuple[str, int]]()
    policy, alpn = notes.text("ssl-negotiation-policy", SSL_POLICY), notes.choice("alpn-policy", *ALPN)
    encrypted = notes.choice("backend-protocol", "tcp", "ssl", "http", "https") in ("ssl", "https")
    for port, protocol in _merged_ports(service, target_type):
        certificates = _certificates(service, notes, port)
        secure = bool(certificates) and protocol == "TCP"
        group = _target_group(service, notes, port, "TLS" if secure and encrypted else protocol, target_type, around)
        name = f"k8s-{port['port']}-{owner.mark}-{digest(group.protocol, group.port, target_type)[:8]}"
        groups[name] = group
        listeners[port["port"]] = Listener(protocol=protocol, to=name)
        if secure:
            listeners[port["port"]] = Listener(
                protocol="TLS", to=name, certificates=certificates, ssl_policy=policy, alpn=alpn.replace("None", "")
            )
        numbers = {number for _, number in group.targets} | ({group.port} - {1})
        reached |= {(transport, number) for transport in _transports(protocol) for number in numbers}
        checked = group.health["HealthCheckPort"]
        reached |= {("tcp", number) for number in (numbers if checked == TRAFFIC_PORT else [int(checked)])}
    ip_type = notes.choice("ip-address-type", "ipv4", "dualstack", default="ipv4")
    balancer = replace(balancer, listeners=listeners, attributes=_attributes(notes), ip_type=ip_type)
    return Shape(groups=groups, balancer=balancer), reached


def _merged_ports(service: Obj, target_type: str) -> list[tuple[Obj, str]]:
    """Returns each port once, with its listener's protocol."""
    found: dict[int, tuple[Obj, str]] = {}
    leads_to = "targetPort" if target_type == "ip" else "nodePort"
    for port in service["spec"]["ports"]:
        if port["protocol"] == "SCTP":
            raise InvalidError("load balancers of AWS carry no SCTP")
        twin = found.get(port["port"])
        if twin and twin[0].get(leads_to) != port.get(leads_to):
            raise InvalidError(f"TCP and UDP at port {port['port']} need the same {leads_to}")
        found[port["port"]] = port, "TCP_UDP" if twin else port["protocol"]
    return [*found.values()]


def _target_group(
    service: Obj, notes: Annotations, port: Obj, protocol: str, target_type: str, around: Surroundings
) -> TargetGroup:
    attributes = notes.pairs("target-group-attributes")
    if _proxy_protocol(notes):
        attributes["proxy_protocol_v2.enabled"] = "true"
    health = _health(service, notes, protocol, around, by_ip=target_type == "ip")
    group = TargetGroup(protocol=protocol, port=1, target_type=target_type, health=health, attributes=attributes)
    if target_type == "instance":
        number = _node_port(port)
        return replace(group, port=number, targets=frozenset((each, number) for each in around.instances))
    behind = around.endpoints.get(ServicePort(port.get("name") or "", port["protocol"]), ())
    targets = frozenset((each.address, each.port) for each in behind if each.ready and ":" not in each.address)
    ranges = [ipaddress.ip_network(each["CidrBlock"]) for each in around.subnets if each.get("CidrBlock")]
    outside = frozenset(ip for ip, _ in targets if not any(ipaddress.ip_address(ip) in each for each in ranges))
    number = port["targetPort"] if isinstance(port["targetPort"], int) else 1  # each target has its own
    return replace(group, port=number, targets=targets, outside=outside)


def _health(service: Obj, notes: Annotations, protocol: str, around: Surroundings, *, by_ip: bool) -> Obj:
    check = _check(service, notes, _usual_check(service, protocol, around, by_ip=by_ip), "TCP", "HTTP", "HTTPS")
    count, seconds = (2, 6) if is_local(service) and not by_ip else (3, 10)
    interval = notes.number("healthcheck-interval", 10, 5, 300)
    health: Obj = {
        "HealthCheckProtocol": check.protocol,
        "HealthCheckPort": _check_port(service, check, TRAFFIC_PORT, by_ip=by_ip),
        "HealthCheckIntervalSeconds": interval,
        "HealthCheckTimeoutSeconds": notes.number("healthcheck-timeout", min(seconds, interval), 2, min(interval, 120)),
        "HealthyThresholdCount": notes.number("healthcheck-healthy-threshold", count, 2, 10),
        "UnhealthyThresholdCount": notes.number("healthcheck-unhealthy-threshold", count, 2, 10),
    }
    if check.protocol != "TCP":
        health["HealthCheckPath"] = check.path
        if codes := notes.text("healthcheck-success-codes"):
            health["Matcher"] = {"HttpCode": codes}
    return health


def _attributes(notes: Annotations) -> dict[str, str]:
    """The older annotations, of one attribute each, come before the list."""
    found = notes.pairs("attributes")
    for name, key in (
        ("cross-zone-load-balancing-enabled", "load_balancing.cross_zone.enabled"),
        ("access-log-enabled", "access_logs.s3.enabled"),
    ):
        if (value := notes.flag(name)) is not None:
            found[key] = str(value).lower()
    for name, key in (("name", "access_logs.s3.bucket"), ("prefix", "access_logs.s3.prefix")):
        if text := notes.text(f"access-log-s3-bucket-{name}"):
            found[key] = text
    return found


# -- classic load balancers


def _classic(
    service: Obj, notes: Annotations, balancer: Balancer, around: Surroundings
) -> tuple[Shape, set[tuple[str, int]]]:
    ports, listeners = service["spec"]["ports"], dict[int, Listener]()
    if any(port["protocol"] != "TCP" for port in ports):
        raise InvalidError("a classic load balancer carries only TCP")
    backend = notes.choice("backend-protocol", "TCP", "SSL", "HTTP", "HTTPS", default="TCP")
    for port in ports:
        if len(certificates := _certificates(service, notes, port)) > 1:
            raise invalid("ssl-cert", "names several certificates, and a classic load balancer takes one")
        plain = "HTTP" if backend == "HTTP" else "TCP"
        front, back = ("HTTPS" if "HTTP" in backend else "SSL", backend) if certificates else (plain, plain)
        listeners[port["port"]] = Listener(protocol=front, to=f"{back}:{_node_port(port)}", certificates=certificates)
    node_ports = frozenset(map(_node_port, ports))
    check = _check(service, notes, _usual_check(service, "TCP", around, by_ip=False), "TCP", "SSL", "HTTP", "HTTPS")
    checked = _check_port(service, check, str(_node_port(ports[0])), by_ip=False)
    interval = notes.number("healthcheck-interval", 10, 5, 300)
    health = {
        "Target": f"{check.protocol}:{checked}{check.path if 'HTTP' in check.protocol else ''}",
        "Interval": interval,
        "Timeout": notes.number("healthcheck-timeout", min(5, interval - 1), 2, min(interval - 1, 60)),
        "HealthyThreshold": notes.number("healthcheck-healthy-threshold", 2, 2, 10),
        "UnhealthyThreshold": notes.number("healthcheck-unhealthy-threshold", 6, 2, 10),
    }
    balancer = replace(
        balancer,
        listeners=listeners,
        health=health,
        attributes=_classic_attributes(notes),
        instances=around.instances,
        proxied=node_ports if _proxy_protocol(notes) else frozenset(),
    )
    return Shape(balancer=balancer), {("tcp", each) for each in (*node_ports, int(checked))}


def _classic_attributes(notes: Annotations) -> Obj:
    found: Obj = {
        "CrossZoneLoadBalancing": {"Enabled": bool(notes.flag("cross-zone-load-balancing-enabled"))},
        "ConnectionSettings": {"IdleTimeout": notes.number("connection-idle-timeout", 60, 1, 4000)},
        "ConnectionDraining": {"Enabled": bool(notes.flag("connection-draining-enabled"))},
        "AccessLog": {"Enabled": bool(notes.flag("access-log-enabled"))},
    }
    if found["ConnectionDraining"]["Enabled"]:
        found["ConnectionDraining"]["Timeout"] = notes.number("connection-draining-timeout", 300, 1, 3600)
    if found["AccessLog"]["Enabled"]:
        found["AccessLog"] |= {
            "S3BucketName": notes.text("access-log-s3-bucket-name"),
            "S3BucketPrefix": notes.text("access-log-s3-bucket-prefix"),
            "EmitInterval": int(notes.choice("access-log-emit-interval", "5", "60", default="60")),
        }
    return found
