"""Explains a namespace that does not go: which objects stay and why, and which API does not answer."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress

from navarch.api.objects import condition_of, is_deleting, time_of
from navarch.apiserver.aggregation.remote import remote_of
from navarch.client.interface import Resource
from navarch.client.resources import API_SERVICES
from navarch.controllers.namespaces import FINALIZER
from navarch.machinery.patterns import compiled
from navarch.machinery.types import key_of
from navarch.why import generic, mending
from navarch.why.engine import Facts, Finding, Unknown
from navarch.why.explain import served_at
from navarch.why.explanation import first_cause
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import some

REMAINING = compiled(r"([a-z0-9-]+)\.([a-z0-9.-]*) has \d+ resource instances").expression
MOST = 4
"""So many kinds are looked into, and so many objects of each."""


def _said(subject: Subject, kind: str) -> str:
    """Returns the message of one of the namespace controller's conditions, if that is true."""
    condition = condition_of(subject.status, kind) or {}
    return condition.get("message", "") if is_deleting(subject.obj) and condition.get("status") == "True" else ""


def _discovery(subject: Subject) -> Iterator[Finding]:
    if not (said := _said(subject, "NamespaceDeletionDiscoveryFailure")):
        return
    with suppress(Unknown):
        for each in subject.facts.list(API_SERVICES):
            if (remote := remote_of(each)) and not remote.available:
                reason = f"{subject} cannot be emptied while APIService {remote.name} is not available"
                found = subject.follow(API_SERVICES, each) or Finding("failed", "", mending.kubectl("describe", each))
                yield Finding("failed", reason, found.remedy, [*filter(None, [found.reason]), *found.details])
                return
    yield Finding("failed", f"{subject} cannot be emptied: {brief(said)}", "kubectl get apiservices")


def _refusals(subject: Subject) -> Iterator[Finding]:
    if said := _said(subject, "NamespaceDeletionContentFailure"):
        remedy = subject.kubectl("describe")
        if "webhook" in said:
            remedy = "kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations"
        elif policy := re.search(r"ValidatingAdmissionPolicy '[\w.-]+' with binding '([\w.-]+)'", said):
            remedy = f"kubectl describe validatingadmissionpolicybinding/{policy[1]}"
        yield Finding(
            "failed", f"some objects in {subject} may not be deleted: {brief(said.split(': ', 1)[-1])}", remedy
        )


def _resource(facts: Facts, plural: str, group: str) -> Resource | None:
    versions = (
        [each["groupVersion"] for each in (facts.at(f"/apis/{group}") or {}).get("versions", ())] if group else []
    )
    served = (each for version in versions or ["v1"] for each in served_at(facts, version).values())
    return next((each for each in served if (each.group, each.plural) == (group, plural)), None)


def _content(subject: Subject) -> Iterator[Finding]:
    for plural, group in REMAINING.findall(_said(subject, "NamespaceContentRemaining"))[:MOST]:
        if not (resource := _resource(subject.facts, plural, group)):
            continue
        left = subject.facts.list(resource, subject.name, limit="100")
        for obj in left[:MOST]:
            findings = subject.findings_of(resource, obj)
            if found := first_cause(each for each in findings if each.check == "deletion"):
                yield mending.via(found, f"{subject} goes after {obj['kind']} {key_of(obj).name}")
        if len(left) > MOST:
            yield Finding("unknown", f"more {plural} are left: {some(mending.names_of(left[MOST:]))}")


def _finalizers(subject: Subject) -> Iterator[Finding]:
    finalizers: list[str] = subject.spec.get("finalizers") or []
    if not is_deleting(subject.obj):
        yield Finding("ok", f"{subject} is active")
    elif FINALIZER in finalizers:
        said = _said(subject, "NamespaceFinalizersRemaining") or _said(subject, "NamespaceContentRemaining")
        details = [brief(said)] if said else []
        yield Finding("waiting", f"{subject} is being emptied", subject.kubectl("wait", "--for=delete"), details)
    elif finalizers:
        patch = mending.merge(subject.obj, {"spec": {"finalizers": finalizers[1:]}})
        remedy = (
            f"{patch} --dry-run=client -o json | kubectl replace --raw /api/v1/namespaces/{subject.name}/finalize -f -"
        )
        reason = f"{subject} is empty, but stays until a controller removes {finalizers[0]} from its spec.finalizers"
        failed = Finding(
            "failed", reason, remedy, mending.careful("remove it by hand only if that controller is gone for good")
        )
        since = time_of(subject.obj["metadata"]["deletionTimestamp"])
        yield generic.overdue(
            subject, f"{subject} is empty, and waits for its finalizer {finalizers[0]}", failed, since
        )


def _own_finalizers(subject: Subject) -> Iterator[Finding]:
    """Finds the finalizers of the metadata, which count when those of the spec are gone."""
    if not subject.spec.get("finalizers"):
        yield from generic.deletion(subject)


CHECKS: Checks = {
    "deletion": _own_finalizers,
    "discovery": _discovery,
    "refusals": _refusals,
    "content": _content,
    "finalizers": _finalizers,
}
