"""Judges, before anything starts, whether a machine can run a node.

`look` gathers facts (the edge), `CHECKS` judge them: each names what is wrong, and the remedy, as kubeadm's preflight does.
"""

from __future__ import annotations

import os
import platform
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from navarch.host.platform import SEARCH_PATH, missing_packages
from navarch.node import firewall
from navarch.node.layout import MachineLayout

CAPABILITIES = {0: "CHOWN", 1: "DAC_OVERRIDE", 12: "NET_ADMIN", 13: "NET_RAW", 18: "SYS_CHROOT", 21: "SYS_ADMIN"}
"""Bit -> capability that containers cannot be made without."""
CONTROLLERS = ("cpu", "memory", "pids")
LEAST_KERNEL, LEAST_CONTAINERD = (5, 10), (1, 6)
LEAST_BYTES, LEAST_SHARE = 500 << 20, 0.05
"""Free disk: what a start needs, and the share below which the kubelet evicts pods."""
LEAST_MEMORY = 900 << 20
PRIVILEGED = "in a container, start it with: docker run --privileged -v navarch:/var/lib/navarch"


class Finding(NamedTuple):
    """Something that this machine lacks."""

    problem: str
    remedy: str
    fatal: bool = True


@dataclass(frozen=True, slots=True, kw_only=True)
class Machine:
    """The facts that the checks judge. The defaults are those of a machine that lacks nothing."""

    system: str = "Linux"
    kernel: str = "6.1"
    root: bool = True
    for_root: str = "this with sudo"
    """What an ordinary user is told to run instead."""
    capabilities: int = (1 << 41) - 1
    missing_packages: tuple[str, ...] = ()
    containerd: str = "1.6.20"
    """Its version; empty: unknown."""
    controllers: frozenset[str] = frozenset(CONTROLLERS)
    cgroup_writable: bool = True
    trials: Mapping[str, str] = field(default_factory=dict[str, str])
    """Trial (of TRIALS) that failed -> what was said."""
    forwarding: bool = True
    """Whether the kernel forwards IPv4, or can be told to."""
    state_root: str = "/var/lib/navarch"
    free_bytes: int = 1 << 40
    free_share: float = 1.0
    """The smaller of the free shares of blocks and of inodes."""
    memory: int = 1 << 34
    swap: int = 0
    dropping_chains: tuple[str, ...] = ()
    """Chains of a firewall that drop what none of their rules accepts, and that `firewall` cannot open."""


# -- checks: pure


def _system(machine: Machine) -> Iterator[Finding]:
    if machine.system != "Linux":
        yield Finding(
            f"a node needs Linux (this is {machine.system}): containers are a feature of its kernel",
            "the API server runs anywhere, with nodes that need no containers: `script/setup`, then `.venv/bin/navarch apiserver --help`",
        )


def _root(machine: Machine) -> Iterator[Finding]:
    if not machine.root:
        yield Finding("a node needs root, for namespaces, cgroups and nftables", f"run {machine.for_root}")


def _capabilities(machine: Machine) -> Iterator[Finding]:
    missing = [name for bit, name in CAPABILITIES.items() if not machine.capabilities >> bit & 1]
    if missing:
        yield Finding(f"root lacks capabilities here: {', '.join(f'CAP_{name}' for name in missing)}", PRIVILEGED)


def _packages(machine: Machine) -> Iterator[Finding]:
    if machine.missing_packages:
        packages = " ".join(machine.missing_packages)
        yield Finding(f"programs are missing, of the packages {packages}", f"apt-get install {packages}")


def _versions(machine: Machine) -> Iterator[Finding]:
    if _numbers(machine.kernel) < LEAST_KERNEL:
        yield Finding(
            f"the kernel is {machine.kernel}; a node needs 5.10 or newer", "upgrade the system, and restart it"
        )
    if machine.containerd and _numbers(machine.containerd) < LEAST_CONTAINERD:
        yield Finding(f"containerd is {machine.containerd}; a node needs 1.6 or newer", "apt-get install containerd")


def _numbers(version: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", version)[:2]))


def _cgroups(machine: Machine) -> Iterator[Finding]:
    if not machine.cgroup_writable:
        yield Finding("/sys/fs/cgroup is read-only, or not there: containers could not be limited", PRIVILEGED)
    elif missing := [name for name in CONTROLLERS if name not in machine.controllers]:
        remedy = (
            "have the kernel start with: cgroup_enable=memory cgroup_memory=1" if "memory" in missing else PRIVILEGED
        )
        yield Finding(f"cgroup controllers are missing: {', '.join(missing)}", remedy)


def _kernel_features(machine: Machine) -> Iterator[Finding]:
    for name, said in machine.trials.items():
        trial = TRIALS[name]
        yield Finding(f"{trial.what} cannot be made here ({said})", trial.remedy)


def _forwarding(machine: Machine) -> Iterator[Finding]:
    if not machine.forwarding:
        yield Finding(
            "the kernel does not forward IPv4, and may not be told to: pods would reach nothing",
            "sysctl -w net.ipv4.ip_forward=1 on the host, or docker run --sysctl net.ipv4.ip_forward=1",
        )


def _disk(machine: Machine) -> Iterator[Finding]:
    if machine.free_bytes < LEAST_BYTES:
        yield Finding(
            f"{machine.state_root} has {machine.free_bytes >> 20} MiB free; a cluster needs {LEAST_BYTES >> 20} to start",
            "free some space, or keep clusters elsewhere: NAVARCH_STATE_ROOT=/path",
        )
    elif machine.free_share < LEAST_SHARE:
        yield Finding(
            f"the disk below {machine.state_root} is {1 - machine.free_share:.0%} full: the kubelet evicts pods there",
            "free some space",
            fatal=False,
        )


def _memory(machine: Machine) -> Iterator[Finding]:
    if machine.memory < LEAST_MEMORY:
        yield Finding(f"this machine has {machine.memory >> 20} MiB of memory", "expect evictions below 1 GiB", False)
    if machine.swap:
        yield Finding(
            "swap is on: a container at its memory limit may swap instead of being ended", "swapoff -a", fatal=False
        )


def _firewall(machine: Machine) -> Iterator[Finding]:
    if machine.dropping_chains:
        yield Finding(
            f"a firewall drops what it does not know ({', '.join(machine.dropping_chains)}): pods may reach nobody",
            "accept the interfaces nv* there, in and out",
            fatal=False,
        )


Check = Callable[[Machine], Iterator[Finding]]
FIRST: tuple[Check, ...] = (_system, _root)
"""Without these nothing else can be judged."""
CHECKS: tuple[Check, ...] = (
    _capabilities, _packages, _versions, _cgroups, _kernel_features, _forwarding, _disk, _memory, _firewall,
)  # fmt: skip


def judge(machine: Machine) -> list[Finding]:
    """Everything that the machine lacks, what matters most first."""
    for checks in (FIRST, CHECKS):
        found = [finding for check in checks for finding in check(machine)]
        if found:
            return sorted(found, key=lambda finding: not finding.fatal)
    return []


def told(findings: Iterable[Finding]) -> str:
    """Returns what hinders a node, for a person; empty where nothing does."""
    lines = [f"  - {finding.problem}\n    {finding.remedy}" for finding in findings if finding.fatal]
    return "\n".join(["this machine cannot run a node yet:", *lines]) if lines else ""


# -- facts: the edge


class Trial(NamedTuple):
    """Something made for a moment, in namespaces of its own, to see whether it can be."""

    what: str
    script: str
    remedy: str


KERNEL = "the kernel lacks it: try `modprobe {}`, or the distribution's own kernel; " + PRIVILEGED
RULES = """
table inet t {
  map m { type ipv4_addr . inet_proto . inet_service . mark : ipv4_addr . inet_service; }
  chain c { type nat hook prerouting priority -100; meta mark set numgen random mod 2; }
  chain d { type nat hook postrouting priority 100; masquerade; }
  chain f { type filter hook forward priority 0; ct state new reject; }
}"""
TRIALS = {
    "overlay": Trial(
        "layers of images (overlayfs)",
        'cd "$1" && mkdir l u w m && mount -t overlay -o lowerdir=l,upperdir=u,workdir=w none m',
        "keep clusters on a disk of their own, not on an overlay or NFS: NAVARCH_STATE_ROOT=/path; " + PRIVILEGED,
    ),
    "network": Trial(
        "a network for pods (bridge, veth)",
        "ip link add name trial0 type bridge && ip link add name trial1 type veth peer name trial2",
        KERNEL.format("bridge veth"),
    ),
    "nftables": Trial(
        "rules for Services (nftables)",
        f"nft -f - <<'END'\n{RULES}\nEND",
        KERNEL.format("nf_tables nft_masq nft_numgen"),
    ),
}


def with_sudo(*words: str) -> str:
    """Returns how root runs this command, or these words of it. The program has its whole path: sudo has a search path of its own,
    which does not lead into virtual environments."""
    program = shutil.which(sys.argv[0])
    if program is None:  # not the command itself, but its module
        return "this with sudo" if not words else shlex.join(("sudo", "navarch", *words))
    return shlex.join(("sudo", os.path.abspath(program), *(words or sys.argv[1:])))


def look(layout: MachineLayout) -> Machine:
    """The facts of this machine, for a cluster there; changes nothing. Takes some 0.1 s."""
    if platform.system() != "Linux" or os.geteuid() != 0:
        root = os.name == "posix" and os.geteuid() == 0
        return Machine(system=platform.system(), root=root, for_root=with_sudo())
    missing = missing_packages()
    capabilities = _field(Path("/proc/self/status"), "CapEff")
    able = not any(_capabilities(Machine(capabilities=int(capabilities or "0", 16)))) and not missing
    memory = Path("/proc/meminfo")
    controllers, writable = _cgroup_facts()
    place = next(path for path in (layout.state_root, *layout.state_root.parents) if path.exists())
    disk = os.statvfs(place)
    return Machine(
        kernel=platform.release(),
        capabilities=int(capabilities or "0", 16),
        missing_packages=tuple(missing),
        containerd=_containerd_version(),
        controllers=controllers,
        cgroup_writable=writable,
        trials=_failed_trials(place) if able else {},
        forwarding=_can_forward(),
        state_root=str(layout.state_root),
        free_bytes=disk.f_bavail * disk.f_frsize,
        free_share=min(disk.f_bavail / max(disk.f_blocks, 1), disk.f_favail / disk.f_files if disk.f_files else 1.0),
        memory=int(_field(memory, "MemTotal").split()[0]) << 10,
        swap=int(_field(memory, "SwapTotal").split()[0]) << 10,
        dropping_chains=_dropping_chains() if able else (),
    )


def _field(file: Path, name: str) -> str:
    """The value of `name: value` in a file of /proc."""
    with file.open() as lines:
        return next((line.partition(":")[2].strip() for line in lines if line.startswith(f"{name}:")), "0")


def _containerd_version() -> str:
    found = shutil.which("containerd", path=SEARCH_PATH)
    if not found:
        return ""
    said = subprocess.run([found, "--version"], capture_output=True, text=True, check=False).stdout
    match = re.search(r"\b\d+\.\d+\.\d+", said)
    return match.group() if match else ""


def _cgroup_facts() -> tuple[frozenset[str], bool]:
    """Returns which controllers there are, in either version of cgroups, and whether folders can be made in them."""
    root = Path("/sys/fs/cgroup")
    unified = root / "cgroup.controllers"
    if unified.exists():
        return frozenset(unified.read_text().split()), os.access(root, os.W_OK)
    there = [name for name in CONTROLLERS if (root / name / "tasks").exists()]
    return frozenset(there), bool(there) and all(os.access(root / name, os.W_OK) for name in there)


def _can_forward() -> bool:
    path = Path("/proc/sys/net/ipv4/ip_forward")
    try:
        return path.read_text().strip() == "1" or os.access(path, os.W_OK)
    except OSError:
        return False


def _failed_trials(directory: Path) -> dict[str, str]:
    """Returns what could not be made, and what was said then. Everything goes with the namespaces it was made in.

    A machine that is too slow to say is not refused: the kernel may load its modules only now."""
    failed: dict[str, str] = {}
    for name, trial in TRIALS.items():
        with tempfile.TemporaryDirectory(dir=directory, prefix=".trial-") as scratch:
            command = ["unshare", "--mount", "--net", "sh", "-c", trial.script, "sh", scratch]
            environment = {"PATH": SEARCH_PATH, "LC_ALL": "C"}
            try:
                done = subprocess.run(command, capture_output=True, text=True, env=environment, timeout=20, check=False)
            except subprocess.TimeoutExpired:
                continue
        if done.returncode:
            failed[name] = (done.stderr.strip().splitlines() or ["no reason given"])[0]
    return failed


def _dropping_chains() -> tuple[str, ...]:
    done = subprocess.run(
        ["nft", "list", "chains"], capture_output=True, text=True, check=False, env={"PATH": SEARCH_PATH}
    )
    opened = ("ip filter ", "ip6 filter ") if firewall.is_managed() else ()
    return tuple(chain for chain in dropping_chains(done.stdout) if not chain.startswith(opened))


def dropping_chains(listed: str) -> Iterator[str]:
    """Finds in `nft list chains` the chains that drop packets of pods unless one of their rules accepts them."""
    table = chain = ""
    for line in listed.splitlines():
        words = line.split()
        if words[:1] == ["table"]:
            table = " ".join(words[1:3])
        elif words[:1] == ["chain"]:
            chain = words[1]
        elif "policy drop" in line and ("hook forward" in line or "hook input" in line) and " ip6 " not in f" {table} ":
            yield f"{table} {chain}"


def main() -> None:
    """Judges the machine for `script/setup`, before it installs anything: Python alone must do."""
    if hindrances := told(judge(replace(look(MachineLayout()), missing_packages=()))):
        sys.exit(hindrances)


if __name__ == "__main__":
    main()
