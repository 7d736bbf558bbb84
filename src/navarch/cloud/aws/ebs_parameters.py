"""Turns the parameters of a StorageClass into those of EC2's CreateVolume. Source: the EBS CSI driver's docs/parameters.md."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import NamedTuple

from navarch.cloud.provider import DiskRequest, RefusedError
from navarch.machinery.types import Obj

GIB = 1 << 30
TYPES = ("gp2", "gp3", "io1", "io2", "sc1", "st1", "standard")
TAG = "tagspecification"
RESERVED_TAGS = ("aws:", "kubernetes.io", "ebs.csi.aws.com/", "csivolumename", "csivolumesnapshotname")
KNOWN = ("type", "iops", "iopspergb", "allowautoiopspergbincrease", "throughput", "encrypted", "kmskeyid")
NOT_FOR_EC2 = ("csi.storage.k8s.io/fstype", "fstype", "blockexpress")
PLACEHOLDER = re.compile(r"\{\{\s*\.(\w+)\s*\}\}")


class Iops(NamedTuple):
    least: int
    most: int
    per_gib: int


IOPS = {"gp3": Iops(3000, 80000, 500), "io1": Iops(100, 64000, 50), "io2": Iops(100, 256000, 1000)}


def gibibytes(size: int) -> int:
    return max(1, -(-size // GIB))


def volume_settings(request: DiskRequest) -> Obj:
    """Raises RefusedError. Names are not case-sensitive."""
    given = {key.lower(): value for key, value in request.parameters.items()}
    _check_names(request.parameters, (*KNOWN, *NOT_FOR_EC2))
    kind, size = given.get("type") or "gp3", gibibytes(request.size)
    if kind not in TYPES:
        raise RefusedError(f'invalid AWS VolumeType "{kind}": there are {", ".join(TYPES)}')
    settings: Obj = {"AvailabilityZone": request.zone, "VolumeType": kind, "Size": size}
    if iops := _iops(given, kind, size):
        settings["Iops"] = iops
    if throughput := _number(given, "throughput"):
        if kind != "gp3":
            raise RefusedError(f"throughput can be chosen for gp3, not for {kind}")
        settings["Throughput"] = throughput
    if _flag(given, "encrypted") or given.get("kmskeyid"):
        settings["Encrypted"] = True
    if given.get("kmskeyid"):
        settings["KmsKeyId"] = given["kmskeyid"]
    if request.snapshot:
        settings["SnapshotId"] = request.snapshot
    return settings


def volume_tags(request: DiskRequest) -> dict[str, str]:
    """Raises RefusedError."""
    namespace, name = request.claim
    return _tags(request.parameters, {"PVCNamespace": namespace, "PVCName": name, "PVName": request.name})


def snapshot_tags(parameters: Mapping[str, str]) -> dict[str, str]:
    """Raises RefusedError."""
    _check_names(parameters, ())
    return _tags(parameters, {})


def _check_names(parameters: Mapping[str, str], known: tuple[str, ...]) -> None:
    for key in parameters:
        if key.lower() not in known and not key.lower().startswith(TAG):
            raise RefusedError(f"the parameter {key} is not supported")


def _tags(parameters: Mapping[str, str], values: Mapping[str, str]) -> dict[str, str]:
    tags: dict[str, str] = {}
    for name, text in parameters.items():
        if not name.lower().startswith(TAG):
            continue
        key, equals, value = PLACEHOLDER.sub(lambda found: values.get(found[1], found[0]), text).partition("=")
        if not key or not equals or "{{" in key + value:
            raise RefusedError(f"{name} must be key=value, with no template but {', '.join(values) or 'none'}")
        if key.lower().startswith(RESERVED_TAGS):
            raise RefusedError(f"{name}: the tag {key} is reserved")
        tags[key] = value
    return tags


def _iops(given: Mapping[str, str], kind: str, size: int) -> int:
    """Returns 0 where EC2 decides. Too many are capped; too few are raised only where the class allows that it costs more."""
    fixed, per_gib = _number(given, "iops"), _number(given, "iopspergb")
    if fixed and per_gib:
        raise RefusedError("iops and iopsPerGB cannot both be given")
    if kind not in IOPS or (kind == "gp3" and not fixed and not per_gib):
        return 0
    wanted, (least, most, ratio) = fixed or per_gib * size, IOPS[kind]
    if not wanted:
        raise RefusedError(f"{kind} needs iops or iopsPerGB")
    if wanted < least and kind != "gp3" and not _flag(given, "allowautoiopspergbincrease"):
        raise RefusedError(f"invalid IOPS: {wanted} is too low, it must be at least {least}")
    return max(least, min(wanted, most, ratio * size))


def _number(given: Mapping[str, str], name: str) -> int:
    if not re.fullmatch("[0-9]{1,9}", text := given.get(name, "0")):
        raise RefusedError(f'{name} must be a number, not "{text}"')
    return int(text)


def _flag(given: Mapping[str, str], name: str) -> bool:
    if (text := given.get(name, "false").lower()) not in ("true", "false"):
        raise RefusedError(f'{name} must be true or false, not "{text}"')
    return text == "true"
