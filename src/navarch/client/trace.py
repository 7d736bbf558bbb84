"""Reads a trace: the steps by which a change goes through the cluster. docs/trace.md describes it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import orjson

PATH = "/navarch/trace/"
PULSE_SECONDS = 0.25
MAX_SECONDS = 600
TRACE = "trace"
"""Stands for the component in steps that tell why a trace ends early."""


class Step(NamedTuple):
    """Something that a component did, so many milliseconds after the first step. `about` is KIND/NAME."""

    ms: float
    component: str
    about: str
    text: str
    namespace: str = ""
    revision: int = 0


def follow(lines: Iterable[bytes], act: Callable[[], object] | None, seconds: float = 30) -> Iterator[Step]:
    """Yields the steps of the lines that PATH answers, as they come. It calls `act` on a thread once the trace is open.

    It ends when `act` is done and the cluster has come to rest, or `seconds` after `act`; without `act`, with the lines.
    Raises what `act` raises."""
    with ThreadPoolExecutor(1, "traced") as thread:
        acting, pulses, ms = None, 0, 0.0
        for line in map(orjson.loads, lines):
            if act and acting is None:
                acting = thread.submit(act)
            if "step" in line:
                step = Step(**line["step"])
                ms = step.ms
                yield step
            elif "end" in line:
                yield Step(ms, TRACE, "", line["end"])
                break
            elif acting and acting.done():
                pulses += 1  # the first may be older than the last write
                if pulses > 1 and (line["settled"] or pulses * PULSE_SECONDS >= seconds):
                    for rest in line["unfinished"]:
                        yield Step(ms, TRACE, rest.partition(" ")[0], f"After {seconds:g} s, {rest}.")
                    break
        else:
            yield Step(ms, TRACE, "", "The API server has gone, and the trace ends here.")
        if acting:
            acting.result()
