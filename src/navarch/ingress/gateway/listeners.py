"""Reads the listeners of a Gateway and of its ListenerSets, and settles their conflicts."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from navarch.ingress.gateway.fields import (
    MALFORMED,
    Problem,
    Refused,
    entries,
    hostname,
    one_of,
    part,
    port_number,
    problem_of,
)
from navarch.ingress.gateway.implementation import ENVOY, Implementation
from navarch.ingress.gateway.references import GROUP, Reader, Ref, target_of
from navarch.ingress.gateway.tls import NO_AUTHORITY, authorities, certificate, client_validation
from navarch.ingress.model import ANY_HOST, FrontendTls, Source
from navarch.machinery.types import Obj


@dataclass(frozen=True, slots=True)
class Section:
    """A listener as Gateway API has it. The sections of one port make one listener of the model."""

    source: Source
    protocol: str = ""
    port: int = 0
    hostname: str = ANY_HOST
    kinds: tuple[str, ...] = ()
    namespaces: Obj = field(default_factory=dict)
    terminates: bool = False
    certificate_references: tuple[Obj, ...] = ()
    tls: FrontendTls | None = None
    refused: Problem | None = None
    unresolved: Problem | None = None
    conflicted: bool = False

    @property
    def owner(self) -> Ref:
        return Ref(*self.source[:3])

    @property
    def socket(self) -> tuple[int, bool]:
        return self.port, self.protocol == "UDP"

    @property
    def encrypted(self) -> bool:
        return self.protocol in ("HTTPS", "TLS")

    @property
    def served(self) -> bool:
        return not self.refused and bool(self.kinds) and (self.tls is not None or not self.terminates)


def read_sections(owner: Ref, obj: Obj, implementation: Implementation = ENVOY) -> list[Section]:
    """Returns the listeners as far as the object alone tells, which is all that attaching a route depends on."""
    found: dict[Source, Section] = {}
    for listener in entries(obj, "spec", "listeners"):
        source = Source(*owner, str(listener.get("name", "")))
        try:
            found.setdefault(source, _section(source, listener, implementation.route_kinds))
        except MALFORMED as error:
            found.setdefault(source, Section(source, refused=problem_of(error)))
    return list(found.values())


def _section(source: Source, listener: Obj, route_kinds: Mapping[str, tuple[str, ...]]) -> Section:
    hostname(source.section)
    protocol = listener["protocol"]
    if protocol not in route_kinds:
        raise Refused("UnsupportedProtocol", f"the protocol must be one of {', '.join(route_kinds)}")
    modes = ("Terminate", "Passthrough") if protocol == "TLS" else ("Terminate",)
    mode = one_of(part(listener, "tls").get("mode", "Terminate"), *modes)
    possible = [(GROUP, kind) for kind in route_kinds[protocol]]
    wanted = [(each.get("group", GROUP), each["kind"]) for each in entries(listener, "allowedRoutes", "kinds")]
    wrong = [kind for group, kind in wanted if (group, kind) not in possible]
    named = "hostname" in listener and protocol not in ("TCP", "UDP")
    return Section(
        source,
        protocol,
        port_number(listener["port"]),
        hostname(listener["hostname"], wildcard=True) if named else ANY_HOST,
        kinds=tuple(kind for group, kind in possible if not wanted or (group, kind) in wanted),
        namespaces=part(listener, "allowedRoutes", "namespaces"),
        terminates=protocol in ("HTTPS", "TLS") and mode == "Terminate",
        certificate_references=tuple(entries(listener, "tls", "certificateRefs")),
        unresolved=Problem("InvalidRouteKinds", f"a listener of {protocol} takes no {wrong[0]}") if wrong else None,
    )


def with_tls(reader: Reader, section: Section, ref: Ref, gateway: Obj) -> Section:
    """Adds the listener's certificates, and the Gateway's authorities for clients."""
    if not section.terminates:
        return section
    if outside := reader.implementation.outside_tls:
        lack = outside(gateway)
        return replace(section, unresolved=lack) if lack else replace(section, tls=FrontendTls(certificates=()))
    validation, trusted = client_validation(gateway, section.port), ""
    if validation and section.protocol == "HTTPS":
        targets = [target_of(each, ref.namespace, "ConfigMap") for each in entries(validation, "caCertificateRefs")]
        trusted, unresolved = authorities(reader, ref, targets, "InvalidCACertificateKind")
        section = replace(section, unresolved=unresolved or section.unresolved)
        if not trusted:
            return replace(section, refused=section.refused or NO_AUTHORITY)
    try:
        certificates = tuple(certificate(reader, section.owner, each) for each in section.certificate_references)
    except ValueError as error:
        return replace(section, unresolved=problem_of(error, "InvalidCertificateRef"))
    if not certificates:
        return replace(section, unresolved=Problem("InvalidCertificateRef", "the listener names no certificate"))
    optional = bool(trusted) and validation.get("mode") == "AllowInsecureFallback"
    unique = tuple(dict.fromkeys(certificates))
    return replace(section, tls=FrontendTls(certificates=unique, client_authorities=trusted, client_optional=optional))


def settle(owners: Collection[Sequence[Section]], reserved_ports: Collection[int]) -> list[Section]:
    """Refuses listeners that conflict. An earlier owner's listener wins; among those of one owner, none does."""
    taken = defaultdict[tuple[int, bool], dict[str, Section]](dict)
    settled: list[Section] = []
    for own in owners:
        checked = [_against_earlier(each, taken[each.socket], reserved_ports) for each in own]
        left = [each for each in checked if not each.refused]
        for section in checked:
            judged = _against(section, [each for each in left if each is not section and each.socket == section.socket])
            settled.append(judged)
            if not judged.refused:
                taken[judged.socket][judged.hostname] = judged
    return settled


def _against_earlier(section: Section, earlier: dict[str, Section], reserved_ports: Collection[int]) -> Section:
    if section.port in reserved_ports:
        return replace(section, refused=Problem("PortUnavailable", "the proxy needs this port itself"))
    # The earlier listeners of a port agree on the protocol, so any of them speaks for all.
    rival = earlier.get(section.hostname) or next(iter(earlier.values()), None)
    return _against(section, [rival] if rival else [])


def _against(section: Section, rivals: list[Section]) -> Section:
    if section.refused:
        return section
    if any(each.protocol != section.protocol and not (each.encrypted and section.encrypted) for each in rivals):
        conflict = Problem("ProtocolConflict", f"another listener has port {section.port} with another protocol")
    elif any(each.hostname == section.hostname for each in rivals):
        conflict = Problem("HostnameConflict", f"another listener has port {section.port} with the same host name")
    else:
        return section
    return replace(section, refused=conflict, conflicted=True)
