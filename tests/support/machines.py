"""Machines for tests and benchmarks of `navarch join`: hosts on two networks, with a router between them and no way out."""

from __future__ import annotations

import shlex
import subprocess
from pathlib import Path
from typing import Any

from tests.support.harness import Cluster, new_cluster
from tests.support.hosts import Host

from navarch.kernel import sysctl

NETWORKS = {"near": ("192.0.2.", "2001:db8:1::"), "far": ("198.51.100.", "2001:db8:2::")}


class Machine(Cluster):
    """A host with folders of its own, on which `navarch` and `kubectl` run."""

    def __init__(self, host: Host, address: str, folders: Cluster) -> None:
        super().__init__(folders.name, folders.directory, folders.resolv_conf)
        self.host, self.address = host, address

    def navarch(self, *words: str, **options: Any) -> subprocess.CompletedProcess[str]:
        with self.host.entered():
            return super().navarch(*words, **options)

    def kubectl(self, *words: str, **options: Any) -> subprocess.CompletedProcess[str]:
        with self.host.entered():
            return super().kubectl(*words, **options)

    def join(self, line: str, *more: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Types the line of `navarch token create`; the node is called after the host."""
        own = "--node-name", self.host.name, "--resolv-conf", str(self.resolv_conf)
        return self.navarch(*shlex.split(line)[1:], *own, *more, check=check)


class Site:
    def __init__(self, directory: Path, archives: Path) -> None:
        self._directory, self._archives = directory, archives
        self.machines: dict[str, Machine] = {}
        self.router = Host("router")
        """Its cable to each machine has that machine's name, after `to-`."""
        for name, (four, six) in NETWORKS.items():
            addresses = f"address add {four}1/24 dev {name}", f"address add {six}1/64 dev {name}"
            self.router.ip(f"link add {name} up type bridge mcast_snooping 0", *addresses)
        with self.router.entered():
            sysctl.write("net/ipv4/ip_forward", "1")
            sysctl.write("net/ipv6/conf/all/forwarding", "1")

    def add(self, name: str, network: str = "near") -> Machine:
        host, number, (four, six) = Host(name), 10 + len(self.machines), NETWORKS[network]
        host.connect("eth0", self.router, f"to-{name}")
        self.router.ip(f"link set to-{name} master {network}")
        host.ip(f"address add {four}{number}/24 dev eth0", f"route add default via {four}1")
        host.ip(f"address add {six}{number}/64 dev eth0", f"route add default via {six}1")
        (folder := self._directory / name).mkdir()
        self.machines[name] = Machine(host, f"{four}{number}", new_cluster(name, folder, self._archives))
        return self.machines[name]

    def close(self) -> None:
        for machine in reversed(self.machines.values()):
            machine.navarch("down", check=False)
            machine.host.close()
        self.router.close()
