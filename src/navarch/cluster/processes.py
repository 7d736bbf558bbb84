"""The processes of a cluster: which there are, and how the supervisor over them is started and stopped."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from navarch.cluster import node_paths, runtime, systemd
from navarch.cluster.config import ClusterConfig
from navarch.host.files import private_folder
from navarch.host.platform import SEARCH_PATH, hybrid_cgroup_mount, program
from navarch.host.supervisor import Child, Process, supervise

CONTAINERD, CONTROL_PLANE, NODE, SUPERVISOR = "containerd", "control-plane", "node", "supervisor"


def navarch_command(config: ClusterConfig, *words: str) -> list[str]:
    """This very navarch, as a command for the cluster."""
    roots = ["--state-root", str(config.state_root), "--run-root", str(config.run_root)]
    return [sys.executable, "-m", "navarch.cli.main", *words, "--name", config.name, *roots]


def children(config: ClusterConfig) -> list[Child]:
    """Returns the processes in the order in which they start; they stop in reverse."""
    environment = environment_of(config, os.environ)
    commands = {
        CONTAINERD: runtime.containerd_command(config),
        CONTROL_PLANE: navarch_command(config, "controlplane"),
        NODE: navarch_command(config, "node"),
    }
    return [Child(name, command, config.run, config.logs, environment) for name, command in commands.items()]


PERSONAL = re.compile(r"TMPDIR|KUBECONFIG|SUDO_.*|SSH_.*|XDG_.*|LC_.*|LANG(UAGE)?|TZ|NAVARCH_.*")
"""What a person's session has in its environment, and processes that outlive it must not."""


def environment_of(config: ClusterConfig, given: Mapping[str, str]) -> dict[str, str]:
    """Returns what the cluster's processes get: proxies are for what is outside, and never for the cluster's own addresses."""
    kept = {name: value for name, value in given.items() if not PERSONAL.fullmatch(name)}
    kept |= {"PATH": SEARCH_PATH, "HOME": given.get("HOME") or "/root", "LC_ALL": "C.UTF-8"}
    if any(name.lower() in ("http_proxy", "https_proxy", "all_proxy") for name in kept):
        own = [config.pod_cidr, config.service_cidr, "localhost", "127.0.0.1", ".svc", f".{config.dns_domain}"]
        exempt = [part for name in ("NO_PROXY", "no_proxy") for part in kept.get(name, "").split(",") if part]
        kept["NO_PROXY"] = kept["no_proxy"] = ",".join(dict.fromkeys([*exempt, *own]))
    return kept


def run_supervisor(config: ClusterConfig) -> None:
    """The supervisor's own main: in the node's mount namespace, until told to stop."""
    os.umask(0o022)
    prepare_mounts(config)
    supervise(children(config), config.run / f"{SUPERVISOR}.pid")


def prepare_mounts(config: ClusterConfig) -> None:
    """Makes the private mount namespace fit for containers. Harmless when done twice."""
    subprocess.run([program("mount"), "--make-rslave", "/"], check=True)
    subprocess.run([program("mount"), "--make-rshared", "/"], check=True)
    if unified := hybrid_cgroup_mount():
        subprocess.run([program("umount"), str(unified)], check=True)
        # crun makes folders there nevertheless, and systemd leaves the place read-only.
        subprocess.run([program("mount"), "-t", "tmpfs", "none", str(unified)], check=True)
    node_paths.show_in_cluster(config)


def process(config: ClusterConfig, name: str) -> Process | None:
    """One of the cluster's processes, if it runs."""
    return Process.read(config.run / f"{name}.pid")


def start_supervisor(config: ClusterConfig) -> None:
    """Starts the supervisor in the background: by systemd where that runs, which starts it with the machine, too."""
    command = navarch_command(config, "supervise", "--enter")
    managed = systemd.is_in_charge()
    if managed:
        systemd.install(config, command)
    if process(config, SUPERVISOR):
        return
    config.logs.mkdir(parents=True, exist_ok=True)
    if managed:
        systemd.start(config)
        return
    with open(config.logs / f"{SUPERVISOR}.log", "ab") as log:
        started = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, cwd="/"
        )
    if supervisor := Process.of(started.pid):  # it will say so itself, on a busy machine much later
        supervisor.write(config.run / f"{SUPERVISOR}.pid")


def is_supervised(config: ClusterConfig) -> bool:
    """Whether the cluster's supervisor runs, or is on its way."""
    return process(config, SUPERVISOR) is not None or (systemd.is_in_charge() and systemd.is_active(config))


def enter(config: ClusterConfig) -> None:
    """Becomes the supervisor in the mount namespace of a part that survived, or in a new one."""
    private_folder(config.run)  # gone where the machine was restarted
    survivor = next((p for name in (CONTAINERD, NODE) if (p := process(config, name))), None)
    if survivor:
        way = [program("nsenter"), f"--mount=/proc/{survivor.pid}/ns/mnt", "--"]
    else:
        node_paths.show_on_machine(config)
        way = [program("unshare"), "--mount", "--propagation", "slave", "--"]
    os.execv(way[0], [*way, *navarch_command(config, "supervise")])


def log_tail(config: ClusterConfig, name: str, lines: int = 15) -> str:
    path = config.logs / f"{name}.log"
    try:
        return "\n".join(Path(path).read_text(errors="replace").splitlines()[-lines:])
    except OSError:
        return ""
