"""The context that all pod workers of a node share."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from navarch.api.podspec.resources import amount
from navarch.client.informer import Informer
from navarch.kubelet import machine_info
from navarch.kubelet.backoff import Backoff
from navarch.kubelet.cgroup_tree import CgroupTree
from navarch.kubelet.cgroups import Cgroups
from navarch.kubelet.container_resources import MachineLimits
from navarch.kubelet.cpu_manager import NONE, CpuManager
from navarch.kubelet.credential_providers import Provider
from navarch.kubelet.cri import Cri
from navarch.kubelet.devices.manager import DeviceManager
from navarch.kubelet.dns_config import NodeDns
from navarch.kubelet.dra.manager import ClaimManager
from navarch.kubelet.eviction import Thresholds
from navarch.kubelet.image_manager import ImageManager
from navarch.kubelet.interfaces import ContainerMounts, Emit, Probes, RunHook, Volumes
from navarch.kubelet.referenced_objects import Sources
from navarch.kubelet.runtime_cache import RuntimeCache
from navarch.kubelet.shutdown_periods import Step
from navarch.kubelet.stand_ins import StandIns
from navarch.kubelet.status_writer import StatusWriter
from navarch.kubelet.user_namespaces import UserNamespaces
from navarch.machinery.clock import World
from navarch.machinery.types import Obj

EVICTION_HARD: Mapping[str, str] = {
    "memory.available": "100Mi",
    "nodefs.available": "10%",
    "nodefs.inodesFree": "5%",
    "imagefs.available": "15%",
    "imagefs.inodesFree": "5%",
}
"""Upstream's defaults."""


@dataclass(frozen=True, slots=True, kw_only=True)
class KubeletConfig:
    node_name: str
    node_ips: tuple[str, ...]
    """One address for each family, the primary one first."""
    root: Path
    """Pods' own folders are in root/pods/<uid>."""
    log_root: Path
    """Containers' logs: <namespace>_<name>_<uid>/<container>/<run>.log"""
    log_links: Path | None = None
    """<pod>_<namespace>_<container>-<id>.log: links to the logs, where collectors look for them."""
    cgroups: CgroupTree
    cluster_dns: str
    cluster_domain: str = "cluster.local"
    resolv_conf: Path = Path("/etc/resolv.conf")
    port: int = 10250
    renews_client: bool = False
    renews_serving: bool = False
    """Which of its certificates the kubelet renews, for /configz to tell."""
    health_port: int = 0
    health_address: str = "127.0.0.1"
    """Where /healthz answers whoever asks; 0: nowhere."""
    manifests: Path | None = None
    """Static pods' manifests."""
    max_pods: int = 110
    pods_per_core: int = 0
    """No more pods than so many for each CPU; 0: any number."""
    pod_pids: int = 0
    """No more processes in a pod; 0: any number."""
    seccomp: bool = False
    """Whether containers that ask for no seccomp profile have the runtime's."""
    starts_at_once: int = 8
    """Pods being started together; more would only take longer, each."""
    labels: Mapping[str, str] = field(default_factory=dict)
    """More labels of the node."""
    eviction_hard: Mapping[str, str] = field(default_factory=lambda: dict(EVICTION_HARD))
    """Signal -> the least of it that the node must have left."""
    eviction_soft: Mapping[str, str] = field(default_factory=dict[str, str])
    eviction_patience: Mapping[str, float] = field(default_factory=dict[str, float])
    """Signal -> for how many seconds the node may have less than the soft threshold."""
    eviction_reclaim: Mapping[str, str] = field(default_factory=dict[str, str])
    """Signal -> how much more is to be left once pods are evicted."""
    eviction_grace: int = 0
    """Seconds that pods have at most which are evicted for a soft threshold."""
    pressure_seconds: float = 300.0
    """How long a condition of shortage stays after its cause has gone."""
    status_seconds: float = 10.0
    """How often the node's status is looked at."""
    report_seconds: float = 300.0
    """How often an unchanged one is written again."""
    lease_seconds: int = 40
    log_bytes: int = 10 << 20
    """A container's log longer than this is rotated."""
    log_files: int = 5
    """Log files that are kept of one container."""
    images_high: float = 0.85
    """The part of the disk in use from which on unused images are removed, down to `images_low`."""
    images_low: float = 0.80
    images_shown: int = 50
    """So many images are named in the node's status; -1: all."""
    images_oldest: float = 0.0
    """Seconds that an image may be unused, however much room there is; 0: any time."""
    images_age: float = 120.0
    """Seconds that an image is unused before it may go."""
    parallel_pulls: int = 5
    shutdown: Sequence[Step] = ()
    """The time that pods have when the machine goes down; none: it does not wait for them."""
    longest_restart: float = 300.0
    """Seconds that a container which fails again and again waits at most."""
    taints: Sequence[Obj] = ()
    """Of a new node."""
    provider_id: str = ""
    has_cloud: bool = False
    """A cloud controller manager initializes the node, and adds to its addresses."""
    size: Mapping[str, int] = field(default_factory=dict[str, int])
    """`cpus` and `memory`, where the node stands for a machine of another size than this one's."""
    system_reserved: Mapping[str, str] = field(default_factory=dict[str, str])
    kube_reserved: Mapping[str, str] = field(default_factory=dict[str, str])
    """Resource -> what pods may not have of it."""
    reserved_cpus: Collection[int] = ()
    """The CPUs that are the system's own; where there are any, they stand for the amounts above."""
    cpu_policy: str = NONE
    cpu_options: Collection[str] = ()
    cpu_seconds: float = 10.0
    """How often the CPUs of running containers are looked after."""
    allowed_unsafe_sysctls: Collection[str] = ()
    """Names and patterns of sysctls that pods may set though they are not known to be safe."""
    loaded_images: Callable[[], Collection[str]] = tuple
    """Whole names of the images that were loaded by hand."""
    sandbox_image: str = ""
    """The image of every pod's sandbox; "": the runtime gets it, and keeps it, by itself."""
    load_sandbox_image: Callable[[], None] = lambda: None
    """Loads that image into the runtime; blocks, and raises RuntimeError or OSError."""
    image_makers: Mapping[str, Callable[[bool], None]] = field(default_factory=dict)
    """Images that the node makes itself. Told whether the runtime has it, a maker brings its image up to date; it blocks,
    and raises RuntimeError or OSError."""
    stand_ins: StandIns | None = None
    """The pods that get no containers, and whose status is somebody else's to write."""
    secure_sandbox: Callable[[Obj, Sequence[str], str], Awaitable[None]] | None = None
    """Given a pod, its addresses and the path of its network namespace, waits until its network policies hold. No
    container starts before. Raises OSError."""
    credential_providers: Sequence[Provider] = ()
    """Programs that know the credentials of registries."""
    docker_config: Path | None = None
    """A file with credentials for all pods, as `docker login` writes it. It need not be there."""

    def thresholds(self) -> Thresholds:
        return Thresholds(self.eviction_hard, self.eviction_soft, self.eviction_patience, self.eviction_reclaim)

    def reserved(self) -> dict[str, int]:
        """Returns what pods may not have of the machine, in the scheduler's units."""
        found: dict[str, int] = {}
        for part in (self.system_reserved, self.kube_reserved):
            for name, text in part.items():
                found[name] = found.get(name, 0) + amount(name, text)
        return found | ({"cpu": 1000 * len(self.reserved_cpus)} if self.reserved_cpus else {})

    def pod_root(self, uid: str) -> Path:
        return self.root / "pods" / uid

    def pod_logs(self, pod: Obj) -> Path:
        meta = pod["metadata"]
        return self.log_root / f"{meta['namespace']}_{meta['name']}_{meta['uid']}"

    def log_file(self, pod: Obj, container: str, run: int) -> Path:
        return self.pod_logs(pod) / container / f"{run}.log"


@dataclass(slots=True, kw_only=True)
class Context:
    config: KubeletConfig
    world: World
    cri: Cri
    cache: RuntimeCache
    volumes: Volumes
    probes: Probes
    run_hook: RunHook
    container_mounts: ContainerMounts
    images: ImageManager
    cgroups: Cgroups
    users: UserNamespaces
    sources: Sources
    services: Informer
    node: Informer
    writer: StatusWriter
    emit: Emit
    dns: NodeDns
    devices: DeviceManager
    cpus: CpuManager
    claims: ClaimManager | None
    other_pods: Callable[[str], Sequence[Obj]] = lambda uid: ()
    """The node's other pods that are not over, with what they were given."""
    freed: Callable[[], None] = lambda: None
    """Called when a pod takes less of the node than before."""
    crashes: Backoff = field(default_factory=Backoff)
    starts: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(8))
    removals: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(4))
    machine: MachineLimits = field(default=MachineLimits(0), init=False)

    async def learn(self) -> None:
        """Makes the cgroups of pods, and finds out what the machine and its runtime can do. Before the first pod."""
        await self.cgroups.prepare(self.config.reserved())
        self.machine = machine_info.limits(self.cgroups)
        await self.users.learn(self.cri)

    def node_object(self) -> Obj | None:
        return self.node.get("", self.config.node_name)

    def allocatable(self) -> Mapping[str, Any]:
        return allocatable_of(self.node_object())


def allocatable_of(node: Obj | None) -> Mapping[str, Any]:
    """Returns what a Node has for pods, by resource; nothing where it is not known yet."""
    return (node or {}).get("status", {}).get("allocatable") or {}


def container_ref(pod: Obj, container: Obj) -> Obj:
    """Returns what an Event about a container regards: the pod, with the container's field."""
    spec = pod["spec"]
    for name in ("containers", "initContainers", "ephemeralContainers"):
        if any(c["name"] == container["name"] for c in spec.get(name) or []):
            path = f"spec.{name}{{{container['name']}}}"
            return {"apiVersion": "v1", "kind": "Pod", "metadata": pod["metadata"], "fieldPath": path}
    return pod


def full_name(pod: Obj) -> str:
    """A pod as upstream's messages name it: name_namespace(uid)."""
    meta = pod["metadata"]
    return f"{meta['name']}_{meta['namespace']}({meta['uid']})"
