"""Which routes of a Gateway are on which listener and host name. Only routes that a change concerns are looked at."""

from __future__ import annotations

from collections.abc import Iterable
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from typing import NamedTuple, TypeVar

from navarch.ingress.gateway.attachment import Place, attach
from navarch.ingress.gateway.fields import Problem, entries
from navarch.ingress.gateway.listeners import Section
from navarch.ingress.gateway.references import ROUTES, Read, Reader, Ref, Referrers, ref_of, target_of
from navarch.ingress.gateway.routes import Route, read_route
from navarch.ingress.model import Certificate, Source

K = TypeVar("K")


class Attached(NamedTuple):
    route: Route
    places: tuple[Place, ...]
    reads: tuple[Read, ...]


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
    touched: dict[Source, set[str]] = field(default_factory=dict)
    """The host names whose routes are not those of the last placement."""


def place(
    reader: Reader,
    parents: dict[Ref, list[Section]],
    client_certificate: Certificate | None,
    last: Placement,
    changed: AbstractSet[Read],
) -> Placement:
    by_host = {source: dict(hosts) for source, hosts in last.by_host.items() if hosts}
    new = Placement(parents, client_certificate, dict(last.routes), by_host, dict(last.counts), dict(last.reads))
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
        if attached := _attached(Reader(reader.caches), new, ref, None if ref in stale else old):
            _add(new, attached)
    reader.reads.update(new.reads, (Referrers(kind, parent) for kind in ROUTES for parent in parents))
    return new


def _attached(reader: Reader, placement: Placement, ref: Ref, unchanged: Attached | None) -> Attached | None:
    """Returns None for a route that is gone, or names none of the parents."""
    obj = reader.caches[ROUTES[ref.kind]].get(ref.namespace, ref.name) or {}
    named = [(each, target_of(each, ref.namespace, "Gateway")) for each in entries(obj, "spec", "parentRefs")]
    if not any(parent in placement.parents for _, parent in named):
        return None
    route = unchanged.route if unchanged else read_route(reader, ref.kind, obj, placement.client_certificate)
    places: set[Place] = set()
    for reference, parent in named:
        result = attach(reader, route, reference, placement.parents.get(parent, ()))
        if not isinstance(result, Problem):
            places.update(result)
    return Attached(route, tuple(places), tuple(reader.reads.union(unchanged.reads if unchanged else ())))


def _add(placement: Placement, attached: Attached) -> None:
    placement.routes[attached.route.ref] = attached
    for source, name in attached.places:
        _own_routes(placement, source, name).append(attached.route)
    _count(placement.counts, {source for source, _ in attached.places}, 1)
    _count(placement.reads, attached.reads, 1)


def _remove(placement: Placement, attached: Attached) -> None:
    del placement.routes[attached.route.ref]
    for source, name in attached.places:
        routes = _own_routes(placement, source, name)
        routes.remove(attached.route)
        if not routes:
            del placement.by_host[source][name]
    _count(placement.counts, {source for source, _ in attached.places}, -1)
    _count(placement.reads, attached.reads, -1)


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
