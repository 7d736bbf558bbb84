"""Finds the custom resource for which an operator has made an object. What looks wrong there is often meant."""

from __future__ import annotations

from contextlib import suppress

from navarch.api.objects import controller_of
from navarch.why.engine import Unknown
from navarch.why.explain import served_at
from navarch.why.explanation import first_cause
from navarch.why.mending import is_custom
from navarch.why.subject import Subject


def well_owner(subject: Subject) -> str:
    """Names the custom resource that controls the subject, if that says of itself that it is well."""
    if not (owner := controller_of(subject.obj)):
        return ""
    with suppress(Unknown):
        resource = served_at(subject.facts, owner["apiVersion"]).get(owner["kind"])
        if not resource or not is_custom(resource.group):
            return ""
        found = subject.facts.get(resource, owner["name"], subject.namespace if resource.namespaced else "")
        findings = subject.findings_of(resource, found) if found else ()
        if any(each.result == "ok" for each in findings) and not first_cause(findings):
            return f"{owner['kind']} {owner['name']}"
    return ""
