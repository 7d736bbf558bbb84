"""Decides which group grows, which gives up, and which nodes go. The taint on a node is all the state of its drain."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from navarch.api import objects
from navarch.api.well_known import TO_BE_DELETED
from navarch.client.resources import NODES
from navarch.cloud.autoscaler.groups import CANDIDATE, PROVISION_SECONDS, Group, Past, taints_of
from navarch.cloud.autoscaler.trials import Option
from navarch.controlloop.plan import Action, Evict, Patch, Plan, RecordEvent, Run
from navarch.machinery.types import Key, Obj, key_of

FRESH_SECONDS, BUSY_SECONDS, WATCHFUL_SECONDS, REST_SECONDS = 2.0, 10.0, 60.0, 600.0
"""How old the list of groups may be: to act on it, while something is waited for, while it may soon matter, and otherwise."""
REMIND_SECONDS = 600.0
SETTLE_SECONDS = 3.0
"""From the taint to the end of a machine at least: the scheduler may have been binding a pod to it."""
DRAIN_SECONDS = 720.0
EVICT_SECONDS = 2.0
MAX_EMPTY_AT_ONCE = 10
REFUSED_REST, FAILED_REST, LONGEST_REST = 30.0, 300.0, 1800.0
"""A group's first rest after a call that failed, and after machines that did not come. Each is twice the last."""
STATUS: Obj = {
    "apiVersion": "v1",
    "kind": "ConfigMap",
    "metadata": {"namespace": "kube-system", "name": "cluster-autoscaler-status"},
}
"""The object that events about groups are attached to, as upstream has it."""


@dataclass(frozen=True, slots=True)
class Memory:
    """Times are monotonic."""

    groups: Mapping[str, Past] = field(default_factory=dict[str, Past])
    idle_since: Mapping[str, float] = field(default_factory=dict[str, float])
    told: Mapping[str, float] = field(default_factory=dict[str, float])
    """When each pod, by uid, heard that no group helps it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Observed:
    moment: float
    age: float
    """Seconds since the groups were listed."""
    memory: Memory = Memory()
    groups: Sequence[Group] = ()
    pending: Sequence[Obj] = ()
    """Pods that fit neither on a node nor on one that is on its way."""
    options: Sequence[Option] = ()
    unneeded: Sequence[str] = ()
    pods: Mapping[str, Sequence[Obj]] = field(default_factory=dict[str, Sequence[Obj]])
    """The pods that must leave each node that is unneeded or being drained."""
    staying: Mapping[str, str] = field(default_factory=dict[str, str])
    """Why a node that is being drained may not go after all."""
    unnamed: bool = False
    """Some node has no provider ID, so a machine that seems to have no node may have one."""
    machines_changed: bool = False
    """Nodes have come or gone since the list was made, so a group may have."""


def decide(observed: Observed, now: float) -> Plan:
    busy = bool(observed.pending and observed.groups) or any(each.past.coming for each in observed.groups)
    watchful = observed.pending or observed.unneeded or observed.machines_changed
    left = (BUSY_SECONDS if busy else WATCHFUL_SECONDS if watchful else REST_SECONDS) - observed.age
    memory = _memory(observed)
    calls = _give_up(observed) or _grow(observed)
    actions = calls or [*_refusals(observed), *_drain(observed, now), *_mark(observed, memory, now)]
    if left <= 0 or (observed.age > FRESH_SECONDS and any(not isinstance(each, Evict) for each in actions)):
        return Plan([Run("list_groups")], requeue_after=0, reasons=["the cloud is asked for its groups"])
    if not observed.groups:  # a new pod has had them listed, since one may just have been made; it is told nothing
        actions = []
    waits = [left, BUSY_SECONDS if observed.groups else WATCHFUL_SECONDS]
    for group in observed.groups:
        waits += [EVICT_SECONDS] if group.draining else []
        due = (memory.idle_since.get(key_of(each).name) for each in group.nodes)
        waits += [
            wait for at in due if at is not None and (wait := at + group.cloud.idle_seconds - observed.moment) > 0
        ]
    reasons = [
        f"{each.name} has {len(each.nodes)} nodes of {each.cloud.size}, and {each.past.coming} on their way"
        for each in observed.groups
    ]
    remember: list[Action] = [Run("remember", (memory,))] if memory != observed.memory else []
    return Plan(remember + actions, 0 if calls else min(waits), reasons=reasons or ["there are no node groups"])


def rest(group: Group, first: float, moment: float) -> Run:
    pause = min(first * 2 ** min(group.past.failures, 10), LONGEST_REST)
    return Run(
        "rest", (group.name, group.past._replace(failures=group.past.failures + 1, resting_until=moment + pause))
    )


def why_not(group: Group, moment: float) -> str:
    """Returns why a group cannot grow now; "" where it can."""
    if group.cloud.size >= group.cloud.most:
        return "max node group size reached"
    if moment < group.past.resting_until:
        return "in backoff after failed scale-up"
    return "" if group.template else "it is not known what its nodes are like"


def has_failed(group: Group, moment: float) -> bool:
    late = moment - group.past.coming_since > PROVISION_SECONDS
    return bool(group.past.coming) and (late or bool(group.cloud.failure))


def _memory(observed: Observed) -> Memory:
    """A node is not idle while its group grows."""
    old, moment = observed.memory, observed.moment
    growing = {key_of(node).name for each in observed.groups if each.past.coming for node in each.nodes}
    told = {uid: old.told.get(uid, -REMIND_SECONDS) for uid in map(objects.uid_of, observed.pending)}
    if not any(each.nodes for each in observed.options):
        told = {uid: moment if moment - at >= REMIND_SECONDS else at for uid, at in told.items()}
    idle = {name: old.idle_since.get(name, moment) for name in observed.unneeded if name not in growing}
    return Memory({each.name: each.past for each in observed.groups}, idle, told)


def _give_up(observed: Observed) -> list[Action]:
    """Takes back the wish for machines that do not come, so that another group gets its turn."""
    for group in observed.groups:
        if not has_failed(group, observed.moment) or observed.moment < group.past.resting_until:
            continue
        cloud = group.cloud
        message = f"Nodes added to group {group.name} failed to register within {PROVISION_SECONDS / 60:.0f}m"
        event = RecordEvent(STATUS, "Warning", "ScaleUpTimedOut", message)
        if cloud.failure:
            event = RecordEvent(
                STATUS, "Warning", "ScaleUpFailed", f"Group {group.name} gets no machines: {cloud.failure}"
            )
        size = min(max(len(cloud.machines), cloud.least), cloud.size)
        lost = () if cloud.failure or observed.unnamed else group.unregistered[: max(size - cloud.least, 0)]
        return [
            rest(group, FAILED_REST, observed.moment),
            event,
            *([Run("resize", (group.name, size))] if size < cloud.size else []),
            *(Run("remove", (group.name, machine)) for machine in lost),
        ]
    return []


def _grow(observed: Observed) -> list[Action]:
    """The group that wastes least grows. The pods that it does not take are looked at in the next round."""
    best = min((each for each in observed.options if each.nodes), key=lambda o: (o.waste, o.group), default=None)
    if best is None:
        return []
    cloud = next(each.cloud for each in observed.groups if each.name == best.group)
    size, helped = cloud.size + best.nodes, set(best.pods)
    message = f"pod triggered scale-up: [{{{cloud.name} {cloud.size}->{size} (max: {cloud.most})}}]"
    return [
        Run("resize", (cloud.name, size)),
        RecordEvent(STATUS, "Normal", "ScaledUpGroup", f"Scale-up: group {cloud.name} size set to {size}"),
        *(RecordEvent(pod, "Normal", "TriggeredScaleUp", message) for pod in observed.pending if key_of(pod) in helped),
    ]


def _refusals(observed: Observed) -> list[Action]:
    refusals: dict[str, Mapping[Key, str]] = {each.group: each.refusals for each in observed.options}
    actions: list[Action] = []
    for pod in observed.pending:
        if observed.moment - observed.memory.told.get(objects.uid_of(pod), -REMIND_SECONDS) >= REMIND_SECONDS:
            reasons = (
                f"{each.name}: {why_not(each, observed.moment) or refusals[each.name][key_of(pod)]}"
                for each in observed.groups
            )
            message = f"pod didn't trigger scale-up: {'; '.join(reasons)}"
            actions.append(RecordEvent(pod, "Normal", "NotTriggerScaleUp", message[:1024]))
    return actions


def _drain(observed: Observed, now: float) -> list[Action]:
    actions: list[Action] = []
    for group in observed.groups:
        for index, node in enumerate(group.draining):
            name, since = key_of(node).name, _tainted_at(node)
            pods, why = observed.pods.get(name, ()), observed.staying.get(name, "")
            if index >= group.cloud.size - group.cloud.least:
                why = "its group is at its least size"
            elif pods and now - since > DRAIN_SECONDS:
                why = f"pod {key_of(pods[0])} has not left in {DRAIN_SECONDS / 60:.0f}m"
            if why:
                actions += [_taint(node), RecordEvent(node, "Warning", "ScaleDownFailed", f"the node stays: {why}")]
            elif pods:
                said = ("ScaleDown", "deleting pod for node scale down")
                actions += [Evict(each, said) for each in pods if not objects.is_deleting(each)]
            elif now - since >= SETTLE_SECONDS:
                actions.append(Run("remove", (group.name, node["spec"]["providerID"])))
                actions.append(RecordEvent(node, "Normal", "ScaleDown", "node removed by cluster autoscaler"))
    return actions


def _mark(observed: Observed, memory: Memory, now: float) -> list[Action]:
    """Taints idle nodes, softly until their time is up. Empty ones go together, others one by one."""
    actions: list[Action] = []
    draining = [key_of(node).name for each in observed.groups for node in each.draining]
    for group in observed.groups:
        for node in group.nodes:
            name = key_of(node).name
            if name in draining:
                continue
            since = memory.idle_since.get(name)
            due = since is not None and observed.moment - since >= group.cloud.idle_seconds
            waits = observed.pods.get(name) and any(observed.pods.get(each) for each in draining)
            if due and not waits and len(draining) < MAX_EMPTY_AT_ONCE:
                draining.append(name)
                actions.append(_taint(node, {"key": TO_BE_DELETED, "value": str(int(now)), "effect": "NoSchedule"}))
                actions.append(RecordEvent(node, "Normal", "ScaleDown", "marked the node as toBeDeleted/unschedulable"))
            elif (since is not None) != objects.has_taint(node, CANDIDATE):
                soft = {"key": CANDIDATE, "value": str(int(now)), "effect": "PreferNoSchedule"}
                actions.append(_taint(node) if since is None else _taint(node, soft))
    return actions


def _tainted_at(node: Obj) -> float:
    value = next(each.get("value", "") for each in taints_of(node) if each["key"] == TO_BE_DELETED)
    return float(value) if value.isdecimal() else 0.0


def _taint(node: Obj, *ours: Obj) -> Patch:
    others = [each for each in taints_of(node) if each["key"] not in (TO_BE_DELETED, CANDIDATE)]
    metadata = {"resourceVersion": node["metadata"]["resourceVersion"]}
    return Patch(NODES, key_of(node), {"metadata": metadata, "spec": {"taints": [*others, *ours]}})
