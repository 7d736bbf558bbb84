"""The settings of history: where it is kept and served, and how much of it."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

FILE = "history.db"
PATH = "/navarch/history/"
SESSION_HEADER = "kubectl-session"
"""Has the same value in all requests of one command."""
DEFAULT_SECONDS = 24 * 3600
DEFAULT_MEGABYTES = 256


class HistoryConfig(NamedTuple):
    """A log's file and its budget."""

    file: Path
    seconds: float = DEFAULT_SECONDS
    megabytes: int = DEFAULT_MEGABYTES
    elder: Path | None = None
    """The file of another server of the same store, which a new log starts from."""


def in_folder(folder: Path, seconds: float, megabytes: int, elder: Path | None = None) -> HistoryConfig | None:
    """Returns the configuration of a data folder's log; None where the budget allows none."""
    return HistoryConfig(folder / FILE, seconds, megabytes, elder and elder / FILE) if seconds and megabytes else None
