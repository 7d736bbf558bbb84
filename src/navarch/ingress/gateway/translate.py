"""Translates a Gateway, with all that is attached to it, into the listeners of its proxy."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection
from collections.abc import Set as AbstractSet
from dataclasses import dataclass

from navarch.controlloop.plan import Caches
from navarch.ingress.budget import MAX_LISTENERS
from navarch.ingress.gateway.attachment import class_of, takes
from navarch.ingress.gateway.classes import NO_PARAMETERS
from navarch.ingress.gateway.fields import Problem, entries, part, problem_of, seniority
from navarch.ingress.gateway.implementation import ENVOY, Implementation
from navarch.ingress.gateway.listeners import Section, read_sections, settle, with_tls
from navarch.ingress.gateway.placement import Placement, place
from navarch.ingress.gateway.references import Read, Reader, Ref, ref_of
from navarch.ingress.gateway.servers import Assembly, Hosts
from navarch.ingress.gateway.tls import NO_AUTHORITY, certificate
from navarch.ingress.model import Certificate, Listener
from navarch.ingress.options import options_of
from navarch.machinery.types import Obj


@dataclass(frozen=True, slots=True, kw_only=True)
class Translation:
    listeners: tuple[Listener, ...]
    """There are none where the Gateway is refused."""
    sections: list[Section]
    refused: Problem | None
    unresolved: Problem | None
    placement: Placement
    left_out: set[Ref]
    """The routes and ListenerSets for which their namespaces have no budget left."""
    hosts: Hosts
    reads: set[Read]


def translate(
    gateway: Obj,
    caches: Caches,
    reserved_ports: Collection[int] = (),
    last: Translation | None = None,
    changed: AbstractSet[Read] = frozenset(),
    implementation: Implementation = ENVOY,
) -> Translation:
    """Translates a Gateway of ours. Routes of `last` are kept, unless something that they read has `changed`.

    The caches need the index `references.INDEX`.
    """
    reader, ref = Reader(caches, implementation), ref_of("Gateway", gateway)
    client_certificate, unresolved = _client_certificate(reader, ref, gateway)
    parents, left_out = _sections(reader, ref, gateway)
    sections = [with_tls(reader, each, ref, gateway) for each in settle(parents.values(), reserved_ports)]
    placement = place(reader, parents, client_certificate, last.placement if last else Placement(), changed)
    refused = refusal(reader, gateway, sections)
    ports = defaultdict[tuple[int, bool], list[Section]](list)
    for section in sections:
        if not refused and section.refused in (None, NO_AUTHORITY):
            ports[section.socket].append(section)
    assembly = Assembly(placement, last.hosts if last else {})
    return Translation(
        listeners=tuple(assembly.listener(ports[socket], options_of(gateway)) for socket in sorted(ports)),
        sections=sections,
        refused=refused,
        unresolved=unresolved,
        placement=placement,
        left_out=left_out.union(placement.left_out),
        hosts=assembly.hosts,
        reads=reader.reads,
    )


def _sections(reader: Reader, ref: Ref, gateway: Obj) -> tuple[dict[Ref, list[Section]], set[Ref]]:
    """Returns the listeners by their owners, and the ListenerSets that are over budget."""
    spent, left_out = Counter[str](), set[Ref]()
    found = {ref: read_sections(ref, gateway, reader.implementation)}
    for listener_set in sorted(reader.referrers("ListenerSet", ref), key=seniority):
        owner = ref_of("ListenerSet", listener_set)
        if spent[owner.namespace] >= MAX_LISTENERS:
            left_out.add(owner)
        elif takes(reader, gateway, owner):
            found[owner] = read_sections(owner, listener_set, reader.implementation)
            spent[owner.namespace] += sum(len(each.certificate_references) or 1 for each in found[owner])
    return found, left_out


def _client_certificate(reader: Reader, ref: Ref, gateway: Obj) -> tuple[Certificate | None, Problem | None]:
    reference = part(gateway, "spec", "tls", "backend", "clientCertificateRef")
    try:
        return certificate(reader, ref, reference) if reference else None, None
    except ValueError as error:
        return None, problem_of(error, "InvalidClientCertificateRef")


def refusal(reader: Reader, gateway: Obj, sections: list[Section]) -> Problem | None:
    """Returns why a Gateway is refused as a whole."""
    gateway_class = class_of(reader, gateway) or {}
    if part(gateway, "spec", "infrastructure", "parametersRef") or part(gateway_class, "spec", "parametersRef"):
        return NO_PARAMETERS
    if any(each.get("type", "IPAddress") != "IPAddress" for each in entries(gateway, "spec", "addresses")):
        return Problem("UnsupportedAddress", "only addresses of type IPAddress are supported")
    if all(each.refused for each in sections):
        return Problem("ListenersNotValid", "no listener is valid")
    return None
