"""IAM's policy language, as pure functions. Source: the IAM user guide, "Policy evaluation logic".

Whether a statement applies is yes, no, or None where the box cannot tell: an operator, a condition key or a resource that it
does not know. Such a statement allows nothing, and denies what it would deny.
"""

from __future__ import annotations

import ipaddress
import operator
import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from enum import Enum
from functools import lru_cache
from typing import Any, NamedTuple, TypeAlias

import orjson

from navarch.machinery.types import Obj

Context: TypeAlias = Mapping[str, tuple[str, ...]]
"""Condition keys in lower case. A key without values is known to be absent; so is any whose family (`aws:principaltag/`) is."""
Answer: TypeAlias = bool | None
VARIABLE = re.compile(r"\$\{([^}]*)\}")


class Verdict(Enum):
    ALLOWED, NOT_ALLOWED, DENIED = "allowed", "implicitDeny", "explicitDeny"


class Question(NamedTuple):
    action: str
    resource: str | None
    """None: the box does not know which resource the call is about."""
    context: Context
    principals: frozenset[tuple[str, str]] | None = None
    """For a policy of a resource, such as a trust policy: the names of who asks, each with its kind (AWS, Federated, Service)."""


def evaluate(documents: Iterable[str], question: Question) -> Verdict:
    """A denial wins. A document that cannot be read denies everything."""
    verdict = Verdict.NOT_ALLOWED
    try:
        for statement in (each for document in documents for each in _statements(document)):
            applies = _applies(statement, question)
            if statement["Effect"] != "Allow" and applies is not False:
                return Verdict.DENIED
            if applies:
                verdict = Verdict.ALLOWED
    except (ValueError, KeyError, TypeError, AttributeError):
        return Verdict.DENIED
    return verdict


def doubt(documents: Iterable[str], question: Question) -> str:
    """Returns a remark on what the box lacks to tell whether a statement applies; "" where it lacks nothing."""
    try:
        unsure = [each for document in documents for each in _statements(document) if _applies(each, question) is None]
        keys = {key for each in unsure for keys in each.get("Condition", {}).values() for key in keys}
    except (ValueError, KeyError, TypeError, AttributeError):
        return " (the box cannot read the policy)"
    if unknown := sorted(key for key in keys if _values(question.context, key.lower()) is None):
        return f" (AWS may allow it: the box does not have the condition key {unknown[0]})"
    if unsure and question.resource is None:
        return " (AWS may allow it: the box cannot tell this call's resource)"
    return ""


@lru_cache(maxsize=256)
def _statements(document: str) -> list[Obj]:
    return _list(orjson.loads(document)["Statement"])


def _list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _all(answers: Iterable[Answer]) -> Answer:
    found = set(answers)
    return False if False in found else None if None in found else True


def _any(answers: Iterable[Answer]) -> Answer:
    return _not(_all(map(_not, answers)))


def _not(answer: Answer) -> Answer:
    return None if answer is None else not answer


def _applies(statement: Obj, asked: Question) -> Answer:
    def element(name: str, matches: Callable[[Any], Answer]) -> Answer:
        negated = name not in statement
        found = _any(map(matches, _list(statement[f"Not{name}" if negated else name])))
        return _not(found) if negated else found

    action = asked.action.lower()
    if not element("Action", lambda pattern: like(pattern.lower(), action)):
        return False
    if (principals := asked.principals) is None:
        subject = element("Resource", lambda pattern: _is_resource(pattern, asked))
    else:
        subject = element("Principal", lambda named: _is_principal(named, principals))
        if "Resource" in statement or "NotResource" in statement:
            subject = _all((subject, element("Resource", lambda pattern: _is_resource(pattern, asked))))
    conditions = (
        _holds(name, key.lower(), _list(values), asked.context)
        for name, keys in statement.get("Condition", {}).items()
        for key, values in keys.items()
    )
    return _all((subject, *conditions))


def _is_resource(pattern: str, asked: Question) -> Answer:
    if pattern == "*":
        return True
    return None if asked.resource is None else _compare(like, asked.resource, pattern, asked.context)


def _is_principal(named: Any, principals: frozenset[tuple[str, str]]) -> bool:
    if named == "*":
        return True
    return any((kind, name) in principals for kind, names in named.items() for name in _list(names))


def like(pattern: str, text: str) -> bool:
    """Matches `*` and `?`, without the backtracking that a regular expression would do."""
    first, *parts = pattern.split("*")
    if not parts:
        return len(text) == len(first) and _is_at(first, text, 0)
    at, end = len(first), len(text) - len(parts[-1])
    if end < at or not _is_at(first, text, 0) or not _is_at(parts[-1], text, end):
        return False
    for part in parts[:-1]:
        found = next((i for i in range(at, end - len(part) + 1) if _is_at(part, text, i)), None)
        if found is None:
            return False
        at = found + len(part)
    return True


def _is_at(part: str, text: str, at: int) -> bool:
    if "?" not in part:
        return text.startswith(part, at)
    return all(wanted in ("?", seen) for wanted, seen in zip(part, text[at : at + len(part)], strict=False))


def _values(context: Context, key: str) -> tuple[str, ...] | None:
    family, slash, _ = key.partition("/")
    return context.get(key, context.get(family + slash))


Test: TypeAlias = Callable[[str, str], bool]
"""Takes the policy's value, then the request's."""


def _compare(test: Test, seen: str, wanted: Any, context: Context) -> Answer:
    """Fills in the policy's variables first."""
    text = str(wanted).lower() if isinstance(wanted, bool) else str(wanted)
    parts = VARIABLE.split(text)
    for index in range(1, len(parts), 2):
        values = _values(context, parts[index].lower())
        if values is None or len(values) > 1:
            return None
        if not values:
            return False
        parts[index] = "".join(values)
        if test is like and set(parts[index]) & set("*?"):
            return None
    try:
        return test("".join(parts), seen)
    except ValueError:
        return None


def _time(text: str) -> float:
    with suppress(ValueError):
        return float(text)
    found = datetime.fromisoformat(text)
    return found.replace(tzinfo=found.tzinfo or UTC).timestamp()


def _ordered(read: Callable[[str], float], compare: Callable[[float, float], bool]) -> Test:
    return lambda wanted, seen: compare(read(seen), read(wanted))


ORDERS = {
    "Equals": operator.eq,
    "LessThan": operator.lt,
    "LessThanEquals": operator.le,
    "GreaterThan": operator.gt,
    "GreaterThanEquals": operator.ge,
}
TESTS: dict[str, Test] = {
    "StringEquals": operator.eq,
    "StringEqualsIgnoreCase": lambda wanted, seen: wanted.lower() == seen.lower(),
    "Bool": lambda wanted, seen: wanted.lower() == seen.lower(),
    "StringLike": like,
    "ArnEquals": like,
    "ArnLike": like,
    "IpAddress": lambda wanted, seen: ipaddress.ip_address(seen) in ipaddress.ip_network(wanted, strict=False),
    **{f"Numeric{name}": _ordered(float, compare) for name, compare in ORDERS.items()},
    **{f"Date{name}": _ordered(_time, compare) for name, compare in ORDERS.items()},
}


def _holds(name: str, key: str, wanted: list[Any], context: Context) -> Answer:
    values = _values(context, key)
    if values is None:
        return None
    if name == "Null":
        return any(str(each).lower() == str(not values).lower() for each in wanted)
    quantifier, _, name = name.rpartition(":")
    negated, test = "Not" in name, TESTS.get(name.removesuffix("IfExists").replace("Not", "", 1))
    if test is None or quantifier not in ("", "ForAllValues", "ForAnyValue"):
        return None
    if not values and name.endswith("IfExists"):
        return True
    matches = [_any(_compare(test, seen, each, context) for each in wanted) for seen in values]
    answers = map(_not, matches) if negated else matches
    return _all(answers) if quantifier == "ForAllValues" or (negated and not quantifier) else _any(answers)
