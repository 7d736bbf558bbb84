"""A lesson as its file in `lessons/` has it, and the exercise that a seed makes of it."""

from __future__ import annotations

import hashlib
import itertools
import re
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, Literal, TypeVar

import msgspec
import yaml

from navarch.learn.goals import AnyGoal

T = TypeVar("T")
FOLDER = Path(__file__).with_name("lessons")
BLANK = re.compile(r"\{\{(\w+)\}\}")


class Step(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """One change to the cluster. Objects are named `KIND/NAME`."""

    delete: str = ""
    create: str = ""
    """Manifests, as YAML."""
    file: str = ""
    """In the setup: the learner gets those manifests as a file of this name."""
    patch: str = ""
    merge: str = ""
    """The merge patch for `patch`, as YAML."""
    each: dict[str, list[str]] = {}
    """Repeats the step for every combination of these values."""


class Fault(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """One way in which the lesson's application is broken."""

    name: str
    symptom: str
    """A pattern for what the judge says once the fault shows."""
    hint: str
    """The last hint, after those of the lesson."""
    solution: list[str]
    """Lines for a shell."""
    values: dict[str, str] = {}
    """Replace the lesson's own, so that it is broken from the start."""
    later: list[Step] = []
    """Break it after it has run well."""


class Lesson(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A text, an application with its faults, and the goals that judge a repair.

    In every text, `{{name}}` stands for one of `values` or `choose`, for `namespace`, or for the folder `files`."""

    name: str
    chapter: str
    title: str
    cluster: Literal["simulated", "real", "none"]
    text: str
    """Indented lines are commands."""
    task: str = ""
    afterwards: str = ""
    values: dict[str, str] = {}
    choose: dict[str, list[str]] = {}
    """The seed picks one of each."""
    files: dict[str, str] = {}
    certified: str = ""
    """A host, for which the learner gets the files tls.crt, tls.key and ca.crt. In the setup, `good_certificate`,
    `expired_certificate` and `foreign_certificate` (of another host) then stand for the `stringData` of a Secret."""
    setup: list[Step] = []
    faults: list[Fault] = []
    goals: list[AnyGoal] = []
    hints: list[str] = []


@cache
def lessons() -> Sequence[Lesson]:
    """Returns all lessons in the order of their files, which are called `NUMBER-NAME.yaml`."""
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    return [
        msgspec.convert({"name": path.stem.partition("-")[2], **yaml.load(path.read_bytes(), loader)}, Lesson)
        for path in sorted(FOLDER.glob("*.yaml"))
    ]


def find(word: str) -> Lesson | None:
    """Returns the lesson of that name or number."""
    return next((each for number, each in enumerate(lessons(), 1) if word in (each.name, str(number))), None)


def exercise(lesson: Lesson, seed: int, given: Mapping[str, str]) -> Lesson:
    """Returns the lesson with its blanks filled, and with only the fault that the seed picks. Seeds take faults in turn."""
    faults = [lesson.faults[seed % len(lesson.faults)]] if lesson.faults else []
    chosen = {
        name: among[hashlib.sha256(f"{seed} {name}".encode()).digest()[0] % len(among)]
        for name, among in lesson.choose.items()
    }
    values = lesson.values | (faults[0].values if faults else {})
    return filled(filled(msgspec.structs.replace(lesson, faults=faults), values), chosen | dict(given))


def files_of(lesson: Lesson) -> dict[str, str]:
    """Returns the texts that the learner finds in the folder `files`, by name."""
    steps = (each for step in lesson.setup if step.file for each in repeated(step, step.each))
    return lesson.files | {step.file: step.create for step in steps}


def repeated(thing: T, each: Mapping[str, Sequence[str]]) -> list[T]:
    """Returns a step or a goal once for every combination of values."""
    return [filled(thing, dict(zip(each, values, strict=True))) for values in itertools.product(*each.values())]


def filled(thing: T, values: Mapping[str, str]) -> T:
    """Returns a copy with the blanks filled that `values` names."""

    def fill(part: Any) -> Any:
        if isinstance(part, str):
            return BLANK.sub(lambda blank: values.get(blank[1], blank[0]), part)
        if isinstance(part, dict):
            return {key: fill(value) for key, value in part.items()}
        return [fill(item) for item in part] if isinstance(part, list) else part

    return msgspec.convert(fill(msgspec.to_builtins(thing)), type(thing))
