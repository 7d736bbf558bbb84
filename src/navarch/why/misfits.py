"""Says why a volume does not fit a claim, and what would make it fit. `api/storage/matching.py` has the binder's rules."""

from __future__ import annotations

import json
from collections.abc import Iterable
from contextlib import suppress
from typing import NamedTuple

from navarch.api.core.persistentvolumeclaim import CLASS_ANNOTATION, class_of
from navarch.api.objects import controller_of, is_deleting, labels_of, selects
from navarch.api.storage import matching
from navarch.client.resources import STATEFUL_SETS
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import mending
from navarch.why.engine import Finding, Unknown
from navarch.why.subject import Subject
from navarch.why.words import word

ANEW = ("a claim cannot be changed, so it is made anew; it has no data yet",)
OLD_DATA = mending.careful("the next claim gets the data that is on the volume")


def _stateful_set(claim: Subject) -> Obj | None:
    """Returns the StatefulSet that makes a claim of this name."""
    stem, _, ordinal = claim.name.rpartition("-")
    with suppress(Unknown):
        for each in claim.facts.list(STATEFUL_SETS, claim.namespace) if ordinal.isdigit() else ():
            templates: list[Obj] = each["spec"].get("volumeClaimTemplates") or []
            if any(stem == f"{get(one, 'metadata', 'name')}-{key_of(each).name}" for one in templates):
                return each
    return None


def anew(subject: Subject, spec: Obj) -> str:
    """Returns the way to make an unbound claim anew with other fields. One of a template would come back as it was."""
    if maker := _stateful_set(subject):  # as orphans, its pods and its other claims stay
        steps = f"{mending.kubectl('delete', maker, '--cascade=orphan')} && {subject.kubectl('delete')}"
        return f"set {json.dumps(spec)} in the manifest's volumeClaimTemplates, then: {steps} && kubectl apply -f FILE"
    if (owner := controller_of(subject.obj)) and owner["kind"] == "Pod":
        return (
            f"set {json.dumps(spec)} in the volumeClaimTemplate of pod {word(owner['name'])}, or of what makes that pod"
        )
    patch: Obj = {"spec": spec}
    if "storageClassName" in spec and matching.annotated(subject.obj, CLASS_ANNOTATION):
        patch["metadata"] = {"annotations": {CLASS_ANNOTATION: None}}
    return mending.anew(subject.obj, patch)


def free(volume: Obj) -> str:
    """Returns the command that lets another claim have a volume."""
    return mending.merge(volume, {"spec": {"claimRef": None}})


def holder(volume: Obj) -> str:
    reference = volume["spec"].get("claimRef") or {}
    return f"{reference.get('namespace', '')}/{reference.get('name', '')}"


class Misfit(NamedTuple):
    volume: Obj
    reasons: list[str]
    """Each goes on from the volume's name."""
    spec: Obj
    """The fields with which the claim would fit."""
    released: bool = False
    taken: bool = False
    """Whether no claim but its own can have the volume."""

    def finding(self, subject: Subject, lead: str) -> Finding:
        reason = f"{lead} {', and '.join(self.reasons)}"
        if self.taken:
            return Finding("failed", reason, "make another PersistentVolume: each serves one claim")
        steps = [free(self.volume)] if self.released else []
        steps += [anew(subject, self.spec)] if self.spec else []
        details = [*(OLD_DATA if self.released else ()), *(ANEW if self.spec else ())]
        are_commands = all(step.startswith("kubectl") for step in steps)
        return Finding("failed", reason, (" && " if are_commands else "; then ").join(steps), details)


def _differences(claim: Obj, volume: Obj, *, selected: bool) -> Iterable[tuple[str, Obj]]:
    if (has := class_of(volume)) != (wanted := class_of(claim)):
        yield f'has the class "{has}" and not "{wanted}"', {"storageClassName": has}
    if (size := matching.size_of(volume)) < matching.size_of(claim):
        yield f"has {size} and not {matching.size_of(claim)}", {"resources": {"requests": {"storage": str(size)}}}
    if not matching.has_modes(volume, claim):
        modes = volume["spec"]["accessModes"]
        lacking = [each for each in claim["spec"]["accessModes"] if each not in modes]
        yield f"allows {', '.join(modes)} and not {', '.join(lacking)}", {"accessModes": modes}
    if (has := matching.mode_of(volume)) != (wanted := matching.mode_of(claim)):
        yield f"has the volumeMode {has} and not {wanted}", {"volumeMode": has}
    if (has := matching.attributes_of(volume)) != (wanted := matching.attributes_of(claim)):
        yield f'has the attributes class "{has}" and not "{wanted}"', {"volumeAttributesClassName": has or None}
    if selected and (selector := claim["spec"].get("selector")) and not selects(selector, labels_of(volume)):
        yield "lacks the labels that the claim selects", {"selector": None}


def of(subject: Subject, volume: Obj, *, selected: bool = True) -> Misfit | None:
    """Returns how a volume does not fit the subject. The selector of a claim that names its volume does not count."""
    differences = list(_differences(subject.obj, volume, selected=selected))
    reasons, spec = [each for each, _ in differences], {k: v for _, each in differences for k, v in each.items()}
    if is_deleting(volume):
        return Misfit(volume, ["is being deleted", *reasons], spec, taken=True)
    if volume["spec"].get("claimRef") and not matching.bound_to(volume, subject.obj):
        if get(volume, "status", "phase") in ("Released", "Failed"):
            return Misfit(volume, [f"is still kept for the deleted claim {holder(volume)}", *reasons], spec, True)
        return Misfit(volume, [f"belongs to claim {holder(volume)}", *reasons], spec, taken=True)
    return Misfit(volume, reasons, spec) if reasons else None


def nearest(subject: Subject, volumes: Iterable[Obj]) -> Misfit | None:
    """Returns the volume that misses by least. One that is taken counts only if that is all that is wrong."""
    found = [each for volume in volumes if (each := of(subject, volume))]
    own = f"{subject.namespace}/"
    # A volume that was another namespace's has its data, and is offered only if it fits as it is.
    near = [each for each in found if not each.spec or not (each.taken or each.released) or _was_of(each, own)]
    return min(near, key=lambda each: (each.taken, len(each.reasons), "storageClassName" in each.spec), default=None)


def _was_of(misfit: Misfit, namespace: str) -> bool:
    return misfit.released and holder(misfit.volume).startswith(namespace)
