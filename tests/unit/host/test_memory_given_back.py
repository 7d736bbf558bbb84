"""A process that runs for long gives the memory of large buffers back, whatever small things it made meanwhile."""

from __future__ import annotations

import subprocess
import sys

import pytest

CHURN = """
import sys
from navarch.host.gc_tuning import give_back

def resident():
    return int(open("/proc/self/statm").read().split()[1]) * 4096 >> 20

if sys.argv[1:] == ["yes"]:
    give_back()
kept = [bytes(30 << 20) and None]  # the largest buffer so far: glibc takes the next ones from the heap
before = resident()
for number in range(20):
    buffers = [bytearray(b"x") * (2 << 20) for _ in range(4)]
    kept.append(bytearray(5_000))  # behind them
    del buffers
print(resident() - before)
"""


@pytest.mark.skipif(sys.platform != "linux", reason="weighs by /proc")
def test_large_buffers_leave_nothing_behind() -> None:
    grown = subprocess.run([sys.executable, "-c", CHURN, "yes"], capture_output=True, text=True, check=True)
    assert int(grown.stdout) < 4


SMALLER = """
import time
from navarch.host import gc_tuning as memory

def resident():
    return int(open("/proc/self/statm").read().split()[1]) * 4096 >> 20

memory.TRIM_SECONDS = 0.2
memory.give_back()
before, kept, buffers = resident(), [], []
for number in range(2000):
    buffers.append(bytearray(100_000))
    kept.append(bytearray(600))
del buffers
deadline = time.monotonic() + 20
while resident() - before > 20 and time.monotonic() < deadline:
    time.sleep(0.05)
print(resident() - before)
"""


@pytest.mark.skipif(sys.platform != "linux", reason="weighs by /proc")
def test_smaller_buffers_leave_nothing_behind_for_long() -> None:
    """Such as strangers' long tokens: 2,000 of them left 300 MB with a node."""
    grown = subprocess.run([sys.executable, "-c", SMALLER], capture_output=True, text=True, check=True)
    assert int(grown.stdout) <= 20
