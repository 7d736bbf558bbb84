"""The Lease service. Leases are keys of the store, so they outlast a restart; as in etcd, their time then begins anew.

A put with a lease also writes an attachment below the lease's key. The key belongs to the lease for as long as both have the
same mod_revision, so whoever overwrites it need not know of leases.
"""

from __future__ import annotations

import math
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import suppress
from typing import NamedTuple

import grpc

from navarch.machinery.clock import World
from navarch.machinery.types import Obj
from navarch.store.etcd.server.keys import RefusedError, header
from navarch.store.interface import KV, OWN, ConflictError, Store, UnavailableError, Write

LEASES, ATTACHMENTS = f"{OWN}leases/", f"{OWN}leased/"
SWEEP_SECONDS = 0.5


class _Lease(NamedTuple):
    seconds: int
    ends: float


class Leases:
    def __init__(self, store: Store, world: World) -> None:
        self._store, self._world = store, world
        self._leases: dict[int, _Lease] = {}

    async def load(self) -> None:
        for kv in (await self._store.range(LEASES)).kvs:
            self._begin(int(kv.key.removeprefix(LEASES)), int(kv.value))

    async def expire(self) -> None:
        """Removes the leases whose time is over, until it is cancelled."""
        while True:
            await self._world.sleep(SWEEP_SECONDS)
            for id in [id for id in self._leases if not self._alive(id)]:
                with suppress(UnavailableError):  # the next round tries again
                    await self._remove(id)

    def attachment(self, id: int, key: str) -> str:
        """Returns the key that must be written together with a key of this lease."""
        self._require(id)
        return f"{ATTACHMENTS}{id}/{key}"

    async def grant(self, request: Obj) -> Obj:
        id, seconds = request.get("id") or self._world.random().randrange(1, 1 << 63), max(request.get("ttl", 0), 1)
        try:
            await self._store.commit([Write(f"{LEASES}{id}", b"%d" % seconds, 0)])
        except ConflictError:
            raise RefusedError("lease already exists", grpc.StatusCode.FAILED_PRECONDITION) from None
        self._begin(id, seconds)
        return self._answer(id=id, ttl=seconds)

    async def revoke(self, request: Obj) -> Obj:
        self._require(id := request.get("id", 0))
        self._begin(id, 0)
        await self._remove(id)
        return self._answer()

    async def keep_alive(self, requests: AsyncIterator[Obj]) -> AsyncGenerator[Obj]:
        async for request in requests:
            if lease := self._alive(id := request.get("id", 0)):
                self._begin(id, lease.seconds)
            yield self._answer(id=id, ttl=lease.seconds if lease else 0)

    async def time_to_live(self, request: Obj) -> Obj:
        if not (lease := self._alive(id := request.get("id", 0))):
            return self._answer(id=id, ttl=-1)
        left = math.floor(lease.ends - self._world.monotonic())
        kvs = (await self._attached(id))[1] if request.get("keys") else []
        return self._answer(id=id, ttl=left, granted_ttl=lease.seconds, keys=[kv.key.encode() for kv in kvs])

    def _answer(self, **fields: object) -> Obj:
        return {"header": header(self._store.revision), **fields}

    def _begin(self, id: int, seconds: int) -> None:
        self._leases[id] = _Lease(seconds, self._world.monotonic() + seconds)

    def _alive(self, id: int) -> _Lease | None:
        lease = self._leases.get(id)
        return lease if lease and lease.ends > self._world.monotonic() else None

    def _require(self, id: int) -> None:
        if not self._alive(id):
            raise RefusedError("requested lease not found", grpc.StatusCode.NOT_FOUND)

    async def _attached(self, id: int) -> tuple[list[KV], list[KV]]:
        """Returns a lease's attachments, and the keys that still belong to it."""
        prefix = f"{ATTACHMENTS}{id}/"
        attachments = list((await self._store.range(prefix)).kvs)
        found = [(each, await self._store.get(each.key.removeprefix(prefix))) for each in attachments]
        return attachments, [kv for each, kv in found if kv and kv.mod_revision == each.mod_revision]

    async def _remove(self, id: int) -> None:
        """Deletes a lease that has ended, with its keys. Each conflict means that one key fewer belongs to it."""
        await self._store.commit([])  # waits for puts that were accepted while it was alive
        while id in self._leases and not self._alive(id):
            attachments, kvs = await self._attached(id)
            deletes = [Write(kv.key, None, kv.mod_revision) for kv in (*attachments, *kvs)]
            with suppress(ConflictError):
                await self._store.commit([*deletes, Write(f"{LEASES}{id}", None)])
                self._leases.pop(id, None)
