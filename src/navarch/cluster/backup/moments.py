"""Decides which backup has a moment, and at which revision a restored cluster goes on."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime

from navarch.cluster.backup.repository import Manifest
from navarch.cluster.errors import ClusterError

Moment = int | datetime
"""A revision, or a time."""
EPOCH = datetime(2026, 1, 1, tzinfo=UTC).timestamp()
REVISIONS_PER_SECOND = 10_000
"""More than a cluster keeps up."""
LEAP = 10**9
HIGHEST = 8 * 10**12
"""The embedded store counts up to 2**43."""
SKEW_SECONDS = 60


def having(backups: Sequence[Manifest], moment: Moment) -> Manifest:
    """Returns the first backup that reaches back to a moment. Raises ClusterError."""
    for each in backups:
        if isinstance(moment, int):
            if (each.span.first if each.span else each.revision) <= moment <= each.revision:
                return each
        elif each.span and each.span.time <= moment.timestamp() <= each.time:
            return each
    raise ClusterError("--at: no backup has that moment; `navarch backup ls` says which are kept")


def revision_ahead(backup: Manifest, seen: int, now: float) -> int:
    """Returns a revision that no earlier incarnation has reached, even one of which nothing is left.

    So it comes from the clock, which outruns them all. `seen` is the highest that is known; it counts where a clock was wrong."""
    elapsed = now - backup.time
    by_clock = int(max((now - EPOCH) * REVISIONS_PER_SECOND, backup.revision + elapsed * REVISIONS_PER_SECOND))
    if elapsed < -SKEW_SECONDS or by_clock > HIGHEST:
        raise ClusterError(f"this machine's clock is before backup {backup.id}, or decades after it; set it first")
    return by_clock if by_clock > seen else seen + LEAP
