"""Makes our part of the statuses of routes and BackendTLSPolicies: conditions for each parent or ancestor."""

from __future__ import annotations

from navarch.ingress.budget import OVER_BUDGET
from navarch.ingress.gateway.attachment import LeftOut, our_gateway, verdicts
from navarch.ingress.gateway.conditions import condition, unless
from navarch.ingress.gateway.fields import Problem, entries, seniority
from navarch.ingress.gateway.references import GROUP, Reader, Ref, ref_of, targets
from navarch.ingress.gateway.routes import Route, read_route
from navarch.ingress.gateway.tls import read_policy, sections, winning_policy
from navarch.machinery.types import Key, Obj, key_of

Entries = list[tuple[Obj, list[Obj]]]


def route_entries(reader: Reader, kind: str, obj: Obj, left_out: LeftOut = lambda _: ()) -> Entries:
    """A route that is over budget at all its parents is not read."""
    unread = verdicts(reader, Route(ref_of(kind, obj), seniority(obj)), obj, left_out)
    if all(each.refused == OVER_BUDGET for each in unread):
        return [(each.reference, [unless("Accepted", OVER_BUDGET)]) for each in unread]
    route = read_route(reader, kind, obj)
    found: Entries = []
    for verdict in verdicts(reader, route, obj, left_out):
        conditions = [unless("Accepted", verdict.refused), unless("ResolvedRefs", route.unresolved)]
        if route.dropped and not verdict.refused:
            conditions.append(condition("PartiallyInvalid", "True", *route.dropped))
        found.append((verdict.reference, conditions))
    return found


def policy_entries(reader: Reader, obj: Obj) -> Entries:
    """A policy's ancestors are the Gateways whose routes name one of its Services."""
    policy = read_policy(reader, obj)
    refusals: dict[Key, Problem | None] = {}
    for service, section in sections(obj):
        for gateway in _gateways_of(reader, service) if service.kind == "Service" else ():
            refusals[gateway] = refusals.get(gateway) or _target_problem(reader, obj, service, section)
    return [
        (
            {"group": GROUP, "kind": "Gateway", "namespace": gateway.namespace, "name": gateway.name},
            [unless("Accepted", refusals[gateway] or policy.refused), unless("ResolvedRefs", policy.unresolved)],
        )
        for gateway in sorted(refusals)
    ]


def _gateways_of(reader: Reader, service: Ref) -> set[Key]:
    kinds = ("HTTPRoute", "GRPCRoute", "TLSRoute")
    named = {each for kind in kinds for route in reader.referrers(kind, service) for each in targets(kind, route)}
    return {key_of(gateway) for each in named if (gateway := our_gateway(reader, each))}


def _target_problem(reader: Reader, policy: Obj, target: Ref, section: str) -> Problem | None:
    service = reader.get(target)
    if service is None:
        return Problem("TargetNotFound", f"{target} does not exist")
    if section and all(port.get("name") != section for port in entries(service, "spec", "ports")):
        return Problem("TargetNotFound", f"{target} has no port {section}")
    if winning_policy(reader, target, section) != policy:
        return Problem("Conflicted", f"an older policy is for {target}")
    return None
