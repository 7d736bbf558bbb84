"""The API servers that share a store, for the endpoints of the Service `kubernetes` (upstream's lease endpoint reconciler).

Each writes its own key every second, and deletes those of servers that it has not heard for some of its own rounds: no clocks are
compared, and nobody is taken for dead while the store is away.
"""

from __future__ import annotations

import asyncio
import ipaddress
from collections.abc import Callable
from contextlib import suppress

from navarch.apiserver.core import Core
from navarch.store.interface import OWN, ConflictError, UnavailableError, Write

PREFIX = f"{OWN}servers/"
RENEW_SECONDS = 1.0
SILENT_ROUNDS = 3


def _key(core: Core) -> str:
    return f"{PREFIX}{core.config.advertise_port}/{core.config.advertise_address}"


def pods_can_reach(address: str, port: int) -> bool:
    """Whether a server is fit to be an endpoint. The port is 0 where the system has picked one."""
    parsed = ipaddress.ip_address(address)
    return bool(port) and not (parsed.is_loopback or parsed.is_unspecified)


async def endpoints(core: Core) -> tuple[int, list[str]]:
    """Returns the Service's one port, and the addresses of the servers that have it. All servers come to the same answer."""
    keys = [kv.key for kv in (await core.store.range(PREFIX)).kvs] or [_key(core)]
    servers = [key.removeprefix(PREFIX).split("/") for key in keys]
    return int(servers[0][0]), [address for port, address in servers if port == servers[0][0]]


class Presence:
    """Keeps this server among its peers, and calls `changed` when one comes or goes."""

    def __init__(self, core: Core, changed: Callable[[], None]) -> None:
        self._core, self._changed = core, changed
        self._silent: dict[tuple[str, int], int] = {}
        """Key and mod_revision -> for how many rounds it has been so."""
        self._task: asyncio.Task[None] | None = None

    def start(self) -> None:
        if pods_can_reach(self._core.config.advertise_address, self._core.config.advertise_port):
            self._task = asyncio.create_task(self._run())

    async def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()
            with suppress(UnavailableError, TimeoutError):
                await asyncio.wait_for(self._core.store.commit([Write(_key(self._core), None)]), RENEW_SECONDS)

    async def _run(self) -> None:
        while True:
            with suppress(UnavailableError, ConflictError):
                await self._round()
            await self._core.world.sleep(RENEW_SECONDS)

    async def _round(self) -> None:
        store, before = self._core.store, self._silent
        await store.commit([Write(_key(self._core), b"alive")])
        heard = [(kv.key, kv.mod_revision) for kv in (await store.range(PREFIX)).kvs]
        self._silent = {beat: before.get(beat, -1) + 1 for beat in heard}
        dead = [Write(key, None, mod) for (key, mod), rounds in self._silent.items() if rounds >= SILENT_ROUNDS]
        if dead or dict(heard).keys() != {key for key, _ in before}:
            self._changed()
        if dead:
            await store.commit(dead)
