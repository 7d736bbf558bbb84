"""Wakes a controller's key when something changes that its last decision read."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from navarch.controlloop.plan import Caches, Watch
from navarch.ingress.gateway.references import GROUP, INDEX, RESOURCES, Read, Referrers, index_values, ref_of, targets
from navarch.machinery.types import Key, Obj, key_of


def changes(kind: str, old: Obj | None, new: Obj | None) -> set[Read]:
    """Returns the reads that now have another answer. No status is ever read."""
    if old and new and _substance(old) == _substance(new):
        return set()
    found: set[Read] = set()
    for obj in filter(None, (old, new)):
        found.add(ref_of(kind, obj))
        found.update(Referrers(kind, each) for each in targets(kind, obj))
    return found


def _substance(obj: Obj) -> tuple[object, ...]:
    return obj.get("spec"), obj.get("data"), *map(obj["metadata"].get, ("uid", "labels", "annotations"))


class Dependent:
    """A controller whose keys are the objects of one kind. Each of its plans begins with `Run("remember", ...)`.

    Nothing comes between observing and a plan's first action, so no change is missed.
    """

    def __init__(self, name: str, kind: str, *watches: Watch) -> None:
        self.name = name
        self.kind = kind
        self.watches: Sequence[Watch] = (*watches, *map(self._watch, RESOURCES))
        self._reads: dict[Key, set[Read]] = {}
        self._readers: dict[Read, set[Key]] = {}

    def remember(self, key: Key, reads: set[Read]) -> None:
        before = self._reads.pop(key, set())
        for read in before - reads:
            self._readers[read].remove(key)
            if not self._readers[read]:
                del self._readers[read]
        for read in reads - before:
            self._readers.setdefault(read, set()).add(key)
        if reads:
            self._reads[key] = reads

    def forget(self, key: Key) -> None:
        self.remember(key, set())

    def concerned(self, changed: set[Read]) -> set[Key]:
        return {key for read in changed for key in self._readers.get(read, ())}

    def _watch(self, kind: str) -> Watch:
        def keys(old: Obj | None, new: Obj | None, caches: Caches) -> set[Key]:
            found = self.concerned(changes(kind, old, new)) if self._readers else set[Key]()
            return found | {key_of(new or old or {})} if kind == self.kind else found

        if RESOURCES[kind].group != GROUP:
            return Watch(RESOURCES[kind], keys)
        return Watch(RESOURCES[kind], keys, {INDEX: partial(index_values, kind)}, optional=True)
