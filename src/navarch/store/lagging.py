"""A memory store as one of several servers has it: requests, answers and events come late. For tests and the simulation."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Sequence
from random import Random

from navarch.machinery.clock import World
from navarch.store.interface import KV, ConflictError, Event, Page, UnavailableError, Write
from navarch.store.memory import MemoryStore
from navarch.store.shared import Fence


class LaggingBackend:
    """A backend whose events take up to `seconds`, and whose calls a tenth of that each way."""

    def __init__(self, memory: MemoryStore, world: World, seconds: float, seed: int = 0) -> None:
        self.cut = False
        """Whether nothing gets through."""
        self._memory, self._world, self._seconds, self._random = memory, world, seconds, Random(seed)

    async def _travel(self, share: float = 0.1) -> None:
        await self._world.sleep(self._random.random() * self._seconds * share)
        if self.cut:
            raise UnavailableError("it cannot be reached")

    async def head(self) -> int:
        revision = self._memory.revision
        await self._travel()
        return revision

    async def get(self, key: str, revision: int) -> KV | None:
        await self._travel()
        return await self._memory.get(key, revision)

    async def range(self, prefix: str, start: str, limit: int, revision: int) -> Page:
        await self._travel()
        return await self._memory.range(prefix, start=start, limit=limit, revision=revision)

    async def commit(self, writes: Sequence[Write], note: bytes, fence: Fence | None) -> int:
        await self._travel()
        if fence is not None:
            found = await self._memory.get(fence.key)
            if found is None or found.mod_revision != fence.revision:
                raise ConflictError(fence.key, found)
        committed = await self._memory.commit(writes, note)
        await self._travel()
        return committed.revision

    async def events(self, after: int) -> AsyncGenerator[Sequence[Event]]:
        await self._travel()
        queue: asyncio.Queue[Sequence[Event]] = asyncio.Queue()
        handle = self._memory.watch("", after + 1, queue.put_nowait)
        try:
            while True:
                batches = [await queue.get(), *(queue.get_nowait() for _ in range(queue.qsize()))]
                await self._travel(1.0)
                yield [event for batch in batches for event in batch]
        finally:
            handle.cancel()

    async def compact(self, revision: int) -> None:
        await self._memory.compact(revision)

    async def close(self) -> None:
        self.cut = True
