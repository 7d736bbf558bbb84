"""A part of the node's process that can start anew while the others go on."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Generic, TypeVar

from navarch.host.daemon import Agent
from navarch.host.part_logs import acting_as
from navarch.host.parts import Parts

T = TypeVar("T", bound=Agent)


class Restartable(Generic[T]):
    """Runs a part, and restarts it when asked. `make` builds the part for each of its runs, and `now` is the latest."""

    def __init__(self, name: str, make: Callable[[], T], parts: Parts) -> None:
        self._name, self._make, self._parts = name, make, parts
        self.now = make()

    async def start(self) -> None:
        with acting_as(self._name):
            await asyncio.create_task(self.now.start())
        self._parts.set_ready(self._name)
        self._parts.alone[self._name] = self._restart

    async def stop(self) -> None:
        self._parts.alone.pop(self._name, None)
        await self.now.stop()

    async def _restart(self) -> None:
        await self.now.stop()
        self.now = self._make()
        await self.now.start()
