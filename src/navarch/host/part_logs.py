"""The lines of a process's log, and the part that wrote each.

A line is `TIME LEVEL PART LOGGER: TEXT`, with the time in UTC. Further lines of a message are indented, so that no text can
pass for another part's line.
"""

from __future__ import annotations

import logging
import re
import time
from collections.abc import Generator, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple

API_SERVER, STORE, SCHEDULER = "kube-apiserver", "etcd", "kube-scheduler"
CONTROLLERS, CLOUD = "kube-controller-manager", "cloud-controller-manager"
KUBELET, NETWORK, PROXY, DNS = "kubelet", "network", "kube-proxy", "coredns"
BY_LOGGER = {
    "navarch.apiserver": API_SERVER,
    "navarch.store.sqlite": STORE,
    "navarch.cluster.store_monitor": STORE,
    "navarch.scheduler": SCHEDULER,
    "navarch.kubelet": KUBELET,
    "navarch.network": NETWORK,
    "navarch.netpol": NETWORK,
    "navarch.proxy": PROXY,
    "navarch.dns": DNS,
}
"""Code that belongs to one part, whoever has called it."""
ACTING: ContextVar[str] = ContextVar("part", default="")
"""The part on whose behalf shared code runs; empty for the process's main part."""
acts = logging.getLogger("navarch.acts")
"""Tells what the parts do. It is silent except in a cluster's own processes, whose logs are files that are kept short."""
acts.setLevel(logging.WARNING)
HEAD = re.compile(rb"(\d{4}-\d\d-\d\dT[\d:.]{12}Z) ([DIWEC]) (\S+) ")


@contextmanager
def acting_as(part: str) -> Generator[None]:
    """Makes what runs inside the part's work, and so the tasks and timers that are begun there."""
    token = ACTING.set(part)
    try:
        yield
    finally:
        ACTING.reset(token)


def stamp(seconds: float) -> str:
    """Returns a time as lines have it. Such texts compare as their times do."""
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds)) + f".{int(seconds % 1 * 1000):03}Z"


class Formatter(logging.Formatter):
    """Names the part in each line. `main` has the lines that are no other part's."""

    def __init__(self, main: str) -> None:
        super().__init__("%(name)s: %(message)s")
        self._main = main

    def format(self, record: logging.LogRecord) -> str:
        own = (part for name, part in BY_LOGGER.items() if record.name.startswith(name))
        part = next(own, "") or ACTING.get() or self._main
        text = "\n    ".join(super().format(record).splitlines())
        return f"{stamp(record.created)} {record.levelname[0]} {part} {text}"


class Line(NamedTuple):
    time: str
    """As `stamp` writes it; empty before the first line that has one."""
    part: str
    text: bytes
    """The whole line."""


class Attribution:
    """Reads the lines of one log, in order. What the process printed past its logging, such as its last words, is `main`'s."""

    def __init__(self, main: str) -> None:
        self._main, self._time, self._part = main, "", main

    def lines(self, texts: Iterable[bytes]) -> Iterator[Line]:
        for text in texts:
            if head := HEAD.match(text):
                self._time, self._part = head[1].decode(), head[3].decode(errors="replace")
            elif not text.startswith(b"    "):
                self._part = self._main
            yield Line(self._time, self._part, text)
