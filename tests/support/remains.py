"""Finds what a node has left on its machine."""

from __future__ import annotations

import contextlib
from pathlib import Path

from tests.support.harness import run

from navarch.node import node_paths
from navarch.node.config import NodeConfig


def remains(config: NodeConfig) -> list[str]:
    """What is left of a cluster on the machine."""
    found: list[str] = []
    for entry in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            words = entry.read_bytes().replace(b"\0", b" ").decode(errors="replace")
            if str(config.layout.run) in words or str(config.layout.containerd_socket) in words:
                found.append(f"process {entry.parent.name}: {words}")
    found += [str(p) for p in Path("/sys/fs/cgroup").glob(f"*{config.layout.cgroups.root}")]
    found += [str(p) for p in Path("/sys/fs/cgroup").glob(f"*/{config.layout.cgroups.root.lstrip('/')}")]
    mounts = Path("/proc/self/mountinfo").read_text().splitlines()
    found += [line for line in mounts if str(config.layout.state) in line or str(config.layout.run) in line]
    found += [
        line for line in run("nft", "list", "tables").stdout.splitlines() if line.endswith(f" {config.layout.table}")
    ]
    found += [line for line in run("ip", "-o", "link").stdout.splitlines() if f" {config.layout.bridge}:" in line]
    routes = run("ip", "route", "show", "table", "all").stdout.splitlines()
    found += [r for r in routes if config.spec.pod_cidrs[0] in r or config.spec.service_cidrs[0] in r]
    found += [str(file) for file in node_paths.CNI.glob("*/*") if str(config.layout.run) in file.read_text()]
    return found + [str(path) for path in (config.layout.state, config.layout.run) if path.exists()]
