"""The statuses of Gateways, ListenerSets and their listeners."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from navarch.ingress.budget import OVER_BUDGET
from navarch.ingress.gateway.conditions import CHECKED, TRUNCATED, condition, signed, stamped, unless
from navarch.ingress.gateway.fields import Problem, entries, part
from navarch.ingress.gateway.listeners import Section
from navarch.ingress.gateway.references import GROUP, ref_of
from navarch.ingress.gateway.servers import crowded_hosts, share, widening
from navarch.ingress.gateway.translate import Translation
from navarch.ingress.model import CONTROLLER, Source
from navarch.machinery.names import parse_ip
from navarch.machinery.types import Obj

_MAX_ADDRESSES = 16


class Reach(NamedTuple):
    """The addresses of a Gateway's proxy, and the problem that keeps it from being reached."""

    addresses: list[Obj]
    problem: Problem | None


def static_addresses(gateway: Obj) -> list[str]:
    values = [str(each["value"]) for each in entries(gateway, "spec", "addresses") if each.get("value")]
    return [str(parse_ip(value) or value) for value in values]


def reach(gateway: Obj, given: Sequence[Obj], *, ready: bool, problem: str) -> Reach:
    """`given` is what the load balancer reports in the status of the proxy's Service."""
    kinds = {"ip": "IPAddress", "hostname": "Hostname"}
    found = {each[field]: kind for each in given for field, kind in kinds.items() if each.get(field)}
    wanted = static_addresses(gateway)
    only_those = 0 < len(wanted) == len(entries(gateway, "spec", "addresses"))
    addresses = [{"type": kind, "value": value} for value, kind in found.items() if value in wanted or not only_those]
    if problem:
        return Reach(addresses, Problem("NoResources", problem))
    if missing := [value for value in wanted if value not in found]:
        return Reach(addresses, Problem("AddressNotUsable", f"the load balancer has not given {missing[0]}"))
    if not addresses:
        return Reach(addresses, Problem("AddressNotAssigned", "the load balancer has not given an address"))
    return Reach(addresses, None if ready else Problem("Pending", "no pod of the proxy is ready"))


def statuses(gateway: Obj, sets: Sequence[Obj], translation: Translation, reached: Reach, now: float) -> list[Obj]:
    """Returns the status of the Gateway, followed by those of its ListenerSets."""
    report = _Report(translation, reached, now)
    return [report.gateway(gateway), *map(report.listener_set, sets)]


def abandoned_status(obj: Obj, now: float, controller: str = CONTROLLER) -> Obj:
    """Returns the status of a Gateway or ListenerSet that is not ours. If we once said that it works, we take that back."""
    old, checked = part(obj, "status"), signed(CHECKED, controller)
    if not any(
        each.get("type") == "Programmed" and each.get("message") == checked for each in entries(old, "conditions")
    ):
        return old
    made = [condition(kind, "Unknown", "Pending", "no controller has taken it") for kind in ("Accepted", "Programmed")]
    return {"conditions": stamped(made, old, obj, now)}


class _Report:
    def __init__(self, translation: Translation, reached: Reach, now: float) -> None:
        self._translation = translation
        self._reached = reached
        self._now = now
        self._sections = {owner: list[Section]() for owner in translation.placement.parents}
        for section in translation.sections:
            self._sections[section.owner].append(section)
        self._overlapping = _overlapping(translation.sections)

    def gateway(self, gateway: Obj) -> Obj:
        translation, own = self._translation, self._sections[ref_of("Gateway", gateway)]
        served = [] if translation.refused else [each for each in translation.sections if each.served]
        unresolved = _naming("ListenersNotResolved", "invalid references", [each for each in own if each.unresolved])
        conditions = [
            _accepted(translation.refused, own),
            unless("Programmed", self._reached.problem if served else Problem("Invalid", "no listener can be served")),
            unless("ResolvedRefs", translation.unresolved or unresolved),
        ]
        if any(each.tls and each.tls.client_optional for each in served):
            message = "clients get in without a valid certificate"
            conditions.append(condition("InsecureFrontendValidationMode", "True", "ConfigurationChanged", message))
        status = self._status(gateway, conditions, own)
        status["attachedListenerSets"] = len({each.owner for each in served if each.owner.kind == "ListenerSet"})
        if self._reached.addresses and not translation.refused:
            status["addresses"] = self._reached.addresses[:_MAX_ADDRESSES]
        return status

    def listener_set(self, listener_set: Obj) -> Obj:
        own, refused = self._sections.get(ref_of("ListenerSet", listener_set)), None
        if ref_of("ListenerSet", listener_set) in self._translation.left_out:
            own, refused = [], OVER_BUDGET
        elif own is None:
            own, refused = [], Problem("NotAllowed", "the Gateway's allowedListeners do not include this namespace")
        elif not any(each.served for each in own):
            refused = Problem("ListenersNotValid", "no listener is valid")
        elif self._translation.refused:
            refused = Problem("ParentNotAccepted", "the Gateway is not accepted")
        return self._status(
            listener_set, [_accepted(refused, own), unless("Programmed", refused or self._pending())], own
        )

    def _status(self, obj: Obj, conditions: list[Obj], own: list[Section]) -> Obj:
        old = {str(each.get("name")): each for each in entries(obj, "status", "listeners")}
        status: Obj = {"conditions": stamped(conditions, part(obj, "status"), obj, self._now)}
        if own:
            status["listeners"] = [self._listener(each, old.get(each.source.section, {}), obj) for each in own]
        return status

    def _listener(self, section: Section, old: Obj, obj: Obj) -> Obj:
        conflict = section.refused if section.conflicted else None
        invalid = None if section.served else Problem("Invalid", "the listener is not valid")
        conditions = [
            unless("Accepted", section.refused),
            unless("Programmed", conflict or invalid or self._pending()),
            unless("ResolvedRefs", section.unresolved),
            condition("Conflicted", "True", *conflict) if conflict else condition("Conflicted", "False", "NoConflicts"),
        ]
        if section.source in self._overlapping:
            message = "the host name overlaps with that of another listener on this port"
            conditions.append(condition("OverlappingTLSConfig", "True", "OverlappingHostnames", message))
        routes = self._translation.placement.by_host.get(section.source, {})
        if crowded := crowded_hosts(routes):
            message = (
                f"{len(crowded)} hosts, such as {crowded[0]}, get only the oldest {share(len(routes))} rules of routes"
                " with a wildcard or no host name; give those routes exact names, or a listener of their own"
            )
            conditions.append(condition(TRUNCATED, "True", "TooManyWildcardRules", message))
        return {
            "name": section.source.section,
            "supportedKinds": [{"group": GROUP, "kind": kind} for kind in section.kinds],
            "attachedRoutes": self._translation.placement.counts.get(section.source, 0),
            "conditions": stamped(conditions, old, obj, self._now),
        }

    def _pending(self) -> Problem | None:
        problem = self._translation.refused or self._reached.problem
        return Problem("Pending", problem.message) if problem else None


def _accepted(refused: Problem | None, own: list[Section]) -> Obj:
    partly = _naming("ListenersNotValid", "errors", [each for each in own if not each.served])
    return condition("Accepted", "True", *partly) if partly and not refused else unless("Accepted", refused)


def _naming(reason: str, what: str, sections: list[Section]) -> Problem | None:
    names = ", ".join(each.source.section for each in sections)
    return Problem(reason, f"listeners with {what}: {names}") if sections else None


def _overlapping(sections: list[Section]) -> set[Source]:
    named = {(each.port, each.hostname): each.source for each in sections if each.encrypted and each.served}
    found: set[Source] = set()
    for (port, name), source in named.items():
        for wider in widening(name)[1:]:
            if (port, wider) in named:
                found |= {source, named[port, wider]}
    return found
