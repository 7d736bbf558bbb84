"""Chooses the zone of a new disk. Source: external-provisioner's topology.go."""

from __future__ import annotations

import re
import zlib
from collections.abc import Collection

from navarch.api.storage.migration import AWS_EBS
from navarch.api.well_known import ZONE
from navarch.machinery.types import Obj

OLD_ZONE = "failure-domain.beta.kubernetes.io/zone"
OLD_PARAMETERS = ("zone", "zones")
NUMBERED = re.compile(r"(?:.*-)?([^-]+)-([0-9]{1,9})")
"""The claim of a StatefulSet's pod: the end of the set's name, and the pod's number."""


def allowed(storage_class: Obj, driver: str) -> set[str] | None:
    """Returns the zones that a class allows; None for all. Raises ValueError."""
    terms: list[Obj] = storage_class.get("allowedTopologies") or []
    if storage_class["provisioner"] == AWS_EBS:
        parameters: dict[str, str] = storage_class.get("parameters") or {}
        if named := [value for key, value in parameters.items() if key.lower() in OLD_PARAMETERS]:
            if terms:
                raise ValueError("cannot simultaneously set allowed topologies and zone/zones parameters")
            return {zone.strip() for value in named for zone in value.split(",")}
    keys, zones = (ZONE, OLD_ZONE, f"topology.{driver}/zone"), set[str]()
    for term in terms:
        lists = [set[str](each["values"]) for each in term.get("matchLabelExpressions") or () if each["key"] in keys]
        if not lists:
            return None
        zones |= lists[0].intersection(*lists)
    return zones if terms else None


def spread(claim: str, zones: Collection[str]) -> str:
    """Chooses by the claim's name. The pods of a StatefulSet take the zones in turn, each with all its claims in one."""
    numbered = NUMBERED.fullmatch(claim)
    name, number = (numbered[1], int(numbered[2])) if numbered else (claim, 0)
    return sorted(zones)[(zlib.crc32(name.encode()) + number) % len(zones)]
