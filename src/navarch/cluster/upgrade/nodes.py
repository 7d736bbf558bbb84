"""Takes one node out of service for its upgrade, and puts it back."""

from __future__ import annotations

from collections.abc import Generator, Iterable
from contextlib import contextmanager
from dataclasses import dataclass

from navarch.cluster import drain
from navarch.cluster.adminapi import AdminApi, hindrance_of
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

HELD = "navarch.io/cordoned-for-upgrade"
"""The annotation that tells our cordon from an administrator's, which stays."""


@dataclass(frozen=True, slots=True)
class Draining:
    enabled: bool = True
    force: bool = False
    seconds: float = 300.0


def is_held(node: Obj) -> bool:
    return bool(get(node, "metadata", "annotations", HELD))


def refuse_to_lose_pods(api: AdminApi, names: Iterable[str], how: Draining) -> None:
    """Raises ClusterError where draining these nodes would end a pod for good, and OSError."""
    if how.enabled and not how.force:
        uncordoned = _uncordoned(api)
        if why := drain.refusal(api, (name for name in names if _can_be_emptied(name, uncordoned))):
            raise ClusterError(f"{why}, and `navarch upgrade apply --no-drain` leaves all pods running")


def _uncordoned(api: AdminApi) -> dict[str, Obj]:
    nodes = api.request("GET", "/api/v1/nodes")["items"]
    return {node["metadata"]["name"]: node for node in nodes if not get(node, "spec", "unschedulable")}


def _can_be_emptied(name: str, uncordoned: dict[str, Obj]) -> bool:
    return any(other != name and not hindrance_of(node) for other, node in uncordoned.items())


@contextmanager
def drained(api: AdminApi, name: str, how: Draining, progress: Progress) -> Generator[None]:
    """Keeps a node empty, unless no other could take its pods. After a failure it stays cordoned, for the next attempt."""
    path = f"/api/v1/nodes/{name}"
    uncordoned = _uncordoned(api)
    if how.enabled and _can_be_emptied(name, uncordoned):
        refuse_to_lose_pods(api, [name], how)
        if name in uncordoned:
            api.request("PATCH", path, {"metadata": {"annotations": {HELD: "true"}}})
        drain.drain(api, name, how.force, how.seconds, progress)
    elif how.enabled:
        progress.say(f"No other node takes pods, so those of {name} keep running where they are.")
    yield
    if is_held(api.get(path)):
        api.request("PATCH", path, {"metadata": {"annotations": {HELD: None}}, "spec": {"unschedulable": None}})
