"""Finds the objects that have changed in a fork since it was made."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress

from navarch.apiserver.storage.watchcache import MALFORMED, tree_of
from navarch.cluster.forks.origin import ACCOUNT_TOKEN
from navarch.cluster.forks.rehearsal import OWN_BUNDLES
from navarch.machinery.types import Obj
from navarch.store.interface import KV

RESTLESS = ("/registry/core/events/", "/registry/coordination.k8s.io/leases/", f"/registry/{OWN_BUNDLES}")
OF_THE_AUTHORITY = ("kube-root-ca.crt", "extension-apiserver-authentication", "cluster-info")
"""ConfigMaps that follow from a cluster's keys."""


def changes(before: Sequence[KV], after: Sequence[KV]) -> Iterator[Obj]:
    """Yields `before` and `after` of each, None where it is absent. `routine` marks what changes in every fork."""
    old, new = ({kv.key: kv.value for kv in kvs} for kvs in (before, after))
    for key in sorted(key for key in old.keys() | new.keys() if old.get(key) != new.get(key)):
        with suppress(*MALFORMED):
            first, last = (tree_of(side[key]) if key in side else None for side in (old, new))
            routine = key.startswith(RESTLESS) or bool(first and last and _follows_keys(last))
            yield {"before": first, "after": last, "routine": routine}


def _follows_keys(obj: Obj) -> bool:
    if obj["kind"] == "ConfigMap":
        return obj["metadata"]["name"] in OF_THE_AUTHORITY
    return obj["kind"] == "Secret" and obj.get("type") == ACCOUNT_TOKEN
