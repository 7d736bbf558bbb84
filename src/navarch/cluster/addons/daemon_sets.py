"""Keeps the DaemonSets kube-proxy and coredns, whose pods stand for those parts of each node's process.

One that is deleted comes back. One that is changed, or is somebody else's, stays as it is."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from navarch.api import built_in, objects
from navarch.client.resources import DAEMON_SETS, SERVICES
from navarch.cluster.addons.services import DNS_NAME, PAUSE_SECONDS
from navarch.controlloop.plan import Caches, Create, Delete, Plan, Watch
from navarch.host.part_logs import DNS, PROXY
from navarch.machinery.clock import World
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

APPS = {PROXY: "kube-proxy", DNS: DNS_NAME}
"""Part -> its label k8s-app."""
KEYS = tuple(Key(built_in.NAMESPACE, part) for part in APPS)
DNS_SERVICE = Key(built_in.NAMESPACE, DNS_NAME)


def daemon_set(part: str) -> Obj:
    """Returns a part's DaemonSet. Its second label keeps it from adopting the pods of somebody else's servers."""
    labels = {"k8s-app": APPS[part], built_in.PART_LABEL: part}
    spec = built_in.spec_of(part) | {"nodeSelector": {built_in.NODE_LABEL: "true"}}
    return {
        "metadata": {"name": part, "namespace": built_in.NAMESPACE, "labels": labels},
        "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}},
    }


@dataclass(frozen=True, slots=True)
class Observed:
    part: str
    found: Obj | None
    selector: Obj
    """The selector of the Service kube-dns, which has one where somebody else's servers are to answer."""
    pause: float


class AddonDaemonSetController:
    name = "addon-daemonset-controller"

    def __init__(self, world: World) -> None:
        self._world, self._paused_until = world, 0.0
        self.watches: Sequence[Watch] = (
            Watch(DAEMON_SETS, self._keys),
            Watch(SERVICES, lambda old, new, caches: KEYS if key_of(new or old or {}) == DNS_SERVICE else ()),
        )

    def on_change(self, add: Callable[[Key], None]) -> None:
        """Has both looked at when it starts, since no watch tells of what is missing."""
        for key in KEYS:
            add(key)

    def _keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Sequence[Key]:
        if (key := key_of(new or old or {})) not in KEYS:
            return ()
        if new is None:
            self._paused_until = self._world.monotonic() + PAUSE_SECONDS
        return [key]

    def observe(self, key: Key, caches: Caches) -> Observed:
        selector = get(caches[SERVICES].get(*DNS_SERVICE) or {}, "spec", "selector") or {}
        return Observed(key.name, caches[DAEMON_SETS].get(*key), selector, self._paused_until - self._world.monotonic())

    def reconcile(self, observed: Observed, now: float) -> Plan:
        found, wanted = observed.found, daemon_set(observed.part)
        if observed.selector and observed.selector.items() <= objects.labels_of(wanted).items():
            is_ours = found and built_in.part_named(found["spec"]["template"]) and not objects.is_deleting(found)
            gone = [Delete(DAEMON_SETS, key_of(found), uid=found["metadata"]["uid"])] if found and is_ours else []
            return Plan([*gone], reasons=["kube-dns would lead to these pods, at a port where nothing listens"])
        if found:
            return Plan(reasons=["it is there"])
        if observed.pause > 0:
            return Plan(requeue_after=observed.pause, reasons=["somebody may be about to replace it"])
        return Plan([Create(DAEMON_SETS, wanted, exists_ok=True)], reasons=["it is missing"])
