"""Gateways as Application Load Balancers: `ingress/gateway/` reads them as it does for Envoy, and its model becomes the ALB's."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import NamedTuple

from navarch.api.objects import annotations_of, is_deleting
from navarch.api.well_known import ALB_CONTROLLER
from navarch.client.resources import GATEWAYS, LISTENER_SETS, SERVICES
from navarch.cloud.aws.alb import annotations
from navarch.cloud.aws.alb import model as alb
from navarch.cloud.aws.alb.controller import FINALIZER, Asked, finalizers_of
from navarch.controlloop.plan import Action, Caches, Update
from navarch.ingress import model
from navarch.ingress.gateway.attachment import class_of, our_gateway
from navarch.ingress.gateway.conditions import signed
from navarch.ingress.gateway.dependencies import Dependent
from navarch.ingress.gateway.fields import Problem, part
from navarch.ingress.gateway.gateway_status import abandoned_status, reach, statuses
from navarch.ingress.gateway.implementation import Implementation
from navarch.ingress.gateway.references import Read, Reader, Ref
from navarch.ingress.gateway.translate import Translation, translate
from navarch.ingress.matching import covers, specificity
from navarch.machinery.types import Key, Obj

MAX_WEIGHT = 999
Resolve = Callable[[model.Upstream], alb.Backend]


def _conditions(match: model.Match, host: str) -> tuple[alb.Condition, ...]:
    """Raises ValueError."""
    values = (*match.headers, *match.query)
    if match.path.type == "regex" or any(each.regex for each in values):
        raise ValueError("an ALB is given no regular expressions")
    if any(sign in text for text in (match.path.value, *(each.value for each in values)) for sign in "*?"):
        raise ValueError("an ALB takes * and ? for wildcards")
    paths = (match.path.value,) if match.path.type == "exact" else alb.prefix_patterns(match.path.value)
    return (
        *([alb.Condition("host-header", (host,))] if host != model.ANY_HOST else []),
        alb.Condition("path-pattern", paths),
        *([alb.Condition("http-request-method", (match.method,))] if match.method else []),
        *(alb.Condition("http-header", (each.value,), (each.name,)) for each in match.headers),
        *(alb.Condition("query-string", (each.value,), (each.name,)) for each in match.query),
    )


def _action(rule: model.Rule, resolve: Resolve) -> alb.Action:
    """Raises ValueError."""
    action = rule.action
    if rule != model.Rule(source=rule.source, match=rule.match, action=action):
        raise ValueError("an ALB does not change headers")
    if isinstance(action, model.Respond):
        return alb.Respond(action.status)
    if isinstance(action, model.Redirect):
        if action.status not in (301, 302) or (action.path and action.path.type != "full"):
            raise ValueError("an ALB redirects with 301 or 302, and replaces only whole paths")
        port = action.port or {"http": 80, "https": 443}.get(action.scheme)
        parts = {
            "protocol": action.scheme.upper(),
            "host": action.host,
            "port": port,
            "path": action.path and action.path.value,
        }
        return alb.Redirect(action.status, **{name: str(value) for name, value in parts.items() if value})
    plain = tuple(model.Backend(each.upstream, each.weight) for each in action.backends)
    if action != model.Forward(backends=plain) or any(each.upstream and each.upstream.tls for each in plain):
        raise ValueError("an ALB has no filters but redirects, and no timeouts, retries or BackendTLSPolicies")
    weights: dict[alb.Backend, int] = {}
    for each in plain:
        if backend := each.upstream and resolve(each.upstream):
            weights[backend] = weights.get(backend, 0) + each.weight
    scale = min(MAX_WEIGHT / max(weights.values()), 1)
    return alb.Forward(tuple((backend, max(round(weight * scale), 1)) for backend, weight in weights.items()))


def _check_match(match: model.Match) -> None:
    alb.check_rule(alb.Rule(_conditions(match, "host"), alb.NOT_FOUND))


def _check_rule(rule: model.Rule) -> None:
    alb.check_rule(alb.Rule((), _action(rule, lambda each: alb.Backend(service=each.service, port=each.port))))


def _annotated(gateway: Obj) -> Obj:
    """Returns a Gateway's name with its annotations, among which are those of its infrastructure."""
    given = {key: str(value) for key, value in part(gateway, "spec", "infrastructure", "annotations").items()}
    return {"metadata": {**gateway["metadata"], "annotations": {**annotations_of(gateway), **given}}}


def _tls_problem(gateway: Obj) -> Problem | None:
    if part(gateway, "spec", "tls", "frontend"):
        return Problem("InvalidCACertificateRef", "an ALB is not told to ask clients for certificates")
    if not annotations.Annotations(_annotated(gateway)).values.get("certificate-arn"):
        return Problem("InvalidCertificateRef", f"the Gateway needs the annotation {annotations.PREFIX}certificate-arn")
    return None


ALB = Implementation(
    controller=ALB_CONTROLLER,
    route_kinds={"HTTP": ("HTTPRoute",), "HTTPS": ("HTTPRoute",)},
    features=("Gateway", "HTTPRoute", "HTTPRouteMethodMatching", "HTTPRouteQueryParamMatching", "ReferenceGrant"),
    experimental_features=(),
    check_match=_check_match,
    check_rule=_check_rule,
    outside_tls=_tls_problem,
)


def balancer_for(gateway: Obj, listeners: Iterable[model.Listener], caches: Caches) -> alb.Balancer:
    """Raises ValueError."""
    owner = _annotated(gateway)
    said = annotations.Annotations(owner)

    def resolve(upstream: model.Upstream) -> alb.Backend:
        service = caches[SERVICES].get(*upstream.service) or {}
        ports = (each for each in service["spec"]["ports"] if each.get("name", "") == upstream.port_name)
        return annotations.backend_of(owner, service, next(ports))

    made: list[alb.Listener] = []
    for each in listeners:
        if not any(isinstance(server.handler, model.RouteTable) for server in each.servers):
            continue
        listener = alb.Listener(port=each.port, sources=said.sources() or ("0.0.0.0/0",), rules=_rules(each, resolve))
        if each.transport == "tls":
            policy = said.values.get("ssl-policy") or annotations.DEFAULT_POLICY
            listener = replace(listener, certificates=said.certificates(), ssl_policy=policy)
            if not listener.certificates:
                raise ValueError(f"{annotations.PREFIX}certificate-arn names no certificate")
        made.append(listener)
    return alb.check_size(replace(annotations.balancer_of([said]), listeners=tuple(made)))


def _rules(listener: model.Listener, resolve: Resolve) -> tuple[alb.Rule, ...]:
    """A request stays with its most specific host. An ALB cannot tell a misdirected one, which is served as any other."""
    tables = [server.handler for server in listener.servers if isinstance(server.handler, model.RouteTable)]
    hosts = [each for table in tables for each in table.hosts if not _is_misdirected(each)]
    wildcards = [each for each in hosts if each.hostname.startswith("*") and each.rules]
    made: list[alb.Rule] = []
    for host in sorted(hosts, key=lambda each: (specificity(each.hostname), each.hostname), reverse=True):
        made += [alb.Rule(_conditions(each.match, host.hostname), _action(each, resolve)) for each in host.rules]
        hides = any(each is not host and covers(each.hostname, host.hostname) for each in wildcards)
        if hides and all(each.match != model.Match() for each in host.rules):
            made.append(alb.Rule(_conditions(model.Match(), host.hostname), alb.NOT_FOUND))
    return tuple(map(alb.check_rule, made))


def _is_misdirected(host: model.VirtualHost) -> bool:
    return any(isinstance(each.action, model.Respond) and each.action.status == 421 for each in host.rules)


class Detail(NamedTuple):
    reads: set[Read]
    translation: Translation | None = None
    listener_sets: tuple[Obj, ...] = ()


class Gateways(Dependent):
    """The front of an `AlbController`."""

    resource = GATEWAYS

    def __init__(self) -> None:
        super().__init__("alb-gateway-controller", "Gateway")

    def asked(self, key: Key, caches: Caches) -> Asked:
        if (gateway := caches[GATEWAYS].get(*key)) is None:
            return Asked(detail=Detail(set()))
        reader, ref = Reader(caches, ALB), Ref("Gateway", *key)
        held = FINALIZER in finalizers_of(gateway)
        stays = held and class_of(reader, gateway) is None  # a class that is missing costs no load balancer
        if is_deleting(gateway) or not (stays or our_gateway(reader, ref)):
            return Asked(leaving=[gateway] if held else [], detail=Detail(reader.reads))
        made, sets = translate(gateway, caches, implementation=ALB), tuple(reader.referrers("ListenerSet", ref))
        asked = Asked([gateway], detail=Detail(made.reads | reader.reads, made, sets))
        try:
            if made.refused:
                raise ValueError(made.refused.message)
            balancer = balancer_for(gateway, made.listeners, caches)
            not_taken = annotations.not_taken(_annotated(gateway), balancer, caches[SERVICES])
            return asked._replace(balancer=balancer, not_taken=[not_taken])
        except ValueError as error:
            return asked._replace(problem=str(error))

    def note(self, key: Key, asked: Asked) -> None:
        self.remember(key, asked.detail.reads)

    def statuses(self, asked: Asked, hostname: str, problem: str, now: float) -> list[Action]:
        if not asked.members:
            return []
        (gateway,), (_, translation, sets) = asked.members, asked.detail
        reached = reach(gateway, [{"hostname": hostname}], ready=True, problem=problem)
        made = [signed(each, ALB_CONTROLLER) for each in statuses(gateway, sets, translation, reached, now)]
        return [
            Update(LISTENER_SETS if obj is not gateway else GATEWAYS, obj | {"status": status}, "status")
            for obj, status in zip((gateway, *sets), made, strict=True)
            if part(obj, "status") != status
        ]

    def released(self, obj: Obj, hostname: str, now: float) -> list[Action]:
        status = abandoned_status(obj, now, ALB_CONTROLLER)
        return (
            []
            if is_deleting(obj) or status == part(obj, "status")
            else [Update(GATEWAYS, obj | {"status": status}, "status")]
        )
