"""Processor time goes to the part that used it, and to no other."""

import asyncio
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from navarch.host.part_cpu import Meter
from navarch.host.part_logs import acting_as


def burn() -> None:
    until = time.thread_time() + 0.02
    while time.thread_time() < until:
        pass


@pytest.mark.skipif(sys.platform != "linux", reason="the clocks of threads are Linux's")
def test_tasks_and_threads_count_for_their_part_and_nothing_counts_twice() -> None:
    async def work() -> None:
        await asyncio.sleep(0)
        burn()

    async def measure() -> dict[str, float]:
        meter = Meter("main", {"writer": "store"})
        with acting_as("busy"):
            task = asyncio.create_task(work())
        with ThreadPoolExecutor(1, "writer") as thread:
            await asyncio.gather(task, asyncio.wrap_future(thread.submit(burn)))
            return meter.seconds()

    seconds = asyncio.run(measure())
    assert min(seconds["busy"], seconds["store"]) >= 0.02
    assert sum(seconds.values()) <= time.process_time()
