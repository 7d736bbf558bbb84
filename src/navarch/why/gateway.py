"""Explains a Gateway: its class, its listeners and their certificates, and its proxy."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from navarch.client.resources import GATEWAY_CLASSES
from navarch.ingress.deployer import RESERVED_PORTS
from navarch.ingress.gateway.classes import class_name, is_ours
from navarch.ingress.gateway.fields import entries, part
from navarch.ingress.gateway.listeners import Section, read_sections, settle, with_tls
from navarch.ingress.gateway.references import Reader, ref_of, target_of
from navarch.ingress.gateway.translate import refusal
from navarch.ingress.model import ANY_HOST
from navarch.machinery.types import Obj
from navarch.why import entrances, generic, mending, tls_secret
from navarch.why.engine import Finding, Unknown
from navarch.why.proxies import OTHER_CLASS, missing_grant, missing_secret, proxy_trouble
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import nearest_or_only, some


def _class_of(subject: Subject) -> Obj | None:
    return subject.facts.get(GATEWAY_CLASSES, class_name(subject.obj))


def _class(subject: Subject) -> Iterator[Finding]:
    name = brief(class_name(subject.obj))
    if found := _class_of(subject):
        yield Finding("ok", f"{subject} has the class {name}, of {part(found, 'spec').get('controllerName')}")
        return
    classes = subject.facts.list(GATEWAY_CLASSES)
    better = nearest_or_only(name, mending.names_of(classes)) or next(
        iter(mending.names_of(filter(is_ours, classes))), ""
    )
    remedy = mending.merge(subject.obj, {"spec": {"gatewayClassName": better}})
    reason = f"{subject} names the class {name}, which does not exist"
    yield Finding("failed", reason, remedy if better else "kubectl get gatewayclasses", OTHER_CLASS if better else ())


def _listeners(subject: Subject) -> Iterator[Finding]:
    """Reads the listeners as our controller does. Those of another controller are judged by what it reports."""
    if not is_ours(_class_of(subject)):
        yield from _reported(subject)
        return
    reader, ref = Reader(entrances.NearCaches(subject.facts)), ref_of("Gateway", subject.obj)
    own = settle([read_sections(ref, subject.obj)], RESERVED_PORTS)
    sections = [with_tls(reader, each, ref, subject.obj) for each in own]
    for index, section in enumerate(sections):
        yield _listener(subject, reader, index, section)
    if (problem := refusal(reader, subject.obj, sections)) and problem.reason != "ListenersNotValid":
        yield Finding("failed", f"{subject} is refused: {problem.message}", _unrefuse(subject, problem.reason))


def _unrefuse(subject: Subject, reason: str) -> str:
    if reason == "UnsupportedAddress":
        return mending.put(subject.obj, "/spec/addresses", None)
    if part(subject.obj, "spec", "infrastructure", "parametersRef"):
        return mending.put(subject.obj, "/spec/infrastructure/parametersRef", None)
    return mending.put(_class_of(subject) or {}, "/spec/parametersRef", None)


def _listener(subject: Subject, reader: Reader, index: int, section: Section) -> Finding:
    name, edit = f"listener {section.source.section} of {subject}", subject.kubectl("edit")
    if section.refused:
        why = section.unresolved if section.refused.reason == "NoValidCACertificate" else None
        return Finding("failed", f"{name} is refused: {brief((why or section.refused).message)}", edit)
    for number, reference in enumerate(section.certificate_references if section.terminates else ()):
        place = f"/spec/listeners/{index}/tls/certificateRefs/{number}/name"
        if found := _certificate(subject, reader, section, reference, place):
            return found
    if problem := section.unresolved:
        if problem.reason == "InvalidRouteKinds":
            edit = mending.put(subject.obj, f"/spec/listeners/{index}/allowedRoutes/kinds", None)
        return Finding("failed", f"{name} does not work: {brief(problem.message)}", edit)
    return Finding("ok", f"{name} takes {section.protocol} on port {section.port}")


def _certificate(subject: Subject, reader: Reader, section: Section, reference: Obj, place: str) -> Finding | None:
    target = target_of(reference, subject.namespace, "Secret")
    if target.kind != "Secret":
        return None
    if not reader.may_follow(section.owner, target):
        return missing_grant(subject, target)
    if secret := reader.get(target):
        return tls_secret.presented(subject, secret, [] if section.hostname == ANY_HOST else [section.hostname])
    return missing_secret(subject, target.namespace, target.name, place)


def _reported(subject: Subject) -> Iterator[Finding]:
    for listener in entries(subject.obj, "status", "listeners"):
        for each in entries(listener, "conditions"):
            kind = each.get("type")
            if kind in ("Accepted", "ResolvedRefs", "Conflicted") and each.get("status") == str(kind == "Conflicted"):
                reason = f"listener {listener.get('name')} of {subject} does not work: {brief(each.get('message'))}"
                yield Finding("failed", reason, subject.kubectl("describe"))


def _proxy(subject: Subject) -> Iterator[Finding]:
    with suppress(Unknown):
        if is_ours(_class_of(subject)) and (found := proxy_trouble(subject, subject.obj)):
            yield found
            return
    if any(each.get("status") != "Unknown" for each in entries(subject.obj, "status", "conditions")):
        yield from generic.conditions(subject)
        if addresses := [str(each.get("value")) for each in entries(subject.obj, "status", "addresses")]:
            yield Finding("ok", f"{subject} is reached at {some(addresses)}")
    elif found := _class_of(subject):
        remedy = "navarch status" if is_ours(found) else "start that controller, or use another class"
        reason = f"the controller {part(found, 'spec').get('controllerName')} has not taken {subject}"
        yield generic.overdue(subject, f"{subject} waits for its controller", Finding("failed", reason, remedy))


CHECKS: Checks = {"class": _class, "listeners": _listeners, "proxy": _proxy}
