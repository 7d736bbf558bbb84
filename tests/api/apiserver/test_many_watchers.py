"""Deliveries to a crowd of watchers rest between rounds, and lose nothing by it."""

from __future__ import annotations

import asyncio

from navarch.api.scheme import kinds
from navarch.apiserver.storage.watchcache import CacheSet, Entry
from navarch.apiserver.storage.watchers import CROWD, Watcher
from navarch.machinery.types import GroupResource
from navarch.store.interface import Write
from navarch.store.memory import MemoryStore
from navarch.testing.inprocess import until


class RevisionEncoder:
    name = "revisions"

    def event(self, type: str, entry: Entry, revision: int) -> int:
        return revision

    def bookmark(self, revision: int, initial_events_end: bool) -> int:
        return revision


async def test_each_of_a_crowd_gets_every_change_once_and_in_order() -> None:
    caches = CacheSet(store := MemoryStore(), kinds())
    await caches.start()
    cache = caches[GroupResource("", "configmaps")]
    seen = [list[int]() for _ in range(CROWD + 50)]
    for each in seen:
        cache.fanout.watch(Watcher(cache.fanout, RevisionEncoder(), each.extend, each.clear, None, None, False), 1)
    value = cache.encode({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}})
    written: list[int] = []
    for _ in range(200):
        written.append((await store.commit([Write(cache.key("default", "a"), value)])).revision)
        await asyncio.sleep(0)
    await until("all have everything", lambda: all(each == written for each in seen))
    caches.stop()
