"""Judges the parameters of EKS's calls, and fills in their defaults. Pure. Everything here raises AwsError."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from navarch.api import releases
from navarch.awslocal.eks.plan import EFFECTS
from navarch.cloud.aws.api import AwsError
from navarch.cluster.aws.identity.access import API, BOTH, CONFIG_MAP
from navarch.machinery import names
from navarch.machinery.types import Obj

NAME = re.compile(r"[0-9A-Za-z][A-Za-z0-9_-]*")
ROLE = re.compile(r"arn:aws:iam::[0-9]{12}:role/[\w+=,.@/-]{1,512}", re.ASCII)
RESERVED = re.compile(r"([^/]*\.)?(kubernetes\.io|k8s\.io|eks\.amazonaws\.com)/")
MAX_ITEMS, MAX_SIZE = 50, 450
"""Of tags, labels and taints each; and the instances of a node group."""
GROUP_DEFAULTS: Obj = {
    "instanceTypes": ["t3.medium"],
    "amiType": "AL2023_x86_64_STANDARD",
    "capacityType": "ON_DEMAND",
    "diskSize": 20,
    "updateConfig": {"maxUnavailable": 1},
}
ACCESS: Obj = {"authenticationMode": BOTH, "bootstrapClusterCreatorAdminPermissions": True}
SCALING = {"minSize": 1, "maxSize": 2, "desiredSize": 2}


def invalid(message: str) -> AwsError:
    return AwsError("InvalidParameterException", message)


def name(given: object, field: str, longest: int) -> str:
    if not (isinstance(given, str) and NAME.fullmatch(given) and len(given) <= longest):
        raise invalid(f"The {field} parameter must have at most {longest} characters, and match ^{NAME.pattern}$")
    return given


def role(given: object, field: str) -> None:
    if not (isinstance(given, str) and ROLE.fullmatch(given)):
        raise invalid(f"The {field} parameter is not the ARN of a role: arn:aws:iam::ACCOUNT:role/NAME")


def version(given: object) -> str:
    if not (isinstance(given, str) and given in releases.VERSIONS):
        raise invalid(f"unsupported Kubernetes version {given}; there are: {', '.join(releases.VERSIONS)}")
    return given


def next_version(current: str, given: object) -> str:
    wanted = version(given)
    if wanted == current:
        raise invalid(f"Cluster is already at version {current}")
    if int(wanted.partition(".")[2]) != int(current.partition(".")[2]) + 1:
        raise invalid(f"Unsupported Kubernetes minor version update from {current} to {wanted}")
    return wanted


def tags(given: Mapping[str, str]) -> dict[str, str]:
    if len(given) > MAX_ITEMS or any(not 0 < len(key) <= 128 or len(value) > 256 for key, value in given.items()):
        raise invalid(f"At most {MAX_ITEMS} tags are allowed, with keys of 128 characters and values of 256")
    return dict(given)


def scaling(current: Mapping[str, int], given: Mapping[str, int]) -> dict[str, int]:
    found = {key: given.get(key, size) for key, size in current.items()}
    least, most, desired = found["minSize"], found["maxSize"], found["desiredSize"]
    if least < 0 or not 1 <= most <= MAX_SIZE:
        raise invalid(f"minSize must not be negative, and maxSize must be between 1 and {MAX_SIZE}")
    if least > desired:
        raise invalid(f"Minimum capacity {least} can't be greater than desired size {desired}")
    if desired > most:
        raise invalid(f"desired capacity {desired} can't be greater than max size {most}")
    return found


def labels(current: Mapping[str, str], added: Mapping[str, str], removed: Sequence[str] = ()) -> dict[str, str]:
    for key, value in added.items():
        _pair("Label", key, value)
        if RESERVED.match(key):
            raise invalid("Label cannot start with reserved prefixes kubernetes.io/, k8s.io/, eks.amazonaws.com/")
    found = {key: value for key, value in current.items() if key not in removed} | dict(added)
    if len(found) > MAX_ITEMS:
        raise invalid(f"A node group has at most {MAX_ITEMS} labels")
    return found


def taints(current: Sequence[Obj], added: Sequence[Obj], removed: Sequence[Obj] = ()) -> list[Obj]:
    for taint in added:
        _pair("Taint", taint.get("key", ""), taint.get("value", ""))
        if taint.get("effect") not in EFFECTS:
            raise invalid(f"A taint's effect is one of {', '.join(EFFECTS)}")
    gone = {(each.get("key"), each.get("effect")) for each in removed}
    kept = [each for each in current if (each["key"], each["effect"]) not in gone]
    found = {(each["key"], each["effect"]): each for each in (*kept, *added)}
    if len(found) > MAX_ITEMS:
        raise invalid(f"A node group has at most {MAX_ITEMS} taints")
    return list(found.values())


def _pair(what: str, key: str, value: str) -> None:
    if problems := [*names.qualified_name(key), *names.label_value(value)]:
        raise invalid(f"{what} {key}={value} is invalid: {problems[0]}")


def new_cluster(params: Obj) -> Obj:
    """Returns the parameters of CreateCluster with their defaults."""
    name(params.get("name"), "name", 100)
    role(params.get("roleArn"), "roleArn")
    if params.get("kubernetesNetworkConfig") not in (None, {}, {"ipFamily": "ipv4"}):
        raise invalid("kubernetesNetworkConfig: the box chooses ranges of IPv4 that are free on this machine")
    access = ACCESS | (params.get("accessConfig") or {})
    if access["authenticationMode"] not in (API, BOTH, CONFIG_MAP):
        raise invalid(f"authenticationMode is one of {API}, {BOTH}, {CONFIG_MAP}")
    return params | {
        "version": version(params.get("version", releases.DEFAULT)),
        "accessConfig": access,
        "tags": tags(params.get("tags") or {}),
    }


def new_group(params: Obj) -> Obj:
    """Returns the parameters of CreateNodegroup with their defaults."""
    if problems := names.label_value(name(params.get("nodegroupName"), "nodegroupName", 63)):
        raise invalid(f"The nodegroupName parameter becomes a label's value: {problems[0]}")
    role(params.get("nodeRole"), "nodeRole")
    if params.get("capacityType", "SPOT") not in ("ON_DEMAND", "SPOT", "CAPACITY_BLOCK"):
        raise invalid("capacityType is one of ON_DEMAND, SPOT, CAPACITY_BLOCK")
    return {
        **GROUP_DEFAULTS,
        **{key: value for key, value in params.items() if value},
        "scalingConfig": scaling(SCALING, params.get("scalingConfig") or {}),
        "labels": labels({}, params.get("labels") or {}),
        "taints": taints((), params.get("taints") or ()),
        "tags": tags(params.get("tags") or {}),
    }
