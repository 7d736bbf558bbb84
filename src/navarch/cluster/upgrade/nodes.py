"""Takes one node out of service for its upgrade, and puts it back."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass

from navarch.cluster import drain
from navarch.cluster.adminapi import AdminApi, hindrance_of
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


@contextmanager
def drained(api: AdminApi, name: str, how: Draining, progress: Progress) -> Generator[None]:
    """Keeps a node empty, unless no other could take its pods. After a failure it stays cordoned, for the next attempt."""
    path = f"/api/v1/nodes/{name}"
    nodes = api.request("GET", "/api/v1/nodes")["items"]
    uncordoned = {node["metadata"]["name"]: node for node in nodes if not get(node, "spec", "unschedulable")}
    if how.enabled and any(other != name and not hindrance_of(node) for other, node in uncordoned.items()):
        if name in uncordoned:
            api.request("PATCH", path, {"metadata": {"annotations": {HELD: "true"}}})
        drain.drain(api, name, how.force, how.seconds, progress)
    elif how.enabled:
        progress.say(f"No other node takes pods, so those of {name} keep running where they are.")
    yield
    if is_held(api.get(path)):
        api.request("PATCH", path, {"metadata": {"annotations": {HELD: None}}, "spec": {"unschedulable": None}})
