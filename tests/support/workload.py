"""Commits that follow from their revision, so that what a store must hold after any fault is known.

As a program (FILE LAST) it prints the id of the store's writer thread, waits for a line, and prints each acknowledged revision.
"""

from __future__ import annotations

import asyncio
import os
import random
import sys
import threading
from collections.abc import Callable
from functools import cache
from pathlib import Path

from navarch.machinery.clock import RealWorld
from navarch.store import sqlite
from navarch.store.interface import KV, Event, UnavailableError, Write
from navarch.store.sqlite import SqliteStore

FULL = bool(os.environ.get("NAVARCH_DURABILITY"))
"""Whether `script/suite durability` or `kills` runs the tests, with their full counts."""
AT_ONCE = 4


def figure(text: str) -> None:
    """Adds a line to the suite's result."""
    if FULL:
        with open(os.environ["NAVARCH_DURABILITY"], "a") as result:
            print(f"- {text} (load average {os.getloadavg()[0]:.1f})", file=result)


@cache
def writes_of(revision: int) -> list[Write]:
    chance = random.Random(revision)
    first, second, gone = (f"/registry/things/{number}" for number in chance.sample(range(revision + 3), 3))
    size = 9000 if revision % 50 == 3 else 40
    return [Write(first, chance.randbytes(size)), Write(second, b"%d" % revision), Write(gone, None)]


@cache
def model(last: int) -> tuple[list[KV], list[Event]]:
    """What there is at a revision, and how it came about."""
    held: dict[str, KV] = {}
    events: list[Event] = []
    for revision in range(2, last + 1):
        for key, value, *_ in writes_of(revision):
            event = Event(revision, key, value, held.pop(key, None), b"note")
            if value is not None:
                held[key] = KV(key, value, event.create_revision, revision)
            if value is not None or event.previous:
                events.append(event)
    return sorted(held.values()), events


async def write(store: SqliteStore, last: int, acknowledge: Callable[[int], object] = int) -> None:
    """Commits until revision `last`, compacts now and then, and goes on after a failure."""
    while store.revision < last:
        revisions = range(store.revision + 1, min(store.revision + AT_ONCE, last) + 1)
        try:
            await asyncio.gather(*(store.commit(writes_of(revision), b"note") for revision in revisions))
        except UnavailableError:
            await asyncio.sleep(0.01)
            continue
        acknowledge(revisions[-1])
        if store.revision % 40 == 5:
            await store.compact(store.revision - 1)


async def verify(path: Path, acknowledged: int) -> None:
    """Asserts that a file opens, has exactly what it should, and takes writes. Raises UnavailableError where it is refused."""
    store = await SqliteStore.open(path, RealWorld())
    try:
        assert store.revision >= acknowledged, "an acknowledged write is lost"
        kvs, events = model(store.revision)
        assert (await store.range("")).kvs == kvs
        assert (await store.range("", limit=1)).remaining == max(len(kvs) - 1, 0)
        assert (await store.range("", revision=store.compacted)).kvs == model(store.compacted)[0]
        seen: list[Event] = []
        store.watch("", store.compacted + 1, seen.extend).cancel()
        assert seen == [event for event in events if event.revision > store.compacted]
        await store.commit(writes_of(store.revision + 1))
        assert (await store.range("")).kvs == model(store.revision)[0]
    finally:
        await store.close()


async def main(path: Path, last: int) -> None:
    sqlite.PROBE_SECONDS = 0.01
    store = await SqliteStore.open(path, RealWorld())
    print("thread", next(each.native_id for each in threading.enumerate() if each.name == "store-writer"), flush=True)
    sys.stdin.readline()
    await write(store, last, lambda revision: os.write(1, b"revision %d\n" % revision))
    os._exit(0)  # as if killed: the write-ahead log stays


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]), int(sys.argv[2])))
