"""The clusters that this machine is part of, with a folder each.

A folder has cluster.json where the control plane runs here, and node.json alone where the machine has joined. `place` is a
layout that says where to look: a name, and the two roots.
"""

from __future__ import annotations

import fcntl
import os
import re
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from navarch.api import releases
from navarch.cluster import data_format, ranges
from navarch.cluster.config import LOOPBACK, ClusterConfig
from navarch.cluster.errors import ClusterError, FormatError
from navarch.host import config_file, hostname, ports
from navarch.host.files import private_folder
from navarch.kubelet.cgroup_tree import CGROUPFS
from navarch.node import config as node_config
from navarch.node.config import NodeConfig, moved
from navarch.node.layout import MachineLayout
from navarch.node.spec import ClusterSpec

MAX_CLUSTERS = 20
IMAGES = MachineLayout().images.name
"""The one folder beside those of the clusters."""
NETWORK = Path("/proc/self/ns/net")
"""The network namespace that a cluster is made in."""
FILE = "cluster.json"


@contextmanager
def locked(state_root: Path, waiting: Callable[[], None] = lambda: None) -> Generator[None]:
    """One `up` or `down` at a time on a machine, which is one state root, and one network, whose ports, addresses and bridges
    clusters share; `waiting` is called where another is under way. Whatever the shell's umask, what is made meanwhile may be
    written by root alone, and read by containers that run as others."""
    before = os.umask(0o022)
    try:
        state_root.mkdir(parents=True, exist_ok=True)
        (state_root / ".lock").touch()
        with _held(state_root / ".lock", waiting), _held(NETWORK, waiting):
            yield
    finally:
        os.umask(before)


@contextmanager
def _held(path: Path, waiting: Callable[[], None]) -> Generator[None]:
    with path.open() as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            waiting()
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def load(place: MachineLayout) -> ClusterConfig | None:
    """Returns the cluster whose control plane runs here, or None. Raises FormatError where a newer Navarch has kept it."""
    data_format.check(place.state)
    return _read(place.state / FILE, place)


def joined(place: MachineLayout) -> NodeConfig | None:
    """Returns the node that this machine is in a cluster elsewhere, or None. Raises FormatError as `load` does."""
    data_format.check(place.state)
    return None if (place.state / FILE).exists() else node_config.load(place)


def nodes(place: MachineLayout) -> list[NodeConfig]:
    """Returns the nodes that a cluster has on this machine, wherever its control plane is."""
    if cluster := load(place):
        return cluster.nodes
    return [node] if (node := joined(place)) else []


def bereft(place: MachineLayout) -> ClusterConfig | None:
    """Returns a cluster whose state somebody has removed by hand, while its processes, network and mounts may still be there."""
    return None if (place.state / FILE).exists() else _read(place.run / FILE, place)


def _read(path: Path, place: MachineLayout) -> ClusterConfig | None:
    kept = config_file.read(path, dict[str, Any])
    found = _of_format_1(kept) if kept and "apiPort" in kept else config_file.read(path, ClusterConfig)
    return found and replace(found, layout=moved(found.layout, place))


def _of_format_1(kept: dict[str, Any]) -> ClusterConfig:
    pods, services, link, balancers = ranges.usual(4, kept["index"])
    return ClusterConfig(
        spec=ClusterSpec(
            pod_cidrs=(kept.get("podRange") or pods,),
            service_cidrs=(kept.get("serviceRange") or services,),
            load_balancer_cidrs=(balancers,),
        ),
        layout=MachineLayout(
            index=kept["index"], resolv_conf=Path(kept["resolvConf"]), cgroup_driver=kept.get("cgroupDriver", CGROUPFS)
        ),
        api_port=kept["apiPort"],
        bind_address=kept.get("bindAddress", LOOPBACK),
        feature_gates=kept.get("featureGates", ""),
        runtime_config=kept.get("runtimeConfig", ""),
        kubernetes_version=kept.get("kubernetesVersion", releases.DEFAULT),
        node_name=hostname.node_name(),
        link_cidrs=(link,),
    )


def save(config: ClusterConfig) -> None:
    """Writes cluster.json, and a copy beside the pid files, for `bereft`. Raises FormatError."""
    for folder in (config.layout.state, config.layout.run):
        private_folder(folder)
    data_format.prepare(config.layout.state)
    for folder in (config.layout.state, config.layout.run):
        config_file.write(folder / FILE, config)


def places(place: MachineLayout) -> list[MachineLayout]:
    """Returns the places of all clusters under the same roots. Raises PermissionError for an ordinary user, where there are any."""
    folders = [path for path in sorted(place.state_root.glob("*")) if path.is_dir() and not path.is_symlink()]
    files = FILE, node_config.FILE
    return [replace(place, name=each.name) for each in folders if any((each / file).exists() for file in files)]


def _readable(place: MachineLayout) -> list[ClusterConfig | NodeConfig]:
    """Returns what is kept under the same roots. A folder that cannot be read is not the others' trouble."""
    found: list[ClusterConfig | NodeConfig | None] = []
    for each in places(place):
        with suppress(FormatError, config_file.DamagedError):
            found.append(load(each) or joined(each))
    return [each for each in found if each]


def all_clusters(place: MachineLayout) -> list[ClusterConfig]:
    """Returns the clusters under the same roots whose control plane runs here. Raises PermissionError as `places` does."""
    return [each for each in _readable(place) if isinstance(each, ClusterConfig)]


def taken_ranges(place: MachineLayout) -> list[str]:
    """Returns the networks that this machine reaches, and the ranges of its clusters, running or not."""
    own = [cidr for each in _readable(place) for cidr in (*each.spec.cidrs, *each.link_cidrs)]
    return [*hostname.routed_networks(), *own]


def new_layout(place: MachineLayout) -> MachineLayout:
    """Returns the place with the first index whose ports are free. Raises ClusterError, also for a name that is none."""
    if not re.fullmatch(r"[a-z0-9]([-a-z0-9]{0,18}[a-z0-9])?", place.name):
        raise ClusterError(f"{place.name!r} is no name for a cluster: up to 20 of a-z, 0-9 and '-', not at the ends")
    if place.name == IMAGES:
        raise ClusterError(f"{place.name!r} is no name for a cluster: images are kept under it; choose another")
    taken = {each.layout.index for each in _readable(place)}
    for index in range(MAX_CLUSTERS):
        layout = replace(place, index=index)
        if index not in taken and all(
            map(ports.is_free, (*layout.node_ports.values(), *layout.control_ports.values()))
        ):
            return layout
    raise ClusterError(
        f"no free ports for another cluster's kubelet: {MAX_CLUSTERS} sets of them were tried (from "
        f"{MachineLayout().kubelet_port} on); {len(taken)} clusters are here, `navarch down --name NAME` removes one"
    )
