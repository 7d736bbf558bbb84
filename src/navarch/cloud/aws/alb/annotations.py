"""Reads the annotations of the AWS Load Balancer Controller. Whatever is wrong with one raises ValueError, with its name."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, TypeVar

import orjson

from navarch.api.objects import annotations_of
from navarch.cloud.aws.alb.model import Backend, Balancer
from navarch.controlloop.plan import Lister
from navarch.machinery.types import Obj, key_of

T = TypeVar("T")
PREFIX = "alb.ingress.kubernetes.io/"
_OF_NGINX = "nginx.ingress.kubernetes.io/"
DEFAULT_POLICY = "ELBSecurityPolicy-2016-08"
_GUARDS = ("auth-type", "wafv2-acl-arn", "wafv2-acl-name", "waf-acl-id", "web-acl-id", "mutual-authentication")
_UNSUPPORTED = (*_GUARDS, "security-group-prefix-lists", "jwt-validation", "transforms", "use-regex-path-match")
"""Without these, a load balancer would let in more than its owner thinks, or lead elsewhere."""
_HEALTH = (
    ("HealthCheckIntervalSeconds", "healthcheck-interval-seconds", 15, 5, 300),
    ("HealthCheckTimeoutSeconds", "healthcheck-timeout-seconds", 5, 2, 120),
    ("HealthyThresholdCount", "healthy-threshold-count", 2, 2, 10),
    ("UnhealthyThresholdCount", "unhealthy-threshold-count", 2, 2, 10),
)
"""AWS's name, the annotation, its default, and its range."""
OF_BACKENDS = frozenset(name for _, name, *_ in _HEALTH) | {
    *("target-type", "backend-protocol", "backend-protocol-version", "target-group-attributes", "success-codes"),
    *("healthcheck-protocol", "healthcheck-path", "healthcheck-port"),
}
OF_BALANCERS = frozenset(_UNSUPPORTED) | {
    *("load-balancer-name", "scheme", "subnets", "ip-address-type", "load-balancer-attributes", "tags"),
    *("security-groups", "manage-backend-security-group-rules", "inbound-cidrs", "certificate-arn", "ssl-policy"),
}


class Annotations:
    """The annotations of several objects; the last one that has an annotation counts."""

    def __init__(self, *owners: Obj) -> None:
        found = (item for each in owners for item in annotations_of(each).items())
        self.values = {key.removeprefix(PREFIX): value.strip() for key, value in found if key.startswith(PREFIX)}

    def read(self, name: str, parse: Callable[[str], T], default: T) -> T:
        try:
            return parse(self.values[name]) if name in self.values else default
        except ValueError as error:
            raise ValueError(f"{PREFIX}{name}: {error}") from None
        except (LookupError, TypeError, AttributeError) as error:
            raise ValueError(f"{PREFIX}{name}: a field is missing or of the wrong type: {error}") from None

    def json(self, name: str, parse: Callable[[Any], T], default: T) -> T:
        return self.read(name, lambda text: parse(orjson.loads(text)), default)

    def choice(self, name: str, *choices: str, default: str = "") -> str:
        return self.read(name, lambda text: one_of(text, *choices), default)

    def number(self, name: str, default: int, low: int, high: int) -> int:
        return self.read(name, lambda text: number(text, low, high), default)

    def text(self, name: str, pattern: str, what: str, default: str = "") -> str:
        return self.read(name, lambda text: matching(text, pattern, what), default)

    def certificates(self) -> tuple[str, ...]:
        return self.read("certificate-arn", arns, ())

    def sources(self) -> tuple[str, ...]:
        return self.read("inbound-cidrs", _cidrs, ())

    def check_supported(self) -> None:
        for name, value in self.values.items():
            if name.partition(".")[0] in _UNSUPPORTED and value not in ("none", "false"):
                raise ValueError(f"{PREFIX}{name} is not supported")
        self.choice("ip-address-type", "ipv4")


def one_of(text: str, *choices: str) -> str:
    if text not in choices:
        raise ValueError(f"{text!r} is not supported, only: {', '.join(choices)}")
    return text


def number(value: str | int, low: int, high: int) -> int:
    if not re.fullmatch(r"-?[0-9]{1,10}", str(value)) or not low <= int(value) <= high:
        raise ValueError(f"{value!r} is not a number from {low} to {high}")
    return int(value)


def matching(text: str, pattern: str, what: str) -> str:
    if not re.fullmatch(pattern, text):
        raise ValueError(f"{text[:100]!r} is not {what}")
    return text


def items(text: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys(filter(None, map(str.strip, text.split(",")))))


def arns(text: str) -> tuple[str, ...]:
    return tuple(matching(each, r"arn:[a-z-]+:(acm|iam):\S+", "the ARN of a certificate") for each in items(text))


def _cidrs(text: str) -> tuple[str, ...]:
    if not items(text):
        raise ValueError("it names no range")
    return tuple(str(ipaddress.ip_network(each, strict=False)) for each in items(text))


def _groups(text: str) -> tuple[str, ...]:
    return tuple(sorted(matching(each, r"sg-\w+", "the ID of a security group") for each in items(text)))


def _pairs(text: str) -> dict[str, str]:
    parts = (matching(each, r"[^=]+=.*", "key=value").partition("=") for each in items(text))
    return {key.strip(): value.strip() for key, _, value in parts}


def _tags(text: str) -> dict[str, str]:
    found = _pairs(text)
    if reserved := [key for key in found if key.startswith(("aws:", "kubernetes.io/", "navarch.io/"))]:
        raise ValueError(f"the tag {reserved[0]} is reserved")
    return found


def agreed(what: str, values: Sequence[T], default: T) -> T:
    """Returns what the members of a group say, as far as they say anything."""
    given = [each for each in values if each]
    if any(each != given[0] for each in given):
        raise ValueError(f"the Ingresses of the group disagree on {what}")
    return given[0] if given else default


def _merged(what: str, maps: Sequence[Mapping[str, str]]) -> dict[str, str]:
    return {key: agreed(f"{what} {key}", [each.get(key, "") for each in maps], "") for one in maps for key in one}


def balancer_of(members: Sequence[Annotations]) -> Balancer:
    """Returns the load balancer without its listeners."""
    for each in members:
        each.check_supported()
    name = r"[a-zA-Z0-9]([a-zA-Z0-9-]{0,30}[a-zA-Z0-9])?"
    manage = "manage-backend-security-group-rules"
    return Balancer(
        name=agreed("its name", [each.text("load-balancer-name", name, "a name for it") for each in members], ""),
        scheme=agreed("scheme", [each.choice("scheme", "internal", "internet-facing") for each in members], "internal"),
        subnets=agreed("subnets", [tuple(sorted(each.read("subnets", items, ()))) for each in members], ()),
        security_groups=agreed("security-groups", [each.read("security-groups", _groups, ()) for each in members], ()),
        opens_nodes=agreed(manage, [each.choice(manage, "true", "false") for each in members], "") == "true",
        attributes=_merged("the attribute", [each.read("load-balancer-attributes", _pairs, {}) for each in members]),
        tags=_merged("the tag", [each.read("tags", _tags, {}) for each in members]),
    )


def not_taken(owner: Obj, balancer: Balancer, services: Lister, also_taken: Collection[str] = ()) -> tuple[str, ...]:
    """Returns the annotations of an Ingress or a Gateway, and of its Services, that have no effect."""
    taken = {*OF_BALANCERS, *OF_BACKENDS, *also_taken}
    if balancer.security_groups:
        taken -= {"inbound-cidrs"}
    if not any(each.certificates for each in balancer.listeners):
        taken -= {"certificate-arn", "ssl-policy"}
    found = [PREFIX + name for name in sorted(Annotations(owner).values.keys() - taken)]
    found += sorted(name for name in annotations_of(owner) if name.startswith(_OF_NGINX))
    for key in sorted({each.service for each in balancer.backends if each.owner == key_of(owner)}):
        names = Annotations(services.get(*key) or {"metadata": {}}).values.keys() - OF_BACKENDS
        found += [f"{PREFIX}{name} of Service {key.name}" for name in sorted(names)]
    return tuple(found)


def backend_of(owner: Obj, service: Obj, port: Obj, version: str = "HTTP1") -> Backend:
    """The Service's annotations come before those of the Ingress or Gateway. A Service without node ports has pods as targets."""
    said = Annotations(owner, service)
    kind = said.choice("target-type", "instance", "ip", default="instance" if port.get("nodePort") else "ip")
    if kind == "instance" and not port.get("nodePort"):
        raise ValueError(f"Service {key_of(service)} has no node port, which {PREFIX}target-type: instance needs")
    protocol = said.choice("backend-protocol", "HTTP", "HTTPS", default="HTTP")
    version = said.choice("backend-protocol-version", "HTTP1", "HTTP2", "GRPC", default=version)
    path, codes = ("/AWS.ALB/healthcheck", "12") if version == "GRPC" else ("/", "200")
    numbers = {field: said.number(name, *rest) for field, name, *rest in _HEALTH}
    if numbers["HealthCheckTimeoutSeconds"] >= numbers["HealthCheckIntervalSeconds"]:
        raise ValueError(f"{PREFIX}healthcheck-timeout-seconds must be less than the interval")
    health: dict[str, str | int] = {
        **numbers,
        "HealthCheckProtocol": said.choice("healthcheck-protocol", "HTTP", "HTTPS", default=protocol),
        "HealthCheckPath": said.text("healthcheck-path", r"/\S{0,1023}", "a path", path),
        "HealthCheckPort": said.read(
            "healthcheck-port", lambda text: _health_port(text, service, kind), "traffic-port"
        ),
    }
    return Backend(
        service=key_of(service),
        port=port["port"],
        port_name=port.get("name", ""),
        node_port=port["nodePort"] if kind == "instance" else 0,
        protocol=protocol,
        version=version,
        health=tuple(health.items()),
        codes=said.text("success-codes", r"[0-9]{1,3}(-[0-9]{1,3}|(,[0-9]{1,3})*)", "a list or range of codes", codes),
        attributes=tuple(sorted(said.read("target-group-attributes", _pairs, {}).items())),
        owner=key_of(owner),
    )


def _health_port(text: str, service: Obj, kind: str) -> str:
    if text == "traffic-port":
        return text
    named = next((each for each in service["spec"].get("ports") or () if each.get("name") == text), None)
    return str(number(named.get("nodePort" if kind == "instance" else "targetPort", "") if named else text, 1, 65535))
