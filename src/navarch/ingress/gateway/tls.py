"""Certificates and authorities that Gateways name, and what a BackendTLSPolicy asks for."""

from __future__ import annotations

from typing import NamedTuple

from navarch.ingress.certificates import read_authorities, read_certificate
from navarch.ingress.gateway.fields import (
    MALFORMED,
    Problem,
    entries,
    hostname,
    listed,
    one_of,
    part,
    problem_of,
    seniority,
    text,
)
from navarch.ingress.gateway.references import Reader, Ref, local_target, ref_of, target_of
from navarch.ingress.model import BackendTls, Certificate
from navarch.machinery.types import Obj

MAX_AUTHORITY_BYTES = 512 * 1024
"""Of one list of references: twice what the public authorities need."""
NO_AUTHORITY = Problem("NoValidCACertificate", "none of the caCertificateRefs is valid")


class Policy(NamedTuple):
    tls: BackendTls | None
    refused: Problem | None = None
    unresolved: Problem | None = None


def certificate(reader: Reader, source: Ref, reference: Obj) -> Certificate:
    target = target_of(reference, source.namespace, "Secret")
    if target.kind != "Secret":
        raise ValueError(f"{target} is not a Secret")
    return read_certificate(reader.follow(source, target))


def authorities(reader: Reader, source: Ref, targets: list[Ref], wrong_kind: str) -> tuple[str, Problem | None]:
    """Returns the PEM of the valid references, and what is wrong with the first of the others."""
    found, problem, room = "", None, MAX_AUTHORITY_BYTES
    for target in targets:
        if target.kind != "ConfigMap":
            problem = problem or Problem(wrong_kind, f"{target} is not a ConfigMap")
            continue
        try:
            pem = part(reader.follow(source, target), "data").get("ca.crt", "")
            if len(pem) > room:
                raise ValueError(f"with {target}, the certificates are longer than {MAX_AUTHORITY_BYTES} bytes")
            room -= len(pem)
            found += read_authorities(pem)
        except ValueError as error:
            problem = problem or problem_of(error, "InvalidCACertificateRef")
    return found, problem


def client_validation(gateway: Obj, port: int) -> Obj:
    """Returns how the clients of a port's HTTPS listeners are checked."""
    frontend = part(gateway, "spec", "tls", "frontend")
    own = (part(each, "tls") for each in entries(frontend, "perPort") if each.get("port") == port)
    return part(next(own, part(frontend, "default")), "validation")


def winning_policy(reader: Reader, service: Ref, section: str) -> Obj | None:
    """Returns the oldest policy for just this port name, or, with "", for the whole Service."""
    rivals = [each for each in reader.referrers("BackendTLSPolicy", service) if (service, section) in sections(each)]
    return min(rivals, key=seniority, default=None)


def sections(policy: Obj) -> list[tuple[Ref, str]]:
    return [
        (local_target(each, policy["metadata"]["namespace"], "Service"), str(each.get("sectionName", "")))
        for each in entries(policy, "spec", "targetRefs")
    ]


def read_policy(reader: Reader, policy: Obj) -> Policy:
    source, validation = ref_of("BackendTLSPolicy", policy), part(policy, "spec", "validation")
    targets = [local_target(each, source.namespace, "ConfigMap") for each in entries(validation, "caCertificateRefs")]
    trusted, unresolved = authorities(reader, source, targets, "InvalidKind")
    if unresolved:
        return Policy(None, None if trusted else NO_AUTHORITY, unresolved)
    try:
        return Policy(_backend_tls(validation, trusted))
    except MALFORMED as error:
        return Policy(None, problem_of(error, "Invalid"))


def _backend_tls(validation: Obj, trusted: str) -> BackendTls:
    if not trusted:
        one_of(validation.get("wellKnownCACertificates"), "System")
    name = hostname(validation["hostname"])
    names = listed(validation, "subjectAltNames") or [{"type": "Hostname", "hostname": name}]
    return BackendTls(
        server_name=name,
        trust="authorities" if trusted else "system",
        authorities=trusted,
        dns_names=tuple(hostname(each["hostname"], wildcard=True) for each in names if each["type"] != "URI"),
        uris=tuple(text(each["uri"]) for each in names if each["type"] == "URI"),
    )
