"""Decides which steps an upgrade has left, and whether it may be taken. Pure. Source: Kubernetes' version skew policy."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple

from navarch import KUBERNETES_VERSION
from navarch.cluster.data_format import CURRENT

PLANE_SKEW, KUBELET_SKEW = 1, 3


@dataclass(frozen=True, slots=True)
class Part:
    """A control plane or a node."""

    name: str
    release: str
    """The version of Kubernetes that it tells; empty for a control plane that is not ready."""
    is_old: bool = False
    """It runs other code than is installed here."""
    is_here: bool = True
    is_held: bool = False
    """An upgrade has cordoned it."""


@dataclass(frozen=True, slots=True)
class Observed:
    planes: Sequence[Part] = ()
    nodes: Sequence[Part] = ()
    old_supervisors: Sequence[str] = ()
    """By the names of their nodes."""
    old_balancer: bool = False
    data_format: int = CURRENT
    old_box: bool = False


class Action(Enum):
    SUPERVISOR = "replace the supervisor of {}; what it runs goes on"
    PLANE = "restart {}"
    DATA = "bring the data to format {}"
    BALANCER = "restart the balancer"
    BOX = "restart AWS in a box"
    NODE = "drain, restart and uncordon node {}"
    JOINED_NODE = "drain node {}, wait for `navarch upgrade apply` on its machine, and uncordon it"
    UNCORDON = "uncordon node {} once it is ready"


class Step(NamedTuple):
    action: Action
    name: str = ""

    def __str__(self) -> str:
        return self.action.value.format(self.name)


def minor(version: str) -> int | None:
    found = re.match(r"v?1\.([0-9]{1,4})", version)
    return int(found[1]) if found else None


def refusal(observed: Observed, release: str) -> str:
    """Returns why the cluster may not go to a release, in one sentence; empty where it may."""
    wanted = minor(release) or 0
    if observed.data_format == 1:
        return "data of format 1 cannot change while it is used: run `navarch down --keep-data`, then `navarch up`"
    for plane in observed.planes:
        if (has := minor(plane.release)) is None:
            if not plane.is_here:
                return f"control plane {plane.name} is not ready, so no other may be restarted"
        elif abs(has - wanted) > PLANE_SKEW:
            return f"{plane.name} serves 1.{has}, and control planes move one minor release at a time"
        elif has != wanted and observed.data_format != CURRENT:
            return "the data has to change its format first: run `navarch upgrade apply` without --kubernetes-version"
    for node in observed.nodes:
        has = minor(node.release) or wanted
        if has > wanted or (node.is_old and (minor(KUBERNETES_VERSION) or 0) > wanted):
            return f"the kubelet of {node.name} would be newer than an API server of {release}"
        if wanted - has > KUBELET_SKEW:
            return f"the kubelet of {node.name} (1.{has}) would be more than {KUBELET_SKEW} releases behind; upgrade it first"
    return ""


def behind(observed: Observed, release: str) -> list[Part]:
    """Returns the control planes that have yet to move. One that is down comes first, so that two never are."""
    found = [plane for plane in observed.planes if plane.is_old or minor(plane.release) != minor(release)]
    return sorted(found, key=lambda plane: bool(plane.release))


def steps(observed: Observed, release: str) -> list[Step]:
    """Returns what is left for this machine, in order. Joined nodes wait for the control planes of all machines."""
    planes = behind(observed, release)
    found = [Step(Action.SUPERVISOR, name) for name in observed.old_supervisors]
    found += [Step(Action.PLANE, plane.name) for plane in planes if plane.is_here]
    if observed.data_format != CURRENT:
        found.append(Step(Action.DATA, str(CURRENT)))
    if observed.old_balancer:
        found.append(Step(Action.BALANCER))
    if observed.old_box:
        found.append(Step(Action.BOX))
    for node in sorted(observed.nodes, key=lambda node: (not node.is_held, not node.is_here, node.name)):
        if node.is_old and node.is_here:
            found.append(Step(Action.NODE, node.name))
        elif node.is_old and all(plane.is_here for plane in planes):
            found.append(Step(Action.JOINED_NODE, node.name))
        elif node.is_held:
            found.append(Step(Action.UNCORDON, node.name))
    return found
