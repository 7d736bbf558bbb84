"""The ways into the cluster that may be meant for a host, translated as their controllers do it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cache, cached_property
from typing import NamedTuple

from navarch.api.well_known import ALB_CONTROLLER, ALB_INGRESS_CONTROLLERS
from navarch.client import ingress_classes as classes
from navarch.client.interface import Resource
from navarch.client.resources import CONFIG_MAPS, GATEWAYS, INGRESS_CLASSES, INGRESSES, SECRETS
from navarch.ingress.deployer import RESERVED_PORTS
from navarch.ingress.gateway.attachment import class_of, verdicts
from navarch.ingress.gateway.classes import class_name, is_ours
from navarch.ingress.gateway.fields import Problem, entries
from navarch.ingress.gateway.references import RESOURCES, ROUTES, Reader, Ref, index_values, ref_of, target_of
from navarch.ingress.gateway.routes import read_route
from navarch.ingress.gateway.translate import translate
from navarch.ingress.ingresses.controller import ingresses_of
from navarch.ingress.ingresses.reading import paths_of
from navarch.ingress.ingresses.translate import translate as translate_ingresses
from navarch.ingress.matching import covers
from navarch.ingress.model import ANY_HOST, CLASS, CONTROLLER, Listener, Source
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of
from navarch.why.engine import Facts, Finding


class Entrance(NamedTuple):
    """An object that has a proxy of its own, with its listeners."""

    owner: Obj
    listeners: Sequence[Listener]

    def __str__(self) -> str:
        return f"{self.owner['kind']} {key_of(self.owner)}"


class OnAlb(NamedTuple):
    """An Ingress or Gateway that an Application Load Balancer serves, which is outside the cluster."""

    source: Source
    hosts: Sequence[str]
    addresses: Sequence[str]


class _Lister:
    def __init__(self, facts: Facts, resource: Resource) -> None:
        self._facts, self._resource = facts, resource

    @cached_property
    def _objects(self) -> dict[Key, Obj]:
        return {key_of(each): each for each in self.list()}

    @cached_property
    def _referrers(self) -> dict[str, list[Obj]]:
        found = defaultdict[str, list[Obj]](list)
        for each in self.list():
            for value in index_values(each["kind"], each):
                found[value].append(each)
        return found

    def get(self, namespace: str, name: str) -> Obj | None:
        if self._resource in (SECRETS, CONFIG_MAPS):  # no more of these than is needed
            return self._facts.get(self._resource, name, namespace)
        return self._objects.get(Key(namespace, name))

    def list(self, namespace: str = "") -> Sequence[Obj]:
        return self._facts.list(self._resource, namespace)

    def by_index(self, index: str, value: str) -> Sequence[Obj]:
        return self._referrers[value]


class FactCaches:
    """The facts, in the form in which the translators read a controller's caches."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._listers: dict[Resource, _Lister] = {}

    def __getitem__(self, resource: Resource) -> _Lister:
        return self._listers.setdefault(resource, _Lister(self._facts, resource))


class _NearLister(_Lister):
    def get(self, namespace: str, name: str) -> Obj | None:
        return self._facts.get(self._resource, name, namespace)

    def by_index(self, index: str, value: str) -> Sequence[Obj]:
        kind, _, key = value.partition(" ")
        namespace, _, name = key.partition("/")
        listed = self.list(name if kind == "Namespace" else namespace)
        return [each for each in listed if value in index_values(each["kind"], each)]


class NearCaches:
    """The facts as caches, for one object: it reads by name, and finds referrers only in their target's namespace."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts

    def __getitem__(self, resource: Resource) -> _NearLister:
        return _NearLister(self._facts, resource)


def named(source: Source) -> str:
    return f"{source.kind} {Key(source.namespace, source.name)}" + (f" ({source.section})" if source.section else "")


def describe(source: Source) -> str:
    where = f" -n {source.namespace}" if source.namespace else ""
    return f"see kubectl describe {source.kind.lower()} {source.name}{where}"


def _left_out(source: Source, why: str, remedy: str = "") -> Finding:
    return Finding("failed", f"{named(source)}: {why}", remedy or describe(source))


def gateways(caches: FactCaches, host: str, port: int) -> Iterator[Entrance | Finding]:
    """Yields the Gateways of ours, and what is wrong with listeners for this host and port."""
    for gateway in caches[GATEWAYS].list():
        gateway_class, translation = class_of(Reader(caches), gateway), translate(gateway, caches, RESERVED_PORTS)
        if is_ours(gateway_class):
            yield Entrance(gateway, translation.listeners)
        elif is_ours(gateway_class, ALB_CONTROLLER):
            continue
        for section in translation.sections:
            if section.port != port or not covers(section.hostname, host):
                continue
            if not is_ours(gateway_class):
                why = "is another controller's" if gateway_class else "does not exist"
                remedy = f"set the Gateway's spec.gatewayClassName to {CLASS}"
                yield _left_out(section.source, f"its class {class_name(gateway)} {why}", remedy)
            elif problem := section.refused or translation.refused or (not section.served and section.unresolved):
                yield _left_out(section.source, problem.message)


def ingress_classes(caches: FactCaches, host: str) -> Iterator[Entrance | Finding]:
    """Yields the classes of ours that have Ingresses, and what is wrong with Ingresses for this host."""
    problems: dict[Key, list[Problem]] = {}
    for found in caches[INGRESS_CLASSES].list():
        if found["spec"].get("controller") == CONTROLLER and (members := list(ingresses_of(found, caches))):
            translation = translate_ingresses(key_of(found).name, members, caches)
            problems |= translation.problems()
            yield Entrance(found | {"kind": "IngressClass"}, translation.listeners)
    for ingress in caches[INGRESSES].list():
        if any(covers(name or ANY_HOST, host) for name, _ in paths_of(ingress)) and not _is_on_alb(ingress, caches):
            key = key_of(ingress)
            source = Source("Ingress", *key)
            if key not in problems:
                yield _left_out(source, "it has no class of Navarch's", _how_to_get_a_class(caches))
            yield from (_left_out(source, each.message) for each in problems.get(key, ()))


def _is_on_alb(ingress: Obj, caches: FactCaches) -> bool:
    name = classes.class_name(ingress) or classes.default_class(caches[INGRESS_CLASSES].list())
    return get(caches[INGRESS_CLASSES].get("", name) or {}, "spec", "controller") in ALB_INGRESS_CONTROLLERS


def on_albs(caches: FactCaches) -> Iterator[OnAlb]:
    for ingress in caches[INGRESSES].list():
        if _is_on_alb(ingress, caches):
            names = [each.get("hostname", "") for each in entries(ingress, "status", "loadBalancer", "ingress")]
            yield OnAlb(Source("Ingress", *key_of(ingress)), [host for host, _ in paths_of(ingress)], names)
    for gateway in caches[GATEWAYS].list():
        if is_ours(class_of(Reader(caches), gateway), ALB_CONTROLLER):
            hosts = [each.get("hostname") or ANY_HOST for each in entries(gateway, "spec", "listeners")]
            names = [each.get("value", "") for each in entries(gateway, "status", "addresses")]
            yield OnAlb(Source("Gateway", *key_of(gateway)), hosts, names)


def _how_to_get_a_class(caches: FactCaches) -> str:
    for each in caches[INGRESS_CLASSES].list():
        if each["spec"].get("controller") == CONTROLLER:
            return f"set spec.ingressClassName to {key_of(each).name}"
    return f"it takes an IngressClass of the controller {CONTROLLER}, in a cluster of `navarch up`"


def refused_routes(caches: FactCaches, host: str) -> Iterator[Finding]:
    """Yields why routes for this host are not served, or not all of their rules."""
    reader = Reader(caches)

    @cache
    def left_out(gateway: Key) -> set[Ref]:
        return translate(caches[GATEWAYS].get(*gateway) or {}, caches, RESERVED_PORTS).left_out

    for kind in ("HTTPRoute", "GRPCRoute", "TLSRoute"):
        for obj in caches[ROUTES[kind]].list():
            if not any(covers(name, host) for name in obj.get("spec", {}).get("hostnames") or [ANY_HOST]):
                continue
            route, source = read_route(reader, kind, obj), Source(*ref_of(kind, obj))
            parents = [target_of(each, source.namespace, "Gateway") for each in entries(obj, "spec", "parentRefs")]
            if not any(parent.kind not in RESOURCES or reader.get(parent) for parent in parents):
                remedy = "name a Gateway in spec.parentRefs, with its namespace if that is another"
                yield _left_out(source, "it has no parent that exists", remedy)
            for verdict in verdicts(reader, route, obj, left_out):
                if problem := verdict.refused or route.dropped:
                    yield _left_out(source, f"{problem.message} ({problem.reason}, at {verdict.gateway})")


def unresolved(caches: FactCaches, source: Source) -> str:
    """Says which reference of a route leads nowhere; empty where that is not known."""
    obj = caches[ROUTES[source.kind]].get(source.namespace, source.name) if source.kind in ROUTES else None
    problem = read_route(Reader(caches), source.kind, obj).unresolved if obj else None
    return problem.message if problem else ""
