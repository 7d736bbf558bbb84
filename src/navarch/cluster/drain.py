"""Empties a node, and takes it out of its cluster. Source: kubectl drain."""

from __future__ import annotations

import time
import urllib.error
from collections.abc import Iterable

from navarch.api import objects
from navarch.api.well_known import MIRROR, VOLUME_NODE
from navarch.cluster import lifecycle, plane_machines, processes, state
from navarch.cluster.adminapi import AdminApi, hindrance_of, message_of
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.node.config import INDEX, REMOVED

PAUSE_SECONDS, LEAVE_SECONDS = 0.5, 20.0


def to_evict(pods: Iterable[Obj]) -> list[Obj]:
    """Picks all pods but those that belong to their node: static ones, and those of DaemonSets."""
    movable = (pod for pod in pods if get(pod, "metadata", "annotations", MIRROR) is None)
    return [pod for pod in movable if (objects.controller_of(pod) or {}).get("kind") != "DaemonSet"]


def refusal(api: AdminApi, nodes: Iterable[str]) -> str:
    """Returns why these nodes are not drained without force; empty where they are. Raises OSError."""
    pods = (pod for node in nodes for pod in _pods_on(api, node))
    bare = [pod for pod in pods if not objects.controller_of(pod) and not objects.is_terminal(pod)]
    return f"no controller would replace these pods: {_names(bare)}; --force evicts them nevertheless" if bare else ""


def drain(api: AdminApi, name: str, force: bool, seconds: float, progress: Progress) -> None:
    """Closes the node to new pods, and evicts its own as fast as their disruption budgets allow. Raises ClusterError and OSError."""
    if not force and (why := refusal(api, [name])):
        raise ClusterError(why)
    with progress.step(f"node {name} drained") as step:
        api.request("PATCH", f"/api/v1/nodes/{name}", {"spec": {"unschedulable": True}})
        deadline = time.monotonic() + seconds
        while waits_for := _evict_all(api, name):
            step.waits_for = waits_for
            if time.monotonic() > deadline:
                raise ClusterError(
                    f"--timeout: after {seconds:.0f} s it still waits for {step.waits_for}\n"
                    f"The node takes no new pods until: kubectl uncordon {name}"
                )
            time.sleep(PAUSE_SECONDS)


def _pods_on(api: AdminApi, node: str) -> list[Obj]:
    return to_evict(api.get(f"/api/v1/pods?fieldSelector=spec.nodeName={node}")["items"])


def _evict_all(api: AdminApi, node: str) -> str:
    """Asks once for each pod to go, and returns what is to be waited for; empty where none is left."""
    try:
        if not (left := _pods_on(api, node)):
            return ""
        refusals = [why for pod in left if not objects.is_deleting(pod) and (why := _evict(api, pod))]
        waits_for = refusals[0] if refusals else f"the end of {_names(left)}"
        if hindrance_of(api.get(f"/api/v1/nodes/{node}")):
            waits_for += f" (the node is not ready; if it is gone for good: navarch node remove {node})"
        return waits_for
    except urllib.error.HTTPError as error:
        if "Retry-After" not in error.headers:
            raise
        return f"the API server ({message_of(error)})"
    except OSError as error:  # a control plane has died, and another takes over
        return f"the API server to answer ({error})"


def _evict(api: AdminApi, pod: Obj) -> str:
    """Returns why the pod may not go yet; empty where it goes."""
    namespace, name, uid = (pod["metadata"][field] for field in ("namespace", "name", "uid"))
    eviction = {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": name},
        "deleteOptions": {"preconditions": {"uid": uid}},
    }
    try:
        api.request("POST", f"/api/v1/namespaces/{namespace}/pods/{name}/eviction", eviction)
    except urllib.error.HTTPError as error:
        if error.code not in (403, 404, 409, 429):
            raise
        return f"{namespace}/{name}: {message_of(error)}"
    return ""


def remove(config: ClusterConfig, name: str, force: bool, seconds: float, progress: Progress) -> None:
    """Drains a node that is ready, and deletes it. A local node is taken off the machine; another machine is told to give up its
    identity. Raises ClusterError and OSError."""
    if name == config.node_name and config.peer_address:
        raise ClusterError(f"{name} is this machine; run this on that of another control plane")
    if name == config.node_name:
        raise ClusterError(f"{name} runs the control plane; `navarch down` takes the whole cluster away")
    api, path = AdminApi.of(config), f"/api/v1/nodes/{name}"
    local = next((node for node in config.nodes if node.name == name), None)
    known = not (local or config.peer_address) or name in api.nodes()  # control planes outlive a deleted Node
    ready = known and not hindrance_of(api.get(path))
    if not (ready or local or force):
        raise ClusterError(
            f"{name} is not ready, so nobody can end its pods. If they still run, those of a StatefulSet would run twice. "
            "Make sure that the machine is off or has had `navarch down`, and add --force"
        )
    if (claims := _claims_on(api, name)) and not force:
        raise ClusterError(f"the data of these claims is on {name} alone: {_names(claims)}; --force gives it up")
    if ready and (local is None or processes.process(local.layout, processes.NODE)):
        drain(api, name, force, seconds, progress)
    with progress.step(f"node {name} removed", "the node to leave"):
        if local:
            processes.stop_all(local.layout)
            lifecycle.remove_stopped(local)
            state.save(config.without_node(local.layout.number))
        elif ready:
            _dismiss(api, path)
        if config.peer_address and not local:
            plane_machines.remove(config, name)
        if known:
            api.request("DELETE", path)


def _claims_on(api: AdminApi, node: str) -> list[Obj]:
    volumes = api.get("/api/v1/persistentvolumes")["items"]
    own = (volume for volume in volumes if get(volume, "metadata", "annotations", VOLUME_NODE) == node)
    claims = (volume["spec"].get("claimRef") for volume in own)
    return [{"metadata": {"namespace": "", "name": "", **claim}} for claim in claims if claim]


def _dismiss(api: AdminApi, path: str) -> None:
    """Tells a node that it is removed, and waits a while for it to hear: a kubelet that runs would register again."""
    node = api.request("PATCH", path, {"metadata": {"annotations": {REMOVED: "true"}}})
    deadline = time.monotonic() + LEAVE_SECONDS
    while get(node, "metadata", "annotations", INDEX) and time.monotonic() < deadline:
        time.sleep(PAUSE_SECONDS)
        node = api.get(path)


def _names(found: list[Obj]) -> str:
    names = [f"{each['metadata']['namespace']}/{each['metadata']['name']}" for each in found]
    return ", ".join(names[:5]) + (f" and {len(names) - 5} more" if len(names) > 5 else "")
