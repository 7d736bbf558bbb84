"""Writes the commands that mend an object, and finds what a wrong name may have meant."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Mapping, Sequence
from difflib import get_close_matches

import orjson

from navarch.api.objects import created_at
from navarch.machinery.types import Obj, key_of
from navarch.why.engine import Finding
from navarch.why.generic import PATIENCE_SECONDS
from navarch.why.subject import Subject

MOST_NAMES = 1000
"""A wrong name is compared with so many others."""


def kubectl(verb: str, obj: Obj, more: str = "") -> str:
    namespace, name = key_of(obj)
    where = f" -n {namespace}" if namespace else ""
    return f"kubectl {verb} {obj['kind'].lower()}/{shlex.quote(name)}{where} {more}".rstrip()


def _argument(value: object) -> str:
    return shlex.quote(orjson.dumps(value).decode())


def merge(obj: Obj, patch: Obj) -> str:
    """Returns the command for a merge patch."""
    return kubectl("patch", obj, f"--type=merge -p {_argument(patch)}")


def put(obj: Obj, path: str, value: object) -> str:
    """Returns the command that sets one field, which may be in a list. None takes the field away."""
    change = {"op": "remove", "path": path} if value is None else {"op": "add", "path": path, "value": value}
    return kubectl("patch", obj, f"--type=json -p {_argument([change])}")


def anew(obj: Obj, patch: Obj) -> str:
    """Returns the command that deletes an object and makes it again, for fields that cannot be changed."""
    return f"{merge(obj, patch)} --dry-run=client -o yaml | kubectl replace --force -f -"


def create(obj: Obj) -> str:
    return f"echo {_argument(obj)} | kubectl create -f -"


def names_of(objects: Iterable[Obj]) -> list[str]:
    return [key_of(each).name for each in objects]


def nearest(name: str, names: Sequence[str]) -> str:
    """Returns the name that a wrong one is most like; empty where none is like it."""
    alike = get_close_matches(name, names[:MOST_NAMES], n=1, cutoff=0.65)
    return alike[0] if alike else ""


def meant(name: str, names: Sequence[str]) -> str:
    """Returns the name that a wrong one is most like, or else the only one that there is."""
    return nearest(name, names) or (names[0] if len(names) == 1 else "")


def label_list(labels: Mapping[str, str]) -> str:
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items()))


def via(found: Finding, step: str) -> Finding:
    """Adds to another object's cause how the way led there."""
    return found._replace(details=[step, *found.details])


def overdue(subject: Subject, waiting: str, failed: Finding, since: float = 0.0) -> Finding:
    """Waits for a controller while the object is new, and fails once that should have answered."""
    if subject.now - (since or created_at(subject.obj)) <= PATIENCE_SECONDS:
        return Finding("waiting", waiting, subject.kubectl("get", "--watch"))
    return failed
