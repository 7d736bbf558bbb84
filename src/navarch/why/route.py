"""Explains a route of Gateway API: its parents, its rules, its backends, its rivals, and its Gateway."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress

from navarch.client.resources import GATEWAYS
from navarch.ingress.gateway.attachment import Place, attach, our_gateway, takes
from navarch.ingress.gateway.fields import Problem, entries, part, seniority
from navarch.ingress.gateway.listeners import Section, read_sections
from navarch.ingress.gateway.references import RESOURCES, Reader, Ref, target_of
from navarch.ingress.gateway.routes import Route, read_route
from navarch.machinery.selectors import from_label_selector
from navarch.machinery.types import Obj, key_of
from navarch.why import entrances, mending, service
from navarch.why.engine import Finding, Unknown
from navarch.why.explanation import first_cause
from navarch.why.proxies import each_backend, missing_grant, missing_service, wrong_port
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import nearest, nearest_or_only, some

MOST = 8
"""So many parents and rivals are looked at."""
PARENTS = ("Gateway", "ListenerSet")


def _reader(subject: Subject) -> Reader:
    return Reader(entrances.NearCaches(subject.facts))


def _route(subject: Subject, obj: Obj | None = None) -> Route:
    return read_route(_reader(subject), subject.obj["kind"], obj or subject.obj)


def _parents_of(obj: Obj) -> list[tuple[Obj, Ref]]:
    references = entries(obj, "spec", "parentRefs")[:MOST]
    return [(each, target_of(each, key_of(obj).namespace, "Gateway")) for each in references]


def _parents(subject: Subject) -> Iterator[Finding]:
    reader, parents = _reader(subject), _parents_of(subject.obj)
    if not parents:
        remedy = "name a Gateway in spec.parentRefs"
        if len(gateways := subject.facts.list(GATEWAYS, subject.namespace)) == 1:
            remedy = mending.put(subject.obj, "/spec/parentRefs", [{"name": key_of(gateways[0]).name}])
        yield Finding("failed", f"{subject} names no Gateway that should serve it", remedy)
    for index, (reference, parent) in enumerate(parents):
        place = f"/spec/parentRefs/{index}"
        if parent.kind not in PARENTS:
            yield Finding("unknown", f"the parent {parent} is no Gateway")
        elif not (found := reader.get(parent)):
            yield _no_parent(subject, parent, place)
        elif not (gateway := our_gateway(reader, parent)):
            continue
        elif parent.kind == "ListenerSet" and not takes(reader, gateway, parent):
            remedy = f"set spec.allowedListeners: {mending.kubectl('edit', gateway)}"
            yield Finding(
                "failed", f"Gateway {key_of(gateway)} does not take {parent}, the parent of {subject}", remedy
            )
        else:
            sections = read_sections(parent, found)
            result = attach(reader, _route(subject), reference, sections)
            if isinstance(result, Problem):
                yield _not_attached(subject, found, sections, reference, place, result)
            else:
                listeners = list(dict.fromkeys(source.section for source, _ in result))
                yield Finding("ok", f"{subject} is on listener {some(listeners)} of {parent}")


def _no_parent(subject: Subject, parent: Ref, place: str) -> Finding:
    lacks, resource = f"{subject} names {parent}, which does not exist", RESOURCES[parent.kind]
    if like := nearest(parent.name, mending.names_of(subject.facts.list(resource, parent.namespace))):
        return Finding("failed", f"{lacks}: there is {like}", mending.put(subject.obj, f"{place}/name", like))
    with suppress(Unknown):
        for other in subject.facts.list(resource, fieldSelector=f"metadata.name={parent.name}")[:1]:
            remedy = mending.put(subject.obj, f"{place}/namespace", key_of(other).namespace)
            return Finding("failed", f"{lacks}: there is {key_of(other)}", remedy)
    return Finding("failed", lacks, f"kubectl get {resource.plural} -A")


def _not_attached(
    subject: Subject, parent: Obj, sections: Sequence[Section], reference: Obj, place: str, problem: Problem
) -> Finding:
    kind, whose = subject.obj["kind"], f"{parent['kind']} {key_of(parent).name}"
    named = [each for each in sections if reference.get("sectionName") in (None, each.source.section)]
    choose = subject.kubectl("edit", " # parentRefs")  # without a name or a port, it would be on all listeners
    if not named:
        names = [each.source.section for each in sections]
        better = nearest_or_only(str(reference.get("sectionName")), names)
        reason = f"{subject} names listener {reference.get('sectionName')}, and {whose} has only {some(names)}"
        return Finding("failed", reason, mending.put(subject.obj, f"{place}/sectionName", better) if better else choose)
    if problem.reason == "NoMatchingParent":
        ports = some([each.port for each in named])
        reason = f"{subject} names port {reference.get('port')}, and {whose} listens only on {ports}"
        return Finding("failed", reason, mending.put(subject.obj, f"{place}/port", None) if len(named) == 1 else choose)
    named = [each for each in named if reference.get("port") in (None, each.port)]
    if not (fitting := [each for each in named if kind in each.kinds]):
        kinds = some(list(dict.fromkeys(kind for each in named for kind in each.kinds))) or "no route"
        return Finding(
            "failed",
            f"{subject} is of a kind that {whose} does not take there: it takes {kinds}",
            mending.kubectl("edit", parent),
        )
    if problem.reason == "NotAllowedByListeners":
        return _not_admitted(subject, parent, sections.index(fitting[0]), fitting[0])
    if problem.reason == "NoMatchingListenerHostname":
        own, served = some(_route(subject).hostnames), [each.hostname for each in fitting]
        reason = f"{subject} is for {own}, and {whose} listens only for {some(served)}"
        return Finding("failed", reason, mending.put(subject.obj, "/spec/hostnames", served[:1]))
    return Finding("failed", f"{subject} is refused: {brief(problem.message)}", subject.kubectl("edit"))


def _not_admitted(subject: Subject, parent: Obj, index: int, section: Section) -> Finding:
    listener = f"listener {section.source.section} of {parent['kind']} {key_of(parent)}"
    opens = mending.careful(f"all routes of namespace {subject.namespace} may then use that listener")
    if section.namespaces.get("from") != "Selector":
        both = sorted({subject.namespace, key_of(parent).namespace})
        selector = {"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "In", "values": both}]}
        path, wanted = f"/spec/listeners/{index}/allowedRoutes/namespaces", {"from": "Selector", "selector": selector}
        reason = f"{listener} takes routes only from its own namespace, and {subject} is in {subject.namespace}"
        return Finding("failed", reason, mending.put(parent, path, wanted), opens)
    selector, remedy = part(section.namespaces, "selector"), mending.kubectl("edit", parent)
    labels = part(selector, "matchLabels")
    with suppress(ValueError):
        # Kubernetes' own labels do more than select: one of them lets a namespace have privileged pods.
        if from_label_selector(selector).matches(labels) and labels and not any("kubernetes.io/" in k for k in labels):
            pairs = shlex.join(f"{key}={value}" for key, value in labels.items())
            remedy = f"kubectl label namespace/{subject.namespace} {pairs} --overwrite"
    return Finding(
        "failed", f"{listener} selects namespaces by labels that {subject.namespace} does not have", remedy, opens
    )


def _backends(subject: Subject) -> Iterator[Finding]:
    references = [
        (f"/spec/rules/{rule}/backendRefs/{index}", reference)
        for rule, each in enumerate(entries(subject.obj, "spec", "rules"))
        for index, reference in enumerate(entries(each, "backendRefs"))
        if reference.get("weight") != 0
    ]
    return each_backend(subject, references, _backend)


def _backend(subject: Subject, place: str, reference: Obj) -> Finding | None:
    reader, target = _reader(subject), target_of(reference, subject.namespace, "Service")
    if target.kind != "Service":
        return None
    if not reader.may_follow(Ref(subject.obj["kind"], subject.namespace, subject.name), target):
        return missing_grant(subject, target)
    if not (found := reader.get(target)):
        return missing_service(subject, target.namespace, target.name, f"{place}/name")
    protocol, port = "UDP" if subject.obj["kind"] == "UDPRoute" else "TCP", reference.get("port", 0)
    if wrong := wrong_port(subject, found, port, protocol, f"{place}/port"):
        return wrong
    well = Finding("ok", f"{subject} sends to port {port} of Service {target.name}")
    return service.behind(subject, found, port) or well


def _is_ours(subject: Subject) -> bool:
    return any(our_gateway(_reader(subject), parent) for _, parent in _parents_of(subject.obj))


def _rules(subject: Subject) -> Iterator[Finding]:
    if not _is_ours(subject):
        return
    route = _route(subject)
    if problem := route.dropped or route.unresolved:
        yield Finding(
            "failed", f"{subject} is not served as it is written: {brief(problem.message)}", subject.kubectl("edit")
        )
    for index, rule in enumerate(entries(subject.obj, "spec", "rules")):
        redirects = any(each.get("type") == "RequestRedirect" for each in entries(rule, "filters"))
        if not redirects and not any(each.get("weight", 1) for each in entries(rule, "backendRefs")):
            yield Finding(
                "failed", f"rule {index} of {subject} has no backend that gets anything", subject.kubectl("edit")
            )


def _places(subject: Subject, obj: Obj, route: Route) -> set[Place]:
    reader, places = _reader(subject), set[Place]()
    for reference, parent in _parents_of(obj):
        if our_gateway(reader, parent):
            result = attach(reader, route, reference, read_sections(parent, reader.get(parent) or {}))
            places.update(() if isinstance(result, Problem) else result)
    return places


def _rivals(subject: Subject) -> Iterator[Finding]:
    """Finds an older route that has the same match on the same listener and host, and so gets those requests."""
    if not _is_ours(subject):
        return
    route, parents = _route(subject), {parent for _, parent in _parents_of(subject.obj)}
    places, hosts = _places(subject, subject.obj, route), subject.spec.get("hostnames")
    older = [
        each
        for each in subject.facts.list(subject.resource)
        if seniority(each) < route.seniority
        and any(parent in parents for _, parent in _parents_of(each))
        and (not hosts or not (other := part(each, "spec").get("hostnames")) or any(h in hosts for h in other))
    ]
    for obj in sorted(older, key=seniority)[:MOST]:
        rival = _route(subject, obj)
        taken = [each.rule.match for each in rival.rules]
        lost = [each.rule.match.path.value for each in route.rules if each.rule.match in taken]
        if (lost or route.stream) and (shared := sorted(places & _places(subject, obj, rival))):
            (listener, host), what = shared[0], brief(some(lost)) or "the connections"
            reason = f"{subject} loses {what} of {host} on listener {listener.section} to the older {rival.ref}"
            yield Finding("failed", reason, subject.kubectl("edit"))


def _gateways(subject: Subject) -> Iterator[Finding]:
    """Follows to the Gateways. A listener that the route is not on does not concern it."""
    for reference, parent in _parents_of(subject.obj):
        if parent.kind == "Gateway" and (gateway := _reader(subject).get(parent)):
            findings = subject.findings_of(GATEWAYS, gateway)
            listeners = [each for each in findings if each.check == "listeners"]
            if our_gateway(_reader(subject), parent):
                sections = read_sections(parent, gateway)
                result = attach(_reader(subject), _route(subject), reference, sections)
                used = () if isinstance(result, Problem) else [source for source, _ in result]
                unused = [found for found, each in zip(listeners, sections, strict=False) if each.source not in used]
                # The Gateway's conditions sum up all its listeners.
                excused = first_cause(unused) is not None
                findings = [each for each in findings if each not in unused and not (excused and each.check == "proxy")]
            if found := first_cause(findings):
                yield mending.via(found, f"{parent} is to serve {subject}")


def _reported(subject: Subject) -> Iterator[Finding]:
    """Finds what controllers have said of the route as it is now."""
    generation = subject.obj["metadata"].get("generation")
    for parent in entries(subject.obj, "status", "parents"):
        for each in entries(parent, "conditions"):
            bad = (each.get("type"), each.get("status")) in (("Accepted", "False"), ("ResolvedRefs", "False"))
            if bad and each.get("observedGeneration", generation) == generation:
                said = brief(each.get("message") or each.get("reason"))
                reason = f"the controller {brief(parent.get('controllerName'))} says of {subject}: {said}"
                yield Finding("failed", reason, subject.kubectl("describe"))


CHECKS: Checks = {
    "parents": _parents,
    "backends": _backends,
    "rules": _rules,
    "rivals": _rivals,
    "gateway": _gateways,
    "status": _reported,
}
