"""Turns the Ingresses of a group into a load balancer. Source: the AWS Load Balancer Controller's "Ingress annotations"."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from navarch.cloud.aws.alb import annotations as read
from navarch.cloud.aws.alb.annotations import PREFIX, Annotations, agreed
from navarch.cloud.aws.alb.model import (
    NOT_FOUND,
    Action,
    Backend,
    Balancer,
    Condition,
    Forward,
    Listener,
    Redirect,
    Respond,
    Rule,
    check_rule,
    check_size,
    prefix_patterns,
)
from navarch.controlloop.plan import Lister
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

NO_SERVICE = Respond(503, "Backend service does not exist")
_FIELDS = {
    "host-header": "hostHeaderConfig",
    "path-pattern": "pathPatternConfig",
    "http-header": "httpHeaderConfig",
    "http-request-method": "httpRequestMethodConfig",
    "query-string": "queryStringConfig",
    "source-ip": "sourceIpConfig",
}


class Member(NamedTuple):
    """One Ingress, read."""

    order: tuple[int, Key]
    said: Annotations
    ports: dict[int, str]
    certificates: tuple[str, ...]
    sources: tuple[str, ...]
    redirect_port: int
    rules: list[Rule]
    default: Action | None


def balancer_for(ingresses: Sequence[Obj], services: Lister) -> Balancer:
    """Raises ValueError, which names the Ingress that is at fault."""
    members: list[Member] = []
    for each in ingresses:
        try:
            members.append(_Reading(each, services).member())
        except ValueError as error:
            raise ValueError(f"Ingress {key_of(each)}: {error}") from None
    members.sort(key=lambda each: each.order)
    redirect = agreed("ssl-redirect", [each.redirect_port for each in members], 0)
    ports = sorted({port for each in members for port in each.ports})
    listeners = tuple(_listener(port, [each for each in members if port in each.ports], redirect) for port in ports)
    if redirect and not any(each.port == redirect and each.certificates for each in listeners):
        raise ValueError(f"{PREFIX}ssl-redirect: there is no listener of HTTPS on port {redirect}")
    return check_size(replace(read.balancer_of([each.said for each in members]), listeners=listeners))


def not_taken(ingress: Obj, balancer: Balancer, services: Lister) -> tuple[str, ...]:
    """Returns the annotations that have no effect. Actions and conditions have one where a backend names them."""
    spec, taken = ingress["spec"], {"group.name", "group.order", "listen-ports", "ssl-redirect"}
    paths = [path for rule in spec.get("rules") or () for path in get(rule, "http", "paths", default=())]
    named = [get(each, "backend", "service", default={}) for each in paths]
    taken.update(f"conditions.{each.get('name')}" for each in named)
    for each in (*named, get(spec, "defaultBackend", "service", default={})):
        if get(each, "port", "name", default="") == "use-annotation":
            taken.add(f"actions.{each['name']}")
    return read.not_taken(ingress, balancer, services, taken)


def _listener(port: int, members: Sequence[Member], redirect: int) -> Listener:
    sources = agreed("inbound-cidrs", [tuple(sorted(each.sources)) for each in members], ("0.0.0.0/0",))
    plain = Listener(
        port=port,
        sources=sources,
        rules=tuple(rule for each in members for rule in each.rules),
        default=agreed("the default backend", [each.default for each in members], None) or NOT_FOUND,
    )
    if agreed(f"the protocol of port {port}", [each.ports[port] for each in members], "") == "HTTP":
        return replace(plain, rules=(), default=Redirect(301, "HTTPS", port=str(redirect))) if redirect else plain
    certificates = tuple(dict.fromkeys(arn for each in members for arn in each.certificates))
    if not certificates:
        raise ValueError(f"HTTPS on port {port} needs {PREFIX}certificate-arn")
    policy = agreed("ssl-policy", [each.said.values.get("ssl-policy", "") for each in members], read.DEFAULT_POLICY)
    return replace(plain, certificates=certificates, ssl_policy=policy)


class _Reading:
    def __init__(self, ingress: Obj, services: Lister) -> None:
        self._ingress, self._services, self._said = ingress, services, Annotations(ingress)

    def member(self) -> Member:
        said, spec = self._said, self._ingress["spec"]
        said.check_supported()
        certificates = said.certificates()
        if spec.get("tls") and not certificates and "listen-ports" not in said.values:
            raise ValueError(f"spec.tls needs {PREFIX}certificate-arn: an ALB takes its certificates from ACM")
        rules = [
            self._rule(rule.get("host", ""), path)
            for rule in spec.get("rules") or ()
            for path in sorted(get(rule, "http", "paths", default=()), key=_precedence)
        ]
        return Member(
            order=(said.number("group.order", 0, -1000, 1000), key_of(self._ingress)),
            said=said,
            ports=said.json("listen-ports", _ports, {443: "HTTPS"} if certificates else {80: "HTTP"}),
            certificates=certificates,
            sources=said.sources(),
            redirect_port=said.number("ssl-redirect", 0, 1, 65535),
            rules=rules,
            default=self._action(spec["defaultBackend"]) if spec.get("defaultBackend") else None,
        )

    def _rule(self, host: str, path: Obj) -> Rule:
        """The annotation's hosts and paths are further ones; its other conditions must hold as well."""
        name = get(path, "backend", "service", "name", default="")
        more = self._said.json(f"conditions.{name}", lambda found: [*map(_condition, found)], list[Condition]())
        own = {"host-header": (host,) if host else (), "path-pattern": _patterns(path)}
        joined = [
            Condition(
                field, tuple(dict.fromkeys(values + tuple(v for c in more if c.field == field for v in c.values)))
            )
            for field, values in own.items()
        ]
        conditions = [each for each in joined if each.values] + [each for each in more if each.field not in own]
        return check_rule(
            Rule(tuple(conditions) or (Condition("path-pattern", ("/*",)),), self._action(path["backend"]))
        )

    def _action(self, backend: Obj) -> Action:
        if not (service := backend.get("service")):
            raise ValueError("only Services can be backends")
        port = service["port"].get("name") or service["port"].get("number")
        if port != "use-annotation":
            found = self._backend(service["name"], port)
            return Forward(((found, 1),)) if found else NO_SERVICE
        if action := self._said.json(f"actions.{service['name']}", self._annotated, None):
            return action
        raise ValueError(f"the annotation {PREFIX}actions.{service['name']} is missing")

    def _backend(self, name: str, port: int | str) -> Backend | None:
        if (service := self._services.get(key_of(self._ingress).namespace, name)) is None:
            return None
        ports = (each for each in service["spec"].get("ports") or () if each.get("protocol", "TCP") == "TCP")
        found = next((each for each in ports if str(port) in (str(each["port"]), each.get("name"))), None)
        if found is None:
            raise ValueError(f"Service {name} has no TCP port {port}")
        return read.backend_of(self._ingress, service, found)

    def _annotated(self, action: Obj) -> Action:
        kind = read.one_of(_field(action, "type"), "forward", "redirect", "fixed-response")
        if kind == "redirect":
            config = _field(action, "redirectConfig")
            status = read.one_of(_field(config, "statusCode"), "HTTP_301", "HTTP_302")
            parts = {name: str(value) for name in Redirect._fields[1:] if (value := _field(config, name, "")) != ""}
            return Redirect(int(status[5:]), **parts)
        if kind == "fixed-response":
            config = _field(action, "fixedResponseConfig")
            status = read.matching(str(_field(config, "statusCode")), r"[245][0-9][0-9]", "a status of 2xx, 4xx or 5xx")
            return Respond(
                int(status), str(_field(config, "messageBody", "")), str(_field(config, "contentType", "text/plain"))
            )
        config, weights = _field(action, "forwardConfig", {}), dict[Backend, int]()
        for each in (action, *_field(config, "targetGroups", ())):
            if _field(each, "targetGroupARN", "") or _field(each, "targetGroupName", ""):
                raise ValueError("only Services can be backends, and no target groups of your own")
        for each in _field(config, "targetGroups"):
            if found := self._backend(_field(each, "serviceName"), _field(each, "servicePort")):
                weights[found] = weights.get(found, 0) + read.number(_field(each, "weight", 1), 0, 999)
        sticky = _field(config, "targetGroupStickinessConfig", {})
        seconds = read.number(_field(sticky, "durationSeconds"), 1, 604800) if _field(sticky, "enabled", False) else 0
        return Forward(tuple(weights.items()), seconds) if any(weights.values()) else NO_SERVICE


def _field(obj: Obj, name: str, *default: Any) -> Any:
    """Looks a field up in any case, as Go does."""
    folded = {key.lower(): value for key, value in obj.items() if value is not None}
    if name.lower() not in folded and not default:
        raise KeyError(name)
    return folded.get(name.lower(), *default)


def _ports(found: list[Obj]) -> dict[int, str]:
    pairs = [
        (read.number(port, 1, 65535), read.one_of(name, "HTTP", "HTTPS"))
        for each in found
        for name, port in each.items()
    ]
    if not pairs or len(dict(pairs)) != len(pairs):
        raise ValueError("it must name at least one port, and each once")
    return dict(pairs)


def _condition(found: Obj) -> Condition:
    field = read.one_of(_field(found, "field"), *_FIELDS)
    config = _field(found, _FIELDS[field])
    if not isinstance(values := _field(config, "values"), list) or not values:
        raise ValueError("values must be a list of at least one")
    if field == "query-string":
        keys = tuple(str(_field(each, "key", "")) for each in values)
        return Condition(field, tuple(str(_field(each, "value")) for each in values), keys)
    names = (str(_field(config, "httpHeaderName")),) if field == "http-header" else ()
    return Condition(field, tuple(map(str, values)), names)


def _patterns(path: Obj) -> tuple[str, ...]:
    text, kind = path.get("path", ""), path.get("pathType")
    if kind not in ("Exact", "Prefix"):
        return (text,) if text else ()
    if "*" in text or "?" in text:
        raise ValueError(f"the path {text} has a wildcard, which needs pathType: ImplementationSpecific")
    return (text,) if kind == "Exact" else prefix_patterns(text)


def _precedence(path: Obj) -> tuple[int, int]:
    """Exact paths come first, then prefixes with the longest first, then the others as they are written."""
    kind = path.get("pathType")
    return (0, 0) if kind == "Exact" else (1, -len(path["path"])) if kind == "Prefix" else (2, 0)
