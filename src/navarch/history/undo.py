"""Decides what an object becomes when changes are taken back: a three-way merge, with lists by their keys."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from navarch.history.diff import LAST_APPLIED, LAST_HANDLED
from navarch.machinery import trees
from navarch.machinery.apply.elements import ElementError, item_element, shown
from navarch.machinery.schema import Schema
from navarch.machinery.types import Obj

ABSENT: Any = object()
JOB_UID_LABELS = ("controller-uid", "batch.kubernetes.io/controller-uid")
ADDRESSES = ("clusterIP", "clusterIPs")
MANAGED_LABELS = ("ipaddress.kubernetes.io/managed-by", "endpoints.kubernetes.io/managed-by")
IN_EVERY_NAMESPACE = (("ServiceAccount", "default"), ("ConfigMap", "kube-root-ca.crt"))


class Edit(NamedTuple):
    """An object's content before and after one change; None where it did not exist."""

    before: Obj | None
    after: Obj | None

    @property
    def deletes(self) -> bool:
        """Whether it removed the object, or asked for that."""
        return _lives(self.before) and not _lives(self.after)


class Outcome(NamedTuple):
    wanted: Obj | None
    conflicts: list[str]


def is_system(user: str) -> bool:
    """Whether a user is a part of the cluster, whose writes follow from those of others."""
    if user.startswith("system:serviceaccount:"):
        return user.startswith("system:serviceaccount:kube-system:")
    return not user or (user.startswith("system:") and user not in ("system:admin", "system:anonymous"))


def follows(edit: Edit) -> bool:
    """Whether a controller looks after the object, so that the edit need not be taken back."""
    obj = edit.before or edit.after or {}
    metadata = obj["metadata"]
    return (
        any(owner.get("controller") for owner in metadata.get("ownerReferences") or ())
        or any(trees.get(metadata, "labels", label) for label in MANAGED_LABELS)
        or (edit.deletes and (obj["kind"], metadata["name"]) in IN_EVERY_NAMESPACE)
    )


def undo(
    edits: Sequence[Edit], current: Obj | None, schema: Schema | None, *, in_use: bool = False, force: bool = False
) -> Outcome:
    """Takes edits back, the newest first. What was changed again since is a conflict, and stays unless `force`.

    `in_use` says that others have built on the object, so that deleting it would take their work away."""
    merge, wanted = _Merge(force), current
    for edit in edits:
        before, after = edit
        if before is None:
            if _lives(wanted) and (not in_use or merge.conflict("it was changed or filled since it was created")):
                wanted = None
        elif not _lives(before):
            continue
        elif after is None or edit.deletes:
            if wanted is not None and not _lives(wanted):
                merge.conflict("it is still being deleted; try again when it is gone")
            elif wanted is None or (wanted != before and merge.conflict("it was created again since")):
                wanted = before
        elif wanted is None:
            if edits[-1].before is not None:
                merge.conflict("it was deleted since")
        elif not before["apiVersion"] == after["apiVersion"] == wanted["apiVersion"]:
            merge.conflict("it is stored in another version since")
        else:
            wanted = merge.revert(before, after, wanted, schema, "")
    if current is None and wanted is not None:
        wanted = _unhandled(_without_old_uid(wanted))
    elif current is not None and wanted is not None and any(edit.deletes for edit in edits):
        wanted = _in_place_of(wanted, current, merge)
    return Outcome(wanted, list(dict.fromkeys(merge.conflicts)))


def _lives(obj: Obj | None) -> bool:
    return obj is not None and "deletionTimestamp" not in obj["metadata"]


def _without_old_uid(obj: Obj) -> Obj:
    """Lets a Job select its pods by its new uid."""
    if (obj["apiVersion"], obj["kind"]) != ("batch/v1", "Job") or obj["spec"].get("manualSelector"):
        return obj
    job = trees.copy(obj)
    job["spec"].pop("selector", None)
    for part in (job, job["spec"]["template"]):
        for label in JOB_UID_LABELS:
            trees.get(part, "metadata", "labels", default={}).pop(label, None)
    return job


def _unhandled(obj: Obj) -> Obj:
    """Lets an operator take an object for new, so that it makes again what it had made for it."""
    annotations: Obj = obj["metadata"].get("annotations", {})
    kept = {name: text for name, text in annotations.items() if not name.endswith(LAST_HANDLED)}
    return obj if kept == annotations else obj | {"metadata": obj["metadata"] | {"annotations": kept}}


def _in_place_of(old: Obj, new: Obj, merge: _Merge) -> Obj:
    """Returns what an object becomes that has replaced a deleted one. What it was given at its creation cannot change."""
    kind = (old["apiVersion"], old["kind"])
    if kind == ("batch/v1", "Job") and old["spec"].get("selector") != new["spec"].get("selector"):
        if _without_old_uid(old)["spec"] != _without_old_uid(new)["spec"]:
            merge.conflict("another Job has taken its place; delete that first, if the old one is to run again")
        return new
    if kind == ("v1", "Service") and all(each["spec"].get("clusterIP", "None") != "None" for each in (old, new)):
        return old | {"spec": old["spec"] | {name: new["spec"][name] for name in ADDRESSES if name in new["spec"]}}
    return old


@dataclass(slots=True)
class _Merge:
    force: bool
    conflicts: list[str] = field(default_factory=list[str])

    def conflict(self, text: str) -> bool:
        """Notes a conflict, and returns whether to go ahead all the same."""
        self.conflicts.append(text)
        return self.force

    def revert(self, before: Any, after: Any, current: Any, schema: Schema | None, path: str) -> Any:
        """Returns `current` without what turned `before` into `after`. Each may be ABSENT."""
        if trees.alike(before, after) or trees.alike(before, current):
            return current
        if trees.alike(after, current):
            return before
        old, new, now = (_parts(value, schema) for value in (before, after, current))
        # A structure comes and goes whole: half a container is of no use.
        whole = schema is not None and schema.type == "object" and ABSENT in (before, after, current)
        if old is None or new is None or now is None or whole:
            if path.endswith(LAST_APPLIED):
                return current
            return before if self.conflict(f"{path} was changed again since") else current
        is_list = schema is not None and schema.type == "list"
        merged: Obj = {}
        for name in _order(list(old), list(new), list(now)) if is_list else now | old | new:
            below = path + (shown(name) if is_list else f".{name}")
            value = self.revert(
                old.get(name, ABSENT), new.get(name, ABSENT), now.get(name, ABSENT), _child(schema, name), below
            )
            if value is not ABSENT:
                merged[name] = value
        if not merged and ABSENT in (before, current):
            return ABSENT
        return list(merged.values()) if is_list else merged


def _parts(value: Any, schema: Schema | None) -> Obj | None:
    """Returns the fields of a map, or the items of a list by their keys; None for a value that only changes whole."""
    if value is ABSENT:
        return {}
    if schema is None or schema.type != "list":
        return value if isinstance(value, dict) and (schema is None or schema.map_type == "granular") else None
    if schema.list_type == "atomic" or not isinstance(value, list):
        return None
    try:
        items = {item_element(schema)(item): item for item in value}
    except ElementError:
        return None
    return items if len(items) == len(value) else None


def _child(schema: Schema | None, name: str) -> Schema | None:
    if schema is None:
        return None
    return schema.fields[name].schema if name in schema.fields else schema.items


def _order(before: list[str], after: list[str], current: list[str]) -> list[str]:
    """Orders a list's keys as before, unless somebody has sorted them since. Others stay behind their old neighbours."""
    common = set(after) & set(current)
    sorted_since = [key for key in after if key in common] != [key for key in current if key in common]
    leading, others = (current, before) if sorted_since else (before, current)
    behind: dict[str, list[str]] = {"": [], **{key: [key] for key in leading}}
    neighbour = ""
    for key in others:
        if key in behind:
            neighbour = key
        else:
            behind[neighbour].append(key)
    return [key for keys in behind.values() for key in keys]
