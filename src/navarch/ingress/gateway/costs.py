"""Counts what a route costs, in plain rules.

Envoy gets a copy of a rule for each of its matches, host names and listeners, so a small object can make a huge table.
"""

from __future__ import annotations

from navarch.ingress.gateway.fields import entries, part
from navarch.ingress.validation import MAX_PROGRAM_SIZE, regex_problem
from navarch.machinery.patterns import compiled
from navarch.machinery.types import Obj

MAX_COST = 8192
"""Of all copies of one route."""
MAX_PROGRAMS = 50 * MAX_PROGRAM_SIZE
"""The size of all regular expressions of one route."""
_RULE_BYTES = 2048
_RULE_PROGRAM = 200
_SMALLEST_PROGRAM = 50


def cost_of(route: Obj) -> tuple[int, int]:
    """Returns the cost of one copy of a route, and the size of its expressions. Raises ValueError if that is too large."""
    cost = programs = 0
    for rule in entries(route, "spec", "rules") or [{}]:
        action_bytes = len(str(rule | {"matches": None}).encode())
        for match in entries(rule, "matches") or [{}]:
            program = sum(map(_program_size, _expressions(match)))
            if "%" in (path := str(part(match, "path").get("value"))):  # Envoy gets an expression for it
                program += len(path)
            programs += program
            if programs > MAX_PROGRAMS:
                raise ValueError("the route's regular expressions are too complex together")
            cost += 1 + (action_bytes + len(str(match).encode())) // _RULE_BYTES + program // _RULE_PROGRAM
    return cost, programs


def _expressions(match: Obj) -> list[str]:
    parts = [part(match, "path"), part(match, "method"), *entries(match, "headers"), *entries(match, "queryParams")]
    regular = [each for each in parts if each.get("type") == "RegularExpression"]
    return [str(each[name]) for each in regular for name in ("value", "service", "method") if each.get(name)]


def _program_size(pattern: str) -> int:
    """Measures an expression. One that is refused counts as the largest."""
    size = MAX_PROGRAM_SIZE if regex_problem(pattern) else compiled(pattern).expression.programsize
    return max(size, len(pattern), _SMALLEST_PROGRAM)
