"""The parts that run on this node, found by the files beside their processes' pid files. The kubelet asks here about their pods."""

from __future__ import annotations

import asyncio
import logging
import signal
import time
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import suppress

from navarch.client.informer import Informer
from navarch.host import parts
from navarch.host.part_logs import DNS, PROXY, STORE
from navarch.host.parts import Run, Use
from navarch.host.supervisor import Process
from navarch.kubelet.inotify import FolderWatch
from navarch.kubelet.logs import LogOptions, NoLog
from navarch.kubelet.stand_ins import PartUse
from navarch.machinery.types import Obj
from navarch.node import part_log
from navarch.node.layout import MachineLayout
from navarch.node.part_status import NODE, Place, Seen, place_of

log = logging.getLogger(__name__)
SUPERVISOR_FILE = "supervisor.pid"
USE_SECONDS = 2.0
STOP_SECONDS = 20.0
PROBE_SECONDS, ANSWER_SECONDS = 10.0, 5.0
"""The pause between probes of the other processes, and how long each has for an answer."""


class MachineParts:
    """Follows the runs of the parts, and serves their logs and use.

    `pods` has the node's pods. Without `planes`, control planes are not shown."""

    def __init__(self, layout: MachineLayout, pods: Informer, planes: bool) -> None:
        self._layout, self._pods, self._planes = layout, pods, planes
        self._changed: Callable[[], None] = lambda: None
        self._watch: FolderWatch | None = None
        self._probing: asyncio.Task[None] | None = None
        self._hanging: set[Process] = set()
        self.seen: dict[Place, Seen] = {}

    async def start(self) -> None:
        self._watch = FolderWatch(self._layout.run, self._look)
        self._look()
        self._probing = asyncio.create_task(self._probe())

    async def stop(self) -> None:
        if self._probing:
            self._probing.cancel()
        if self._watch:
            self._watch.close()

    def on_change(self, changed: Callable[[], None]) -> None:
        self._changed = changed

    def _look(self) -> None:
        """Reads the records anew. The end of a process shows when the supervisor writes the pid of the next."""
        seen = {place: each._replace(hangs=each.process in self._hanging) for place, each in self._find()}
        if seen != self.seen:
            self.seen = seen
            self._changed()

    async def _probe(self) -> None:
        """Finds the processes that hang. If this one does, the controller of nodes says so of its pods."""
        while True:
            await asyncio.sleep(PROBE_SECONDS)
            ready = {place.process: seen for place, seen in self.seen.items() if seen.lives and seen.run.ready}
            ready.pop(NODE, None)
            found = await asyncio.gather(*(self._hangs(name, seen) for name, seen in ready.items()))
            hanging = {seen.process for seen, hangs in zip(ready.values(), found, strict=True) if hangs}
            if hanging != self._hanging:
                self._hanging = hanging
                self._look()

    async def _hangs(self, process: str, seen: Seen) -> bool:
        return seen.process.is_stopped() or await parts.is_silent(self._layout.run, process, ANSWER_SECONDS)

    def _find(self) -> Iterator[tuple[Place, Seen]]:
        for file in self._layout.run.glob("*.pid" if self._planes else f"{NODE}.pid"):
            if record := parts.read(file.parent, file.stem):
                lives, main = Process.of(record.process.pid) == record.process, next(iter(record.runs), "")
                for part, run in record.runs.items():
                    if file.stem != NODE or part in (PROXY, DNS):
                        yield Place(file.stem, part), Seen(record.process, run, lives, main)
            elif file.stem.startswith(STORE):
                place = Place(file.stem, STORE)
                if process := Process.read(file):
                    known = self.seen.get(place)
                    yield place, known if known and known.process == process else _member(process, known)
                elif known := self.seen.get(place):
                    yield place, known._replace(lives=False)

    async def restart(self, place: Place, run: str) -> None:
        """Ends a run, unless it is over: alone where the part can do that, and else with its process.

        Only the supervisor starts a process, so none is ended while that is gone."""
        seen, folder = self.seen.get(place), self._layout.run
        if seen and seen.id == run:
            answers = seen.main and not seen.hangs
            if not (answers and await parts.ask(folder, place.process, f"restart {place.part}", parts.RESTART_SECONDS)):
                if Process.read(folder / SUPERVISOR_FILE):
                    await _end(seen.process, place.process == NODE)
                else:
                    log.warning("%s is not restarted: the supervisor does not run; `navarch up` starts it", place.part)
            self._look()

    # -- for the kubelet

    def claims(self, pod: Obj) -> bool:
        return place_of(pod) is not None

    def pods(self) -> Sequence[Obj]:
        return [pod for pod in self._pods.list("kube-system") if self.claims(pod)]

    def log(self, pod: Obj, options: LogOptions, previous: bool) -> AsyncIterator[bytes]:
        place, name = place_of(pod), pod["metadata"]["name"]
        if place is None or (seen := self.seen.get(place)) is None:
            raise NoLog(f'the part of pod "{name}" does not run here')
        if previous and not seen.run.previous:
            raise NoLog(f'previous terminated container "{place.part}" in pod "{name}" not found')

        def ended() -> bool:
            now = self.seen.get(place)
            return previous or now is None or now.id != seen.id or not now.lives

        span = (seen.run.previous, seen.run.started) if previous else (seen.run.started, None)
        wanted = part_log.Wanted(place.part, seen.main, *span)
        return part_log.read(self._layout.logs / f"{place.process}.log", wanted, options, ended)

    async def uses(self) -> Sequence[PartUse]:
        """Returns what each part uses. One that has two pods for a moment is counted for one."""
        pods = {place: pod for pod in self.pods() if (place := place_of(pod))}
        living = {place: seen for place, seen in self.seen.items() if place in pods and seen.lives}
        processes = {place.process: seen for place, seen in living.items()}
        answers = await asyncio.gather(*(self._use(name, seen) for name, seen in processes.items()))
        used = dict(zip(processes, answers, strict=True))
        return [
            PartUse(pods[place], seen.run.started, *use)
            for place, seen in living.items()
            if (use := used[place.process].get(place.part))
        ]

    async def _use(self, process: str, seen: Seen) -> dict[str, Use]:
        if seen.main:
            answer: dict[str, tuple[float, int]] = await parts.ask(self._layout.run, process, "use", USE_SECONDS) or {}
            return {part: Use(*use) for part, use in answer.items()}
        with suppress(OSError):
            return {STORE: await asyncio.to_thread(parts.use_of, seen.process.pid)}
        return {}


def _member(process: Process, before: Seen | None) -> Seen:
    """Returns the run of a member of etcd, which keeps no record: it counts as ready from its start."""
    started = time.time() - process.age()
    return Seen(process, Run(1, started, before.run.started if before else 0.0, ready=True), True, "")


async def _end(process: Process, is_this: bool) -> None:
    if is_this:  # a thread that waited for the end would hold it up
        signal.raise_signal(signal.SIGTERM)
    else:
        await asyncio.to_thread(process.stop, STOP_SECONDS)
