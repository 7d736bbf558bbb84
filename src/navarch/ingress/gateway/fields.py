"""Reads fields of objects whose schema is not ours to rely on: anybody may replace the CRDs with looser ones."""

from __future__ import annotations

from typing import Any, NamedTuple

from navarch.ingress.validation import text_problem
from navarch.machinery import names
from navarch.machinery.types import Obj

MALFORMED = (ValueError, TypeError, LookupError, AttributeError)
"""What reading an object of the wrong shape raises."""


class Problem(NamedTuple):
    """The reason and the message of a condition that is not met."""

    reason: str
    message: str


class Refused(ValueError):
    """An error for which Gateway API has a reason of its own."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason


def problem_of(error: Exception, reason: str = "UnsupportedValue") -> Problem:
    message = str(error) if isinstance(error, ValueError) else f"a field is missing or of the wrong type: {error}"
    return Problem(error.reason if isinstance(error, Refused) else reason, message[:1024])


def part(obj: Obj, *path: str) -> Obj:
    """Returns the map at a path, or an empty one where there is anything else."""
    for name in path:
        found = obj.get(name)
        obj = found if isinstance(found, dict) else {}
    return obj


def entries(obj: Obj, *path: str) -> list[Obj]:
    """Returns the maps in the list at a path. Never raises."""
    found = part(obj, *path[:-1]).get(path[-1])
    return [each for each in found if isinstance(each, dict)] if isinstance(found, list) else []


def listed(obj: Obj, name: str, limit: int = 64) -> list[Any]:
    found = obj.get(name) or []
    if not isinstance(found, list) or len(found) > limit:
        raise ValueError(f"{name} must be a list of at most {limit} items")
    return found


def check(problem: str) -> None:
    if problem:
        raise ValueError(problem)


def text(value: Any) -> str:
    check(text_problem(value))
    return value


def number(value: Any, what: str, low: int, high: int) -> int:
    if type(value) is not int or not low <= value <= high:
        raise ValueError(f"{what} must be a number from {low} to {high}")
    return value


def port_number(value: Any) -> int:
    return number(value, "a port", 1, 65535)


def one_of(value: Any, *supported: object) -> Any:
    if not any(value == each and type(value) is type(each) for each in supported):
        raise ValueError(f"{value!r} is not supported, only: {', '.join(map(str, supported))}")
    return value


def hostname(value: Any, *, wildcard: bool = False) -> str:
    if names.dns1123_subdomain(text(value).removeprefix("*." if wildcard else "")):
        raise ValueError(f"{value!r} is not a host name")
    return value


def seniority(obj: Obj) -> tuple[str, str]:
    """Sorts objects as conflicts are settled: the oldest first, then by name."""
    meta = obj["metadata"]
    return meta.get("creationTimestamp", ""), f"{meta['namespace']}/{meta['name']}"
