"""Reads a route of any of the five kinds, apart from its parents."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import NamedTuple

from navarch.ingress.gateway.backends import Resolver, weight_of
from navarch.ingress.gateway.costs import MAX_COST, MAX_PROGRAMS, cost_of
from navarch.ingress.gateway.fields import MALFORMED, Problem, entries, hostname, listed, problem_of, seniority
from navarch.ingress.gateway.filters import failure, read_rule
from navarch.ingress.gateway.implementation import Implementation
from navarch.ingress.gateway.matches import Rank, grpc_match, http_match
from navarch.ingress.gateway.references import Reader, Ref, ref_of
from navarch.ingress.model import ANY_HOST, Backend, Certificate, Rule, Source, Stream
from navarch.machinery.types import Obj


class Ranked(NamedTuple):
    precedence: tuple[Rank, tuple[str, str], str]
    rule: Rule


@dataclass(frozen=True, slots=True, eq=False)
class Route:
    """Routes are compared by identity: one that has not changed is not read again."""

    ref: Ref
    seniority: tuple[str, str]
    hostnames: tuple[str, ...] = (ANY_HOST,)
    rules: tuple[Ranked, ...] = ()
    cost: int = 0
    """Of one copy, in plain rules."""
    programs: int = MAX_PROGRAMS
    """The size of its regular expressions. A route that could not be measured counts as the largest."""
    budget: int = MAX_COST
    """What the copies may cost at each of its parentRefs."""
    stream: Stream | None = None
    terminated_stream: Stream | None = None
    """For a listener that ends TLS: BackendTLSPolicies apply to it."""
    refused: Problem | None = None
    dropped: Problem | None = None
    """What is wrong with some of its rules, where others are valid."""
    unresolved: Problem | None = None


def read_route(reader: Reader, kind: str, obj: Obj, client_certificate: Certificate | None = None) -> Route:
    route = Route(ref_of(kind, obj), seniority(obj))
    resolver = Resolver(reader, route.ref, client_certificate)
    try:
        rules = listed(obj["spec"], "rules", 16) or [{}]
        if hostnames := listed(obj["spec"], "hostnames", 1024):
            route = replace(route, hostnames=tuple(hostname(each, wildcard=True) for each in hostnames))
        cost, programs = cost_of(obj)
        budget = MAX_COST // max(len(entries(obj, "spec", "parentRefs")), 1)
        route = replace(route, cost=cost, programs=programs, budget=budget)
        if kind in ("HTTPRoute", "GRPCRoute"):
            route = _with_rules(route, rules, resolver, reader.implementation)
        else:
            terminated = _stream(rules, resolver, policies=True) if kind == "TLSRoute" else None
            route = replace(route, stream=_stream(rules, resolver, policies=False), terminated_stream=terminated)
    except MALFORMED as error:
        route = replace(route, refused=problem_of(error))
    return replace(route, unresolved=resolver.problems[0]) if resolver.problems else route


def _with_rules(route: Route, rules: list[Obj], resolver: Resolver, implementation: Implementation) -> Route:
    """A rule whose filters are not valid keeps its matches and fails: its requests must not reach a wider rule."""
    read_match = grpc_match if route.ref.kind == "GRPCRoute" else http_match
    ranked: list[Ranked] = []
    problems: dict[int, Problem] = {}
    for index, rule in enumerate(rules):
        source, matches = _source(route.ref, rule, index), []
        try:
            read = [read_match(each) for each in listed(rule, "matches") or [{}]]
            for _, match in read:
                implementation.check_match(match)
            matches = read
            made = read_rule(rule, source, [match for _, match in matches], resolver)
            implementation.check_rule(made)
        except MALFORMED as error:
            problems[index] = problem_of(error)
            made = Rule(source=source, action=failure(source.kind, problems[index].message))
        ranked += [Ranked((rank, route.seniority, source.kind), replace(made, match=match)) for rank, match in matches]
    if len(problems) == len(rules):
        return replace(route, refused=problems[0])
    message = "; ".join(f"Dropped Rule {index}: {problem.message}" for index, problem in problems.items())
    return replace(route, rules=tuple(ranked), dropped=Problem("UnsupportedValue", message) if problems else None)


def _stream(rules: list[Obj], resolver: Resolver, *, policies: bool) -> Stream:
    references = [each for rule in rules for each in listed(rule, "backendRefs", 16)]
    backends = [Backend(resolver.resolve(each, policies=policies), weight_of(each)) for each in references]
    return Stream(_source(resolver.route, rules[0], 0), tuple(each for each in backends if each.weight))


def _source(route: Ref, rule: Obj, index: int) -> Source:
    return Source(*route, hostname(rule["name"]) if "name" in rule else str(index))
