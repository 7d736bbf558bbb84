"""Finds the object that is to make a missing Secret. A Secret made by hand would stand in its way."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from navarch.api.objects import condition_of
from navarch.client.interface import Resource
from navarch.client.resources import CERT_MANAGER_CERTIFICATES, JOBS
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import mending
from navarch.why.engine import Finding, Unknown
from navarch.why.subject import Subject

MOST_LISTED = 500
MAKERS = (
    (CERT_MANAGER_CERTIFICATES, "spec.secretName"),
    (Resource("external-secrets.io", "v1", "externalsecrets"), "spec.target.name"),
    (Resource("external-secrets.io", "v1beta1", "externalsecrets"), "spec.target.name"),
    (Resource("bitnami.com", "v1alpha1", "sealedsecrets"), "metadata.name"),
)
"""Custom resources that make a Secret, and the field with its name. Without that field it has theirs."""


def _is_to_create(job: Obj, name: str) -> bool:
    """Whether a Job is one by which charts such as ingress-nginx make their webhook's certificate, and has yet to."""
    if (condition_of(job.get("status") or {}, "Complete") or {}).get("status") == "True":
        return False
    containers: list[Obj] = job["spec"]["template"]["spec"]["containers"]
    return any({"create", f"--secret-name={name}"} <= set(each.get("args") or ()) for each in containers)


def _makers(subject: Subject, name: str) -> Iterator[tuple[Resource, Obj]]:
    with suppress(Unknown):
        jobs = subject.facts.list(JOBS, subject.namespace, limit=str(MOST_LISTED))
        yield from ((JOBS, each) for each in jobs if _is_to_create(each, name))
    for resource, field in MAKERS:
        with suppress(Unknown):
            listed = subject.facts.list(resource, subject.namespace, limit=str(MOST_LISTED))
            yield from ((resource, one) for one in listed if (get(one, *field.split(".")) or key_of(one).name) == name)


def not_made(subject: Subject, name: str, lacks: str) -> Finding | None:
    """Returns why a Secret of the subject's namespace has not been made, if something is to make it. `lacks` says that it is missed."""
    for resource, maker in _makers(subject, name):
        said = f"{lacks}, which {maker['kind']} {key_of(maker).name} is to make"
        if found := subject.follow(resource, maker):
            return mending.via(found, said)
        return Finding("failed", said, mending.kubectl("describe", maker))
    return None
