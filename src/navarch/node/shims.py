"""The runtime's shims: a process per pod, which holds its containers and outlives containerd.

containerd forgets a shim that it was starting when it was killed, and a killed shim leaves its socket in a folder of the
machine: both are looked after here.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import socket
import time
from collections.abc import Collection, Iterable
from pathlib import Path

from navarch.host.supervisor import Process
from navarch.kubelet.volumes import mounting
from navarch.node import runtime
from navarch.node.layout import MachineLayout

KILL_SECONDS = 5.0
SOCKETS = Path("/run/containerd/s")
"""Where shims listen, whatever runtime of the machine they belong to."""
LISTEN_SECONDS = 1.0
"""A socket that is younger may belong to a shim that does not listen yet."""


def running(layout: MachineLayout) -> dict[str, Process]:
    """This cluster's shims by the id of their sandbox."""
    found: dict[str, Process] = {}
    for entry in Path("/proc").iterdir():
        with contextlib.suppress(OSError, ValueError):
            words = (entry / "cmdline").read_bytes().decode(errors="replace").split("\0")
            ours = "containerd-shim" in words[0] and str(layout.containerd_socket) in words
            if ours and (process := Process.of(int(entry.name))):
                found[words[words.index("-id") + 1]] = process
    return found


def end_all(layout: MachineLayout) -> None:
    """Ends all shims; the sockets of those that were killed before go, too."""
    _end(running(layout).values(), _bundles(layout).glob("*"))
    remove_dead(SOCKETS)


def remove_dead(sockets: Path) -> None:
    """Removes the sockets at which nobody listens any more: a shim that is killed leaves its own, and containerd forgets
    where that was."""
    for path in sockets.glob("*"):
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as client:
            if time.time() - path.stat().st_ctime < LISTEN_SECONDS:
                continue
            try:
                client.connect(str(path))
            except ConnectionRefusedError:
                path.unlink()


def _end(shims: Collection[Process], bundles: Iterable[Path]) -> None:
    """Ends shims with what they hold, and removes the sockets that their folders name."""
    sockets: list[str] = []
    for bundle in bundles:
        with contextlib.suppress(OSError):
            sockets.append((bundle / "address").read_text().strip().removeprefix("unix://"))
    kill(child for shim in shims for child in _children(shim))
    kill(shims)
    for address in sockets:
        with contextlib.suppress(OSError):
            os.unlink(address)


def end_forgotten(layout: MachineLayout, known: Iterable[str]) -> list[str]:
    """Ends the shims of sandboxes that containerd does not have (any more); returns their ids. `known`: sandboxes that it has
    for certain."""
    suspects = {id: shim for id, shim in running(layout).items() if id not in set(known)}
    if not suspects:
        return []
    listed = set(
        runtime.ctr(layout, "containers", "ls", "-q").split()
    )  # after the shims: it knows them before they start
    forgotten = {id: shim for id, shim in suspects.items() if id not in listed}
    bundles = [_bundles(layout) / id for id in forgotten]
    _end(forgotten.values(), bundles)
    for bundle in bundles:
        mounting.unmount_below(bundle)
        shutil.rmtree(bundle, ignore_errors=True)
    return list(forgotten)


def kill(processes: Iterable[Process]) -> None:
    """SIGKILL, and wait (5 s at most) until they are gone."""
    left = set(processes)
    for process in left:
        with contextlib.suppress(ProcessLookupError):
            os.kill(process.pid, signal.SIGKILL)
    deadline = time.monotonic() + KILL_SECONDS
    while left and time.monotonic() < deadline:
        left = {process for process in left if Process.of(process.pid) == process}
        time.sleep(0.02 if left else 0)


def _bundles(layout: MachineLayout) -> Path:
    return layout.run / "containerd" / "io.containerd.runtime.v2.task" / "k8s.io"


def _children(process: Process) -> list[Process]:
    found: list[Process] = []
    for file in Path(f"/proc/{process.pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            found += [child for pid in file.read_text().split() if (child := Process.of(int(pid)))]
    return found
