"""The start of a sibling: RELEASE, then the descriptors of its link, its connections and its shared memory."""

from __future__ import annotations

import ctypes
import gc
import signal
import sys

from navarch.api import releases
from navarch.host.daemon import run_until_stopped
from navarch.host.part_logs import API_SERVER

PR_SET_PDEATHSIG = 1


def main(release: str, *descriptors: str) -> None:
    if sys.platform == "linux":  # elsewhere it ends a moment later, when it finds its link closed
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    gc.disable()  # until `run_until_stopped`: what is imported is there to stay
    releases.serve(release)
    from navarch.cluster.siblings.sibling import serve

    run_until_stopped(lambda stop_event: serve(stop_event, *map(int, descriptors)), API_SERVER)


if __name__ == "__main__":
    main(*sys.argv[1:])
