"""Durations as Go writes them: `1h30m`, `2m0s`, `1.5s`."""

from __future__ import annotations

import re

SECONDS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "μs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
LONGEST = 2**63 / 1e9
"""Go counts nanoseconds in 64 bits, which last 292 years."""
_PART = r"([0-9]{1,18}\.?[0-9]{0,18}|\.[0-9]{1,18})(ns|us|µs|μs|ms|s|m|h)"
_is_duration = re.compile(f"[+-]?(0|({_PART})+)", re.ASCII).fullmatch


def parse(text: str) -> float:
    """Seconds. Raises ValueError, in Go's words."""
    if len(text) <= 64 and _is_duration(text):
        seconds = sum((float(number) * SECONDS[unit] for number, unit in re.findall(_PART, text)), 0.0)
        if seconds <= LONGEST:
            return -seconds if text.startswith("-") else seconds
    raise ValueError(f'time: invalid duration "{text}"')


def show(seconds: float) -> str:
    """Writes a duration as Go prints it: 0s, 10s, 1m20s, 1h0m0s; parts of a second are left out."""
    minutes, rest = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    if hours:
        return f"{hours}h{minutes}m{rest}s"
    return f"{minutes}m{rest}s" if minutes else f"{rest}s"
