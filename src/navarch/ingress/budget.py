"""Limits one namespace's share of a proxy. Its objects are taken by age while any is left; the rest is not read."""

from __future__ import annotations

from navarch.ingress.gateway.fields import Problem

MAX_RULES = 40_000
"""What its routes or its Ingresses may cost together, in plain rules."""
MAX_LISTENERS = 1000
"""Of its ListenerSets. A listener counts once for each of its certificates."""
OVER_BUDGET = Problem("OverBudget", "left out, since older objects have spent the namespace's budget at this proxy")


def reading_cost(written: object, programs: int) -> int:
    """Returns what it costs to read an object and to compile its regular expressions, in plain rules."""
    return len(str(written)) // 256 + programs // 25
