"""The processes of a cluster: which there are, and how the supervisor over them is started and stopped."""

from __future__ import annotations

import json
import os
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

from navarch.cluster import data_format, state, systemd
from navarch.host.platform import SEARCH_PATH, hybrid_cgroup_mount, program
from navarch.host.supervisor import Child, Process, supervise
from navarch.kernel import namespaces
from navarch.node import config as node_config
from navarch.node import node_paths, runtime
from navarch.node.config import STARTED, NodeConfig
from navarch.node.layout import MAX_PLANES, MachineLayout
from navarch.node.spec import ClusterSpec

CONTAINERD, CONTROL_PLANE, NODE, SUPERVISOR = "containerd", "control-plane", "node", "supervisor"
ETCD, BALANCER, BOX = "etcd", "balancer", "box"
MOVER = "store-mover"
"""The command that moves the cluster to another store. While it does, no control plane is started."""
BUILDER = "builder"
"""buildah, while it builds an image. It outlives a command that is killed."""
CONFIGURED = "configured"
"""The file beside the pid files which says that the node was prepared since the machine started."""
PROXY_MARK = "PROXY_FILE"
"""The variable in containerd's environment with what the proxy's file said when it was started."""
OUTSIDE = 200
"""The descriptor by which a supervisor holds on to the mount namespace that it was started in."""


def navarch_command(layout: MachineLayout, *words: str) -> list[str]:
    """This very navarch, as a command for the cluster."""
    roots = ["--state-root", str(layout.state_root), "--run-root", str(layout.run_root)]
    which = ["--name", layout.name, *(["--number", str(layout.number)] if layout.is_local_node else [])]
    return [sys.executable, "-m", "navarch.cli.main", *words, *which, *roots]


def numbered(part: str, number: int) -> str:
    return f"{part}-{number}" if number > 1 else part


def etcd_file(layout: MachineLayout, name: str) -> Path:
    """Returns the configuration file of a member of etcd."""
    return layout.run / f"{name}.json"


def parts_of(layout: MachineLayout) -> tuple[str, ...]:
    """Returns the processes under a node's supervisor, in the order in which they start; they stop in reverse."""
    config = state.load(layout) or state.bereft(layout)
    members = [name for name in MEMBERS if etcd_file(layout, name).exists()]
    kept = config or node_config.load(layout)
    balancer = [BALANCER] if kept and kept.spec.balancer_port and not layout.is_local_node else []
    planes = config.control_planes if config and not process(layout, MOVER) else 0
    control = *members, *balancer, *PLANES[:planes]
    box = [BOX] if config and config.has_box else []
    return control if data_format.is_isolated(layout.state_root / layout.name) else (CONTAINERD, *box, *control, NODE)


def child(node: NodeConfig, name: str) -> Child:
    layout = node.layout
    if name in MEMBERS:
        command = [ETCD, "--config-file", str(etcd_file(layout, name))]
    elif name in PLANES:
        command = navarch_command(layout, "controlplane", "--plane", str(PLANES.index(name) + 1))
    elif name in (BALANCER, BOX):
        command = navarch_command(layout, name)
    elif name == CONTAINERD:
        command = runtime.containerd_command(layout)
    else:
        command = navarch_command(layout, "agent")
    urgent = name not in (
        CONTAINERD,
        NODE,
        BOX,
    )  # or the start of many containers keeps a leader from renewing its Lease
    own = _runtime_variables(layout) if name == CONTAINERD else {}
    return Child(name, command, layout.run, layout.logs, environment_of(node.spec, {**os.environ, **own}), urgent)


def _runtime_variables(layout: MachineLayout) -> dict[str, str]:
    proxy = runtime.proxy_variables(layout)
    return {**proxy, PROXY_MARK: json.dumps(proxy)} if proxy else {}


def follow_proxy(layout: MachineLayout) -> None:
    """Starts containerd anew where it runs with another proxy than the file names. Containers go on meanwhile."""
    if found := process(layout, CONTAINERD):
        with suppress(FileNotFoundError, ProcessLookupError):
            lines = Path(f"/proc/{found.pid}/environ").read_text(errors="replace").split("\0")
            has = next((line.partition("=")[2] for line in lines if line.startswith(f"{PROXY_MARK}=")), None)
            if has != _runtime_variables(layout).get(PROXY_MARK):
                restart(layout, CONTAINERD)


MEMBERS = tuple(numbered(ETCD, number + 1) for number in range(MAX_PLANES))
PLANES = tuple(numbered(CONTROL_PLANE, number + 1) for number in range(MAX_PLANES))
PERSONAL = re.compile(r"TMPDIR|KUBECONFIG|SUDO_.*|SSH_.*|XDG_.*|LC_.*|LANG(UAGE)?|TZ|NAVARCH_(?!HOSTS_FILE$).*")
"""What a person's session has in its environment, and processes that outlive it must not."""


def environment_of(spec: ClusterSpec, given: Mapping[str, str]) -> dict[str, str]:
    """Returns what the cluster's processes get: proxies are for what is outside, and never for the cluster's own addresses."""
    kept = {name: value for name, value in given.items() if not PERSONAL.fullmatch(name)}
    kept |= {"PATH": SEARCH_PATH, "HOME": given.get("HOME") or "/root", "LC_ALL": "C.UTF-8"}
    box = [urlsplit(spec.aws.endpoint).hostname or ""] if spec.aws and spec.aws.endpoint else []
    if box:  # a key for the real AWS is of no use there, and no metadata service is to be asked
        kept = {name: value for name, value in kept.items() if not name.startswith("AWS_")}
        kept["AWS_EC2_METADATA_DISABLED"] = "true"
    if any(name.lower() in ("http_proxy", "https_proxy", "all_proxy") for name in kept):
        own = [*spec.cidrs, *box, "localhost", "127.0.0.1", ".svc", f".{spec.dns_domain}"]
        exempt = [part for name in ("NO_PROXY", "no_proxy") for part in kept.get(name, "").split(",") if part]
        kept["NO_PROXY"] = kept["no_proxy"] = ",".join(dict.fromkeys([*exempt, *own]))
    return kept


def run_supervisor(node: NodeConfig) -> None:
    """The supervisor's own main: in the node's namespaces, until told to stop."""
    os.umask(0o022)
    with open("/proc/self/ns/mnt", "rb") as outside:
        os.dup2(outside.fileno(), OUTSIDE, inheritable=False)
    _enter(node)
    prepare_mounts(node.layout)
    supervise(lambda: [child(node, name) for name in parts_of(node.layout)], node.layout.run / f"{SUPERVISOR}.pid")


def _enter(node: NodeConfig) -> None:
    """Goes to the mount namespace of a part that survived, or to a new one. A local node also has its own network and host name."""
    layout = node.layout
    if layout.is_local_node:
        namespaces.enter(namespaces.NAMED / layout.label)
        namespaces.unshare(namespaces.UTS)
        socket.sethostname(node.name)
    if survivor := process(layout, CONTAINERD) or process(layout, NODE) or _surviving_shim(layout):
        namespaces.enter(Path(f"/proc/{survivor.pid}/ns/mnt"))
        return
    if not layout.is_local_node:
        node_paths.show_on_machine(layout)
    namespaces.unshare(namespaces.MOUNT)


def step_outside(layout: MachineLayout) -> None:
    """Takes a process of the cluster to where `navarch up` ran, so that what it mounts and starts is the machine's.

    It must have one thread. Raises OSError."""
    supervisor = process(layout, SUPERVISOR)
    if supervisor is None:
        raise ProcessLookupError(f"the supervisor of cluster {layout.name} does not run; `navarch up` starts it")
    namespaces.enter(Path(f"/proc/{supervisor.pid}/fd/{OUTSIDE}"))
    os.setpriority(os.PRIO_PROCESS, 0, os.getpriority(os.PRIO_PROCESS, supervisor.pid))


def _surviving_shim(layout: MachineLayout) -> Process | None:
    """Finds the shim of a pod that has outlived all parts. In a new namespace the pod's network and volumes would be gone."""
    if not (layout.run / f"{CONTAINERD}.pid").exists():
        return None
    from navarch.node import shims  # lazily: a supervisor stays small

    return next(iter(shims.running(layout).values()), None)


def prepare_mounts(layout: MachineLayout) -> None:
    """Makes the private mount namespace fit for containers. Harmless when done twice."""
    subprocess.run([program("mount"), "--make-rslave", "/"], check=True)
    subprocess.run([program("mount"), "--make-rshared", "/"], check=True)
    hide_hybrid_cgroups()
    node_paths.show_in_cluster(layout)


def hide_hybrid_cgroups() -> None:
    """Takes the mount that crun refuses to run beside out of this mount namespace, which must be a private one."""
    if unified := hybrid_cgroup_mount():
        subprocess.run([program("umount"), str(unified)], check=True)
        # crun makes folders there nevertheless, and systemd leaves the place read-only.
        subprocess.run([program("mount"), "-t", "tmpfs", "none", str(unified)], check=True)


def process(layout: MachineLayout, name: str) -> Process | None:
    """One of the cluster's processes, if it runs."""
    return Process.read(layout.run / f"{name}.pid")


def start_supervisor(layout: MachineLayout) -> None:
    """Starts the supervisor in the background: by systemd where that runs, which starts it with the machine, too."""
    command = navarch_command(layout, "supervise")
    managed = systemd.is_in_charge()
    if managed:
        systemd.install(layout, command)
    if process(layout, SUPERVISOR):
        wake_supervisor(layout)
        return
    layout.logs.mkdir(parents=True, exist_ok=True)
    if managed:
        systemd.start(layout)
        return
    with open(layout.logs / f"{SUPERVISOR}.log", "ab") as log:
        started = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, cwd="/"
        )
    if supervisor := Process.of(started.pid):  # it will say so itself, on a busy machine much later
        supervisor.write(layout.run / f"{SUPERVISOR}.pid")


def replace_supervisor(layout: MachineLayout) -> None:
    """Starts this Navarch's supervisor, which takes over the children of the one that runs."""
    if systemd.is_in_charge():  # first, or systemd may start the old one again
        systemd.install(layout, navarch_command(layout, "supervise"))
    if found := process(layout, SUPERVISOR):
        found.stop(10.0, signal.SIGKILL)  # at SIGTERM it would end them
    start_supervisor(layout)


def wake_supervisor(layout: MachineLayout) -> None:
    """Has it start the parts that were added, and stop those that were taken away."""
    if found := process(layout, SUPERVISOR):
        os.kill(found.pid, signal.SIGCHLD)


def is_supervised(layout: MachineLayout) -> bool:
    """Whether the cluster's supervisor runs, or is on its way."""
    return process(layout, SUPERVISOR) is not None or (systemd.is_in_charge() and systemd.is_active(layout))


def has_started(layout: MachineLayout) -> bool:
    """Whether the node's process runs, with all its parts."""
    return Process.read(layout.run / STARTED) is not None


def restart(layout: MachineLayout, name: str) -> None:
    """Ends a process, if it runs; the supervisor starts it anew."""
    if found := process(layout, name):
        found.stop(20.0)


def stop_all(layout: MachineLayout) -> None:
    """Ends a build, the supervisor and its children, the containers, and the runtime's shims, in that order."""
    from navarch.node import shims, teardown  # lazily: a supervisor stays small

    systemd.remove(layout)
    for name in (BUILDER, SUPERVISOR, NODE, *PLANES, BALANCER, *MEMBERS, BOX, CONTAINERD):
        if found := process(layout, name):
            found.stop(40.0 if name == SUPERVISOR else 10.0)
    teardown.kill_containers(layout)
    shims.end_all(layout)


def log_tail(layout: MachineLayout, name: str, lines: int = 15) -> str:
    path = layout.logs / f"{name}.log"
    try:
        return "\n".join(Path(path).read_text(errors="replace").splitlines()[-lines:])
    except OSError:
        return ""
