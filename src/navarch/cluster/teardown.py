"""Taking a cluster down: nothing of it stays behind on the machine."""

from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

from navarch.cluster import firewall, listen_address, processes, shims, systemd
from navarch.cluster.config import ClusterConfig
from navarch.host.platform import program
from navarch.host.supervisor import Process
from navarch.kubelet.cgroup_tree import SYSTEMD, unit

CGROUP_ROOT = Path("/sys/fs/cgroup")


def stop_processes(config: ClusterConfig) -> None:
    """Ends the supervisor and its children, the containers, and the runtime's shims, in that order."""
    systemd.remove(config)
    if supervisor := processes.process(config, processes.SUPERVISOR):
        supervisor.stop(40.0)
    for child in reversed(processes.children(config)):
        child.stop(10.0)
    _kill_containers(config)
    shims.end_all(config)


def remove_network(config: ClusterConfig) -> None:
    """The bridge, the rules and the routes."""
    _quietly([program("nft"), "delete", "table", "inet", config.table])
    _quietly([program("nft"), "delete", "table", "ip", config.table])
    _quietly([program("ip"), "link", "delete", config.bridge])
    listen_address.release_address(config)
    firewall.close(config)
    for network in (config.pod_cidr, config.service_cidr):
        for kind in ("unreachable", "local", "unicast"):
            _quietly([program("ip"), "route", "del", kind, network])


def remove_cgroups(config: ClusterConfig) -> None:
    if config.cgroup_driver == SYSTEMD:
        _quietly(["systemctl", "stop", unit(config.cgroups.folder())])
    for root in _cgroups(config):
        for folder in sorted(root.rglob("*/"), key=lambda p: len(p.parts), reverse=True):
            with contextlib.suppress(OSError):
                folder.rmdir()
        with contextlib.suppress(OSError):
            root.rmdir()


def _cgroups(config: ClusterConfig) -> Iterator[Path]:
    """The cluster's folder under every controller (v1), or under the one hierarchy (v2)."""
    for root in [CGROUP_ROOT, *CGROUP_ROOT.glob("*/")]:
        folder = root / config.cgroups.folder().lstrip("/")
        if folder.is_dir():
            yield folder


def _kill_containers(config: ClusterConfig) -> None:
    found: set[int] = set()
    for root in _cgroups(config):
        for file in root.rglob("cgroup.procs"):
            with contextlib.suppress(OSError):
                found |= {int(pid) for pid in file.read_text().split()}
    shims.kill(process for pid in found if (process := Process.of(pid)))


def _quietly(command: list[str]) -> None:
    subprocess.run(command, capture_output=True, check=False)
