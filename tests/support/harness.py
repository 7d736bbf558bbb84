"""A real cluster for tests and benchmarks: real containers, in a network namespace of its own, and stock clients.

The process that uses it moves into the namespace, so that every client it starts or is reaches the cluster and nothing
else. The namespace's default route leads to a peer where nobody answers and everything is seen: what would have left the
machine.
"""

from __future__ import annotations

import ctypes
import json
import os
import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from navarch.cluster import state
from navarch.cluster.config import ClusterConfig
from navarch.node import preload
from navarch.node.layout import MachineLayout
from navarch.node.runtime import PAUSE_IMAGE

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
NODE_ADDRESS, GATEWAY = "192.0.2.10", "192.0.2.1"
NODE_ADDRESS_6, GATEWAY_6 = "2001:db8::10", "2001:db8::1"
ROOT = Path(__file__).parents[2]
BIN = Path(sys.executable).parent
PATIENCE = float(os.environ.get("NAVARCH_PATIENCE", "1"))
"""Every time-out is multiplied with it: for machines that are much slower than usual."""
UP_OPTIONS = os.environ.get("NAVARCH_UP_OPTIONS", "").split()
"""More options for every `navarch up`."""


def run(*words: str, check: bool = True, timeout: float = 120, **options: Any) -> subprocess.CompletedProcess[str]:
    """Runs a command; a failure shows what it printed."""
    waits = timeout * PATIENCE
    done = subprocess.run(list(words), capture_output=True, text=True, timeout=waits, check=False, **options)
    if check and done.returncode:
        raise AssertionError(f"{' '.join(words)} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done


def wait_for(what: str, probe: Callable[[], Any], timeout: float = 60) -> Any:
    """The first true answer of `probe`; fails after `timeout` seconds, showing the last answer or error."""
    timeout *= PATIENCE
    deadline = time.monotonic() + timeout
    last: Any = None
    while time.monotonic() < deadline:
        try:
            last = probe()
        except (AssertionError, OSError, LookupError, ValueError) as error:
            last = error
        else:
            if last:
                return last
        time.sleep(0.1)
    raise AssertionError(f"{what}: not within {timeout} s; last: {last}")


def _patient(option: re.Match[str]) -> str:
    return f"--timeout={int(option[1]) * PATIENCE:.0f}s"


class Network:
    """A network namespace with one interface to an outside where nobody answers."""

    def __init__(self) -> None:
        self.home = os.open("/proc/self/ns/net", os.O_RDONLY)
        if LIBC.unshare(CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "unshare")
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "inside", "type", "veth", "peer", "name", "outside")
        for name in ("inside", "outside"):
            run("ip", "link", "set", name, "up")
        run("ip", "address", "add", f"{NODE_ADDRESS}/24", "dev", "inside")
        run("ip", "route", "add", "default", "via", GATEWAY, "dev", "inside")
        # known by its address, or nothing would be sent to it
        run("ip", "neighbor", "add", GATEWAY, "lladdr", "02:00:00:00:00:01", "dev", "inside", "nud", "permanent")
        self.tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x0003))
        self.tap.bind(("outside", 0))
        self.tap.setblocking(False)

    def add_ipv6(self) -> None:
        """Gives the machine IPv6 too, so that its clusters are dual-stack."""
        run("ip", "address", "add", f"{NODE_ADDRESS_6}/64", "dev", "inside", "nodad")
        run("ip", "route", "add", "default", "via", GATEWAY_6, "dev", "inside")
        run("ip", "neighbor", "add", GATEWAY_6, "lladdr", "02:00:00:00:00:01", "dev", "inside", "nud", "permanent")

    def left_the_machine(self) -> list[bytes]:
        """Every IPv4 packet that went out since the last call."""
        found: list[bytes] = []
        while True:
            try:
                frame, address = self.tap.recvfrom(65535)
            except BlockingIOError:
                return found
            if address[2] != socket.PACKET_OUTGOING and frame[12:14] == b"\x08\x00":  # type: ignore[attr-defined]
                found.append(frame[14:])

    def leave(self) -> None:
        self.tap.close()
        if LIBC.setns(self.home, CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "setns")
        os.close(self.home)


class Cluster:
    """A running cluster and the clients' way to it."""

    def __init__(self, name: str, directory: Path, resolv_conf: Path) -> None:
        self.name = name
        self.directory = directory
        self.resolv_conf = resolv_conf
        self.kubeconfig = directory / "kubeconfig"
        self.environment = {**os.environ, "KUBECONFIG": str(self.kubeconfig), "PATH": f"{BIN}:{os.environ['PATH']}"}
        self.hosts_file = directory / "state" / ".hosts"
        """Where the names of a box's load balancers go, in place of the machine's /etc/hosts."""
        self.place = MachineLayout(name=name, state_root=directory / "state", run_root=directory / "run")
        self.places = ["--state-root", str(directory / "state"), "--run-root", str(directory / "run")]

    @property
    def config(self) -> ClusterConfig:
        found = state.load(self.place)
        assert found
        return found

    def navarch(
        self, *words: str, check: bool = True, timeout: float = 120, umask: int = -1
    ) -> subprocess.CompletedProcess[str]:
        command, *rest = words
        return run(
            str(BIN / "navarch"), command, *([rest.pop(0)] if command in ("aws", "backup", "image", "node", "token", "upgrade") else []),
            "--name", self.name, *self.places, *rest, check=check, timeout=timeout, env=self.environment, umask=umask,
        )  # fmt: skip

    def up(self, *options: str, umask: int = -1) -> str:
        return self.navarch("up", *UP_OPTIONS, *options, "--resolv-conf", str(self.resolv_conf), umask=umask).stdout

    def kubectl(
        self, *words: str, check: bool = True, timeout: float = 120, input: str | None = None, program: str = ""
    ) -> subprocess.CompletedProcess[str]:
        words = tuple(re.sub(r"^--timeout=(\d+)s$", _patient, word) for word in words)
        return run(
            program or str(BIN / "kubectl"), *words, check=check, timeout=timeout, input=input, env=self.environment
        )

    def get(self, *words: str) -> Any:
        return json.loads(self.kubectl("get", *words, "-o", "json").stdout)

    def apply(self, *objects: dict[str, Any]) -> None:
        self.kubectl("apply", "-f", "-", input="\n---\n".join(json.dumps(o) for o in objects))

    def process(self, name: str, number: int = 1) -> int:
        """The pid of one of the cluster's processes; `number` is that of a node on this machine."""
        return int((replace(self.place, number=number).run / f"{name}.pid").read_text().split()[0])


def build_archives() -> Path:
    """The images a cluster starts with, built once on this machine while its package registry can be reached."""
    cache = MachineLayout()
    for recipe, name in {"pause": PAUSE_IMAGE, **preload.EXAMPLE_IMAGES}.items():
        preload.archive(cache, recipe, name)
    return cache.images


def new_cluster(name: str, directory: Path, archives: Path, name_server: str = "127.0.0.153") -> Cluster:
    """A cluster (not yet up) whose things are all below `directory`. Its cgroup is called after it: two runs of the tests
    on one machine do not share a name."""
    name = f"{name}-{os.getpid()}"
    (directory / "state").mkdir()
    (directory / "state" / "images").symlink_to(archives)
    resolv_conf = directory / "resolv.conf"
    resolv_conf.write_text(f"nameserver {name_server}\n")
    made = Cluster(name, directory, resolv_conf)
    made.hosts_file.touch()
    return made
