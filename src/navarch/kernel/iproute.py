"""Reads and changes links, addresses and routes, through iproute2's `ip`. Every call blocks for some milliseconds."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterable
from typing import Any

TIMEOUT_SECONDS = 60.0


class IpError(OSError):
    """`ip` refused a command; the message has the command, and the reason in its words."""


def run(*words: str) -> None:
    """Runs one command, such as `route replace ...`. Raises IpError."""
    _ip(words)


def batch(commands: Iterable[str], program: str = "ip", namespace: str = "") -> None:
    """Runs many commands in one process of `ip` or `bridge`, here or in a named network namespace.

    All are tried; raises IpError where any failed."""
    if text := "".join(f"{command}\n" for command in commands):
        _ip((*(("-netns", namespace) if namespace else ()), "-force", "-batch", "-"), text, program)


def show(*words: str) -> list[dict[str, Any]]:
    """Returns what a command lists, such as `-6 route show`, as iproute2's JSON has it. Raises IpError."""
    return json.loads(_ip(("-json", *words)).strip() or "[]")


def _ip(words: tuple[str, ...], text: str = "", program: str = "ip") -> str:
    command = [program, *words]
    try:
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
    except (FileNotFoundError, subprocess.TimeoutExpired) as error:
        raise IpError(f"{' '.join(command)}: {error}") from None
    if done.returncode:
        raise IpError(f"{' '.join(command)}: {done.stderr.strip()}")
    return done.stdout
