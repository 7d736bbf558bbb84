"""Finds everything that is not well in a namespace or a cluster, and says each cause once."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import NamedTuple

from navarch.api.objects import controller_uid, is_terminal, uid_of
from navarch.client.interface import Resource
from navarch.client.resources import PODS, SECRETS
from navarch.machinery.types import Obj, key_of
from navarch.why import engine
from navarch.why.asking import discover
from navarch.why.engine import Fetch, Unknown
from navarch.why.explain import Inquiry
from navarch.why.explanation import Explanation
from navarch.why.kinds import KINDS
from navarch.why.mending import is_custom
from navarch.why.words import counted, some

MOST_OBJECTS = 5000
"""So many objects of each kind are looked at."""
MOST_OWNERS = 8


class Trouble(NamedTuple):
    result: str
    cause: str
    remedy: str
    objects: list[str]
    """All that have this cause."""


class Overview(NamedTuple):
    where: str
    looked_at: int
    troubles: Sequence[Trouble]
    unseen: Sequence[str]
    """Says what could not be looked at."""

    def to_json(self) -> Obj:
        troubles = [each._asdict() for each in self.troubles]
        return {"well": not troubles, "lookedAt": self.looked_at, "troubles": troubles, "unseen": self.unseen}

    def lines(self) -> Iterator[str]:
        for each in self.troubles:
            yield f"{'FAILED' if each.result == 'failed' else each.result:<7}  {each.cause}"
            more = {"remedy": each.remedy, "concerns": some(each.objects)}
            yield from (f"{'':9}{label}: {text}" for label, text in more.items() if text)
            yield ""
        failed = sum(each.result == "failed" for each in self.troubles)
        said = f"{counted(failed, 'thing')} to mend" if failed else "Nothing is broken"
        yield f"{said} {self.where}, among {counted(self.looked_at, 'object')}."
        if self.unseen:
            yield f"Not seen: {some(self.unseen)}."


def survey(namespace: str, fetch: Fetch, now: float) -> Overview:
    """Looks at all kinds that have checks, and at custom resources; without a namespace, everywhere. Raises Unknown."""
    inquiry, unseen = Inquiry(fetch, now), dict[str, None]()
    listed: dict[str, tuple[Resource, Obj]] = {}
    for resource in _resources(fetch, bool(namespace)):
        query = {"limit": str(MOST_OBJECTS)} | (
            {"fieldSelector": "type=kubernetes.io/tls"} if resource == SECRETS else {}
        )
        try:
            items = engine.settle(partial(inquiry.facts.list, resource, namespace, **query), inquiry.facts, fetch)
        except Unknown:
            unseen[resource.plural] = None
            continue
        listed |= {uid_of(each): (resource, each) for each in items}
        if len(items) >= MOST_OBJECTS:
            unseen[f"{resource.plural} after the first {MOST_OBJECTS}"] = None
    troubles: dict[tuple[str, str], Trouble] = {}
    for family in _families(listed):
        told = False
        for resource, obj in family:
            if told and resource not in KINDS:
                continue
            name = f"{obj['kind'].lower()}/{key_of(obj).name}"
            name += f" in {key_of(obj).namespace}" if resource.namespaced and not namespace else ""
            found = Explanation(name, inquiry.findings_of(resource, obj))
            if not found.well:
                trouble = Trouble(found.result, found.cause, found.remedy, [])
                troubles.setdefault((found.cause, found.remedy), trouble).objects.append(name)
                if resource in KINDS:
                    break
                told = True  # a custom resource only says that it is not well, and what it owns may say why
            elif any(each.result == "unknown" for each in found.findings):
                unseen[f"all about {name}"] = None
    where = f"in namespace {namespace}" if namespace else "in the cluster"
    return Overview(where, len(listed), sorted(troubles.values(), key=lambda each: each.result), list(unseen))


def _resources(fetch: Fetch, namespaced_only: bool) -> list[Resource]:
    found: dict[tuple[str, str], Resource] = {}
    for served in discover(fetch):
        resource = served.resource
        if resource in KINDS or (is_custom(resource.group) and (resource.group, resource.plural) not in found):
            found[resource.group, resource.plural] = resource
    return [each for each in found.values() if each.namespaced or not namespaced_only]


def _families(listed: dict[str, tuple[Resource, Obj]]) -> list[list[tuple[Resource, Obj]]]:
    """Groups objects by their topmost owner, which comes first and speaks for them.

    Old ReplicaSets, old Jobs and pods that have ended are their owner's history, and are left out."""
    families: dict[str, list[tuple[Resource, Obj]]] = {}
    for uid, (resource, obj) in listed.items():
        top = uid
        for _ in range(MOST_OWNERS):
            top = owner if (owner := controller_uid(listed[top][1])) in listed else top
        family = families.setdefault(top, [listed[top]])
        history = is_terminal(obj) if resource == PODS else resource.plural in ("replicasets", "jobs")
        if top != uid and not history:
            family.append((resource, obj))
    return list(families.values())
