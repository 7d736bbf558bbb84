"""Reads a Service's annotations for AWS, and notes which were asked for: the others are not taken.

Source: the AWS Load Balancer Controller's "Service annotations", and cloud-provider-aws's "Service controller".
"""

from __future__ import annotations

from collections.abc import Iterable

from navarch.api import objects
from navarch.machinery.types import Obj

PREFIX = "service.beta.kubernetes.io/aws-load-balancer-"
TRUTH = {"true": True, "t": True, "1": True, "false": False, "f": False, "0": False}


class InvalidError(ValueError):
    """The Service asks for a load balancer that cannot be."""


def invalid(name: str, why: str) -> InvalidError:
    return InvalidError(f"the annotation {PREFIX}{name} {why}")


def warning_of(not_taken: Iterable[str]) -> tuple[str, str]:
    """Returns the reason and the message of the event."""
    return "AnnotationsNotTaken", f"These have no effect on this load balancer: {', '.join(not_taken)}"[:1024]


class Annotations:
    """Names come without the prefix. Every method raises InvalidError."""

    def __init__(self, service: Obj) -> None:
        given = objects.annotations_of(service).items()
        self._values = {key.removeprefix(PREFIX): value.strip() for key, value in given if key.startswith(PREFIX)}
        self._asked: set[str] = set()
        self._idle: dict[str, str] = {}

    def not_taken(self) -> list[str]:
        names = sorted(self._values.keys() - (self._asked - self._idle.keys()))
        return [f"{PREFIX}{name} ({self._idle[name]})" if name in self._idle else PREFIX + name for name in names]

    def idle(self, why: str, *names: str) -> None:
        """Notes that these have no effect, whether they are read or not."""
        self._idle.update(dict.fromkeys(names, why))

    def text(self, name: str, default: str = "") -> str:
        self._asked.add(name)
        return self._values.get(name) or default

    def choice(self, name: str, *choices: str, default: str = "") -> str:
        """Returns the choice as it is spelled here, whatever the case."""
        if not (value := self.text(name)):
            return default
        for each in choices:
            if each.lower() == value.lower():
                return each
        raise invalid(name, f'is "{value}", and not one of {", ".join(choices)}')

    def flag(self, name: str) -> bool | None:
        value = self.text(name)
        if value and value.lower() not in TRUTH:
            raise invalid(name, f'is "{value}", and neither true nor false')
        return TRUTH.get(value.lower())

    def number(self, name: str, default: int, least: int, most: int) -> int:
        value = self.text(name, str(default))
        if not (is_number(value) and least <= int(value) <= most):
            raise invalid(name, f'is "{value}", and no number from {least} to {most}')
        return int(value)

    def words(self, name: str) -> list[str]:
        return [word for each in self.text(name).split(",") if (word := each.strip())]

    def pairs(self, name: str, *, bare_keys: bool = False) -> dict[str, str]:
        parts = [word.partition("=") for word in self.words(name)]
        if broken := [key for key, sign, _ in parts if not (key and (sign or bare_keys))]:
            raise invalid(name, f'has "{broken[0]}" in place of key=value')
        return {key.strip(): value.strip() for key, _, value in parts}


def is_number(text: str) -> bool:
    return text.isascii() and text.isdigit() and len(text) < 10
