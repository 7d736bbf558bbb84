"""Rules that keep path parameters from leading around a guard.

To a servlet container, `/admin;x` and `/a/..;x/admin` are `/admin`. To other backends they are not, so they are refused.
"""

from __future__ import annotations

import re

from navarch.ingress.model import Match, PathMatch, Respond, Rule

AMBIGUOUS = Respond(400, "without its parameters (;), the path may be a guarded one")
_MAX_START = 100
_HIDDEN_STEP = r".*/(?:\.\.?;|;.*/).*"
_SIMPLE_GROUP = r"\([^()\\\[]*\)"


def refuse_hidden_steps(guarded: Rule) -> Rule:
    """Returns the first rule of a host with a guard. It takes segments that are `.`, `..` or empty but for parameters."""
    return _refusal(guarded, _HIDDEN_STEP)


def refuse_lookalikes(guarded: Rule, path: str) -> Rule:
    """Returns the rule that follows a guarded one. It takes what begins like its path and has parameters."""
    start = re.split(r"[^\w/-]", path[:_MAX_START], maxsplit=1, flags=re.ASCII)[0]
    if "|" in re.sub(_SIMPLE_GROUP, "", path):
        start = ""
    elif start != path:
        start = start[:-1]  # in an expression, the last character may be optional
    pattern = ";.*" if start == path else ".*;.*"
    for segment in reversed(start.split("/")[1:]):
        pattern = f"(?:;.*|/{segment}{pattern})"
    return _refusal(guarded, f"(?i){pattern}")


def lookalikes_cost(path: str) -> int:
    """Returns what the rule of `refuse_lookalikes` costs a proxy, in plain rules."""
    return 1 + path[:_MAX_START].count("/") // 2


def _refusal(guarded: Rule, pattern: str) -> Rule:
    return Rule(source=guarded.source, match=Match(path=PathMatch("regex", pattern)), action=AMBIGUOUS)
