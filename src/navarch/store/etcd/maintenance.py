"""Maintenance of an etcd. Each member in the address is asked by itself."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from navarch.machinery.types import Obj
from navarch.store.etcd.address import EtcdAddress
from navarch.store.etcd.client import EtcdClient
from navarch.store.health import Alarm, Health, Replica
from navarch.store.interface import CompactedError, FutureError, UnavailableError

STATUS_SECONDS = 10.0
WORK_SECONDS = 300.0
"""For a call that goes through all data."""
DISARM = 2
NOSPACE = 1
REPLACE = "remove the member that differs, and add it again with an empty folder"
REMEDIES = (
    Alarm("NOSPACE", "etcd is full; run `navarch store defragment`, or first raise its --quota-backend-bytes"),
    Alarm("CORRUPT", f"etcd has found damage (`etcdctl alarm list`); {REPLACE}, then `etcdctl alarm disarm`"),
)


class EtcdMaintenance:
    def __init__(self, address: EtcdAddress) -> None:
        self._address = address

    async def health(self) -> Health:
        each = await asyncio.gather(*map(self._health_of, self._address.members))
        alarms = dict.fromkeys(alarm for found in each for alarm in found.alarms)
        return Health([replica for found in each for replica in found.replicas], list(alarms))

    async def _health_of(self, member: str) -> Health:
        try:
            status = await self._call(member, "Status", {}, STATUS_SECONDS)
        except UnavailableError as error:
            return Health(alarms=[Alarm("MEMBER", f"{error.why}; see that this member runs, and reaches the others")])
        header, size = status["header"], status.get("db_size", 0)
        leader = status.get("leader") == header.get("member_id")
        replica = Replica(member, header["revision"], size, status.get("db_size_in_use", size), leader)
        errors = " ".join(status.get("errors", ()))
        known = [alarm for alarm in REMEDIES if alarm.name in errors]
        return Health([replica], [Alarm("MEMBER", f"{member}: {errors}")] if errors and not known else known)

    async def verify(self) -> Sequence[Alarm]:
        """Compares the members' hashes at one revision. Those of members that have compacted differently say nothing."""
        replicas = (await self.health()).replicas
        if len(replicas) < 2:
            return []
        request = {"revision": min(replica.revision for replica in replicas)}
        by_compaction: dict[int, dict[str, int]] = {}
        for replica in replicas:
            try:
                answer = await self._call(replica.name, "HashKV", request)
            except (CompactedError, FutureError):
                raise UnavailableError(
                    "etcd has just compacted, and gives no hashes; try again after a write"
                ) from None
            by_compaction.setdefault(answer.get("compact_revision", 0), {})[replica.name] = answer.get("hash", 0)
        for hashes in by_compaction.values():
            if len(set(hashes.values())) > 1:
                told = ", ".join(f"{member} has {value:08x}" for member, value in hashes.items())
                return [Alarm("CORRUPT", f"the members of etcd hold different data ({told}); {REPLACE}")]
        return []

    async def check(self) -> Health:
        found = await self.health()
        try:
            more = await self.verify()
        except UnavailableError as error:
            more = [Alarm("UNAVAILABLE", error.why)]
        return Health(found.replicas, [*found.alarms, *more])

    async def defragment(self, replica: Replica) -> None:
        await self._call(replica.name, "Defragment", {})

    async def defragment_all(self, say: Callable[[str], None]) -> None:
        """Defragments one member at a time, the leader last. A full etcd is compacted first, and takes writes again afterwards.

        Raises UnavailableError as soon as a member is unwell."""
        found, first = await self._whole(), self._address.members[0]
        if found.alarms:
            with suppress(CompactedError):
                await self._call(first, "Compact", {"revision": found.replicas[0].revision - 1, "physical": True})
        for replica in sorted(found.replicas, key=lambda each: each.leader):
            say(f"Defragmenting {replica.name}")
            await self.defragment(replica)
            await self._whole()
        for alarm in (await self._call(first, "Alarm", {})).get("alarms", ()):
            if alarm["alarm"] == NOSPACE:
                await self._call(first, "Alarm", {**alarm, "action": DISARM})

    async def _whole(self) -> Health:
        found = await self.health()
        for alarm in found.alarms:
            if alarm.name != "NOSPACE":
                raise UnavailableError(alarm.message)
        return found

    async def _call(self, member: str, method: str, request: Obj, seconds: float = WORK_SECONDS) -> Obj:
        client = EtcdClient(replace(self._address, members=(member,)))
        try:
            return await client.call(method, request, seconds)
        finally:
            await client.close()
