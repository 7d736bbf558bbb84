"""The parts inside a process, as the node beside it sees them.

The process keeps a record of its parts' runs beside its pid file. On a socket there it tells what they use, and restarts one.
"""

from __future__ import annotations

import asyncio
import json
import logging
import os
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, NamedTuple

from navarch.host import config_file
from navarch.host.part_cpu import Meter
from navarch.host.part_logs import acting_as, acts
from navarch.host.supervisor import Process

log = logging.getLogger(__name__)
RECORD = ".parts"
RESTART_SECONDS = 20.0
"""A part that takes longer to restart alone does so with its whole process."""


@dataclass(frozen=True, slots=True)
class Run:
    """The time from a start of a part to its end."""

    number: int
    """Counts from the start of the machine."""
    started: float
    previous: float = 0.0
    """When the run before it started; 0 where none is known."""
    ready: bool = False


@dataclass(frozen=True, slots=True)
class Record:
    process: Process
    runs: dict[str, Run]
    """By part, the main one first."""


class Use(NamedTuple):
    seconds: float
    """Processor time since the run began."""
    memory: int


def read(folder: Path, process: str) -> Record | None:
    with suppress(OSError, ValueError):
        return config_file.decode((folder / f"{process}{RECORD}").read_bytes(), Record)
    return None


async def ask(folder: Path, process: str, question: str, seconds: float) -> Any:
    """Returns a process's answer to `ping`, `use` or `restart PART`; None where none comes."""
    with suppress(OSError, ValueError):
        async with asyncio.timeout(seconds):
            reader, writer = await asyncio.open_unix_connection(str(folder / f"{process}.sock"))
            try:
                writer.write(f"{question}\n".encode())
                return json.loads(await reader.readline())
            finally:
                writer.close()
    return None


async def is_silent(folder: Path, process: str, seconds: float) -> bool:
    """Whether a process has a socket, and leaves two questions there unanswered. One may time out because the asker was held up."""
    return (folder / f"{process}.sock").is_socket() and not (
        await ask(folder, process, "ping", seconds) or await ask(folder, process, "ping", seconds)
    )


class Parts:
    """This process's parts, which all begin a run now. The first of `names` is the main one; `threads` is the Meter's."""

    def __init__(self, folder: Path, process: str, names: Sequence[str], threads: Mapping[str, str]) -> None:
        self._folder, self._process, self._main = folder, process, names[0]
        self._meter = Meter(self._main, threads)
        self._before: dict[str, float] = {}
        """Part -> the processor time of its earlier runs in this process."""
        self._server: asyncio.Server | None = None
        self._restarting = asyncio.Lock()
        self.alone: dict[str, Callable[[], Awaitable[None]]] = {}
        """Part -> the function that restarts it, for each part that can restart without its process."""
        last = read(folder, process)
        self._runs = {name: _next(last.runs.get(name) if last else None) for name in names}
        self._write()
        acts.setLevel(logging.INFO)

    async def start(self) -> None:
        try:
            self._server = await asyncio.start_unix_server(self._attend, str(self._folder / f"{self._process}.sock"))
        except OSError as error:
            log.warning("the pods of this process's parts show no use: %s", error)

    def stop(self) -> None:
        if self._server:
            self._server.close()

    def set_ready(self, *parts: str, ready: bool = True) -> None:
        """Records whether parts are ready. It passes over any that this process does not have."""
        runs = {name: replace(run, ready=ready) if name in parts else run for name, run in self._runs.items()}
        if runs != self._runs:
            self._runs = runs
            self._write()

    def _write(self) -> None:
        path, me = self._folder / f"{self._process}{RECORD}", Process.of(os.getpid())
        assert me
        new = path.with_name(f".{path.name}")
        try:  # without a sync: it need not outlast the machine, and nobody is to wait for a disk
            new.write_text(config_file.encode(Record(me, self._runs)))
            new.replace(path)
        except OSError as error:
            log.warning("the pods of this process's parts are not kept up: %s", error)

    async def _attend(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            with suppress(OSError, ValueError):
                verb, _, part = (await reader.readline()).decode().strip().partition(" ")
                answer = verb == "ping" or await (self._restart(part) if verb == "restart" else self._use())
                if not writer.is_closing():
                    writer.write(f"{json.dumps(answer)}\n".encode())
        finally:
            writer.close()

    async def _restart(self, part: str) -> bool:
        """Restarts a part alone, and returns whether that was possible."""
        with acting_as(part):
            if part not in self.alone:
                log.info("its pod was deleted: the whole process starts anew, with %s", ", ".join(self._runs))
                return False
            async with self._restarting:
                log.info("its pod was deleted: it starts anew")
                await asyncio.sleep(0.002)  # lines belong to runs by their milliseconds
                self._runs[part], self._before[part] = _next(self._runs[part]), self._meter.seconds().get(part, 0.0)
                self._write()
                try:
                    await self.alone[part]()
                except Exception:
                    log.exception("it did not start")
                    return False
                self.set_ready(part)
                return True

    async def _use(self) -> dict[str, Use]:
        """Returns what each part uses.

        Parts have one heap, so each gets an equal share of the memory. Child processes are the main part's."""
        memory, children = await asyncio.to_thread(_own_and_children)
        seconds, share = self._meter.seconds(), memory // len(self._runs)
        found = {part: Use(seconds.get(part, 0.0) - self._before.get(part, 0.0), share) for part in self._runs}
        return found | {self._main: Use(found[self._main].seconds + children.seconds, share + children.memory)}


def _next(run: Run | None) -> Run:
    return Run(run.number + 1, time.time(), run.started) if run else Run(1, time.time())


def use_of(pid: int) -> Use:
    """Reads what a whole process uses; a page that several processes have counts in shares. Raises OSError."""
    import psutil

    try:
        process = psutil.Process(pid)
        return Use(sum(process.cpu_times()[:2]), process.memory_full_info().pss)
    except psutil.Error as error:
        raise ProcessLookupError(str(error)) from None


def _own_and_children() -> tuple[int, Use]:
    children: list[Use] = []
    with suppress(OSError):  # the first thread starts those that last
        for pid in Path(f"/proc/self/task/{os.getpid()}/children").read_text().split():
            with suppress(OSError):
                children.append(use_of(int(pid)))
    together = Use(sum(each.seconds for each in children), sum(each.memory for each in children))
    return use_of(os.getpid()).memory, together
