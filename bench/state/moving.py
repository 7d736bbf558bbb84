"""How long a verified copy takes, from a file to etcd and back."""

from __future__ import annotations

import asyncio
import os
import tempfile
import time
from collections.abc import AsyncGenerator
from pathlib import Path

from tests.support.etcd import etcd

from navarch.cluster.moving.copying import copy
from navarch.store.fill import fill
from navarch.store.interface import KV

KEYS, BYTES = 50_000, 2_000


async def _pages() -> AsyncGenerator[list[KV]]:
    for number in range(KEYS):
        yield [KV(f"/registry/core/secrets/a/{number}", os.urandom(BYTES), 0, 0)]


async def _copy_both_ways(home: Path) -> None:
    await fill(home / "first.db", _pages(), 0)
    async with etcd(home / "etcd") as made:
        ways = {"file to etcd": (home / "first.db", made.address), "etcd to file": (made.address, home / "last.db")}
        for name, (source, destination) in ways.items():
            began, cpu = time.monotonic(), time.process_time()
            await copy(source, destination)
            print(f"- {name}: {time.monotonic() - began:.1f} s, with {time.process_time() - cpu:.1f} s of our CPU")


def measure() -> None:
    print(f"A verified copy of {KEYS:,} values of {BYTES:,} bytes, at a load average of {os.getloadavg()[0]:.0f}:\n")
    with tempfile.TemporaryDirectory() as folder:
        asyncio.run(_copy_both_ways(Path(folder)))
