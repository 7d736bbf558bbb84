"""Lists the packages and programs that a node needs, and says which are missing."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

CNI_DIRECTORIES = (Path("/usr/lib/cni"), Path("/opt/cni/bin"), Path("/usr/libexec/cni"))
PROGRAMS = {
    "containerd": "containerd",
    "ctr": "containerd",
    "crun": "crun",
    "nft": "nftables",
    "ip": "iproute2",
    "unshare": "util-linux",
    "nsenter": "util-linux",
    "blkid": "util-linux",
    "mount": "mount",
    "mkfs.ext4": "e2fsprogs",
}
"""Program -> the Debian package that has it."""
OPTIONAL = {"etcd": "etcd-server", "losetup": "mount"}
"""The same for programs that only some clusters need."""
APPARMOR = Path("/sys/kernel/security/apparmor")
"""There where the kernel confines by AppArmor: the runtime then starts nothing without the parser of its profiles."""
SEARCH_PATH = os.pathsep.join(["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"])


class MissingError(Exception):
    """The machine cannot run a node; the message says what to do about it."""


def program(name: str) -> str:
    """The path of a program a node needs. Raises MissingError."""
    found = shutil.which(name, path=SEARCH_PATH)
    if not found:
        raise MissingError(f"{name} is not installed: apt-get install {(PROGRAMS | OPTIONAL).get(name, name)}")
    return found


def cni_directory() -> Path:
    for directory in CNI_DIRECTORIES:
        if (directory / "bridge").exists():
            return directory
    raise MissingError("the CNI plugins are not installed: apt-get install containernetworking-plugins")


def missing_packages() -> list[str]:
    """The Debian packages that a node needs and this machine lacks. `script/setup` asks too, before there is anything else
    of this project: nothing but Python's own library is used here."""
    missing = {package for name, package in PROGRAMS.items() if not shutil.which(name, path=SEARCH_PATH)}
    if not any((directory / "bridge").exists() for directory in CNI_DIRECTORIES):
        missing.add("containernetworking-plugins")
    if APPARMOR.exists() and not shutil.which("apparmor_parser", path=SEARCH_PATH):
        missing.add("apparmor")
    return sorted(missing)


def hybrid_cgroup_mount() -> Path | None:
    """The cgroup2 mount of a machine whose controllers are on cgroup v1, which crun refuses to run beside."""
    unified = Path("/sys/fs/cgroup/unified")
    mounts = Path("/proc/self/mounts").read_text().splitlines()
    return unified if any(line.split()[1:3] == [str(unified), "cgroup2"] for line in mounts) else None
