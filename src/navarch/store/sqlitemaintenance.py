"""Maintenance of the SQLite file."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from navarch.store import sqlitefile
from navarch.store.health import SLACK_BYTES, Alarm, Health, Replica
from navarch.store.interface import DamagedError, UnavailableError
from navarch.store.sqlite import SqliteStore

ROWS_AT_ONCE = 100


class SqliteMaintenance:
    def __init__(self, store: SqliteStore) -> None:
        self._store = store

    async def health(self) -> Health:
        store = self._store
        found = await asyncio.to_thread(_health, store.path, store.revision, store.live_bytes)
        return Health(found.replicas, [_alarm(store.error), *found.alarms]) if store.error else found

    async def verify(self) -> Sequence[Alarm]:
        """Damage stops the store's writes, so `health` knows of it."""
        with self._store.minding_damage():
            end = await asyncio.to_thread(self._verify_structure)
        last = 0
        while last < end and (
            rows := await self._store.read(partial(sqlitefile.rows_after, row_id=last, limit=ROWS_AT_ONCE))
        ):
            last = rows[-1].id
        return []

    def _verify_structure(self) -> int:
        """Returns the id at which the rows end now."""
        with sqlitefile.reading(self._store.path) as connection:
            revision, _ = sqlitefile.verify_structure(connection, self._store.path)
        return sqlitefile.first_row(revision + 1)

    async def defragment(self, replica: Replica) -> None:
        await self._store.defragment()


def check(path: Path) -> Health:
    """Verifies a whole file, in use or not."""
    try:
        found = sqlitefile.summary(path)
    except UnavailableError as error:
        return Health(alarms=[_alarm(error)])
    return _health(path, found.revision, found.live_bytes)


def _alarm(error: UnavailableError) -> Alarm:
    if isinstance(error, DamagedError):
        return Alarm("CORRUPT", error.why)
    return Alarm("NOSPACE" if isinstance(error, sqlitefile.DiskFullError) else "UNAVAILABLE", error.why)


def _health(path: Path, revision: int, live_bytes: int) -> Health:
    try:
        size, free = path.stat().st_size, shutil.disk_usage(path).free
    except OSError as error:
        return Health(alarms=[Alarm("UNAVAILABLE", f"{path}: {error.strerror}; check its disk, or restore a backup")])
    with suppress(OSError):
        size += Path(f"{path}-wal").stat().st_size
    low = Alarm("LOWSPACE", f"the disk of {path} is nearly full; free some space there before writes stop")
    return Health([Replica(str(path), revision, size, live_bytes)], [low] if free < size + SLACK_BYTES else [])
