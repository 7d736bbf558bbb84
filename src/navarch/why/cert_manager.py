"""Explains a Certificate of cert-manager along its chain: the issuer, the request, the order, the challenges, the Secret."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from navarch.api.objects import created_at, uid_of
from navarch.client.interface import Resource
from navarch.client.resources import SECRETS
from navarch.ingress.gateway.fields import entries, part
from navarch.machinery.types import Obj, key_of
from navarch.why import generic, mending
from navarch.why.engine import Finding
from navarch.why.subject import Checks, Subject, brief
from navarch.why.tls_secret import SEE_CERT_MANAGER
from navarch.why.words import nearest

GROUP = "cert-manager.io"
ISSUERS = {"Issuer": Resource(GROUP, "v1", "issuers"), "ClusterIssuer": Resource(GROUP, "v1", "clusterissuers", False)}
REQUESTS = Resource(GROUP, "v1", "certificaterequests")
ORDERS = Resource(f"acme.{GROUP}", "v1", "orders")
CHALLENGES = Resource(f"acme.{GROUP}", "v1", "challenges")
LOST = ("invalid", "errored", "expired")
"""The states of orders and challenges that do not come to a good end."""
CHALLENGE_SECONDS = 300
"""A challenge fails its own check until its route or its DNS record is there, which takes minutes."""


def _condition(obj: Obj, kind: str) -> Obj:
    return next((each for each in entries(obj, "status", "conditions") if each.get("type") == kind), {})


def _says(condition: Obj) -> str:
    return brief(condition.get("message") or condition.get("reason") or "it gives no reason")


def _owned(subject: Subject, resource: Resource, owner: Obj) -> list[Obj]:
    """Returns the objects that an object has made, the newest first."""
    listed = subject.facts.list(resource, subject.namespace)
    own = [each for each in listed if uid_of(owner) in (o["uid"] for o in entries(each, "metadata", "ownerReferences"))]
    return sorted(own, key=created_at, reverse=True)


def _issuer(subject: Subject) -> Iterator[Finding]:
    reference = part(subject.obj, "spec", "issuerRef")
    kind, name = str(reference.get("kind") or "Issuer"), str(reference.get("name", ""))
    if (reference.get("group") or GROUP) != GROUP or kind not in ISSUERS:
        yield Finding("unknown", f"the issuer {brief(kind)} {brief(name)} is not cert-manager's own")
    elif not (issuer := subject.facts.get(ISSUERS[kind], name, subject.namespace)):
        yield _no_issuer(subject, kind, name)
    elif (ready := _condition(issuer, "Ready")).get("status") == "False":
        reason = f"{kind} {name}, which is to sign {subject}, is not ready: {_says(ready)}"
        yield Finding("failed", reason, mending.kubectl("describe", issuer))
    elif ready:
        yield Finding("ok", f"{kind} {name} is ready")


def _no_issuer(subject: Subject, kind: str, name: str) -> Finding:
    lacks = f"{subject} names {kind} {brief(name)}, which does not exist"
    (other,) = ISSUERS.keys() - {kind}
    if subject.facts.get(ISSUERS[other], name, subject.namespace):
        remedy = mending.merge(subject.obj, {"spec": {"issuerRef": {"kind": other}}})
        return Finding("failed", f"{lacks}: there is {other} {name}", remedy)
    if like := nearest(name, mending.names_of(subject.facts.list(ISSUERS[kind], subject.namespace))):
        remedy = mending.merge(subject.obj, {"spec": {"issuerRef": {"name": like}}})
        return Finding("failed", f"{lacks}: there is {kind} {like}", remedy)
    return Finding("failed", lacks, f"kubectl get issuers,clusterissuers -n {subject.namespace}")


def _is_done(subject: Subject) -> bool:
    ready, issuing = (_condition(subject.obj, kind) for kind in ("Ready", "Issuing"))
    return ready.get("status") == "True" and not issuing


def _request(subject: Subject) -> Iterator[Finding]:
    if _is_done(subject) or not (requests := _owned(subject, REQUESTS, subject.obj)):
        return
    request = requests[0]
    whose, describe = f"the request of {subject}", mending.kubectl("describe", request)
    for order in _owned(subject, ORDERS, request)[:1]:
        yield from _order(subject, order)
    if (denied := _condition(request, "Denied")).get("status") == "True":
        yield Finding("failed", f"{whose} was denied: {_says(denied)}", describe)
    elif (ready := _condition(request, "Ready")).get("reason") == "Failed":
        yield Finding("failed", f"{whose} has failed: {_says(ready)}", describe)
    elif not _condition(request, "Approved"):
        remedy = f"cmctl approve {key_of(request).name} -n {subject.namespace}"
        failed = Finding("failed", f"nobody has approved {whose}", remedy)
        yield generic.overdue(subject, f"{whose} waits to be approved", failed, created_at(request))
    elif ready.get("status") != "True":
        yield Finding("waiting", f"{whose} waits for its issuer: {_says(ready)}", describe)


def _order(subject: Subject, order: Obj) -> Iterator[Finding]:
    for challenge in _owned(subject, CHALLENGES, order):
        spec, status = part(challenge, "spec"), part(challenge, "status")
        if status.get("state") == "valid":
            continue
        host, said = brief(spec.get("dnsName")), brief(status.get("reason") or "it has not begun")
        remedy = mending.kubectl("describe", challenge)
        if spec.get("type") == "HTTP-01":
            remedy = "navarch why url " + shlex.quote(f"http://{host}/.well-known/acme-challenge/{spec.get('token')}")
        if status.get("state") in LOST or subject.now - created_at(challenge) > CHALLENGE_SECONDS:
            yield Finding("failed", f"{subject} cannot prove that {host} is yours: {said}", remedy)
        else:
            yield Finding("waiting", f"{subject} has yet to prove that {host} is yours: {said}", remedy)
    if (status := part(order, "status")).get("state") in LOST:
        reason = f"the order of {subject} is {status['state']}: {_says(status)}"
        yield Finding("failed", reason, mending.kubectl("describe", order))


def _conditions(subject: Subject) -> Iterator[Finding]:
    ready, issuing = (_condition(subject.obj, kind) for kind in ("Ready", "Issuing"))
    if issuing.get("status") == "False":
        yield Finding("failed", f"{subject} was not issued: {_says(issuing)}", subject.kubectl("describe"))
    elif not ready:
        failed = Finding("failed", f"cert-manager has not looked at {subject}", SEE_CERT_MANAGER)
        yield generic.overdue(subject, f"{subject} waits for cert-manager", failed)
    elif ready.get("status") == "True":
        yield Finding("ok", f"{subject} is ready")
    elif issuing:
        yield Finding("waiting", f"{subject} is being issued: {_says(issuing)}", subject.kubectl("get", "--watch"))
    else:
        yield Finding("failed", f"{subject} is not ready: {_says(ready)}", subject.kubectl("describe"))


def _secret(subject: Subject) -> Iterator[Finding]:
    if _condition(subject.obj, "Ready").get("status") != "True":
        return
    name = str(part(subject.obj, "spec").get("secretName", ""))
    if not (secret := subject.facts.get(SECRETS, name, subject.namespace)):
        reason = f"{subject} says that it is ready, but its Secret {brief(name)} is not there"
        yield Finding("failed", reason, SEE_CERT_MANAGER)
    elif found := subject.follow(SECRETS, secret):
        yield found


CHECKS: Checks = {"issuer": _issuer, "request": _request, "conditions": _conditions, "secret": _secret}
