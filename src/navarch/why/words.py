"""Small helpers for sentences."""

from __future__ import annotations

import re
from collections.abc import Sequence

_WORD = re.compile(r"[\w.][\w.:/@+-]{0,511}", re.ASCII)


def some(items: Sequence[str]) -> str:
    return ", ".join(items[:4]) + (f" and {len(items) - 4} more" if len(items) > 4 else "")


def word(text: object, otherwise: str = "NAME") -> str:
    """Returns, for a command, a name that nobody has validated, such as one from an event; a placeholder where it is none.

    Quotes would not do: `--server=...` is an option of kubectl also within them."""
    return text if isinstance(text, str) and _WORD.fullmatch(text) else otherwise


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"
