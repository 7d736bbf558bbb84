"""Finds who changes what is shared: every part of the control plane has the same tree of an object as the API server's cache.

On in tests and simulations. Source of the idea: client-go's cache mutation detector (KUBE_CACHE_MUTATION_DETECTOR).
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Generator
from contextlib import contextmanager
from typing import Any, NamedTuple
from weakref import ref

import orjson

from navarch.apiserver.storage import watchcache
from navarch.apiserver.storage.watchcache import Entry
from navarch.machinery.types import Obj

WATCHED, WATCHED_BYTES = 4_096, 16 << 20
"""Trees that are remembered, and how much as JSON; older ones are compared, and forgotten."""


class _Shared(NamedTuple):
    entry: ref[Entry]
    key: str
    data: bytes
    """What was cached, as JSON."""
    obj: Obj


class MutationDetector:
    """Compares trees with the bytes that they were cached with. An entry has those anyway: remembering one costs nothing."""

    def __init__(self) -> None:
        self._shared: deque[_Shared] = deque()
        self._bytes = 0
        self._found: list[str] = []
        self._lock = threading.Lock()
        """A cluster that several tests share runs on in its own thread while `changed` is called."""

    def remember(self, entry: Entry, obj: Obj) -> None:
        with self._lock:
            self._shared.append(_Shared(ref(entry), entry.key, entry.data, obj))
            self._bytes += len(entry.data)
            while len(self._shared) > WATCHED or self._bytes > WATCHED_BYTES:
                oldest = self._shared.popleft()
                self._bytes -= len(oldest.data)
                self._is_unchanged(oldest)

    def changed(self) -> list[str]:
        """Returns what somebody has changed since the last call: keys, and the first place in each object."""
        with self._lock:
            kept = [shared for shared in self._shared if self._is_unchanged(shared) and shared.entry() is not None]
            self._shared, self._bytes = deque(kept), sum(len(shared.data) for shared in kept)
            found, self._found = self._found, []
        return found

    def _is_unchanged(self, shared: _Shared) -> bool:
        obj = shared.obj
        # In the order in which it is stored; where that is not the order here, the trees are compared.
        first = {"apiVersion": obj.get("apiVersion"), "kind": obj.get("kind")}
        first["metadata"] = {"resourceVersion": "", **obj.get("metadata", {})}
        if orjson.dumps(first | obj | first) == shared.data:
            return True
        where = difference(orjson.loads(shared.data), orjson.loads(orjson.dumps(obj)))
        if where:
            self._found.append(f"{shared.key}: {where}")
        return not where


def difference(was: Any, now: Any, path: str = "") -> str:
    """The first place where two JSON trees differ, and how; empty where they are equal."""
    if isinstance(was, dict) and isinstance(now, dict):
        for name in [*was, *(name for name in now if name not in was)]:
            if name not in was or name not in now:
                return f"{path}.{name} {'is new' if name in now else 'is gone'}"
            if found := difference(was[name], now[name], f"{path}.{name}"):
                return found
        return ""
    if isinstance(was, list) and isinstance(now, list) and len(was) == len(now):
        pairs = enumerate(zip(was, now, strict=True))
        return next((found for at, (a, b) in pairs if (found := difference(a, b, f"{path}[{at}]"))), "")
    return "" if was == now else f"{path} was {was!r}, is {now!r}"


@contextmanager
def detect_mutations() -> Generator[MutationDetector]:
    """Has a detector hear of every tree that is cached in this process from now on."""
    detector = MutationDetector()
    before, watchcache.shared_trees.heard = watchcache.shared_trees.heard, detector.remember
    try:
        yield detector
    finally:
        watchcache.shared_trees.heard = before
