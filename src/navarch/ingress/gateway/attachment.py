"""Which Gateways are ours, which ListenerSets they take, and to which listeners a route attaches."""

from __future__ import annotations

from collections.abc import Callable, Container, Sequence
from typing import NamedTuple

from navarch.ingress.budget import OVER_BUDGET
from navarch.ingress.gateway.classes import class_name, is_ours
from navarch.ingress.gateway.fields import Problem, entries, part
from navarch.ingress.gateway.listeners import Section, read_sections
from navarch.ingress.gateway.references import Reader, Ref, ref_of, target_of, targets
from navarch.ingress.gateway.routes import Route
from navarch.ingress.matching import covers
from navarch.ingress.model import Source
from navarch.machinery.types import Key, Obj, key_of

Place = tuple[Source, str]
"""A listener, and a host name that a route has on it."""
LeftOut = Callable[[Key], Container[Ref]]
"""Returns the routes and ListenerSets that are over budget at a Gateway."""


class Verdict(NamedTuple):
    """The outcome for one of a route's parentRefs: accepted, or refused and why."""

    reference: Obj
    gateway: Ref
    refused: Problem | None


def class_of(reader: Reader, gateway: Obj) -> Obj | None:
    return reader.get(Ref("GatewayClass", "", class_name(gateway)))


def our_gateway(reader: Reader, parent: Ref) -> Obj | None:
    """Returns the Gateway that a parent is or belongs to, if its class is ours."""
    if parent.kind == "ListenerSet" and (listener_set := reader.get(parent)):
        (parent,) = targets("ListenerSet", listener_set)
    gateway = reader.get(parent) if parent.kind == "Gateway" else None
    return gateway if gateway and is_ours(class_of(reader, gateway), reader.implementation.controller) else None


def takes(reader: Reader, gateway: Obj, listener_set: Ref) -> bool:
    namespaces = part(gateway, "spec", "allowedListeners", "namespaces")
    return reader.admits(namespaces, key_of(gateway).namespace, listener_set.namespace, "None")


def attach(reader: Reader, route: Route, reference: Obj, sections: Sequence[Section]) -> list[Place] | Problem:
    named = [
        each
        for each in sections
        if reference.get("sectionName") in (None, each.source.section) and reference.get("port") in (None, each.port)
    ]
    if not named:
        return Problem("NoMatchingParent", "the parent has no such listener")
    allowing = [
        each
        for each in named
        if route.ref.kind in each.kinds
        and reader.admits(each.namespaces, each.source.namespace, route.ref.namespace, "Same")
    ]
    if not allowing:
        return Problem("NotAllowedByListeners", "no listener allows this kind of route from this namespace")
    places = [
        (each.source, name if covers(each.hostname, name) else each.hostname)
        for each in allowing
        for name in route.hostnames
        if covers(each.hostname, name) or covers(name, each.hostname)
    ]
    if len(set(places)) * route.cost > route.budget:
        return Problem("UnsupportedValue", "the route is too large for so many host names and listeners: split it")
    return route.refused or places or Problem("NoMatchingListenerHostname", "no listener has a host name of the route")


def verdicts(reader: Reader, route: Route, obj: Obj, left_out: LeftOut) -> list[Verdict]:
    """Judges those of a route's parentRefs that lead to a Gateway of ours."""
    found: list[Verdict] = []
    for reference in entries(obj, "spec", "parentRefs"):
        parent = target_of(reference, route.ref.namespace, "Gateway")
        if gateway := our_gateway(reader, parent):
            if any(each in left_out(key_of(gateway)) for each in (route.ref, parent)):
                result = OVER_BUDGET
            elif parent.kind == "Gateway" or takes(reader, gateway, parent):
                sections = read_sections(parent, reader.get(parent) or {}, reader.implementation)
                result = attach(reader, route, reference, sections)
            else:
                result = Problem("NoMatchingParent", "the Gateway does not allow the ListenerSet")
            refused = result if isinstance(result, Problem) else None
            found.append(Verdict(reference, ref_of("Gateway", gateway), refused))
    return found
