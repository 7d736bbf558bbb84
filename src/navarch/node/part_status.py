"""Makes the pod that shows a part, and its status. All pure."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from navarch import __version__
from navarch.api import built_in, objects
from navarch.api.well_known import MIRROR
from navarch.host.part_logs import API_SERVER, CONTROLLERS, DNS, PROXY
from navarch.host.parts import Run
from navarch.host.supervisor import Process
from navarch.kubelet.admission import STATIC_SOURCE
from navarch.machinery.clock import rfc3339
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of
from navarch.node.spec import ClusterSpec

NODE = "node"
"""The name of the node's own process."""
OF_PROCESS = "navarch:"
"""The beginning of the mirror's annotation on a part's pod; the name of the part's process follows."""
CONDITIONS = "PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"


class Place(NamedTuple):
    """A part, and the process that it is in."""

    process: str
    part: str

    def mirror_key(self, node: str) -> Key:
        """Names the part's mirror pod. The parts of a machine's second control plane have a 2 in their names."""
        number = self.process.rpartition("-")[2]
        return Key(built_in.NAMESPACE, "-".join([self.part, *([number] if number.isdigit() else []), node]))


class Seen(NamedTuple):
    """The last run of a part."""

    process: Process
    run: Run
    lives: bool
    main: str
    """The main part of its process; empty where the process is another program than Navarch."""
    hangs: bool = False

    @property
    def id(self) -> str:
        return f"navarch://{self.process.pid}.{self.process.start_time}.{self.run.number}"


def place_of(pod: Obj | None) -> Place | None:
    """Returns what a pod stands for; None for every pod that is to have containers."""
    if pod is None or key_of(pod).namespace != built_in.NAMESPACE or not (part := built_in.part_named(pod)):
        return None
    mirror = objects.annotations_of(pod).get(MIRROR)
    if mirror is not None:
        return Place(mirror.removeprefix(OF_PROCESS), part) if mirror.startswith(OF_PROCESS) else None
    owner = objects.controller_of(pod) or {}
    is_own = built_in.is_orphan(pod) or (owner.get("kind"), owner.get("name")) == ("DaemonSet", part)
    return Place(NODE, part) if is_own and part in (PROXY, DNS) else None


def mirror_for(place: Place, node: Obj, cluster: ClusterSpec) -> Obj:
    """Returns the pod of a control plane's part, with kubeadm's labels."""
    name, uid = node["metadata"]["name"], node["metadata"]["uid"]
    metadata = place.mirror_key(name)._asdict() | {
        "labels": {"component": place.part, "tier": "control-plane"},
        "annotations": {MIRROR: OF_PROCESS + place.process, STATIC_SOURCE: "navarch"},
        "ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": name, "uid": uid, "controller": True}],
    }
    spec = built_in.spec_of(place.part) | {"nodeName": name}
    if arguments := _ranges(place.part, cluster):
        spec["containers"][0]["args"] = arguments
    return {"metadata": metadata, "spec": spec}


def _ranges(part: str, cluster: ClusterSpec) -> list[str]:
    """Returns the cluster's ranges as the arguments in which people and installers look for them."""
    services = f"--service-cluster-ip-range={','.join(cluster.service_cidrs)}"
    pods = f"--cluster-cidr={','.join(cluster.pod_cidrs)}"
    return {API_SERVER: [services], CONTROLLERS: [pods, services]}.get(part, [])


def shown(pod: Obj) -> Obj:
    """Returns what a pod's status says of its one container."""
    return (get(pod, "status", "containerStatuses") or [{}])[0]


def status_of(pod: Obj, seen: Seen, node_ips: Sequence[str], now: float) -> Obj:
    """Returns the status of a part's pod. Restarts count from the run that the pod showed first."""
    before, container = pod.get("status") or {}, _container_status(pod, seen)
    addresses = [{"ip": ip} for ip in node_ips]
    known = {each["type"]: each for each in before.get("conditions") or ()}
    for name in CONDITIONS:
        holds = container["ready"] or name not in ("Ready", "ContainersReady")
        if known.get(name, {}).get("status") != str(holds):
            why = {} if holds else {"reason": "ContainersNotReady", "message": f"{container['name']} is not ready"}
            known[name] = {"type": name, "status": str(holds), "lastTransitionTime": rfc3339(now), **why}
    return before | {
        "phase": "Running",
        "observedGeneration": pod["metadata"].get("generation", 1),
        "conditions": list(known.values()),
        "hostIP": node_ips[0],
        "hostIPs": addresses,
        "podIP": node_ips[0],
        "podIPs": addresses,
        "startTime": before.get("startTime") or rfc3339(seen.run.started),
        "containerStatuses": [container],
    }


def _container_status(pod: Obj, seen: Seen) -> Obj:
    """Returns the status of the pod's one container. It has no last state, since nobody keeps the exit code of a process."""
    before, (container,) = shown(pod), pod["spec"]["containers"]
    restarts, started, last = before.get("restartCount", 0), rfc3339(seen.run.started), before.get("containerID", "")
    if last == seen.id:
        started = get(before, "state", "running", "startedAt", default=started)
    elif last:
        number = last.rpartition(".")[2]
        restarts += max(seen.run.number - int(number), 1) if number.isdecimal() else 1
    waiting = {"reason": "Restarting", "message": "its process has ended, and the supervisor starts it again"}
    return {
        "name": container["name"],
        "image": container["image"],
        "imageID": f"navarch-{__version__}" if seen.main else "",
        "containerID": seen.id,
        "ready": seen.lives and seen.run.ready and not seen.hangs,
        "started": seen.lives,
        "restartCount": restarts,
        "state": {"running": {"startedAt": started}} if seen.lives else {"waiting": waiting},
        "lastState": {},
    }
