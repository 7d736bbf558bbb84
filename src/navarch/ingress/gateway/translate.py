"""Translates a Gateway, with all that is attached to it, into the listeners of its proxy."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from typing import NamedTuple

from navarch.api.objects import annotations_of
from navarch.controlloop.plan import Caches
from navarch.ingress.gateway.attachment import Place, attach, class_of, takes
from navarch.ingress.gateway.classes import NO_PARAMETERS
from navarch.ingress.gateway.fields import Problem, entries, part, problem_of, seniority
from navarch.ingress.gateway.listeners import Section, read_sections, settle, with_tls
from navarch.ingress.gateway.references import ROUTES, Read, Reader, Ref, ref_of, target_of
from navarch.ingress.gateway.routes import Route, read_route
from navarch.ingress.gateway.servers import Assembly, Hosts
from navarch.ingress.gateway.tls import certificate
from navarch.ingress.model import Certificate, Listener, Source
from navarch.machinery.types import Obj

HTTP3 = "navarch.io/http3"


class Parents(NamedTuple):
    """All of a Gateway that its routes depend on."""

    sections: dict[Ref, list[Section]]
    client_certificate: Certificate | None


class Attached(NamedTuple):
    route: Route
    places: tuple[Place, ...]
    listeners: tuple[Source, ...]
    reads: tuple[Read, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Translation:
    listeners: tuple[Listener, ...]
    """There are none where the Gateway is refused."""
    sections: list[Section]
    attached_routes: Mapping[Source, int]
    refused: Problem | None
    unresolved: Problem | None
    parents: Parents
    routes: dict[Ref, Attached]
    hosts: Hosts
    reads: set[Read]


def translate(
    gateway: Obj,
    caches: Caches,
    reserved_ports: Collection[int] = (),
    last: Translation | None = None,
    changed: AbstractSet[Read] = frozenset(),
) -> Translation:
    """Translates a Gateway of ours. Routes of `last` are kept, unless something that they read has `changed`.

    The caches need the index `references.INDEX`.
    """
    reader, ref = Reader(caches), ref_of("Gateway", gateway)
    client_certificate, unresolved = _client_certificate(reader, ref, gateway)
    parents = Parents(_sections(reader, ref, gateway), client_certificate)
    sections = [with_tls(reader, each, ref, gateway) for each in settle(parents.sections.values(), reserved_ports)]
    routes = _routes(reader, parents, last.routes if last and last.parents == parents else {}, changed)
    refused = _refusal(reader, gateway, sections)

    placed = {each.source: defaultdict[str, list[Route]](list) for each in sections}
    for attached in routes.values():
        for source, name in attached.places:
            placed[source][name].append(attached.route)
    ports = defaultdict[tuple[int, bool], list[Section]](list)
    for section in sections:
        if not refused and not section.refused:
            ports[section.socket].append(section)
    assembly = Assembly(placed, last.hosts if last else {})
    http3 = annotations_of(gateway).get(HTTP3) == "true"
    return Translation(
        listeners=tuple(assembly.listener(ports[socket], http3=http3) for socket in sorted(ports)),
        sections=sections,
        attached_routes=dict(Counter(source for each in routes.values() for source in each.listeners)),
        refused=refused,
        unresolved=unresolved,
        parents=parents,
        routes=routes,
        hosts=assembly.hosts,
        reads=reader.reads,
    )


def _sections(reader: Reader, ref: Ref, gateway: Obj) -> dict[Ref, list[Section]]:
    found = {ref: read_sections(ref, gateway)}
    for listener_set in sorted(reader.referrers("ListenerSet", ref), key=seniority):
        owner = ref_of("ListenerSet", listener_set)
        if takes(reader, gateway, owner):
            found[owner] = read_sections(owner, listener_set)
    return found


def _client_certificate(reader: Reader, ref: Ref, gateway: Obj) -> tuple[Certificate | None, Problem | None]:
    reference = part(gateway, "spec", "tls", "backend", "clientCertificateRef")
    try:
        return certificate(reader, ref, reference) if reference else None, None
    except ValueError as error:
        return None, problem_of(error, "InvalidClientCertificateRef")


def _refusal(reader: Reader, gateway: Obj, sections: list[Section]) -> Problem | None:
    gateway_class = class_of(reader, gateway) or {}
    if part(gateway, "spec", "infrastructure", "parametersRef") or part(gateway_class, "spec", "parametersRef"):
        return NO_PARAMETERS
    if any(each.get("type", "IPAddress") != "IPAddress" for each in entries(gateway, "spec", "addresses")):
        return Problem("UnsupportedAddress", "only addresses of type IPAddress are supported")
    if all(each.refused for each in sections):
        return Problem("ListenersNotValid", "no listener is valid")
    return None


def _routes(
    reader: Reader, parents: Parents, known: dict[Ref, Attached], changed: AbstractSet[Read]
) -> dict[Ref, Attached]:
    objects = {
        ref_of(kind, obj): obj
        for kind in ROUTES
        for parent in parents.sections
        for obj in reader.referrers(kind, parent)
    }
    found: dict[Ref, Attached] = {}
    for ref, obj in objects.items():
        attached = known.get(ref)
        if attached is None or ref in changed or not changed.isdisjoint(attached.reads):
            attached = _attached(Reader(reader.caches), parents, ref, obj)
        found[ref] = attached
        reader.reads.update(attached.reads)
    return found


def _attached(reader: Reader, parents: Parents, ref: Ref, obj: Obj) -> Attached:
    route = read_route(reader, ref.kind, obj, parents.client_certificate)
    places: set[Place] = set()
    for reference in entries(obj, "spec", "parentRefs"):
        sections = parents.sections.get(target_of(reference, ref.namespace, "Gateway"), ())
        result = attach(reader, route, reference, sections)
        if not isinstance(result, Problem):
            places.update(result)
    return Attached(route, tuple(places), tuple({source for source, _ in places}), tuple(reader.reads))
