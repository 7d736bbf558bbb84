"""The CustomResourceDefinitions that every cluster has, and the controller that keeps them there."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import NamedTuple

import orjson

from navarch.api.gateway import bundle
from navarch.client.resources import CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES
from navarch.cloud.volumes.definitions import definitions as snapshots
from navarch.controlloop.plan import Caches, Create, Patch, Plan, Watch
from navarch.machinery.clock import World
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of
from navarch.netpol.definition import definition as cluster_network_policy

MARK = "navarch.io/built-in"
"""An annotation with the digest of the versions as we wrote them. While it fits, the definition is still ours."""
PAUSE_SECONDS = 2.0
"""After a deletion, so that who replaces the definition is not raced."""


def built_in(on_aws: bool = False) -> list[Obj]:
    """Snapshots are served only where something takes them."""
    return [
        marked(each) for each in (cluster_network_policy(), *bundle.definitions(), *(snapshots() if on_aws else ()))
    ]


def marked(definition: Obj) -> Obj:
    metadata = definition["metadata"]
    return definition | {"metadata": metadata | {"annotations": metadata["annotations"] | {MARK: _digest(definition)}}}


def _digest(definition: Obj) -> str:
    return hashlib.sha256(orjson.dumps(definition["spec"]["versions"], option=orjson.OPT_SORT_KEYS)).hexdigest()[:16]


def _mark(definition: Obj) -> str:
    return get(definition, "metadata", "annotations", MARK, default="")


def is_ours(definition: Obj) -> bool:
    if _mark(definition) == "true":  # from before the mark was a digest
        return definition["metadata"]["generation"] == 1
    return _mark(definition) == _digest(definition)


class Observed(NamedTuple):
    wanted: Obj
    found: Obj | None
    pause: float


class DefinitionController:
    """Creates definitions that are missing, and upgrades those that are still ours. Anybody else's stay as they are."""

    name = "built-in-definition-controller"

    def __init__(self, definitions: Sequence[Obj], world: World) -> None:
        self._world, self._wanted = world, {key_of(each): each for each in definitions}
        self._paused_until = dict.fromkeys(self._wanted, 0.0)
        self.watches: Sequence[Watch] = (
            Watch(CUSTOM_RESOURCE_DEFINITIONS, self._keys),
            Watch(NAMESPACES, self._first_look),
        )

    def _first_look(self, old: Obj | None, new: Obj | None, caches: Caches) -> Sequence[Key]:
        """Every cluster has this namespace, so there is a first look also where a definition is missing."""
        return list(self._wanted) if new and key_of(new).name == "kube-system" else ()

    def _keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Sequence[Key]:
        changed = new or old
        if changed is None or (key := key_of(changed)) not in self._wanted:
            return ()
        if new is None:
            self._paused_until[key] = self._world.monotonic() + PAUSE_SECONDS
        return [key]

    def observe(self, key: Key, caches: Caches) -> Observed:
        pause = self._paused_until[key] - self._world.monotonic()
        return Observed(self._wanted[key], caches[CUSTOM_RESOURCE_DEFINITIONS].get(*key), pause)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        wanted, found, pause = observed
        if found is None:
            if pause > 0:
                return Plan(requeue_after=pause, reasons=["somebody may be about to replace the definition"])
            return Plan([Create(CUSTOM_RESOURCE_DEFINITIONS, wanted, exists_ok=True)], reasons=["it is missing"])
        if _mark(found) != _mark(wanted) and is_ours(found):
            return Plan([_patch(found, wanted)], reasons=["it is ours, from another release"])
        managers: list[Obj] = found["metadata"].get("managedFields", [])
        if (disowned := [_disowned(entry) for entry in managers]) == managers:
            return Plan(reasons=["it is there"])
        why = "a server-side apply of the published definition would conflict with the fields that we own"
        return Plan([_patch(found, {"metadata": {"managedFields": disowned}})], reasons=[why])


def _patch(found: Obj, changes: Obj) -> Patch:
    metadata = changes["metadata"] | {"resourceVersion": found["metadata"]["resourceVersion"]}
    return Patch(CUSTOM_RESOURCE_DEFINITIONS, key_of(found), changes | {"metadata": metadata}, conflict_ok=True)


def _disowned(entry: Obj) -> Obj:
    """Returns an entry of managedFields that owns nothing but our mark, if it owns that."""
    owns_mark = get(entry, "fieldsV1", "f:metadata", "f:annotations", f"f:{MARK}", default=None) is not None
    return {**entry, "fieldsV1": {"f:metadata": {"f:annotations": {f"f:{MARK}": {}}}}} if owns_mark else entry
