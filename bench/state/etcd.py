"""Writes through the etcd engine against bare etcd, and how soon they resume when a member fails."""

from __future__ import annotations

import asyncio
import itertools
import signal
import tempfile
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import uvloop
from tests.support.etcd import Etcd, etcd

from bench.report import Report, median
from navarch.machinery.clock import RealWorld
from navarch.store.engines import open_store
from navarch.store.etcd.client import EtcdClient
from navarch.store.etcd.messages import COMPARE_MOD
from navarch.store.interface import UnavailableError, Write

VALUE = bytes(2048)
KEYS = (f"/bench/{number}" for number in itertools.count())


async def answers(write: Callable[[], Awaitable[object]], writers: int, seconds: float) -> list[float]:
    """Returns when each write was acknowledged."""
    end, moments = time.monotonic() + seconds, list[float]()

    async def writer() -> None:
        while time.monotonic() < end:
            with suppress(UnavailableError):
                await write()
                moments.append(time.monotonic())

    await asyncio.gather(*(writer() for _ in range(writers)))
    return moments


async def rates(one: Etcd, writers: int) -> tuple[float, float, float]:
    """Returns writes a second: bare puts, bare transactions that create a key, and commits of the engine. Only the last are watched."""
    client = EtcdClient(one.address)

    def create() -> Awaitable[object]:
        key = next(KEYS).encode()
        absent = {"target": COMPARE_MOD, "key": key, "mod_revision": 0}
        return client.call("Txn", {"compare": [absent], "success": [{"put": {"key": key, "value": VALUE}}]})

    puts = await answers(lambda: client.call("Put", {"key": next(KEYS).encode(), "value": VALUE}), writers, 2)
    transactions = await answers(create, writers, 2)
    await client.close()
    store = await open_store(one.address, RealWorld())
    ours = await answers(lambda: store.commit([Write(next(KEYS), VALUE, 0)]), writers, 2)
    await store.close()
    return len(puts) / 2, len(transactions) / 2, len(ours) / 2


async def pause(three: Etcd, how: signal.Signals | None, victim: int, used: int) -> float:
    """Returns the longest time without an acknowledged write. Members are counted from the leader.

    Without a signal the victim is cut off from its peers.
    """
    leader, members = await three.leader(), three.address.members
    victim, used = (leader + victim) % 3, (leader + used) % 3
    store = await open_store(replace(three.address, members=members[used:] + members[:used]), RealWorld())

    def fail() -> None:
        if how:
            three.processes[victim].send_signal(how)
        else:
            three.cut_off = victim

    asyncio.get_running_loop().call_later(1, fail)
    moments = [*await answers(lambda: store.commit([Write(next(KEYS), b"x", 0)]), 32, 6), time.monotonic()]
    await store.close()
    three.kill(victim)
    three.cut_off = None
    three.start(victim)
    return max(later - earlier for earlier, later in itertools.pairwise(moments))


async def report(folder: Path) -> None:
    columns = ["writers", "bare puts", "transactions", "engine", "to puts", "to transactions"]
    speed = Report("Writes of 2 KB a second, the median of three", columns)
    speed.begin()
    async with etcd(folder / "one") as one:
        for writers in (1, 32):
            puts, transactions, ours = map(median, zip(*[await rates(one, writers) for _ in range(3)], strict=True))
            speed.add(str(writers), puts, transactions, ours, f"{ours / puts:.2f}", f"{ours / transactions:.2f}")
    pauses = Report("Seconds without a write, under 32 writers", ["member", "killed", "frozen", "cut off"])
    pauses.begin()
    async with etcd(folder / "three", members=3, relayed=True) as three:
        for name, victim, used in (("the leader, in use", 0, 0), ("the leader", 0, 1), ("a follower, in use", 1, 1)):
            pauses.add(name, *[await pause(three, how, victim, used) for how in (signal.SIGKILL, signal.SIGSTOP, None)])


def measure() -> None:
    with tempfile.TemporaryDirectory() as folder:
        uvloop.run(report(Path(folder)))
