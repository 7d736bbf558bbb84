"""Checks that Ingresses, Gateways and routes share: their proxy, and references that lead nowhere."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from navarch.api.objects import annotations_of, controller_uid, uid_of
from navarch.client.resources import CERT_MANAGER_CERTIFICATES, REFERENCE_GRANTS, SECRETS, SERVICES
from navarch.ingress.deployer import proxy_key
from navarch.ingress.gateway.references import GROUP, Ref
from navarch.ingress.issuer import ISSUE, wanted
from navarch.ingress.upstreams import upstream
from navarch.machinery.types import Key, Obj, key_of
from navarch.why import generic, mending, tls_secret
from navarch.why.engine import Finding, Unknown
from navarch.why.explain import served_at
from navarch.why.service import main_port
from navarch.why.subject import Subject, brief
from navarch.why.words import nearest, some

MOST_BACKENDS = 10
ASKS_CERT_MANAGER = {"cert-manager.io/issuer", "cert-manager.io/cluster-issuer"}
OTHER_CLASS = mending.careful("another class may be open to more clients, and ignore settings that keep them out")


def each_backend(
    subject: Subject, references: Iterable[tuple[str, Obj]], judge: Callable[[Subject, str, Obj], Finding | None]
) -> Iterator[Finding]:
    """Judges the backends that differ. Each comes with its place in the subject."""
    different: dict[str, tuple[str, Obj]] = {}
    for place, reference in references:
        different.setdefault(str(reference), (place, reference))
    for place, reference in list(different.values())[:MOST_BACKENDS]:
        if found := judge(subject, place, reference):
            yield found
    if len(different) > MOST_BACKENDS:
        yield Finding("unknown", f"only the first {MOST_BACKENDS} backends are looked at")


def proxy_trouble(subject: Subject, owner: Obj) -> Finding | None:
    """Returns why the proxy of a Gateway or an IngressClass takes no requests, once it has been made."""
    key = proxy_key(owner)
    if not (service := subject.facts.get(SERVICES, key.name, key.namespace)):
        return None
    if controller_uid(service) != uid_of(owner):
        reason = f"the proxy of {subject} needs the name of Service {key}, which is somebody else's"
        return Finding("failed", reason, "give that Service another name")
    found = subject.follow(SERVICES, service)
    return found and mending.via(found, f"Service {key} leads to the proxy of {subject}")


def missing_service(subject: Subject, namespace: str, name: str, place: str) -> Finding:
    """Explains a backend that does not exist. `place` is the field of the subject that has its name."""
    lacks = f"{subject} sends to Service {brief(name)}, which does not exist"
    with suppress(Unknown):
        if like := nearest(name, mending.names_of(subject.facts.list(SERVICES, namespace))):
            return Finding("failed", f"{lacks}: there is {like}", mending.put(subject.obj, place, like))
    with suppress(Unknown):
        for other in subject.facts.list(SERVICES, fieldSelector=f"metadata.name={name}")[:1]:
            there = key_of(other).namespace
            remedy = f"make the {subject.obj['kind']} in namespace {there}"
            return Finding("failed", f"{lacks} in namespace {namespace}, but in {there}", remedy)
    return Finding("failed", lacks, f"kubectl get services -n {namespace}")


def wrong_port(subject: Subject, service: Obj, port: int | str, protocol: str, place: str) -> Finding | None:
    """Finds that a Service lacks a port. Most often the number is that of its pods."""
    with suppress(ValueError):
        upstream(service, port, "udp" if protocol == "UDP" else "tcp")
        return None
    ports = [each for each in service["spec"].get("ports") or () if each["protocol"] == protocol]
    reason = f"{subject} sends to port {port} of Service {key_of(service).name}, which has"
    if not ports:
        return Finding("failed", f"{reason} no {protocol} port", mending.kubectl("edit", service))
    remedy = subject.kubectl("edit", " # the port")
    if number := next((each["port"] for each in ports if each["targetPort"] == port), main_port(ports)):
        remedy = mending.put(subject.obj, place, {"number": number} if subject.obj["kind"] == "Ingress" else number)
    return Finding("failed", f"{reason} only {some([each['port'] for each in ports])}", remedy)


def missing_secret(subject: Subject, namespace: str, name: str, place: str) -> Finding:
    lacks = f"{subject} takes its certificate from Secret {name}, which does not exist"
    if found := tls_secret.being_made(subject, namespace, name):
        return found
    if Key(namespace, name) in wanted(subject.obj):
        failed = Finding("failed", f"{lacks}, and has not been issued", subject.kubectl("describe"))
        return generic.overdue(subject, f"{subject} waits for Secret {name} to be issued", failed)
    issue = subject.kubectl("annotate", f"{ISSUE}=true")
    details = [f"or, with a class of Navarch's, have one issued: {issue}"] if namespace == subject.namespace else []
    if namespace == subject.namespace and ASKS_CERT_MANAGER & annotations_of(subject.obj).keys():
        if not served_at(subject.facts, CERT_MANAGER_CERTIFICATES.api_version):
            reason = f"{lacks}: it asks cert-manager for it, which is not installed"
            return Finding("failed", reason, f"install cert-manager, or: {tls_secret.make(namespace, name)}", details)
        failed = Finding("failed", f"{lacks}: cert-manager has not made it", tls_secret.SEE_CERT_MANAGER, details)
        return generic.overdue(subject, f"{subject} waits for cert-manager to make Secret {name}", failed)
    with suppress(Unknown):
        others = subject.facts.list(SECRETS, namespace, fieldSelector="type=kubernetes.io/tls")
        if like := nearest(name, mending.names_of(others)):
            return Finding("failed", f"{lacks}: there is {like}", mending.put(subject.obj, place, like))
    return Finding("failed", lacks, tls_secret.make(namespace, name), details)


def missing_grant(subject: Subject, target: Ref) -> Finding:
    kind, namespace = subject.obj["kind"], subject.namespace
    spec = {
        "from": [{"group": GROUP, "kind": kind, "namespace": namespace}],
        "to": [{"group": "", "kind": target.kind, "name": target.name}],
    }
    metadata = {"generateName": f"from-{namespace}-", "namespace": target.namespace}
    grant = {"apiVersion": REFERENCE_GRANTS.api_version, "kind": "ReferenceGrant", "metadata": metadata, "spec": spec}
    reason = f"{subject} may not use {target}: no ReferenceGrant in that namespace lets it"
    return Finding(
        "failed", reason, mending.create(grant), mending.careful(f"that is up to who owns namespace {target.namespace}")
    )
