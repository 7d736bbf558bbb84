"""Each process of a cluster notes what it runs, beside its pid file."""

from __future__ import annotations

import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import navarch
from navarch.host.supervisor import Process
from navarch.node.layout import MachineLayout

PACKAGE = Path(navarch.__file__).resolve().parent


def write(layout: MachineLayout, part: str) -> None:
    with suppress(OSError):  # without a stamp it counts as old
        (layout.run / f"{part}.stamp").write_text(_text(Process.of(os.getpid())))


def installed_at() -> float:
    """Finds when this Navarch's code last changed."""
    return max(path.stat().st_ctime for path in PACKAGE.rglob("*.py"))


def is_current(layout: MachineLayout, part: str, installed: float) -> bool:
    """Whether a part runs, and with this very code."""
    path = layout.run / f"{part}.stamp"
    with suppress(FileNotFoundError):
        return path.read_text() == _text(Process.read(path.with_suffix(".pid"))) and path.stat().st_mtime >= installed
    return False


def is_outdated(layouts: Iterable[MachineLayout]) -> bool:
    """Whether a process of these nodes has noted other code than this. One that is down or only starting has noted none."""
    installed = installed_at()
    for layout in layouts:
        for path in layout.run.glob("*.stamp"):
            with suppress(FileNotFoundError):
                process = Process.read(path.with_suffix(".pid"))
                its_own = process and path.read_text().endswith(f" {process}\n")
                if its_own and not is_current(layout, path.stem, installed):
                    return True
    return False


def _text(process: Process | None) -> str:
    return f"{navarch.__version__} {PACKAGE} {process}\n"
