"""Shows how two states of an object differ."""

from __future__ import annotations

import difflib

from navarch.machinery import trees
from navarch.machinery.types import Obj
from navarch.machinery.yaml_text import write_yaml

BOOKKEEPING = frozenset(("uid", "resourceVersion", "generation", "creationTimestamp", "managedFields"))
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
LAST_HANDLED = "/last-handled-configuration"
"""How the annotation ends in which an operator made with kopf notes the object as it has dealt with it."""


def content(obj: Obj, *, status: bool = True) -> Obj:
    """Returns an object without the metadata that the server keeps for itself."""
    kept = {name: value for name, value in obj.items() if status or name != "status"}
    return {**kept, "metadata": {name: value for name, value in obj["metadata"].items() if name not in BOOKKEEPING}}


def title(obj: Obj) -> str:
    """Names an object, as in `Deployment shop/web`."""
    metadata = obj["metadata"]
    return f"{obj['kind']} " + "/".join(filter(None, (metadata.get("namespace"), metadata["name"])))


def unified(before: Obj | None, after: Obj | None, *, status: bool = True) -> str:
    """Returns a unified diff of two states as YAML; None is an object that does not exist.

    It is empty where only bookkeeping differs. Of a Secret it shows which values differ, and not what they are."""
    names = [title(obj) if obj else "/dev/null" for obj in (before, after)]
    old, new = _lines(before, after, "before", status), _lines(after, before, "after", status)
    return "".join(difflib.unified_diff(old, new, names[0], names[1]))


def _lines(obj: Obj | None, other: Obj | None, side: str, status: bool) -> list[str]:
    if obj is None:
        return []
    shown = trees.copy(content(obj, status=status))
    found: Obj = shown["metadata"].pop("annotations", None) or {}
    # These repeat the object, with a Secret's values.
    annotations = {name: text for name, text in found.items() if not name.endswith((LAST_APPLIED, LAST_HANDLED))}
    if annotations:
        shown["metadata"]["annotations"] = annotations
    if (obj["apiVersion"], obj["kind"]) == ("v1", "Secret"):
        for name, value in trees.get(obj, "data", default={}).items():
            shown["data"][name] = "***" if value == trees.get(other, "data", name) else f"*** ({side})"
    return write_yaml(shown).splitlines(keepends=True)
