"""Puts lists, numbers and names into sentences, and finds what a wrong name may have meant."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence

MOST_NAMES = 1000
"""A wrong name is compared with so many others."""
_WORD = re.compile(r"[\w.][\w.:/@+-]{0,511}", re.ASCII)


def some(items: Sequence[object]) -> str:
    """Lists the first few, and counts the rest."""
    return ", ".join(map(str, items[:4])) + (f" and {len(items) - 4} more" if len(items) > 4 else "")


def word(text: object, otherwise: str = "NAME") -> str:
    """Returns, for a command, a name that nobody has validated, such as one from an event; a placeholder where it is none.

    Quotes would not do: `--server=...` is an option of kubectl also within them."""
    return text if isinstance(text, str) and _WORD.fullmatch(text) else otherwise


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


def label_list(labels: Mapping[str, str]) -> str:
    """Writes labels as a selector: `app=web,tier=front`."""
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items()))


def nearest(name: str, names: Sequence[str]) -> str:
    """Returns the name that a wrong one is most like; empty where none is like it."""
    from difflib import get_close_matches

    return next(iter(get_close_matches(name, names[:MOST_NAMES], n=1, cutoff=0.65)), "")


def nearest_or_only(name: str, names: Sequence[str]) -> str:
    """Returns the name that a wrong one is most like, or else the only one that there is."""
    return nearest(name, names) or (names[0] if len(names) == 1 else "")


def nearest_or_longer(name: str, known: Iterable[str]) -> str:
    """Returns the name that a wrong one is most like, or else one that was made from it, as a pod's is."""
    names = sorted(set(known) - {name})
    return nearest(name, names) or next((each for each in names if each.startswith(f"{name}-")), "")
