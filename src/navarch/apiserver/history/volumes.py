"""Decides how deleted claims and volumes come back. They were bound by the claim's uid, which is a new one then."""

from __future__ import annotations

from navarch.api.storage.matching import BIND_COMPLETED, BOUND_BY_CONTROLLER, SELECTED_NODE
from navarch.machinery import trees
from navarch.machinery.types import Obj

FREEING_PATCH = '{"spec":{"claimRef":{"uid":null}}}'


def unbound_claim(claim: Obj, volume: Obj | None) -> tuple[Obj, str]:
    """Returns a claim that can be bound again, and a warning or "". `volume` is the one that it had, as it is now."""
    claim = trees.copy(claim)
    name, annotations = claim["spec"]["volumeName"], claim["metadata"].get("annotations", {})
    annotations.pop(BIND_COMPLETED, None)
    if volume and volume["spec"].get("persistentVolumeReclaimPolicy") == "Retain":
        holder = volume["spec"].get("claimRef") or {}
        if not holder.get("uid"):
            return claim, ""
        if any(holder.get(field) != claim["metadata"][field] for field in ("namespace", "name")):
            return claim, f"its volume {name} belongs to another claim now"
        return claim, f"it waits for its retained volume until you run: kubectl patch pv {name} -p '{FREEING_PATCH}'"
    if annotations.pop(BOUND_BY_CONTROLLER, None):
        annotations.pop(SELECTED_NODE, None)
        del claim["spec"]["volumeName"]
    return claim, f"its volume {name} was deleted; undo brings back no data"


def reserved_volume(volume: Obj) -> Obj:
    """Returns a volume that is kept for its claim by name alone."""
    volume = trees.copy(volume)
    volume["spec"].get("claimRef", {}).pop("uid", None)
    return volume
