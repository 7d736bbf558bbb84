"""Counts the processor time of the parts that share a process: that of their tasks, their callbacks and their threads."""

from __future__ import annotations

import asyncio
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Coroutine, Generator, Mapping
from contextlib import suppress
from typing import Any, ParamSpec, TypeVar

from navarch.host.part_logs import ACTING

P = ParamSpec("P")
T = TypeVar("T")
_ON_LOOP: defaultdict[str, float] = defaultdict(float)
"""Part -> the seconds of the event loop's thread that it has had."""


def counted(part: str, callback: Callable[P, T]) -> Callable[P, T]:
    """Returns a callback for the event loop that acts as a part, whoever has asked for it, and whose time is the part's."""

    def call(*arguments: P.args, **named: P.kwargs) -> T:
        token, began = ACTING.set(part), time.thread_time()
        try:
            return callback(*arguments, **named)
        finally:
            ACTING.reset(token)
            _ON_LOOP[part] += time.thread_time() - began

    return call


class _Counted(Coroutine[Any, Any, Any]):
    """A task's coroutine, each step of which is counted."""

    def __init__(self, part: str, inner: Coroutine[Any, Any, Any]) -> None:
        self._part, self._inner = part, inner

    def send(self, value: Any) -> Any:
        began = time.thread_time()
        try:
            return self._inner.send(value)
        finally:
            _ON_LOOP[self._part] += time.thread_time() - began

    def throw(self, *error: Any) -> Any:
        return counted(self._part, self._inner.throw)(*error)

    def close(self) -> None:
        self._inner.close()

    def __await__(self) -> Generator[Any, None, Any]:
        return self._inner.__await__()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)  # the frame and the name, by which a task describes itself


def _task(loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> asyncio.Task[Any]:
    part = ACTING.get()
    return asyncio.Task(_Counted(part, coroutine) if part else coroutine, loop=loop, **options)


class Meter:
    """Counts from now on. `threads` has the part of threads by the beginning of their names; the rest is `main`'s."""

    def __init__(self, main: str, threads: Mapping[str, str]) -> None:
        self._main, self._owners = main, threads
        self._threads: dict[int, float] = {}
        self._in_threads: defaultdict[str, float] = defaultdict(float)
        self._rest = 0.0
        asyncio.get_running_loop().set_task_factory(_task)

    def seconds(self) -> dict[str, float]:
        """Returns each part's time so far. Together they are the process's."""
        self._read_threads()
        parts = (_ON_LOOP.keys() | self._in_threads.keys()) - {self._main}
        found = {part: _ON_LOOP[part] + self._in_threads[part] for part in parts}
        self._rest = max(self._rest, time.process_time() - sum(found.values()))
        return found | {self._main: self._rest}

    def _read_threads(self) -> None:
        before, self._threads = self._threads, {}
        for thread in threading.enumerate():
            part = next((part for name, part in self._owners.items() if thread.name.startswith(name)), "")
            if part and (number := thread.native_id):
                with suppress(OSError):  # it has just ended
                    self._threads[number] = time.clock_gettime(~number << 3 | 6)  # Linux's clock of a thread
                    self._in_threads[part] += max(self._threads[number] - before.get(number, 0.0), 0.0)
