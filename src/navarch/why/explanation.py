"""A question about an object, and its answer: as data, as JSON, and in words."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple
from urllib.parse import urlencode

from navarch.machinery.types import Obj
from navarch.why import engine
from navarch.why.engine import Finding

PATH = "/navarch/explain"
"""The API server explains here."""
ON_ITS_WAY = " is on its way: "
"""These words are in a finding that names nothing that holds the object up."""
CAREFUL = "careful: "
"""A detail that begins so says what the remedy may lose or open, and is shown together with it."""


class Question(NamedTuple):
    api_version: str
    kind: str
    namespace: str
    """It says nothing for a kind that has no namespaces."""
    name: str

    @property
    def path(self) -> str:
        return f"{PATH}?{urlencode(dict(zip(('apiVersion', 'kind', 'namespace', 'name'), self, strict=True)))}"


class NotFound(LookupError):
    """The object that was asked about, or its kind, is not there."""


class Explanation(NamedTuple):
    title: str
    findings: Sequence[Finding]

    @property
    def result(self) -> str:
        """`failed`, `waiting` for what is on its way, or `ok`."""
        return found.result if (found := first_cause(self.findings)) else "ok"

    @property
    def well(self) -> bool:
        """Whether nothing has failed, and nothing is waited for."""
        return self.result == "ok"

    @property
    def cause(self) -> str:
        """The first cause, in one sentence; empty where all is well."""
        return sentence(found.reason) if (found := first_cause(self.findings)) else ""

    @property
    def remedy(self) -> str:
        """The command that helps with the first cause, or the change where there is no command."""
        return found.remedy if (found := first_cause(self.findings)) else ""

    @property
    def caution(self) -> str:
        """The harm that the remedy may do; empty where none is known."""
        details = found.details if (found := first_cause(self.findings)) else ()
        return next((each.removeprefix(CAREFUL) for each in details if each.startswith(CAREFUL)), "")

    def to_json(self) -> Obj:
        said = {key: getattr(self, key) for key in ("title", "well", "result", "cause", "remedy", "caution")}
        return {**said, "findings": [finding._asdict() for finding in self.findings]}

    @staticmethod
    def from_json(answer: Obj) -> Explanation:
        findings = [Finding(**{key: each[key] for key in Finding._fields}) for each in answer["findings"]]
        return Explanation(answer["title"], findings)

    def lines(self) -> Iterator[str]:
        """Yields the cause and its remedy, and then all findings."""
        unseen = any(finding.result == "unknown" for finding in self.findings)
        yield self.cause or (
            f"{self.title}: nothing is wrong in what can be seen." if unseen else f"{self.title}: all is well."
        )
        if self.remedy:
            yield f"  remedy: {self.remedy}"
        if self.caution:
            yield f"  {CAREFUL}{self.caution}"
        if self.findings:
            yield from ("", self.title)
            yield from engine.lines([self._without_remedy(each) for each in self.findings])

    def _without_remedy(self, finding: Finding) -> Finding:
        """Leaves out of a finding what the first lines have said."""
        if finding.remedy != self.remedy:
            return finding
        return finding._replace(remedy="", details=[each for each in finding.details if each != CAREFUL + self.caution])

    def __str__(self) -> str:
        return "\n".join(self.lines())


def first_cause(findings: Iterable[Finding]) -> Finding | None:
    """Returns the first failure, or else the first thing that is waited for. "On its way" says least, and comes last."""
    troubles = (each for each in findings if each.result in ("failed", "waiting"))
    return min(troubles, key=lambda each: (each.result != "failed", ON_ITS_WAY in each.reason), default=None)


def sentence(reason: str) -> str:
    """Gives a reason its full stop, and its capital unless it begins with a name, such as `db:5432` or `spec.ports`."""
    text = " ".join(reason.split())
    if text.partition(" ")[0].removesuffix(":").isalpha():
        text = text[0].upper() + text[1:]
    return text if text.endswith((".", "!", "?")) else f"{text}."
