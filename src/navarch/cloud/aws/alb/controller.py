"""Keeps one load balancer for each Gateway, or group of Ingresses, and removes it before they go.

One round changes AWS and remembers the outcome; the next writes it into statuses. AWS is asked when something has
changed, and every ten minutes for what was changed by hand.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple, Protocol

from navarch.api.objects import uid_of
from navarch.client.backends import ServicePort, by_port, service_of
from navarch.client.interface import Resource
from navarch.client.resources import ENDPOINT_SLICES, NAMESPACES, NODES
from navarch.cloud.aws.alb.model import Backend, Balancer, Target, Wanted
from navarch.cloud.aws.alb.stack import Stacks
from navarch.cloud.aws.balancers.annotations import warning_of
from navarch.cloud.aws.controllers import Context
from navarch.cloud.aws.instances import instance_id
from navarch.cloud.balanced import takes_traffic
from navarch.controlloop.plan import Action, Caches, Patch, Plan, RecordEvent, Run, Watch
from navarch.machinery.types import Key, Obj, key_of

FINALIZER = "alb.navarch.io/resources"
RECHECK_SECONDS = 600.0
SWEEP = Key("", "")
"""The key that looks for load balancers whose owners went without waiting for them."""
_BY_SERVICE = "alb-service"


class Asked(NamedTuple):
    """The load balancer that the objects of one key ask for."""

    members: Sequence[Obj] = ()
    leaving: Sequence[Obj] = ()
    """They have the finalizer, and are members no longer."""
    finalizer: str = FINALIZER
    balancer: Balancer | None = None
    problem: str = ""
    """Why members have no `balancer`."""
    not_taken: Sequence[Sequence[str]] = ()
    """For each member, its annotations that have no effect on `balancer`."""
    detail: Any = None
    """For the front itself."""


class Front(Protocol):
    """Ingresses, or Gateways."""

    @property
    def kind(self) -> str: ...

    @property
    def resource(self) -> Resource: ...

    @property
    def watches(self) -> Sequence[Watch]: ...

    def asked(self, key: Key, caches: Caches) -> Asked: ...

    def note(self, key: Key, asked: Asked) -> None:
        """Hears what the last decision about a key rested on."""
        ...

    def statuses(self, asked: Asked, hostname: str, problem: str, now: float) -> list[Action]: ...

    def released(self, obj: Obj, hostname: str, now: float) -> list[Action]:
        """Takes back what was said in the status of an object that leaves."""
        ...


class Applied(NamedTuple):
    """The load balancer as it was last applied to AWS. Times are monotonic."""

    wanted: Wanted | None = None
    """None after a failure."""
    balancer: Balancer | None = None
    hostname: str = ""
    read_at: float = -math.inf


class Observed(NamedTuple):
    key: Key
    moment: float
    asked: Asked = Asked()
    wanted: Wanted | None = None
    applied: Applied = Applied()
    told: tuple[object, ...] = ()
    swept_at: float = -math.inf


class AlbController:
    def __init__(self, front: Front, context: Context) -> None:
        self.name = f"alb-{front.kind.lower()}-controller"
        self.watches: Sequence[Watch] = (
            *front.watches,
            Watch(ENDPOINT_SLICES, self._slice_keys, {_BY_SERVICE: lambda each: [str(service_of(each))]}),
            Watch(NODES, self._node_keys),
            Watch(
                NAMESPACES, lambda old, new, caches: () if old or key_of(new or {}).name != "kube-system" else [SWEEP]
            ),
        )
        self._front, self._stacks, self._world = front, Stacks(front.kind, context), context.world
        self._applied: dict[Key, Applied] = {}
        self._services: dict[Key, set[Key]] = {}
        self._told: dict[Key, tuple[object, ...]] = {}
        self._swept_at = -math.inf
        self._wake: Callable[[Key], None] = lambda key: None

    def on_change(self, wake: Callable[[Key], None]) -> None:
        self._wake = wake

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        if key == SWEEP:
            return Observed(key, self._world.monotonic(), swept_at=self._swept_at)
        asked, applied = self._front.asked(key, caches), self._applied.get(key, Applied())
        balancer = asked.balancer or applied.balancer  # while it is not valid, the last one follows its pods
        wanted = _wanted(balancer, caches) if balancer and asked.members else None
        return Observed(key, self._world.monotonic(), asked, wanted, applied, self._told.get(key, ()))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        key, moment, asked, wanted, applied, _, swept_at = observed
        if key == SWEEP:
            left = swept_at + RECHECK_SECONDS - moment
            return Plan([Run("sweep")] if left <= 0 else [], requeue_after=max(left, 0))
        actions: list[Action] = [Run("note", (key, asked, wanted))]
        if not asked.members:
            actions += [Run("delete", (key, bool(asked.leaving))), *self._release(observed, now)]
            return Plan(actions, reasons=["it is to have no load balancer"])
        if bare := [each for each in asked.members if asked.finalizer not in finalizers_of(each)]:
            actions += [self._finalize(each, [*finalizers_of(each), asked.finalizer]) for each in bare]
            return Plan(actions, reasons=["the finalizer comes before the load balancer"])
        left = applied.read_at + RECHECK_SECONDS - moment
        if wanted and (wanted != applied.wanted or left <= 0):
            return Plan([*actions, Run("ensure", (key, wanted, left <= 0))], 0, reasons=["AWS is asked"])
        actions += self._front.statuses(asked, applied.hostname, asked.problem, now)
        actions += _events(observed) + ([] if asked.problem else self._release(observed, now))
        return Plan(actions, left if wanted else RECHECK_SECONDS, reasons=[asked.problem or "it has its load balancer"])

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        if not isinstance(error, OSError):
            return Plan()
        asked, message = observed.asked, f"Failed deploy model due to {error}"[:1024]
        events = [
            RecordEvent(each, "Warning", "FailedDeployModel", message) for each in (*asked.members, *asked.leaving)
        ]
        return Plan([*events, *self._front.statuses(asked, observed.applied.hostname, message, now)])

    def _release(self, observed: Observed, now: float) -> list[Action]:
        actions: list[Action] = []
        for each in observed.asked.leaving:
            actions += self._front.released(each, observed.applied.hostname, now)
            actions.append(self._finalize(each, [f for f in finalizers_of(each) if f != observed.asked.finalizer]))
        return actions

    def _finalize(self, obj: Obj, finalizers: list[str]) -> Patch:
        metadata = {"finalizers": finalizers, "resourceVersion": obj["metadata"]["resourceVersion"]}
        return Patch(self._front.resource, key_of(obj), {"metadata": metadata})

    def note(self, key: Key, asked: Asked, wanted: Wanted | None) -> None:
        self._front.note(key, asked)
        self._services.pop(key, None)
        if wanted:
            self._services[key] = {each.service for each in wanted.targets}

    def told(self, key: Key, what: tuple[object, ...]) -> None:
        self._told[key] = what

    async def ensure(self, key: Key, wanted: Wanted, afresh: bool) -> None:
        last = self._applied.get(key, Applied())
        self._applied[key] = last._replace(wanted=None)
        hostname = await self._stacks.ensure(key, wanted, afresh=afresh)
        read_at = self._world.monotonic() if afresh else last.read_at
        self._applied[key] = Applied(wanted, wanted.balancer, hostname, read_at)

    async def delete(self, key: Key, certain: bool) -> None:
        """Without a finalizer, only what was seen at AWS is looked for: most keys are of somebody else's objects."""
        if certain or self._stacks.has(key):
            self._applied.pop(key, None)
            await self._stacks.delete(key)
        self._told.pop(key, None)

    async def sweep(self) -> None:
        for key in await self._stacks.keys():
            self._wake(key)
        self._swept_at = self._world.monotonic()

    def _slice_keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
        service = service_of(new or old or {})
        return [key for key, services in self._services.items() if service in services]

    def _node_keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
        same = old and new and (instance_id(old), takes_traffic(old)) == (instance_id(new), takes_traffic(new))
        return () if same else list(self._services)


def finalizers_of(obj: Obj) -> list[str]:
    return obj["metadata"].get("finalizers") or []


def _events(observed: Observed) -> list[Action]:
    """Tells of each change once, and of a problem again before its event expires."""
    asked = observed.asked
    period = observed.moment // (3 * RECHECK_SECONDS) if asked.problem else 0
    what = (asked.balancer, asked.problem, asked.not_taken, period, *map(uid_of, asked.members))
    if what == observed.told:
        return []
    message = f"Failed build model due to {asked.problem}"[:1024]
    events = [
        RecordEvent(each, "Warning", "FailedBuildModel", message)
        if asked.problem
        else RecordEvent(each, "Normal", "SuccessfullyReconciled", "Successfully reconciled")
        for each in asked.members
    ]
    for each, names in zip(asked.members, asked.not_taken, strict=False):
        if names:
            reason, message = warning_of(names)
            events.append(RecordEvent(each, "Warning", reason, message))
    return [*events, Run("told", (observed.key, what))]


def _wanted(balancer: Balancer, caches: Caches) -> Wanted:
    nodes = sorted((each for each in caches[NODES].list() if instance_id(each)), key=instance_id)
    serving = [instance_id(each) for each in nodes if takes_traffic(each)]
    targets = {each: _targets(each, serving, caches) for each in balancer.backends}
    return Wanted(balancer, targets, [{"spec": {"providerID": each["spec"]["providerID"]}} for each in nodes])


def _targets(backend: Backend, instances: Sequence[str], caches: Caches) -> frozenset[Target]:
    if backend.node_port:
        return frozenset(Target(each, backend.node_port) for each in instances)
    slices = caches[ENDPOINT_SLICES].by_index(_BY_SERVICE, str(backend.service))
    endpoints = by_port(each for each in slices if each["addressType"] == "IPv4")
    return frozenset(Target(e.address, e.port) for e in endpoints.get(ServicePort(backend.port_name), ()) if e.ready)
