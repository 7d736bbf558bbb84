"""Takes a node down, so that nothing of it stays behind on the machine."""

from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

from navarch.cloud.nocloud import links as announced
from navarch.host.platform import program
from navarch.host.supervisor import Process
from navarch.kernel import nft
from navarch.kubelet.cgroup_tree import SYSTEMD, unit
from navarch.network import datapath
from navarch.node import firewall, shims
from navarch.node.config import NodeConfig
from navarch.node.layout import MachineLayout

CGROUP_ROOT = Path("/sys/fs/cgroup")


def remove_network(config: NodeConfig) -> None:
    """Removes the bridges, the rules and the routes."""
    layout = config.layout
    with contextlib.suppress(OSError, nft.NftError):
        announced.remove(layout.table)
    with contextlib.suppress(nft.NftError):
        for table in (each["table"] for each in nft.ask("list tables") if "table" in each):
            if table["name"].partition(".")[0] == layout.table:
                nft.apply(f"delete table {table['family']} {table['name']}")
    datapath.remove(config.network())
    _quietly([program("ip"), "link", "delete", layout.link_bridge])
    firewall.close(layout)


def remove_routes_of_format_1(config: NodeConfig) -> None:
    """Removes the guard routes of a cluster that was started with data of format 1. They lack the pod network's protocol."""
    _quietly([program("ip"), "route", "delete", "unreachable", config.spec.pod_cidrs[0], "proto", "boot"])
    _quietly([program("ip"), "route", "delete", config.spec.service_cidrs[0], "dev", "lo", "proto", "boot"])


def remove_cgroups(layout: MachineLayout) -> None:
    if layout.cgroup_driver == SYSTEMD:
        _quietly(["systemctl", "stop", unit(layout.cgroups.folder())])
    for root in _cgroups(layout):
        for folder in sorted(root.rglob("*/"), key=lambda p: len(p.parts), reverse=True):
            with contextlib.suppress(OSError):
                folder.rmdir()
        with contextlib.suppress(OSError):
            root.rmdir()


def _cgroups(layout: MachineLayout) -> Iterator[Path]:
    """The cluster's folder under every controller (v1), or under the one hierarchy (v2)."""
    for root in [CGROUP_ROOT, *CGROUP_ROOT.glob("*/")]:
        folder = root / layout.cgroups.folder().lstrip("/")
        if folder.is_dir():
            yield folder


def kill_containers(layout: MachineLayout) -> None:
    found: set[int] = set()
    for root in _cgroups(layout):
        for file in root.rglob("cgroup.procs"):
            with contextlib.suppress(OSError):
                found |= {int(pid) for pid in file.read_text().split()}
    shims.kill(process for pid in found if (process := Process.of(pid)))


def _quietly(command: list[str]) -> None:
    subprocess.run(command, capture_output=True, check=False)
