"""Arithmetic on closed intervals of numbers, such as addresses and ports."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable
from itertools import pairwise
from typing import TypeAlias, TypeVar

Interval: TypeAlias = tuple[int, int]
T = TypeVar("T", bound=Hashable)
V = TypeVar("V")


def partition(
    whole: Interval, items: Iterable[tuple[Interval, T]], value_of: Callable[[Collection[T]], V]
) -> list[tuple[Interval, V]]:
    """Cuts `whole` into the fewest intervals with one value each. A number's value follows from the items that cover it."""
    edges = defaultdict[int, list[tuple[T, int]]](list, {whole[0]: [], whole[1] + 1: []})
    for (first, last), item in items:
        if first <= whole[1] and last >= whole[0]:
            edges[max(first, whole[0])].append((item, 1))
            edges[min(last, whole[1]) + 1].append((item, -1))
    covering = defaultdict[T, int](int)
    parts: list[tuple[Interval, V]] = []
    for edge, following in pairwise(sorted(edges)):
        for item, step in edges[edge]:
            covering[item] += step
            if not covering[item]:
                del covering[item]
        value = value_of(covering)
        start = parts.pop()[0][0] if parts and parts[-1][1] == value else edge
        parts.append(((start, following - 1), value))
    return parts


def subtract(kept: Iterable[Interval], removed: Iterable[Interval] = ()) -> list[Interval]:
    """Returns what is in one of `kept` and in none of `removed`, in the fewest intervals."""
    items = [(each, True) for each in kept] + [(each, False) for each in removed]
    whole = 0, max((last for (_, last), _ in items), default=0)
    return [part for part, stays in partition(whole, items, lambda over: bool(over) and all(over)) if stays]
