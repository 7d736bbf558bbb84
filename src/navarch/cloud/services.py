"""Gives Services their load balancers, and removes each before its Service goes. Source: cloud-provider/controllers/service.

One round asks the provider and remembers the answer; the next writes it into the status. The provider is asked only
when something has changed, or when it wished to be.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from navarch.api import objects
from navarch.api.well_known import LOAD_BALANCER_CLEANUP
from navarch.client.resources import NODES, SERVICES
from navarch.cloud.balanced import addresses_of, has_other_class, ingress_of, takes_traffic, wants_load_balancer
from navarch.cloud.provider import LoadBalancer, Provider, WatchfulLoadBalancers
from navarch.controlloop.plan import Action, Caches, Patch, Plan, RecordEvent, Run, Watch
from navarch.machinery.clock import World
from navarch.machinery.types import Key, Obj, key_of

PROVIDER = "navarch.io/load-balancer-provider"
"""Annotation: who set the finalizer. Other cloud controller managers use the same one."""
REMIND_SECONDS = 600.0
"""Events expire: why a Service is pending is said again so often."""


class Ensured(NamedTuple):
    """The last request to the provider about a Service, and its answer. Times are monotonic."""

    service: Obj
    nodes: Sequence[Obj]
    balancer: LoadBalancer
    at: float
    news: str
    """The reason of the event that is still to be told."""
    told_at: float


class Observed(NamedTuple):
    service: Obj
    gone: bool
    """The Service went without waiting for its finalizer."""
    nodes: Sequence[Obj]
    ensured: Ensured | None
    moment: float
    stale: bool = False
    """The provider wishes to be asked again, or has failed halfway."""


ENSURED, UPDATED = "EnsuredLoadBalancer", "UpdatedLoadBalancer"
MESSAGES = {ENSURED: "Ensured load balancer", UPDATED: "Updated load balancer with new hosts"}


class ServiceController:
    """Keeps each Service's load balancer as its spec says.

    With a provider that has no load balancers (any more), it only lets go of the Services that it once served."""

    name = "service-controller"

    def __init__(self, provider: Provider, world: World) -> None:
        self.watches = (Watch(SERVICES, _service_keys, {"balanced": _balanced_index}), Watch(NODES, _node_keys))
        self._provider, self._balancers, self._world = provider.name, provider.load_balancers, world
        self._ensured: dict[Key, Ensured] = {}
        self._stale: set[Key] = set()
        self._classes = self._balancers.classes if isinstance(self._balancers, WatchfulLoadBalancers) else ()

    def on_change(self, wake: Callable[[Key], None]) -> None:
        def tell(key: Key) -> None:
            self._stale.add(key)
            wake(key)

        if isinstance(self._balancers, WatchfulLoadBalancers):
            self._balancers.on_stale(tell)

    def forget(self, key: Key) -> None:
        self._stale.discard(key)

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        service, ensured = caches[SERVICES].get(key.namespace, key.name), self._ensured.get(key)
        if ensured and (service is None or objects.uid_of(service) != objects.uid_of(ensured.service)):
            return Observed(ensured.service, True, (), ensured, self._world.monotonic())
        if service is None or not (ensured or self._is_ours(service)):
            return None
        nodes = sorted(filter(takes_traffic, caches[NODES].list()), key=key_of)
        return Observed(service, False, nodes, ensured, self._world.monotonic(), key in self._stale)

    def _is_ours(self, service: Obj) -> bool:
        if self._balancers is None or has_other_class(service, self._classes):
            return _has_finalizer(service) and objects.annotations_of(service).get(PROVIDER) == self._provider
        return _has_finalizer(service) or self._needs_balancer(service)

    def _needs_balancer(self, service: Obj) -> bool:
        return wants_load_balancer(service, self._classes) and not objects.is_deleting(service)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        service, gone, nodes, ensured, moment, stale = observed
        if gone:
            return Plan([Run("delete", (service,))], requeue_after=0, reasons=["the Service is gone"])
        if self._balancers is None or not self._needs_balancer(service):
            return _clean_up(service)
        if not _has_finalizer(service) or objects.annotations_of(service).get(PROVIDER) != self._provider:
            guard = {"finalizers": [LOAD_BALANCER_CLEANUP], "annotations": {PROVIDER: self._provider}}
            return Plan([_patch(service, guard)], reasons=["the finalizer comes before the load balancer"])
        if ensured is None or _request(service) != _request(ensured.service):
            return _ask(observed, ENSURED)
        if [*map(_target, nodes)] != [*map(_target, ensured.nodes)]:
            return _ask(observed, ensured.news or UPDATED)
        balancer = ensured.balancer
        left = 0 if stale else ensured.at + (balancer.recheck_after or math.inf) - moment
        actions = _report(service, ensured, moment)
        if left <= 0 and not actions:
            return _ask(observed, "")
        reason = balancer.pending or "it has its load balancer"
        return Plan(actions, requeue_after=min(left, REMIND_SECONDS), reasons=[reason])

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        return Plan([_failure(observed.service, str(error))])

    async def ensure(self, service: Obj, nodes: Sequence[Obj], news: str) -> None:
        assert self._balancers
        key = key_of(service)
        self._stale.discard(key)
        try:
            balancer, last = await self._balancers.ensure(service, nodes), self._ensured.get(key)
        except Exception:
            self._stale.add(key)
            raise
        if last is None or (last.balancer.ingress, last.balancer.pending) != (balancer.ingress, balancer.pending):
            news = ENSURED
        elif balancer.warnings and balancer.warnings != last.balancer.warnings:
            news = news or ENSURED
        now = self._world.monotonic()
        self._ensured[key] = Ensured(service, nodes, balancer, now, news, last.told_at if last else now)

    def told(self, key: Key) -> None:
        self._ensured[key] = self._ensured[key]._replace(news="", told_at=self._world.monotonic())

    async def delete(self, service: Obj) -> None:
        self._stale.add(key_of(service))  # if it fails halfway, the Service may come to want its load balancer back
        if self._balancers:
            await self._balancers.delete(service)
        self._ensured.pop(key_of(service), None)


def _ask(observed: Observed, news: str) -> Plan:
    service, actions = observed.service, list[Action]()
    if news == ENSURED:
        actions.append(RecordEvent(service, "Normal", "EnsuringLoadBalancer", "Ensuring load balancer"))
    if news and not observed.nodes:
        message = "There are no available nodes for LoadBalancer"
        actions.append(RecordEvent(service, "Warning", "UnAvailableLoadBalancer", message))
    actions.append(Run("ensure", (service, observed.nodes, news)))
    return Plan(actions, requeue_after=0, reasons=["the provider is asked"])


def _report(service: Obj, ensured: Ensured, moment: float) -> list[Action]:
    """Puts the provider's answer into the status and an event, as far as that is not done."""
    balancer, news, told = ensured.balancer, ensured.news, Run("told", (key_of(service),))
    ingress = [{"ipMode": "VIP", **point} if "ip" in point else point for point in balancer.ingress]
    actions: list[Action] = []
    if ingress != ingress_of(service):
        actions.append(_patch(service, {}, loadBalancer={"ingress": ingress or None}))
    if balancer.pending and (news or moment >= ensured.told_at + REMIND_SECONDS):
        actions += [_failure(service, balancer.pending), told]
    elif news:
        actions += [RecordEvent(service, "Warning", *warning) for warning in balancer.warnings]
        actions += [RecordEvent(service, "Normal", news, MESSAGES[news]), told]
    return actions


def _clean_up(service: Obj) -> Plan:
    release = {"$deleteFromPrimitiveList/finalizers": [LOAD_BALANCER_CLEANUP], "annotations": {PROVIDER: None}}
    actions: list[Action] = [
        RecordEvent(service, "Normal", "DeletingLoadBalancer", "Deleting load balancer"),
        Run("delete", (service,)),
        _patch(service, release, loadBalancer={"ingress": None}),
        RecordEvent(service, "Normal", "DeletedLoadBalancer", "Deleted load balancer"),
    ]
    return Plan(actions, reasons=["it is to have no load balancer of ours"])


def _patch(service: Obj, metadata: Obj, **status: Any) -> Patch:
    """Changes the Service as it was read. Upstream's role may write only `status`, which takes metadata too."""
    metadata = {**metadata, "resourceVersion": service["metadata"]["resourceVersion"]}
    return Patch(SERVICES, key_of(service), {"metadata": metadata, "status": status}, "strategic", "status")


def _failure(service: Obj, why: str) -> RecordEvent:
    return RecordEvent(service, "Warning", "SyncLoadBalancerFailed", f"Error syncing load balancer: {why}")


def _has_finalizer(service: Obj) -> bool:
    return LOAD_BALANCER_CLEANUP in (service["metadata"].get("finalizers") or ())


def _is_balanced(service: Obj) -> bool:
    return service["spec"].get("type") == "LoadBalancer"


def _request(service: Obj) -> object:
    """Returns what matters of a Service to its load balancer."""
    return service["spec"], objects.annotations_of(service)


def _target(node: Obj | None) -> object:
    """Returns what matters of a node to load balancers."""
    if node is None or not takes_traffic(node):
        return None
    return node["metadata"]["name"], node["spec"].get("providerID"), addresses_of(node)


def _balanced_index(service: Obj) -> Iterable[str]:
    return ("yes",) if _is_balanced(service) else ()


def _service_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return {key_of(each) for each in (old, new) if each and (_is_balanced(each) or _has_finalizer(each))}


def _node_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return () if _target(old) == _target(new) else map(key_of, caches[SERVICES].by_index("balanced", "yes"))
