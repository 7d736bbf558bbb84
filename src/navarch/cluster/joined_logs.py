"""Joins the logs of a cluster's processes on this machine by time. It reads files only, so it needs no part to run."""

from __future__ import annotations

import heapq
import re
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from navarch.cluster import processes
from navarch.host import part_logs
from navarch.host.log_files import GrowingLog, others_time
from navarch.node.config import NodeConfig

MAIN_PARTS = {
    **dict.fromkeys(processes.PLANES, part_logs.API_SERVER),
    **dict.fromkeys(processes.MEMBERS, part_logs.STORE),
    processes.NODE: part_logs.KUBELET,
    **{name: name for name in (processes.SUPERVISOR, processes.CONTAINERD, processes.BALANCER, processes.BOX)},
}
"""A process -> the part to which its lines belong if they name none."""
PARTS = sorted(
    {
        *MAIN_PARTS.values(),
        *part_logs.BY_LOGGER.values(),
        *(part_logs.CONTROLLERS, part_logs.CLOUD, processes.CONTROL_PLANE, processes.NODE),
    }
)
"""The names that select lines: those of parts, and of the two processes that have several."""
OTHER_PROGRAMS = frozenset((processes.CONTAINERD, *processes.MEMBERS))
"""The processes that are not Navarch, and write times in their own way."""
CHATTER = re.compile(rb'time="[^"]*" level=(debug|info|warning) ')
"""Most of containerd's lines: several for each container and image. They are shown only when containerd is named."""


class Line(NamedTuple):
    time: str
    source: str
    """The part, with the number of its control plane or the name of its node where that is not the first."""
    text: str


class Source:
    """The log of one process. A line without a time has that of the line before it."""

    def __init__(self, path: Path, node: str) -> None:
        self._file, self._process = GrowingLog(path), path.stem
        self._attribution = part_logs.Attribution(MAIN_PARTS[path.stem])
        number = path.stem.rpartition("-")[2]
        number = f"-{number}" if number.isdigit() else ""
        self._kind, self._suffix = path.stem.removesuffix(number), f"@{node}" if node else number
        self._time = ""

    def lines(self, parts: Collection[str], since: str) -> Iterator[Line]:
        for time, part, text in self._attribution.lines(self._file.lines()):
            self._time = (others_time(text) or self._time) if self._process in OTHER_PROGRAMS else time
            wanted = (part in parts or self._kind in parts) if parts else not CHATTER.match(text)
            if self._time >= since and wanted:
                if head := part_logs.HEAD.match(text):
                    text = head[2] + b" " + text[head.end() :]
                yield Line(self._time, part + self._suffix, text.decode(errors="replace").rstrip())


class JoinedLogs:
    """The lines of some parts, or of all, from a time on. `since` is as `part_logs.stamp` writes it."""

    def __init__(self, nodes: Sequence[NodeConfig], parts: Collection[str] = (), since: str = "") -> None:
        self._parts, self._since = parts, since
        self._sources = [
            Source(node.layout.logs / f"{process}.log", node.name if node.behind else "")
            for node in nodes
            for process in MAIN_PARTS
        ]

    def lines(self) -> Iterator[Line]:
        """Yields what was written since the last call, oldest first. Raises PermissionError."""
        each = (source.lines(self._parts, self._since) for source in self._sources)
        return heapq.merge(*each, key=lambda line: line.time)
