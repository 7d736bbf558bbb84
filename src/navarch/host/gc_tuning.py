"""Tunes the memory of processes that run for months: passes of the collector are rare, and large buffers are given back."""

from __future__ import annotations

import ctypes
import gc
import time
from threading import Thread

GC_THRESHOLDS = (50_000, 20, 50)
"""Objects are trees: they need no collector, and give it much to visit. Passes over all of them are kept rare."""
TRIM_THRESHOLD, MMAP_THRESHOLD = -1, -3
"""glibc's names for what mallopt sets (malloc.h)."""
LARGE, SPARE = 128 << 10, 256 << 10
TRIM_SECONDS = 60.0
"""How often what smaller buffers left free between things that stay is given back, too."""


def collect_rarely() -> None:
    """The collector as a server's process has it; what has been imported until now is there to stay."""
    gc.freeze()
    gc.set_threshold(*GC_THRESHOLDS)
    gc.enable()


def give_back() -> None:
    """Memory of large buffers goes back to the kernel as soon as they are freed. By default glibc takes ever larger ones from
    the heap, where one small object behind them keeps them: a node's heap grew to ten times what was in use."""
    library = ctypes.CDLL(None)
    if hasattr(library, "mallopt"):  # other C libraries have none, and need none
        library.mallopt(MMAP_THRESHOLD, LARGE)
        library.mallopt(TRIM_THRESHOLD, SPARE)
        Thread(target=_trim, args=(library,), name="memory", daemon=True).start()


def _trim(library: ctypes.CDLL) -> None:
    while True:
        time.sleep(TRIM_SECONDS)
        library.malloc_trim(0)
