"""Reads and writes settings of the kernel, named by their path below /proc/sys. Both raise OSError."""

from __future__ import annotations

from pathlib import Path

ROOT = Path("/proc/sys")


def read(name: str) -> str:
    return (ROOT / name).read_text().strip()


def write(name: str, value: str) -> None:
    """Leaves a setting alone that has the value already: in a container it may be read-only."""
    if read(name) != value:
        (ROOT / name).write_text(value)
