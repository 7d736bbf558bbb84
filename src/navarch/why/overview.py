"""Finds everything that is not well in a namespace or a cluster, and says each cause once."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from navarch.api.objects import controller_uid, is_deleting, is_terminal, labels_of, uid_of
from navarch.client.interface import Resource
from navarch.client.resources import JOBS, NAMESPACES, NODES, PODS, REPLICA_SETS, SECRETS
from navarch.machinery.selectors import parse_label_selector
from navarch.machinery.types import Obj, key_of
from navarch.why.asking import discover
from navarch.why.engine import Facts, Fetch, Unknown, read, read_list
from navarch.why.explain import Inquiry
from navarch.why.explanation import Explanation
from navarch.why.kinds import KINDS
from navarch.why.mending import is_custom
from navarch.why.subject import runs_well
from navarch.why.words import counted, some

MOST_OBJECTS = 5000
"""So many objects of each kind are looked at."""
MOST_OWNERS = 8


class Trouble(NamedTuple):
    result: str
    cause: str
    remedy: str
    caution: str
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
            more = {"remedy": each.remedy, "careful": each.caution, "concerns": some(each.objects)}
            yield from (f"{'':9}{label}: {text}" for label, text in more.items() if text)
            yield ""
        failed = sum(each.result == "failed" for each in self.troubles)
        said = f"{counted(failed, 'thing')} to mend" if failed else "Nothing is broken"
        yield f"{said} {self.where}, among {counted(self.looked_at, 'object')}."
        if self.unseen:
            yield f"Not seen: {some(self.unseen)}."


class _Lists(Facts):
    """Facts that select by labels from the whole lists that they have, which saves two requests for each workload."""

    def __init__(self) -> None:
        super().__init__()
        self._whole: set[tuple[Resource, str]] = set()
        self._labelled = defaultdict[tuple[Resource, str, str, str], list[Obj]](list)

    def keep(self, resource: Resource, namespace: str, objects: Sequence[Obj]) -> None:
        """Takes all the objects of a namespace, or of the cluster."""
        self._whole.add((resource, namespace))
        for obj in objects:
            for key, value in labels_of(obj).items():
                self._labelled[resource, key_of(obj).namespace, key, value].append(obj)

    def list(self, resource: Resource, namespace: str = "", **query: str) -> Sequence[Obj]:
        if namespace and self._whole & {(resource, namespace), (resource, "")} and "fieldSelector" not in query:
            selector = parse_label_selector(query.get("labelSelector", ""))
            if labelled := [self._labelled[resource, namespace, *label] for label in selector.exact().items()]:
                return [each for each in min(labelled, key=len) if selector.matches(labels_of(each))]
        return super().list(resource, namespace, **query)


def survey(namespace: str, fetch: Fetch, now: float) -> Overview:
    """Looks at all kinds that have checks, and at custom resources; without a namespace, everywhere. Raises Unknown."""
    facts, unseen = _Lists(), list[str]()
    listed = {uid_of(obj): (resource, obj) for resource, obj in _objects(namespace, facts, fetch, unseen)}
    if namespace and not listed and _is_missing(namespace, fetch):
        raise Unknown(f"there is no namespace {namespace}; all there are: kubectl get namespaces")
    owners = {uid: _owners(uid, listed) for uid in listed}
    inquiry, unwell, troubles = Inquiry(facts, fetch, now), set[str](), dict[tuple[str, str], Trouble]()
    for uid in sorted(listed, key=lambda uid: len(owners[uid])):
        resource, obj = listed[uid]
        if _says_nothing(resource, obj, bool(owners[uid])) or any(
            _speaks_for(listed[owner][0], resource) for owner in owners[uid] if owner in unwell
        ):
            continue
        name = f"{obj['kind'].lower()}/{key_of(obj).name}"
        name += f" in {key_of(obj).namespace}" if resource.namespaced and not namespace else ""
        found = Explanation(name, inquiry.findings_of(resource, obj))
        if not found.well:
            unwell.add(uid)
            trouble = Trouble(found.result, found.cause, found.remedy, found.caution, [])
            troubles.setdefault((found.cause, found.remedy), trouble).objects.append(name)
        elif any(each.result == "unknown" for each in found.findings):
            unseen.append(f"all about {name}")
    where = f"in namespace {namespace}" if namespace else "in the cluster"
    failed_first = sorted(troubles.values(), key=lambda each: each.result != "failed")
    return Overview(where, len(listed), failed_first, list(dict.fromkeys(unseen)))


def _is_missing(namespace: str, fetch: Fetch) -> bool:
    try:
        return read(fetch, NAMESPACES, namespace) is None
    except Unknown:
        return False


def _objects(namespace: str, facts: _Lists, fetch: Fetch, unseen: list[str]) -> Iterator[tuple[Resource, Obj]]:
    """Yields what is to be looked at, and adds to `unseen` what cannot be."""
    for resource in _resources(fetch, bool(namespace)):
        only = {"fieldSelector": "type=kubernetes.io/tls"} if resource == SECRETS else {}
        try:
            objects = read_list(fetch, resource, namespace, limit=str(MOST_OBJECTS), **only)
        except Unknown:
            unseen.append(resource.plural)
            continue
        if len(objects) >= MOST_OBJECTS:
            unseen.append(f"{resource.plural} after the first {MOST_OBJECTS}")
        elif not only:
            facts.keep(resource, namespace, objects)
        yield from ((resource, each) for each in objects if uid_of(each))  # else an extension server has made it up


def _resources(fetch: Fetch, namespaced_only: bool) -> list[Resource]:
    found: dict[tuple[str, str], Resource] = {}
    for served in discover(fetch):
        resource = served.resource
        if resource in KINDS or (is_custom(resource.group) and (resource.group, resource.plural) not in found):
            found[resource.group, resource.plural] = resource
    return [each for each in found.values() if each.namespaced or not namespaced_only]


def _owners(uid: str, listed: Mapping[str, tuple[Resource, Obj]]) -> list[str]:
    """Returns the uids of an object's controller, of that one's controller, and so on."""
    found: list[str] = []
    while len(found) < MOST_OWNERS and (uid := controller_uid(listed[uid][1])) in listed:
        found.append(uid)
    return found


def _says_nothing(resource: Resource, obj: Obj, owned: bool) -> bool:
    """Whether an object is a pod that runs well, or only its owner's history: a pod that has ended, a ReplicaSet or a Job."""
    if resource == PODS:
        return owned if is_terminal(obj) else runs_well(obj) and not is_deleting(obj)
    return owned and resource in (REPLICA_SETS, JOBS)


def _speaks_for(owner: Resource, owned: Resource) -> bool:
    """Whether the cause of an owner that is not well stands for what it owns.

    A custom resource only says that it is not well, and what it owns may say why. A node does not look at its static pods."""
    return owner != NODES if owner in KINDS else owned not in KINDS
