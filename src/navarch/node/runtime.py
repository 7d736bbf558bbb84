"""The container runtime's configuration: containerd with crun."""

from __future__ import annotations

import re
import socket
import subprocess

from navarch.host.files import write_atomically
from navarch.host.platform import cni_directory, program
from navarch.kubelet import apparmor
from navarch.kubelet.cgroup_tree import SYSTEMD
from navarch.node import crun
from navarch.node.layout import MachineLayout

PAUSE_IMAGE = "navarch.local/pause:1"
"""The sandbox image: always loaded, never pulled."""
PROXY_LINE = re.compile(r"^[ \t]*(?:export +)?((?:https?|no)_proxy)=(.*)$", re.IGNORECASE | re.MULTILINE)


def containerd_config(layout: MachineLayout, cni_bin: str, crun_path: str) -> str:
    """containerd's config.toml (version 2, understood by 1.6 to 2.x through migration)."""
    return f"""\
version = 2
root = "{layout.state}/containerd"
state = "{layout.run}/containerd"
oom_score = 0
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.devmapper"]

[grpc]
  address = "{layout.containerd_socket}"

[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{PAUSE_IMAGE}"
  disable_apparmor = {_toml(not apparmor.enabled())}
  restrict_oom_score_adj = true
  netns_mounts_under_state_dir = true
  stream_server_address = "127.0.0.1"
  stream_server_port = "0"
  enable_unprivileged_ports = true
  enable_unprivileged_icmp = true
  [plugins."io.containerd.grpc.v1.cri".containerd]
    default_runtime_name = "crun"
    snapshotter = "overlayfs"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.crun]
      runtime_type = "io.containerd.runc.v2"
      [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.crun.options]
        BinaryName = "{crun_path}"
        SystemdCgroup = {_toml(layout.cgroup_driver == SYSTEMD)}
        Root = "{layout.run}/crun"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{cni_bin}"
    conf_dir = "{layout.state}/cni"
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "{layout.registries}"
"""


def write_configuration(layout: MachineLayout) -> None:
    """Everything containerd reads at start; the CNI chain follows once the node knows its pod range."""
    layout.registries.mkdir(parents=True, exist_ok=True)
    (layout.state / "cni").mkdir(parents=True, exist_ok=True)
    text = containerd_config(layout, str(cni_directory()), crun.command(layout))
    write_atomically(layout.state / "containerd.toml", text, 0o644)


def containerd_command(layout: MachineLayout) -> list[str]:
    return [program("containerd"), "--config", str(layout.state / "containerd.toml")]


def listens(layout: MachineLayout) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(1)
        return probe.connect_ex(str(layout.containerd_socket)) == 0


def proxy_variables(layout: MachineLayout) -> dict[str, str]:
    """Reads the proxy for pulls, as variables of an environment. Each is in both cases: programs differ in which they prefer."""
    try:
        found = PROXY_LINE.findall(layout.registry_proxy.read_text(errors="replace"))
    except FileNotFoundError:
        return {}
    return {each: value.strip().strip("\"'") for name, value in found for each in (name.upper(), name.lower())}


def ctr(layout: MachineLayout, *arguments: str, timeout: float = 120) -> str:
    """Runs containerd's own client in the namespace of the CRI; returns what it prints. Raises on failure."""
    command = [program("ctr"), "--address", str(layout.containerd_socket), "--namespace", "k8s.io", *arguments]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=timeout, check=False)
    except subprocess.TimeoutExpired:
        raise RuntimeError(f"ctr {' '.join(arguments)}: no answer within {timeout:.0f} s") from None
    if done.returncode:
        raise RuntimeError(f"ctr {' '.join(arguments)}: {done.stderr.strip()}")
    return done.stdout


def _toml(value: bool) -> str:
    return "true" if value else "false"
