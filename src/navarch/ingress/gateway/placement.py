"""Which routes of a Gateway are on which listener and host name. Only routes that a change concerns are looked at."""

from __future__ import annotations

from collections.abc import Iterable
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from typing import NamedTuple, TypeVar

from navarch.ingress.budget import MAX_RULES, reading_cost
from navarch.ingress.gateway.attachment import Place, attach
from navarch.ingress.gateway.fields import Problem, entries, seniority
from navarch.ingress.gateway.listeners import Section
from navarch.ingress.gateway.references import ROUTES, Read, Reader, Ref, Referrers, ref_of, target_of
from navarch.ingress.gateway.routes import Route, read_route
from navarch.ingress.model import Certificate, Source
from navarch.machinery.types import Obj

K = TypeVar("K")


class Attached(NamedTuple):
    route: Route
    places: tuple[Place, ...]
    reads: tuple[Read, ...]
    charge: int
    """What it takes of its namespace's budget."""


@dataclass(frozen=True, slots=True)
class Placement:
    """Only `place` fills it; afterwards it does not change."""

    parents: dict[Ref, list[Section]] = field(default_factory=dict)
    client_certificate: Certificate | None = None
    routes: dict[Ref, Attached] = field(default_factory=dict)
    by_host: dict[Source, dict[str, list[Route]]] = field(default_factory=dict)
    counts: dict[Source, int] = field(default_factory=dict)
    reads: dict[Read, int] = field(default_factory=dict)
    """How many routes have read each."""
    spent: dict[str, int] = field(default_factory=dict)
    """By namespace."""
    left_out: dict[Ref, tuple[str, str]] = field(default_factory=dict)
    """The routes for which no budget is left, with their seniority."""
    touched: dict[Source, set[str]] = field(default_factory=dict)
    """The host names whose routes are not those of the last placement."""


def place(
    reader: Reader,
    parents: dict[Ref, list[Section]],
    client_certificate: Certificate | None,
    last: Placement,
    changed: AbstractSet[Read],
) -> Placement:
    # `copy` stays fast where entries were deleted; `dict` does not.
    by_host = {source: hosts.copy() for source, hosts in last.by_host.items() if hosts}
    new = Placement(parents, client_certificate, last.routes.copy(), by_host, last.counts.copy(), last.reads.copy())
    new.spent.update(last.spent)
    new.left_out.update(last.left_out)
    stale = {each for each in changed if isinstance(each, Ref) and each.kind in ROUTES}
    if client_certificate != last.client_certificate:
        stale.update(last.routes)
    elif any(each in last.reads for each in changed):
        stale.update(ref for ref, attached in last.routes.items() if not changed.isdisjoint(attached.reads))
    altered = [each for each in parents | last.parents if parents.get(each) != last.parents.get(each)]
    moved = {ref_of(kind, obj) for each in altered for kind in ROUTES for obj in reader.referrers(kind, each)}
    for ref in stale | moved:
        if old := last.routes.get(ref):
            _remove(new, old)
        new.left_out.pop(ref, None)
        obj = _object(reader, ref)
        if any(parent in parents for _, parent in _parents(obj, ref)):
            new.left_out[ref] = seniority(obj)
    unchanged = {ref: last.routes[ref] for ref in moved - stale if ref in last.routes}
    concerned = {ref.namespace for ref in stale | moved}
    _admit(reader, new, concerned, unchanged)
    reader.reads.update(new.reads, (Referrers(kind, parent) for kind in ROUTES for parent in parents))
    return new


def _admit(reader: Reader, placement: Placement, namespaces: set[str], unchanged: dict[Ref, Attached]) -> None:
    """Takes the oldest routes of these namespaces, as far as their budgets go, and leaves out the others."""

    def take(ref: Ref) -> None:
        del placement.left_out[ref]
        _add(placement, _attached(Reader(reader.caches, reader.implementation), placement, ref, unchanged.get(ref)))

    for _, ref in sorted((age, ref) for ref, age in placement.left_out.items() if ref.namespace in namespaces):
        if placement.spent.get(ref.namespace, 0) < MAX_RULES:
            take(ref)
    # Only where a budget is spent can a route that is there have to make room for an older one.
    left = {each: MAX_RULES for each in namespaces if placement.spent.get(each, 0) >= MAX_RULES}
    if not left:
        return
    ages = placement.left_out | {ref: each.route.seniority for ref, each in placement.routes.items()}
    for age, ref in sorted((age, ref) for ref, age in ages.items() if ref.namespace in left):
        if left[ref.namespace] > 0:
            if ref in placement.left_out:
                take(ref)
            left[ref.namespace] -= placement.routes[ref].charge
        elif ref in placement.routes:
            _remove(placement, placement.routes[ref])
            placement.left_out[ref] = age


def _object(reader: Reader, route: Ref) -> Obj:
    return reader.caches[ROUTES[route.kind]].get(route.namespace, route.name) or {}


def _parents(obj: Obj, route: Ref) -> list[tuple[Obj, Ref]]:
    return [(each, target_of(each, route.namespace, "Gateway")) for each in entries(obj, "spec", "parentRefs")]


def _attached(reader: Reader, placement: Placement, ref: Ref, unchanged: Attached | None) -> Attached:
    obj = _object(reader, ref)
    route = unchanged.route if unchanged else read_route(reader, ref.kind, obj, placement.client_certificate)
    places: set[Place] = set()
    for reference, parent in _parents(obj, ref):
        result = attach(reader, route, reference, placement.parents.get(parent, ()))
        if not isinstance(result, Problem):
            places.update(result)
    charge = max(len(places), 1) * route.cost + reading_cost(obj["spec"], route.programs)
    return Attached(route, tuple(places), tuple(reader.reads.union(unchanged.reads if unchanged else ())), charge)


def _add(placement: Placement, attached: Attached) -> None:
    placement.routes[attached.route.ref] = attached
    for source, name in attached.places:
        _own_routes(placement, source, name).append(attached.route)
    _count(placement.counts, {source for source, _ in attached.places}, 1)
    _count(placement.reads, attached.reads, 1)
    _count(placement.spent, [attached.route.ref.namespace], attached.charge)


def _remove(placement: Placement, attached: Attached) -> None:
    del placement.routes[attached.route.ref]
    for source, name in attached.places:
        routes = _own_routes(placement, source, name)
        routes.remove(attached.route)
        if not routes:
            del placement.by_host[source][name]
    _count(placement.counts, {source for source, _ in attached.places}, -1)
    _count(placement.reads, attached.reads, -1)
    _count(placement.spent, [attached.route.ref.namespace], -attached.charge)


def _own_routes(placement: Placement, source: Source, name: str) -> list[Route]:
    """Returns a host name's routes, in a list that is not shared with the last placement."""
    hosts, touched = placement.by_host.setdefault(source, {}), placement.touched.setdefault(source, set())
    if name not in touched:
        touched.add(name)
        hosts[name] = list(hosts.get(name, ()))
    return hosts.setdefault(name, [])


def _count(counts: dict[K, int], keys: Iterable[K], step: int) -> None:
    for key in keys:
        counts[key] = counts.get(key, 0) + step
        if not counts[key]:
            del counts[key]
