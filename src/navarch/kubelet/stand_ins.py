"""The interface to pods that stand for something which runs without a container. The kubelet starts nothing for them."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from typing import NamedTuple, Protocol

from navarch.kubelet.logs import LogOptions
from navarch.machinery.types import Obj


class PartUse(NamedTuple):
    pod: Obj
    started: float
    seconds: float
    """Processor time since then."""
    memory: int


class StandIns(Protocol):
    def claims(self, pod: Obj) -> bool: ...

    def pods(self) -> Sequence[Obj]: ...

    def log(self, pod: Obj, options: LogOptions, previous: bool) -> AsyncIterator[bytes]:
        """Raises NoLog."""
        ...

    async def uses(self) -> Sequence[PartUse]: ...
