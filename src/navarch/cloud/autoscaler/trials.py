"""Asks the scheduler how many nodes pending pods need, and which nodes nobody needs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import NamedTuple, Protocol

from navarch.api.objects import labels_of
from navarch.api.podspec.resources import requests_of
from navarch.api.well_known import HOSTNAME
from navarch.cloud.autoscaler.groups import Group
from navarch.machinery.types import Key, Obj, key_of

RESOURCES = ("cpu", "memory")
MAX_DRAINS_TRIED = 30
"""So many nodes with pods are tried in one round."""


class Scheduler(Protocol):
    """The cluster as the scheduler sees it, to try things on. `scheduler/what_if.py` is one."""

    def trial(self) -> AbstractContextManager[None]: ...

    def add_node(self, node: Obj) -> None: ...

    def remove_node(self, name: str) -> None: ...

    def place(self, pod: Obj, among: Collection[str] | None = None) -> tuple[str, str]: ...

    def share(self, node: str, resource: str) -> float: ...


class Option(NamedTuple):
    """The help that a group could give to pending pods."""

    group: str
    nodes: int
    pods: Sequence[Key]
    waste: float
    """The share of the new nodes that nobody would request."""
    refusals: Mapping[Key, str]


class Candidate(NamedTuple):
    """A node that may go, if these pods find room elsewhere."""

    name: str
    group: Group
    pods: Sequence[Obj]


def add_node(scheduler: Scheduler, template: Obj, name: str, daemon_sets: Sequence[Obj]) -> str:
    """Adds a node as a group would, with the pods that DaemonSets would put there."""
    metadata = {"name": name, "labels": {**labels_of(template), HOSTNAME: name}}
    scheduler.add_node({**template, "metadata": metadata})
    for each in daemon_sets:
        pod, key = each["spec"]["template"], key_of(each)
        metadata = {"name": f"{key.name}/{name}", "namespace": key.namespace, "labels": labels_of(pod)}
        scheduler.place({"metadata": metadata, "spec": pod["spec"]}, [name])
    return name


def largest_first(pods: Sequence[Obj]) -> list[Obj]:
    def size(pod: Obj) -> tuple[list[int], Key]:
        requests = requests_of(pod["spec"])
        return [-requests.get(each, 0) for each in RESOURCES], key_of(pod)

    return sorted(pods, key=size)


def option(scheduler: Scheduler, group: Group, pods: Sequence[Obj], daemon_sets: Sequence[Obj]) -> Option:
    """Fills new nodes of a group with the pods, and opens a further one only for a pod that fits on none."""
    assert group.template
    used, spare, helped, refusals = list[str](), "", list[Key](), dict[Key, str]()
    with scheduler.trial():
        for pod in pods:
            node, why = scheduler.place(pod, used) if used else ("", "")
            if not node and len(used) < group.cloud.most - group.cloud.size:
                spare = spare or add_node(scheduler, group.template, f"{group.name}/new/{len(used)}", daemon_sets)
                node, why = scheduler.place(pod, [spare])
                if node:
                    used, spare = [*used, spare], ""
            if node:
                helped.append(key_of(pod))
            else:
                refusals[key_of(pod)] = why.partition("available: ")[2].rstrip(".") or why
        free = [1 - scheduler.share(name, each) for name in used for each in RESOURCES]
    return Option(group.name, len(used), helped, sum(free) / max(len(free), 1), refusals)


def unneeded(scheduler: Scheduler, candidates: Sequence[Candidate], taken: Collection[str]) -> list[str]:
    """Returns nodes that can all go together. One that is `taken`, or gets the pods of another, stays."""
    found, staying, leaving, tried = list[str](), set(taken), Counter[str](), 0
    for name, group, pods in candidates:
        if name in staying or leaving[group.name] >= group.spare:
            continue
        if (tried := tried + bool(pods)) > MAX_DRAINS_TRIED and pods:
            continue
        with scheduler.trial():
            scheduler.remove_node(name)
            homes = [scheduler.place(pod)[0] for pod in pods]
        if all(homes):
            scheduler.remove_node(name)
            for pod, home in zip(pods, homes, strict=True):
                scheduler.place(pod, [home])
            found.append(name)
            staying.update(homes)
            leaving[group.name] += 1
    return found
