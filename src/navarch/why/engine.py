"""Runs checks in order, and gets for them what they want to know of the API.

A check is a pure function of `Facts`. Where it wants one that is not there yet, that is fetched and the check runs again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import groupby
from typing import Any, Literal, NamedTuple, TypeVar
from urllib.parse import quote, urlencode

import orjson

from navarch.client.interface import Resource
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

T = TypeVar("T")
ODD_OBJECT = (ArithmeticError, AttributeError, LookupError, TypeError, ValueError)
"""The errors of a check that meets an object that nobody has foreseen. Its writer must not keep others from their answers."""


class Finding(NamedTuple):
    result: Literal["ok", "waiting", "failed", "unknown"]
    """`waiting` is not broken: it is on its way, or somebody holds it on purpose."""
    reason: str
    remedy: str = ""
    details: Sequence[str] = ()
    check: str = ""
    """Filled in by `run`."""

    def harmless(self) -> Finding:
        """Returns it with no line that a stranger begins, and without a remedy that would press keys when it is pasted."""
        details = self.details and [line.replace("\n", " ") for line in self.details]
        remedy = self.remedy if self.remedy.isprintable() else ""
        return self._replace(reason=self.reason.replace("\n", " "), details=details, remedy=remedy)


class Unknown(Exception):
    """Something cannot be found out, most often because the user may not see it. The message says why."""


class NoRoom(Unknown):
    """An answer has used up the requests or the time that it may take."""

    def __init__(self) -> None:
        super().__init__("there is more to look at than one answer has room for")


class _Missing(Exception):
    """A fact has not been fetched yet. The argument is its path."""


Fetch = Callable[[str], Any]
"""Reads a path of the API as the asking user. Returns None where nothing is there, and raises Unknown where it is refused."""


def decoded(status: int, content_type: str, body: bytes) -> Any:
    """Returns the JSON or text of an HTTP answer, as a `Fetch` does. The items of a list get their kind and version."""
    if status == 404:
        return None
    found: Any = body.decode(errors="replace")
    if "json" in content_type:
        with suppress(ValueError):
            found = orjson.loads(body)
    if status >= 300:
        raise Unknown(get(found, "message") or str(found).strip() or f"the server answers with {status}")
    if (kind := str(get(found, "kind"))).endswith("List") and not get(found, "metadata", "name"):
        for item in found.get("items") or ():
            item.setdefault("kind", kind.removesuffix("List"))
            item.setdefault("apiVersion", found.get("apiVersion", ""))
    return found


def read(fetch: Fetch, resource: Resource, name: str, namespace: str = "") -> Obj | None:
    """Returns an object; None where it is not there. Raises Unknown."""
    if name in ("", ".", "..") or "/" in name + namespace:  # no object has such a name, and it would be another path
        return None
    return fetch(resource.path(quote(namespace, safe=""), quote(name, safe="")))


def read_list(fetch: Fetch, resource: Resource, namespace: str = "", **query: str) -> Sequence[Obj]:
    """Returns the objects of a namespace, or of all. Raises Unknown."""
    return get(fetch(f"{resource.path(quote(namespace, safe=''))}?{urlencode(query)}"), "items", default=())


class Facts:
    """The API's answers, by path. Reading raises Unknown for what it has refused."""

    def __init__(self) -> None:
        self.answers: dict[str, Any] = {}

    def at(self, path: str) -> Any:
        if path not in self.answers:
            raise _Missing(path)
        if isinstance(answer := self.answers[path], Unknown):
            raise Unknown(str(answer))
        return answer

    def get(self, resource: Resource, name: str, namespace: str = "") -> Obj | None:
        return read(self.at, resource, name, namespace)

    def list(self, resource: Resource, namespace: str = "", **query: str) -> Sequence[Obj]:
        return read_list(self.at, resource, namespace, **query)


def run(
    checks: Mapping[str, Callable[[T], Iterable[Finding]]], subject: T, facts: Facts, fetch: Fetch
) -> Iterator[Finding]:
    """Yields what the checks find about a subject that reads `facts`. A check that does not apply finds nothing."""
    for name, check in checks.items():
        while True:
            found: list[Finding] = []
            try:
                found.extend(check(subject))
            except _Missing as missing:
                facts.answers[missing.args[0]] = _answer(fetch, missing.args[0])
                continue
            except Unknown as unknown:
                found.append(Finding("unknown", str(unknown)))
            except ODD_OBJECT as error:
                import logging  # lazily: a command that only asks the server has no use for it

                logging.getLogger(__name__).debug("the check %s has failed", name, exc_info=True)
                found.append(Finding("unknown", f"this check cannot make sense of what it has read: {error!r:.200}"))
            yield from (finding.harmless()._replace(check=name) for finding in found)
            break


def settle(function: Callable[[], T], facts: Facts, fetch: Fetch) -> T:
    """Returns the value of a function that reads `facts`. Raises Unknown."""
    while True:
        try:
            return function()
        except _Missing as missing:
            facts.answers[missing.args[0]] = _answer(fetch, missing.args[0])


def _answer(fetch: Fetch, path: str) -> Any:
    try:
        return fetch(path)
    except Unknown as unknown:
        return Unknown(str(unknown))  # a kept traceback would hold all facts until the collector comes


def until_failure(findings: Iterable[Finding]) -> Iterator[Finding]:
    """Ends with the first failure, so that each check may rely on those before it."""
    for finding in findings:
        yield finding
        if finding.result == "failed":
            return


def lines(findings: Sequence[Finding]) -> Iterator[str]:
    """Puts findings into words for a person. Checks in a row that find the same share a line."""
    width = max((len(finding.check) for finding in findings), default=0)
    for _, alike in groupby(findings, lambda finding: finding._replace(check="")):
        finding, *others = alike
        result = finding.result.upper() if finding.result == "failed" else finding.result
        also = ", ".join(dict.fromkeys(other.check for other in others if other.check != finding.check))
        yield f"{result:<7}  {finding.check:<{width}}  {finding.reason}" + (f" (also: {also})" if also else "")
        for more in (*finding.details, *([f"remedy: {finding.remedy}"] if finding.remedy else ())):
            yield " " * (width + 11) + more
