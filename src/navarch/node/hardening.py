"""A node's settings with `--hardened`. docs/hardening.md has the reasons."""

from __future__ import annotations

import os
from contextlib import suppress
from dataclasses import replace

from navarch.kubelet.context import KubeletConfig
from navarch.node.layout import MachineLayout

POD_PIDS = 4096
"""Processes and threads of one pod."""


def hardened(config: KubeletConfig) -> KubeletConfig:
    """Returns the stricter configuration. A kubelet.yaml may choose another limit on processes, but cannot lift it."""
    return replace(config, seccomp=True, pod_pids=config.pod_pids or POD_PIDS)


def close_files(layout: MachineLayout) -> None:
    """Leaves to root alone the node's folder, which on the first machine has the database too, and kubelet.yaml."""
    for path, mode in ((layout.state, 0o700), (layout.kubelet_configuration, 0o600)):
        with suppress(FileNotFoundError):
            os.chown(path, 0, 0)
            path.chmod(mode)
