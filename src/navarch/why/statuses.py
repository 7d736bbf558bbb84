"""Finds the objects of one kind that say of themselves that they are not well. The dashboard's map asks this of custom resources."""

from __future__ import annotations

from navarch.api.objects import controller_uid
from navarch.machinery.types import Obj
from navarch.why import engine, generic, kinds
from navarch.why.engine import Facts, Fetch
from navarch.why.explain import Inquiry, served_at
from navarch.why.explanation import NotFound, Question, first_cause
from navarch.why.subject import Subject

MOST_OBJECTS, MOST_NAMED = 500, 10
CHECKS = {name: check for name, check in generic.CHECKS.items() if name != "events"}
"""These read nothing but the object, so that a kind costs one list."""


def unwell(question: Question, fetch: Fetch, now: float) -> Obj:
    """Returns `lookedAt` and `troubles`, failures and the newest first; without a namespace, of all. Raises NotFound and Unknown."""
    facts = Facts()
    inquiry = Inquiry(facts, fetch, now)
    if not (resource := engine.settle(lambda: served_at(facts, question.api_version), facts, fetch).get(question.kind)):
        raise NotFound(f"the server has no kind {question.kind} in {question.api_version}")
    listed = engine.settle(lambda: facts.list(resource, question.namespace, limit=str(MOST_OBJECTS)), facts, fetch)
    found: list[tuple[str, Obj]] = []
    for obj in sorted(listed, key=lambda each: each["metadata"].get("creationTimestamp") or "", reverse=True):
        subject = Subject(facts, resource, obj, now, inquiry.findings_of)
        if cause := first_cause(engine.run(CHECKS, subject, facts, fetch)):
            found.append((cause.result, obj))
    named = sorted(found, key=lambda each: each[0] != "failed")[:MOST_NAMED]
    if resource in kinds.KINDS:  # its own checks know better
        named = [(cause.result, obj) for _, obj in named if (cause := first_cause(inquiry.findings_of(resource, obj)))]
    return {"lookedAt": len(listed), "more": len(found[MOST_NAMED:]), "troubles": [_named(*each) for each in named]}


def _named(result: str, obj: Obj) -> Obj:
    metadata = {key: obj["metadata"].get(key) for key in ("name", "namespace", "uid", "resourceVersion")}
    return {"result": result, "metadata": metadata, "owner": controller_uid(obj)}
