"""The Node object that a kubelet registers and keeps: pure functions from what the machine is to what the API shows."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from navarch import KUBERNETES_VERSION
from navarch.machinery.clock import rfc3339
from navarch.machinery.types import Obj

MAX_PODS = 110
NAMES_MAX = 5


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeFacts:
    """The facts of the machine and its runtime, as read at one time."""

    name: str
    addresses: Sequence[str]
    port: int
    cpus: int
    memory: int
    storage: int
    huge_pages: Mapping[str, int] = field(default_factory=dict)
    """Size (`2Mi`) -> bytes set aside."""
    architecture: str = "amd64"
    kernel: str = ""
    os_image: str = ""
    machine_id: str = ""
    system_uuid: str = ""
    boot_id: str = ""
    reserved: Mapping[str, int] = field(default_factory=dict[str, int])
    """Resource -> what pods may not have of it, in the scheduler's units."""
    runtime: str = "containerd://"
    swap: int = 0
    max_pods: int = MAX_PODS
    images: Sequence[Obj] = ()
    """The CRI's Images."""
    images_shown: int = 50
    """So many of them are named; -1: all."""
    volumes_in_use: Sequence[str] = ()
    """Unique names of attached volumes that pods have: not to be detached."""
    devices: Mapping[str, tuple[int, int]] = field(default_factory=dict)
    """Resource of a device plugin -> (how many there are, how many are healthy)."""
    problems: Sequence[str] = ()
    """Why the node is not ready; empty where it is."""
    memory_pressure: bool = False
    disk_pressure: bool = False
    pid_pressure: bool = False
    has_cloud: bool = False


def labels(facts: NodeFacts) -> dict[str, str]:
    return {
        "beta.kubernetes.io/arch": facts.architecture,
        "beta.kubernetes.io/os": "linux",
        "kubernetes.io/arch": facts.architecture,
        "kubernetes.io/hostname": facts.name,
        "kubernetes.io/os": "linux",
    }


ANNOTATIONS = {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}
FOR_THE_CLOUD = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}
"""The taint that a new node has until a cloud controller manager has found its machine."""


def new_node(facts: NodeFacts, now: float) -> Obj:
    """Returns what is registered where there is no such Node yet."""
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {
            "name": facts.name,
            "labels": labels(facts),
            "annotations": dict(ANNOTATIONS),
        },
        "spec": {},
        "status": status({}, facts, now),
    }


def status(old: Obj, facts: NodeFacts, now: float) -> Obj:
    """The whole status; conditions keep their transition times where they did not change."""
    capacity = _capacity(facts)
    allocatable = {**capacity, **_left(facts)} | {name: str(healthy) for name, (_, healthy) in facts.devices.items()}
    return {
        "addresses": _addresses(old.get("addresses") or [], facts),
        "capacity": capacity,
        "allocatable": allocatable,
        "conditions": _conditions(old, facts, now),
        "declaredFeatures": ["ExtendWebSocketsToKubelet"],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": facts.port}},
        "nodeInfo": {
            "architecture": facts.architecture,
            "bootID": facts.boot_id,
            "containerRuntimeVersion": facts.runtime,
            "kernelVersion": facts.kernel,
            "kubeProxyVersion": "",
            "kubeletVersion": f"v{KUBERNETES_VERSION.removeprefix('v')}",
            "machineID": facts.machine_id,
            "operatingSystem": "linux",
            "osImage": facts.os_image,
            "systemUUID": facts.system_uuid,
            **({"swap": {"capacity": facts.swap}} if facts.swap else {}),
        },
        "images": _images(facts.images, facts.images_shown),
        **({"volumesInUse": list(facts.volumes_in_use)} if facts.volumes_in_use or "volumesInUse" in old else {}),
    }


def _addresses(old: Sequence[Obj], facts: NodeFacts) -> list[Obj]:
    """The kubelet names the internal addresses and the host's name. Those of other types are the cloud's to say."""
    clouds = [each for each in old if facts.has_cloud and each["type"] not in ("InternalIP", "Hostname")]
    internal = [{"type": "InternalIP", "address": address} for address in facts.addresses]
    return [*internal, *clouds, {"type": "Hostname", "address": facts.name}]


def changed(old: Obj, new: Obj) -> bool:
    """Whether the API must be told before the next report is due: anything but heartbeats differs."""
    return _without_heartbeats(old) != _without_heartbeats(new)


def _without_heartbeats(tree: Obj) -> Obj:
    kept = {k: v for k, v in tree.items() if k not in ("conditions", "images", "config")}
    kept["conditions"] = {
        c["type"]: {k: v for k, v in c.items() if k != "lastHeartbeatTime"} for c in tree.get("conditions") or []
    }
    kept["images"] = sorted(str(sorted(i.get("names") or [])) for i in tree.get("images") or [])
    return {name: value for name, value in kept.items() if value}


def _capacity(facts: NodeFacts) -> dict[str, str]:
    found = {
        "cpu": str(facts.cpus),
        "memory": f"{facts.memory >> 10}Ki",
        "ephemeral-storage": f"{facts.storage >> 10}Ki",
        "pods": str(facts.max_pods),
    }
    for size, amount in facts.huge_pages.items():
        found[f"hugepages-{size}"] = str(amount)
    return found | {name: str(count) for name, (count, _) in facts.devices.items()}


def _left(facts: NodeFacts) -> dict[str, str]:
    """Returns what is left to pods of the machine's own resources."""

    def left(name: str, whole: int) -> int:
        return max(whole - facts.reserved.get(name, 0), 0)

    cpu = left("cpu", 1000 * facts.cpus)
    return {
        "cpu": f"{cpu}m" if cpu % 1000 else str(cpu // 1000),
        "memory": f"{left('memory', facts.memory - sum(facts.huge_pages.values())) >> 10}Ki",
        "ephemeral-storage": str(left("ephemeral-storage", facts.storage)),
    }


def _images(images: Sequence[Obj], count: int) -> list[Obj]:
    """The largest ones, each with a few of its names."""
    largest = sorted(images, key=lambda i: -i.get("size", 0))[: None if count < 0 else count]
    found: list[Obj] = []
    for image in largest:
        names = [*image.get("repo_digests", []), *image.get("repo_tags", [])][:NAMES_MAX]
        found.append({"names": names, "sizeBytes": image.get("size", 0)})
    return found


def _conditions(old: Obj, facts: NodeFacts, now: float) -> list[Obj]:
    def pressure(kind: str, held: bool, bad: tuple[str, str], good: tuple[str, str]) -> Obj:
        return _condition(old, kind, held, *(bad if held else good), now)

    own = [
        pressure(
            "MemoryPressure",
            facts.memory_pressure,
            ("KubeletHasInsufficientMemory", "kubelet has insufficient memory available"),
            ("KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
        ),
        pressure(
            "DiskPressure",
            facts.disk_pressure,
            ("KubeletHasDiskPressure", "kubelet has disk pressure"),
            ("KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
        ),
        pressure(
            "PIDPressure",
            facts.pid_pressure,
            ("KubeletHasInsufficientPID", "kubelet has insufficient PID available"),
            ("KubeletHasSufficientPID", "kubelet has sufficient PID available"),
        ),
    ]
    if facts.problems:
        text = facts.problems[0] if len(facts.problems) == 1 else f"[{', '.join(facts.problems)}]"
        own.append(_condition(old, "Ready", False, "KubeletNotReady", text, now))
    else:
        own.append(_condition(old, "Ready", True, "KubeletReady", "kubelet is posting ready status", now))
    names = {c["type"] for c in own}
    return [c for c in old.get("conditions") or [] if c["type"] not in names] + own


def _condition(old: Obj, kind: str, holds: bool, reason: str, message: str, now: float) -> Obj:
    text = "True" if holds else "False"
    before = next((c for c in old.get("conditions") or [] if c["type"] == kind), None)
    same = before is not None and before["status"] == text
    return {
        "type": kind,
        "status": text,
        "lastHeartbeatTime": rfc3339(now),
        "lastTransitionTime": before["lastTransitionTime"] if same and before else rfc3339(now),
        "reason": reason,
        "message": message,
    }
