"""Explains an Ingress: its class, its backends, its certificates, its rivals, and its proxy."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from navarch.api.objects import annotations_of
from navarch.client.ingress_classes import class_name, default_class
from navarch.client.resources import INGRESS_CLASSES, INGRESSES, SECRETS, SERVICES
from navarch.ingress.certificates import read_certificate
from navarch.ingress.gateway.fields import entries, part
from navarch.ingress.ingresses.controller import ingresses_of
from navarch.ingress.ingresses.reading import ISSUING, paths_of
from navarch.ingress.ingresses.translate import translate
from navarch.ingress.model import CONTROLLER
from navarch.machinery.types import Obj, key_of
from navarch.why import entrances, generic, mending, service, tls_secret
from navarch.why.engine import Finding, Unknown
from navarch.why.proxies import OTHER_CLASS, each_backend, missing_secret, missing_service, proxy_trouble, wrong_port
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import nearest_or_only, some

MOST = 10
"""So many certificates and problems are looked at."""
CLASS_ANNOTATION = "kubernetes.io/ingress.class"
TOLD_ELSEWHERE = ("InvalidBackend", ISSUING)
"""Problems of the translation that have checks of their own."""


def _class_of(subject: Subject) -> Obj | None:
    classes = subject.facts.list(INGRESS_CLASSES)
    name = class_name(subject.obj) or default_class(classes)
    return next((each for each in classes if key_of(each).name == name), None)


def _ours(subject: Subject) -> Obj | None:
    found = _class_of(subject)
    return found if found and found["spec"].get("controller") == CONTROLLER else None


def _class(subject: Subject) -> Iterator[Finding]:
    if found := _class_of(subject):
        yield Finding("ok", f"{subject} has the class {key_of(found).name}, of {found['spec'].get('controller')}")
        return
    classes, name = subject.facts.list(INGRESS_CLASSES), brief(class_name(subject.obj))
    if not subject.spec.get("ingressClassName") and name and service.addresses_of(subject.obj):
        return  # a controller has taken it by the annotation, which needs no IngressClass
    ours = mending.names_of(each for each in classes if each["spec"].get("controller") == CONTROLLER)
    better = nearest_or_only(name, mending.names_of(classes)) or default_class(classes) or next(iter(ours), "")
    patch: Obj = {"spec": {"ingressClassName": better}}
    if CLASS_ANNOTATION in annotations_of(subject.obj):
        patch["metadata"] = {"annotations": {CLASS_ANNOTATION: None}}
    lacks = f"names the class {name}, which does not exist" if name else "names no class, and none is the default"
    if not classes:
        yield Finding("failed", f"{subject} {lacks}", "install an ingress controller; `navarch up` brings one")
    else:
        remedy = mending.merge(subject.obj, patch) if better else "kubectl get ingressclasses"
        yield Finding(
            "failed",
            f"{subject} {lacks}",
            remedy,
            [f"there is {some(mending.names_of(classes))}", *(OTHER_CLASS if better else ())],
        )


def _backends(subject: Subject) -> Iterator[Finding]:
    references = [
        (f"/spec/rules/{rule}/http/paths/{index}/backend", path["backend"])
        for rule, each in enumerate(entries(subject.obj, "spec", "rules"))
        for index, path in enumerate(entries(each, "http", "paths"))
    ]
    if default := subject.spec.get("defaultBackend"):
        references.append(("/spec/defaultBackend", default))
    if not references:
        yield Finding("failed", f"{subject} has no path, so it sends nothing on", subject.kubectl("edit"))
    yield from each_backend(subject, references, _backend)


def _backend(subject: Subject, place: str, backend: Obj) -> Finding | None:
    name, port = part(backend, "service").get("name"), part(backend, "service", "port")
    if not name:
        reason = f"{subject} sends to a {backend['resource']['kind']}, and its proxy sends only to Services"
        return Finding("failed", reason, subject.kubectl("edit")) if _ours(subject) else None
    if port.get("name") == "use-annotation" and not _ours(subject):
        return None  # an action of an Application Load Balancer
    if not (found := subject.facts.get(SERVICES, name, subject.namespace)):
        return missing_service(subject, subject.namespace, name, f"{place}/service/name")
    wanted = port.get("name") or port.get("number", 0)
    if wrong := wrong_port(subject, found, wanted, "TCP", f"{place}/service/port"):
        return wrong
    return service.behind(subject, found, wanted) or Finding(
        "ok", f"{subject} sends to port {wanted} of Service {name}"
    )


def _tls(subject: Subject) -> Iterator[Finding]:
    for index, entry in enumerate(entries(subject.obj, "spec", "tls")[:MOST]):
        if not (name := entry.get("secretName")):
            continue
        if not (secret := subject.facts.get(SECRETS, name, subject.namespace)):
            yield missing_secret(subject, subject.namespace, name, f"/spec/tls/{index}/secretName")
        elif found := tls_secret.presented(subject, secret, entry.get("hosts") or ()) or _refused(subject, secret):
            yield found
        else:
            yield Finding("ok", f"{subject} shows the certificate of Secret {name}")


def _refused(subject: Subject, secret: Obj) -> Finding | None:
    try:
        if _ours(subject):
            read_certificate(secret)
    except ValueError as error:
        return Finding("failed", f"the proxy of {subject} cannot use {brief(error)}", tls_secret.renew(secret))
    return None


def _rules(subject: Subject) -> Iterator[Finding]:
    """Translates the Ingress as its controller does, together with the others that have one of its hosts."""
    if not (found := _ours(subject)):
        return
    caches, hosts = entrances.NearCaches(subject.facts), {host for host, _ in paths_of(subject.obj)}
    rivals = [subject.obj]
    with suppress(Unknown):
        rivals = [each for each in ingresses_of(found, caches) if any(host in hosts for host, _ in paths_of(each))]
    problems = translate(key_of(found).name, rivals, caches).problems().get(key_of(subject.obj), ())
    for problem in problems[:MOST]:
        if problem.reason in TOLD_ELSEWHERE or problem.message.startswith(("secrets ", "Secret ")):
            continue
        if problem.reason == "Conflict":
            yield Finding("failed", f"{subject} has a rival: {brief(problem.message)}", subject.kubectl("edit"))
        else:
            reason = f"{subject} is not served as it is written: {brief(problem.message)}"
            yield Finding("failed", reason, subject.kubectl("edit"))
    subject.facts.list(INGRESSES)  # raises Unknown where rivals may be hidden


def _complaints(subject: Subject) -> list[Obj]:
    """Returns the warnings about an Ingress, without those that miss a class which has come since."""
    warnings = subject.warnings()
    with suppress(Unknown):
        if _class_of(subject):
            return [each for each in warnings if each.get("reason") != "NoIngressController"]
    return warnings


def _address(subject: Subject) -> Iterator[Finding]:
    addresses = service.addresses_of(subject.obj)
    with suppress(Unknown):
        if (ours := _ours(subject)) and (found := proxy_trouble(subject, ours)):
            yield found
            return
    if addresses:
        yield Finding("ok", f"{subject} is reached at {some(addresses)}")
    elif warnings := _complaints(subject):
        reason = f"{subject} has no address: {brief(warnings[0].get('message'))}"
        yield Finding("failed", reason, subject.kubectl("describe"))
    elif found := _class_of(subject):
        controller = found["spec"].get("controller")
        remedy = "navarch status" if controller == CONTROLLER else "start that controller, or use another class"
        failed = Finding("failed", f"{subject} has no address: its controller {controller} has not answered", remedy)
        yield generic.overdue(subject, f"{subject} waits for its address", failed)


CHECKS: Checks = {"class": _class, "backends": _backends, "tls": _tls, "rules": _rules, "address": _address}
