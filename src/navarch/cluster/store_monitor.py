"""Looks after an API server's store: tells its alarms and its size, verifies it, and has it defragmented."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import get_args

from navarch.apiserver.server import ApiServer
from navarch.machinery.metrics import Collected, Labels
from navarch.store.engines import maintenance_of
from navarch.store.health import Alarm, AlarmName, Health, Maintenance
from navarch.store.interface import OWN, ConflictError, Store, UnavailableError, Write

log = logging.getLogger(__name__)

LOOK_SECONDS = 5.0
VERIFY_SECONDS = 3600.0
VERIFY_AGAIN_SECONDS = 60.0
TURN_SECONDS = 600.0
"""Between two defragmentations, whichever server orders them. It is longer than one may take."""
TURN = f"{OWN}defragmented"
"""The key that has the time of the last."""


async def monitor(server: ApiServer, store: Store, tell: Callable[[bool], None]) -> None:
    """Runs until it is cancelled, where the engine needs any care. `tell` hears whether the store is well."""
    if maintenance := maintenance_of(store):
        await StoreMonitor(server, store, maintenance, tell).run()


class StoreMonitor:
    def __init__(
        self,
        server: ApiServer,
        store: Store,
        maintenance: Maintenance,
        tell: Callable[[bool], None] = lambda well: None,
    ) -> None:
        self._tell = tell
        self._progress, self._world, self._store, self._maintenance = (
            server.core.progress,
            server.world,
            store,
            maintenance,
        )
        self._health = Health()
        self._damage: Sequence[Alarm] = ()
        self._smallest: dict[str, int] = {}
        """Replica -> its size when it was last defragmented and stayed above its objective."""
        for name, what, label, read in (
            ("navarch_store_size_bytes", "What the store takes on its disk.", "replica", self._sizes),
            ("navarch_store_objective_bytes", "What the store should take at most.", "replica", self._objectives),
            ("navarch_store_alarm", "Alarms of the store; `navarch status` says what to do.", "alarm", self._alarms),
        ):
            server.metrics.add(Collected(name, what, (label,), read))

    def _sizes(self) -> list[tuple[Labels, float]]:
        return [((replica.name,), replica.size) for replica in self._health.replicas if replica.size]

    def _objectives(self) -> list[tuple[Labels, float]]:
        return [((replica.name,), replica.objective) for replica in self._health.replicas if replica.size]

    def _alarms(self) -> list[tuple[Labels, float]]:
        raised = {alarm.name for alarm in self._health.alarms}
        return [((name,), float(name in raised)) for name in get_args(AlarmName)]

    async def run(self) -> None:
        await asyncio.gather(
            self._repeat(self.look, 0, LOOK_SECONDS),
            self._repeat(self.verify, VERIFY_SECONDS, VERIFY_SECONDS),
            self._repeat(self.reclaim, TURN_SECONDS, TURN_SECONDS),
        )

    async def _repeat(self, work: Callable[[], Awaitable[None]], first: float, period: float) -> None:
        await self._world.sleep(first)
        while True:
            try:
                await work()
            except UnavailableError as error:
                log.warning("maintenance of the store is put off: %s", error.why)
            except Exception:
                log.exception("maintenance of the store has failed")
            await self._world.sleep(period)

    async def look(self) -> None:
        found = await self._maintenance.health()
        alarms = [*found.alarms, *self._damage]
        if not found.replicas and all(alarm.name == "MEMBER" for alarm in alarms):
            # Either etcd is gone, or our user may not ask for its status.
            alarms = [Alarm("UNAVAILABLE", self._store.failure)] if self._store.failure else []
        for alarm in set(alarms) - set(self._health.alarms):
            log.error("store alarm %s: %s", alarm.name, alarm.message)
        for name in {alarm.name for alarm in self._health.alarms} - {alarm.name for alarm in alarms}:
            log.warning("store alarm %s is over", name)
        self._health, self._progress.alarms = Health(found.replicas, alarms), alarms
        self._tell(not alarms)

    async def verify(self) -> None:
        """Goes on while there is damage, so that the alarm ends soon after the repair."""
        self._damage = await self._maintenance.verify()
        while self._damage:
            await self._world.sleep(VERIFY_AGAIN_SECONDS)
            with suppress(UnavailableError):
                self._damage = await self._maintenance.verify()

    async def reclaim(self) -> None:
        """Defragments one replica that is above its objective, unless that has not helped at about this size."""
        await self.look()
        replica = self._health.next_to_defragment()
        if replica and replica.size > 1.5 * self._smallest.get(replica.name, 0) and await self._take_turn():
            log.info("defragmenting %s: %d of its %d bytes are used", replica.name, replica.used, replica.size)
            await self._maintenance.defragment(replica)
            await self.look()
            self._smallest = {
                r.name: r.size for r in self._health.replicas if r.name == replica.name and r.size > r.objective
            }

    async def _take_turn(self) -> bool:
        last, now = await self._store.get(TURN), int(self._world.now())
        if last and abs(now - int(last.value)) < TURN_SECONDS:
            return False
        try:
            await self._store.commit([Write(TURN, b"%d" % now, last.mod_revision if last else 0)])
        except ConflictError:
            return False
        return True
