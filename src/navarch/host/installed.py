"""Notices that Navarch's files were replaced, by `git pull` or pip, while this process runs."""

from __future__ import annotations

import traceback
from pathlib import Path

import navarch
from navarch.machinery.clock import RealWorld

PACKAGE = Path(navarch.__file__).parent
STARTED = RealWorld().now()


def is_of_replaced_code(error: BaseException) -> bool:
    """Whether an error came through a file of Navarch's that has changed since this process started.

    What is imported late is then newer than the rest, and the two need not fit.
    """
    files = {Path(frame.f_code.co_filename) for frame, _ in traceback.walk_tb(error.__traceback__)}
    try:
        return any(file.stat().st_ctime > STARTED for file in files if file.is_relative_to(PACKAGE))
    except OSError:  # the new version has no such file
        return True
