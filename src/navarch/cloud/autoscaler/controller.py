"""The autoscaler's controller. It has one key, since every decision is about the whole cluster."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import replace

from navarch.api import objects
from navarch.client.resources import DAEMON_SETS, DISRUPTION_BUDGETS, NODES, PODS
from navarch.cloud.autoscaler import trials
from navarch.cloud.autoscaler.decision import REFUSED_REST, STATUS, Memory, Observed, decide, has_failed, rest, why_not
from navarch.cloud.autoscaler.groups import Group, Past, group_of, has_started
from navarch.cloud.autoscaler.pods import is_expendable, may_be_disrupted, must_leave, wants_node, why_it_stays
from navarch.cloud.provider import NodeGroup, NodeGroups
from navarch.controlloop.plan import Caches, Plan, RecordEvent, Run, Watch
from navarch.machinery.clock import World
from navarch.machinery.types import Key, Obj, key_of

KEY = Key("", "cluster")
MAX_PENDING = 500
"""So many pods are tried in one round."""
GATHER_SECONDS = 0.2
_PLACE, _WAITING = "autoscaler-place", "/"
_RIVALS = {"app": "cluster-autoscaler", "app.kubernetes.io/name": "aws-cluster-autoscaler"}
"""Labels of the pods of upstream's autoscaler, from its manifest and from its chart."""


class Autoscaler:
    name = "node-group-controller"
    event_source = "cluster-autoscaler"

    def __init__(self, cloud: NodeGroups, scheduler: trials.Scheduler, world: World) -> None:
        self.watches: Sequence[Watch] = (
            Watch(PODS, _pod_keys, {_PLACE: _place}),
            Watch(NODES, _node_keys),
            Watch(DAEMON_SETS, lambda old, new, caches: ()),
            Watch(DISRUPTION_BUDGETS, lambda old, new, caches: ()),
        )
        self._cloud, self._scheduler, self._world = cloud, scheduler, world
        self._groups: Sequence[NodeGroup] = ()
        self._listed_at = -math.inf
        self._machines: frozenset[str] | None = None
        """The provider IDs of the nodes in the first round after the listing."""
        self._memory = Memory()

    def observe(self, key: Key, caches: Caches) -> Observed:
        moment, now = self._world.monotonic(), self._world.now()
        observed = Observed(moment=moment, age=moment - self._listed_at, memory=self._memory)
        if observed.age == math.inf or any(map(_is_rival, caches[PODS].list("kube-system"))):
            return observed
        by_machine = {each["spec"].get("providerID", ""): each for each in caches[NODES].list()}
        observed = replace(observed, machines_changed=self._have_changed(frozenset(by_machine)))
        if not self._groups:
            return replace(observed, pending=caches[PODS].by_index(_PLACE, _WAITING)[:MAX_PENDING])
        pasts = self._memory.groups
        groups = [group_of(each, by_machine, pasts.get(each.name, Past()), now, moment) for each in self._groups]
        with self._scheduler.trial():
            observed, taken = self._with_options(replace(observed, groups=groups, unnamed="" in by_machine), caches)
            return self._with_unneeded(observed, taken, caches)

    def _have_changed(self, machines: frozenset[str]) -> bool:
        if self._machines is None:
            self._machines = machines
        return machines != self._machines

    def _with_options(self, observed: Observed, caches: Caches) -> tuple[Observed, set[str]]:
        """Also returns the nodes that pending pods are about to get."""
        waiting = sorted(caches[PODS].by_index(_PLACE, _WAITING), key=objects.created_at, reverse=True)[:MAX_PENDING]
        if not waiting:
            return observed, set()
        scheduler, daemon_sets, moment = self._scheduler, list(caches[DAEMON_SETS].list()), observed.moment
        with scheduler.trial():
            for group in observed.groups:
                if group.template and not has_failed(group, moment):
                    for index in range(group.past.coming):
                        trials.add_node(scheduler, group.template, f"{group.name}/coming/{index}", daemon_sets)
            homes = [(pod, scheduler.place(pod)[0]) for pod in trials.largest_first(waiting)]
            pending = [pod for pod, home in homes if not home]
            able = [each for each in observed.groups if pending and not why_not(each, moment)]
            options = [trials.option(scheduler, each, pending, daemon_sets) for each in able]
        return replace(observed, pending=pending, options=options), {home for _, home in homes}

    def _with_unneeded(self, observed: Observed, taken: set[str], caches: Caches) -> Observed:
        budgets = list(caches[DISRUPTION_BUDGETS].list())
        pods, staying = dict[str, Sequence[Obj]](), dict[str, str]()
        ranked: list[tuple[tuple[bool, float, str], trials.Candidate]] = []
        for group in observed.groups:
            draining = {key_of(each).name for each in group.draining}
            for node in group.nodes:
                name = key_of(node).name
                share = max(self._scheduler.share(name, each) for each in trials.RESOURCES)
                if name not in draining and (share >= group.cloud.idle_share or not has_started(node)):
                    continue
                pods[name] = sorted(filter(must_leave, caches[PODS].by_index(_PLACE, name)), key=key_of)
                moving = [each for each in pods[name] if not objects.is_deleting(each) and not is_expendable(each)]
                if why := why_it_stays(node, pods[name], budgets):
                    staying[name] = why
                elif name in draining:
                    self._scheduler.remove_node(name)
                    taken.update(self._scheduler.place(each)[0] for each in moving)
                elif all(may_be_disrupted(each, budgets) for each in moving):
                    rank = name not in observed.memory.idle_since, share, name
                    ranked.append((rank, trials.Candidate(name, group, moving)))
        candidates = [each for _, each in sorted(ranked, key=lambda each: each[0])]
        unneeded = trials.unneeded(self._scheduler, candidates, taken)
        return replace(observed, unneeded=unneeded, pods=pods, staying=staying)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        plan = decide(observed, now)
        return replace(plan, debounce=GATHER_SECONDS) if plan.requeue_after else plan

    def failed(self, observed: Observed, plan: Plan, error: Exception, now: float) -> Plan:
        sizes = dict(each.arguments for each in plan.actions if isinstance(each, Run) and each.name == "resize")
        grown: list[Group] = [each for each in observed.groups if sizes.get(each.name, 0) > each.cloud.size]
        if not grown:
            return Plan(
                [RecordEvent(STATUS, "Warning", "CloudProviderError", str(error))] if isinstance(error, OSError) else []
            )
        event = RecordEvent(
            STATUS, "Warning", "FailedToScaleUpGroup", f"Scale-up failed for group {grown[0].name}: {error}"
        )
        return Plan([rest(grown[0], REFUSED_REST, observed.moment), event])

    async def list_groups(self) -> None:
        self._groups = await self._cloud.list()
        self._listed_at, self._machines = self._world.monotonic(), None

    async def resize(self, group: str, size: int) -> None:
        self._listed_at = -math.inf  # also a call that fails may have been done
        await self._cloud.resize(group, size)

    async def remove(self, group: str, machine: str) -> None:
        self._listed_at = -math.inf
        await self._cloud.remove(group, machine)

    def remember(self, memory: Memory) -> None:
        self._memory = memory

    def rest(self, group: str, past: Past) -> None:
        self._memory = replace(self._memory, groups={**self._memory.groups, group: past})


def _is_rival(pod: Obj) -> bool:
    return objects.is_ready(pod) and any(objects.labels_of(pod).get(key) == value for key, value in _RIVALS.items())


def _place(pod: Obj) -> Iterable[str]:
    if node := pod["spec"].get("nodeName"):
        return (node,)
    return (_WAITING,) if wants_node(pod) else ()


def _pod_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    return (KEY,) if new and wants_node(new) and not (old and wants_node(old)) else ()


def _node_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    same = old and new and old["spec"] == new["spec"] and objects.is_ready(old) == objects.is_ready(new)
    return () if same else (KEY,)
