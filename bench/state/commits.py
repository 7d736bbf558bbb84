"""What a commit costs the embedded store, in CPU time of all its threads."""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path

from navarch.machinery.clock import RealWorld
from navarch.store.interface import Write
from navarch.store.sqlite import SqliteStore

VALUE = bytes(1500)


async def run(path: Path, writers: int, each: int) -> None:
    store = await SqliteStore.open(path, RealWorld())

    async def write(writer: int) -> None:
        for number in range(each):
            await store.commit([Write(f"/registry/core/pods/default/pod-{number:06}-{writer}", VALUE)])

    for verb in ("create", "update"):
        began = time.process_time()
        await asyncio.gather(*map(write, range(writers)))
        print(f"{verb}, {writers} at once: {(time.process_time() - began) / (writers * each) * 1e6:.0f} µs")
    await store.close()
    began = time.process_time()
    await (await SqliteStore.open(path, RealWorld())).close()
    print(f"opening {path.stat().st_size >> 20} MiB: {(time.process_time() - began) * 1e3:.0f} ms")


def measure() -> None:
    for writers, each in ((1, 500), (32, 300)):
        with tempfile.TemporaryDirectory() as folder:
            asyncio.run(run(Path(folder) / "store.db", writers, each))
