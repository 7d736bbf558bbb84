"""Keeps the last hour of what the node and its pods use: a reading a minute, and one more whenever somebody asks.

It is in memory only, and is sent nowhere until it is asked for (decision 119).
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from navarch.api.objects import created_at
from navarch.kubelet.cgroup_usage import Usage
from navarch.kubelet.stats import Stats, machine_usage
from navarch.machinery.clock import World
from navarch.machinery.selectors import LabelSelector
from navarch.machinery.types import Obj

PERIOD, KEPT_SECONDS = 60.0, 3600.0
SPACING, FIRST_SPACING = 10.0, 1.0
"""Seconds between two readings at least, which bounds their number; the second may come sooner, to give a first rate."""
MOST_PODS = 1000
"""Pods that are remembered; those that were read longest ago go first."""
log = logging.getLogger(__name__)


class Reading(NamedTuple):
    at: float
    """On the clock that nobody sets."""
    cpu_nanos: int
    memory: int


@dataclass(slots=True)
class Series:
    """The readings of one pod, or of the machine."""

    name: str
    namespace: str = ""
    labels: Mapping[str, str] = field(default_factory=dict[str, str])
    created: float = 0.0
    readings: deque[Reading] = field(default_factory=deque[Reading])

    def add(self, at: float, usage: Usage) -> None:
        spacing = SPACING if len(self.readings) > 1 else FIRST_SPACING
        if not self.readings or at - self.readings[-1].at >= spacing:
            self.readings.append(Reading(at, usage.cpu_nanos, usage.memory_working_set))

    def forget_before(self, at: float) -> None:
        while self.readings and self.readings[0].at < at:
            self.readings.popleft()

    def points(self, epoch: float) -> list[tuple[float, float | None, int]]:
        """Returns (time, cores since the reading before, bytes); `epoch` is the time at which the readings' clock began."""
        cores = [None, *(_cores(*pair) for pair in pairwise(self.readings))]
        return [(round(epoch + r.at, 1), rate, r.memory) for r, rate in zip(self.readings, cores, strict=False)]


def _cores(before: Reading, after: Reading) -> float | None:
    """Returns None where the counter began anew."""
    used = after.cpu_nanos - before.cpu_nanos
    return round(used / 1e9 / (after.at - before.at), 6) if used >= 0 else None


class UsageHistory:
    """`pods` are those that the node has now."""

    def __init__(self, node: str, pods: Callable[[], Sequence[Obj]], stats: Stats, world: World) -> None:
        self._pods, self._stats, self._world = pods, stats, world
        self._machine = Series(node)
        self._by_uid: dict[str, Series] = {}
        """In the order in which they were last read."""

    async def run(self) -> None:
        while True:
            await self._world.sleep(PERIOD)
            try:
                await self._read_machine()
                await self._read(self._pods())
            except Exception:
                log.exception("usage history")

    async def of_node(self) -> list[Obj]:
        await self._read_machine()
        return [self._told(self._machine, running=True)]

    async def of_pods(self, namespace: str, name: str, selector: LabelSelector, since: float = 0.0) -> list[Obj]:
        """Returns the series of a namespace's pods, also of those that have ended; an empty name is any.

        Pods that were created before `since` are left out: they were in an earlier namespace of that name."""

        def wanted(its_namespace: str, its_name: str, labels: Mapping[str, str]) -> bool:
            return its_namespace == namespace and name in ("", its_name) and selector.matches(labels)

        running = await self._read(pod for pod in self._pods() if wanted(*_identity(pod)))
        found = ((uid, s) for uid, s in self._by_uid.items() if wanted(s.namespace, s.name, s.labels))
        return [self._told(series, running=uid in running) for uid, series in found if series.created >= since]

    def _told(self, series: Series, *, running: bool) -> Obj:
        points = series.points(self._world.now() - self._world.monotonic())
        return {"name": series.name, "running": running, "points": points}

    async def _read_machine(self) -> None:
        usage = await asyncio.to_thread(machine_usage)
        now = self._world.monotonic()
        self._machine.add(now, usage)
        self._machine.forget_before(now - KEPT_SECONDS)

    async def _read(self, pods: Iterable[Obj]) -> set[str]:
        """Takes a reading of each pod that has a cgroup, and returns their uids."""
        chosen = list(pods)
        usages = await asyncio.to_thread(lambda: [self._stats.of_pod(pod) for pod in chosen])
        now, read = self._world.monotonic(), set[str]()
        for pod, usage in zip(chosen, usages, strict=True):
            if usage is not None:
                uid, (namespace, name, labels) = pod["metadata"]["uid"], _identity(pod)
                series = self._by_uid[uid] = self._by_uid.pop(uid, None) or Series(name, namespace)
                series.labels, series.created = labels, created_at(pod)
                series.add(now, usage)
                read.add(uid)
        for uid, series in list(self._by_uid.items()):
            series.forget_before(now - KEPT_SECONDS)
            if not series.readings or len(self._by_uid) > MOST_PODS:
                del self._by_uid[uid]
        return read


def _identity(pod: Obj) -> tuple[str, str, Mapping[str, str]]:
    meta = pod["metadata"]
    return meta["namespace"], meta["name"], meta.get("labels") or {}
