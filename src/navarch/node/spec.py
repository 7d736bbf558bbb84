"""The spec of a cluster: the values that all its nodes agree on.

The control plane publishes it as the ConfigMap kube-system/navarch-config, and every node keeps a copy.
"""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass
from urllib.parse import urlsplit

from navarch.cloud.aws.spec import AwsSpec
from navarch.cloud.nocloud.pool import Pool
from navarch.machinery.types import Key

CONFIG_MAP, CONFIG_MAP_FIELD = Key("kube-system", "navarch-config"), "ClusterSpec"
NO_LOAD_BALANCERS = ("off",)
"""The pool of a cluster that leaves load balancers to somebody else."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterSpec:
    """Ranges come one for each address family, the cluster's primary family first. Raises ValueError for what is no range."""

    pod_cidrs: tuple[str, ...] = ("10.244.0.0/16",)
    """Each node gets a /24, or a /64, of them."""
    service_cidrs: tuple[str, ...] = ("10.96.0.0/16",)
    load_balancer_cidrs: tuple[str, ...] = ("10.201.0.0/24",)
    """Addresses for load balancers where there is no pool. Only the cluster's machines route them."""
    load_balancer_pool: tuple[str, ...] = ()
    """Addresses of the nodes' own network that somebody has set aside for load balancers."""
    dns_domain: str = "cluster.local"
    encrypted: bool = False
    """Whether the pod network is encrypted between nodes."""
    hardened: bool = False
    """Whether the cluster follows the CIS benchmark, at the price of some convenience."""
    balancer_port: int = 0
    """With several control planes, the port at which each machine's balancer stands for them."""
    aws: AwsSpec | None = None
    """The cluster's place in AWS, or in the box that stands for it; None without a cloud."""

    def __post_init__(self) -> None:
        if not (self.pod_cidrs and self.service_cidrs):
            raise ValueError("a cluster has ranges for pods and for Services")
        for cidr in self.cidrs:
            ipaddress.ip_network(cidr)
        _ = self.announced

    @property
    def announced(self) -> Pool:
        """The addresses that nodes may answer for on their links."""
        return Pool.parse(() if self.load_balancer_pool == NO_LOAD_BALANCERS else self.load_balancer_pool)

    @property
    def cidrs(self) -> tuple[str, ...]:
        """All ranges that mean something only inside the cluster."""
        return *self.pod_cidrs, *self.service_cidrs, *self.load_balancer_cidrs

    @property
    def families(self) -> tuple[int, ...]:
        """4 and 6, or one of them."""
        return tuple(ipaddress.ip_network(cidr).version for cidr in self.service_cidrs)

    @property
    def api_address(self) -> str:
        """The address at which pods and local nodes reach the API server: the last of the pod range."""
        return str(ipaddress.ip_network(self.pod_cidrs[0])[-2])

    @property
    def box_port(self) -> int:
        """The port of the box that stands for AWS; 0 where there is none."""
        return (self.aws and urlsplit(self.aws.endpoint).port) or 0

    @property
    def dns_ip(self) -> str:
        return str(ipaddress.ip_network(self.service_cidrs[0])[10])

    @property
    def api_service_ip(self) -> str:
        return str(ipaddress.ip_network(self.service_cidrs[0])[1])
