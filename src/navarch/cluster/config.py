"""The configuration of a cluster: its folders, and the values that its parts agree on."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from navarch.api import releases
from navarch.cluster.data_format import DATABASE
from navarch.kubelet.cgroup_tree import CGROUPFS, CgroupTree

DEFAULT_NAME = "navarch"
STATE_ROOT = Path("/var/lib/navarch")
RUN_ROOT = Path("/run/navarch")
LOOPBACK = "127.0.0.1"
SHARE = 268
"""Node ports of a cluster: a tenth of those above the band for fixed ones."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterConfig:
    """One cluster on this machine. Everything below is derived from it; it is kept as cluster.json in `state`."""

    name: str = DEFAULT_NAME
    index: int = 0
    """Keeps clusters on one machine apart: it chooses address ranges and ports."""
    state_root: Path = STATE_ROOT
    run_root: Path = RUN_ROOT
    api_port: int = 6443
    bind_address: str = LOOPBACK
    """Where the API server listens for clients; pods reach it at `api_address` besides."""
    pod_range: str = ""
    service_range: str = ""
    """Address ranges that somebody chose; empty: those that belong to the index."""
    resolv_conf: Path = Path("/etc/resolv.conf")
    """The name servers that everything outside the cluster is asked of."""
    cgroup_driver: str = CGROUPFS
    """Who makes the cgroups of pods and containers: the node itself, or systemd."""
    feature_gates: str = ""
    runtime_config: str = ""
    """Which alpha features are on, and which alpha versions are served, as the options of these names say it."""
    kubernetes_version: str = releases.DEFAULT
    """The release whose API is served."""

    @property
    def kubelet_port(self) -> int:
        return 10250 + 20 * self.index

    @property
    def proxy_health_port(self) -> int:
        return 10256 + 20 * self.index

    @property
    def proxy_metrics_port(self) -> int:
        return 10249 + 20 * self.index

    @property
    def controller_manager_port(self) -> int:
        """The port of the controllers' health and metrics."""
        return 10257 + 20 * self.index

    @property
    def scheduler_port(self) -> int:
        return 10259 + 20 * self.index

    @property
    def dns_port(self) -> int:
        """The port of the node's DNS server; pods reach it as `dns_ip` port 53."""
        return 10053 + 20 * self.index

    @property
    def dns_metrics_port(self) -> int:
        return 9153 + 20 * self.index

    @property
    def node_ports(self) -> Mapping[str, int]:
        """The node's own ports, by what listens there."""
        return {
            "kubelet": self.kubelet_port,
            "service proxy's health": self.proxy_health_port,
            "service proxy's metrics": self.proxy_metrics_port,
            "cluster DNS": self.dns_port,
            "DNS's metrics": self.dns_metrics_port,
        }

    @property
    def control_ports(self) -> Mapping[str, int]:
        """The control plane's ports besides the API server's."""
        return {"controllers' metrics": self.controller_manager_port, "scheduler's metrics": self.scheduler_port}

    @property
    def cgroups(self) -> CgroupTree:
        """Every pod of this cluster's node lives under a cgroup of the cluster's own."""
        return CgroupTree(f"/navarch-{self.name}", self.cgroup_driver)

    @property
    def node_port_range(self) -> tuple[int, int]:
        """First and last node port, upstream's in every cluster: manifests name them."""
        return 30000, 32767

    @property
    def free_node_ports(self) -> tuple[int, int]:
        """The node ports that Services get who ask for none by number, while there are any, so that clusters on one machine
        seldom want the same."""
        first = 30086 + SHARE * (self.index % 10)
        return first, first + SHARE - 1

    @property
    def images(self) -> Path:
        """Image archives built on this machine, shared by its clusters."""
        return self.state_root / "images"

    @property
    def loaded_images(self) -> Path:
        """Names of the images that were loaded by hand: no registry can refresh them (JSON list)."""
        return self.state / "loaded-images.json"

    @property
    def state(self) -> Path:
        """Survives a restart of the machine: the database, PKI, the node's containerd root."""
        return self.state_root / self.name

    @property
    def run(self) -> Path:
        """Sockets, pid files; gone after a restart of the machine."""
        return self.run_root / self.name

    @property
    def kubelet_configuration(self) -> Path:
        """A KubeletConfiguration that the node follows, where somebody has put one there."""
        return self.state / "kubelet.yaml"

    @property
    def credential_providers(self) -> Path:
        """Programs that know registries' credentials, and their config.yaml, where somebody has put them there."""
        return self.state / "credential-providers"

    @property
    def pki(self) -> Path:
        return self.state / "pki"

    @property
    def logs(self) -> Path:
        return self.state / "logs"

    @property
    def volumes(self) -> Path:
        """The folders of volumes that were made on demand."""
        return self.state / "volumes"

    @property
    def database(self) -> Path:
        return self.state / DATABASE

    @property
    def pod_cidr(self) -> str:
        """The cluster's pod range; each node gets a /24 of it."""
        return self.pod_range or f"10.{244 - self.index}.0.0/16"

    @property
    def pod_cidrs(self) -> tuple[str, ...]:
        return (self.pod_cidr,)

    @property
    def service_cidr(self) -> str:
        return self.service_range or f"10.{96 + self.index}.0.0/16"

    @property
    def dns_ip(self) -> str:
        return str(ipaddress.ip_network(self.service_cidr)[10])

    @property
    def api_service_ip(self) -> str:
        return str(ipaddress.ip_network(self.service_cidr)[1])

    @property
    def api_address(self) -> str:
        """The address at which pods reach the API server, through the Service `kubernetes`: the last of the pod range, which only
        this machine has."""
        return str(ipaddress.ip_network(self.pod_cidr)[-2])

    @property
    def dns_domain(self) -> str:
        return "cluster.local"

    @property
    def bridge(self) -> str:
        """The pod bridge's interface name (15 characters at most)."""
        return f"nv{self.index}"

    @property
    def table(self) -> str:
        """The nftables table."""
        return f"navarch-{self.name}"

    @property
    def containerd_socket(self) -> Path:
        return self.run / "containerd.sock"
