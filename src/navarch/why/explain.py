"""Explains any object. The terminal, the dashboard, lessons and tests all ask here."""

from __future__ import annotations

import re
import time
from collections.abc import Sequence

from navarch.client.interface import Resource
from navarch.machinery.types import Key, Obj, key_of
from navarch.why import engine, kinds
from navarch.why.engine import Facts, Fetch, Finding
from navarch.why.explanation import ON_ITS_WAY, Explanation, NotFound, Question
from navarch.why.subject import Subject

MOST_STEPS = 8
"""So far the checks follow from one object to the next."""
API_VERSION = re.compile(r"([a-z0-9][a-z0-9.-]*/)?[a-z0-9][a-z0-9-]*")


def explain(question: Question, fetch: Fetch, now: float | None = None) -> Explanation:
    """Raises NotFound, and Unknown where the object itself cannot be read."""
    inquiry = Inquiry(Facts(), fetch, time.time() if now is None else now)
    resource, obj = engine.settle(lambda: _find(inquiry.facts, question), inquiry.facts, fetch)
    return Explanation(f"{obj['kind']} {key_of(obj)}", inquiry.findings_of(resource, obj, asked=True))


def served_at(facts: Facts, api_version: str) -> dict[str, Resource]:
    """Returns the kinds of a version, by discovery."""
    group, _, version = api_version.rpartition("/")
    path = f"/apis/{api_version}" if group else f"/api/{version}"
    listed: Obj = (facts.at(path) if API_VERSION.fullmatch(api_version) else None) or {}
    return {
        each["kind"]: Resource(group, version, each["name"], each["namespaced"])
        for each in listed.get("resources") or ()
        if "/" not in each["name"]
    }


def _find(facts: Facts, question: Question) -> tuple[Resource, Obj]:
    if not (asked := served_at(facts, question.api_version).get(question.kind)):
        raise NotFound(f"the server has no kind {question.kind} in {question.api_version}")
    namespace = (question.namespace or "default") if asked.namespaced else ""
    for resource in (kinds.at_known_version(asked), asked):
        if obj := facts.get(resource, question.name, namespace):
            return resource, obj
    raise NotFound(f'{asked.plural} "{question.name}" not found' + (f" in namespace {namespace}" if namespace else ""))


def _consistent(findings: Sequence[Finding]) -> Sequence[Finding]:
    """Takes back that an object is on its way where another check has found it broken. The counts stay."""
    if all(each.result != "failed" for each in findings):
        return findings
    return [
        each._replace(reason=each.reason.replace(ON_ITS_WAY, ": "), remedy="")
        if each.result == "waiting" and ON_ITS_WAY in each.reason
        else each
        for each in findings
    ]


class Inquiry:
    """Runs the checks of objects on the same facts, once for each object."""

    def __init__(self, facts: Facts, fetch: Fetch, now: float) -> None:
        self.facts = facts
        self._fetch, self._now = fetch, now
        self._found: dict[tuple[Resource, Key], Sequence[Finding]] = {}
        self._steps = 0

    def findings_of(self, resource: Resource, obj: Obj, asked: bool = False) -> Sequence[Finding]:
        key = resource, key_of(obj)
        if key not in self._found and self._steps < MOST_STEPS:
            self._found[key] = ()  # for a check that comes back to this object
            self._steps += 1
            subject = Subject(self.facts, resource, obj, self._now, self.findings_of, asked)
            self._found[key] = _consistent(
                list(engine.run(kinds.checks_of(resource), subject, self.facts, self._fetch))
            )
            self._steps -= 1
        return self._found.get(key, ())
