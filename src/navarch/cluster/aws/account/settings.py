"""The settings of a cluster on an account, and the names and addresses that follow from them. Pure."""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass

from navarch.api import releases
from navarch.cloud.aws.tags import OWNED, cluster_tag
from navarch.cluster.aws.identity.issuer import DISCOVERY, KEYS
from navarch.node.spec import ClusterSpec

CLUSTER, ROLE, BUILD, NUMBER = "navarch.io/cluster", "navarch.io/role", "navarch.io/build", "navarch.io/control-plane"
"""Tags: whose a resource is, what it is for, what an instance has installed, and which control plane it is."""
CONTROL_PLANE, NODE = "control-plane", "node"
ADMIN = "admin"
SECRETS = NODE, CONTROL_PLANE, ADMIN
"""What a node joins with, what a control plane joins with, and the administrator's kubeconfig."""
SETTINGS_KEY, WHEELS, OIDC = "cluster.json", "wheels", "oidc"
DISCOVERY_KEY, KEYS_KEY = OIDC + DISCOVERY, OIDC + KEYS
"""Places in the cluster's bucket."""
API_PORT = 6443
POD_CIDR, SERVICE_CIDR = ClusterSpec().pod_cidrs[0], ClusterSpec().service_cidrs[0]
MAX_ZONES = 3


@dataclass(frozen=True, slots=True)
class Place:
    """A cluster's name in one region of one account. That is enough to find all that it has."""

    name: str
    region: str
    account: str
    partition: str = "aws"

    @property
    def bucket(self) -> str:
        return f"navarch-{self.name}-{self.account}-{self.region}"

    @property
    def issuer(self) -> str:
        domain = "amazonaws.com.cn" if self.partition == "aws-cn" else "amazonaws.com"
        return f"https://{self.bucket}.s3.{self.region}.{domain}/{OIDC}"

    @property
    def oidc_provider(self) -> str:
        return f"arn:{self.partition}:iam::{self.account}:oidc-provider/{self.issuer.removeprefix('https://')}"

    @property
    def balancer(self) -> str:
        """The name of the API's load balancer, of its target group, and of its security group."""
        return f"navarch-{self.name}-api"

    def named(self, part: str) -> str:
        """Names a part. No cluster's name has a dot, so those of two clusters never meet."""
        return f"navarch-{self.name}.{part}"

    def role(self, role: str) -> str:
        """Names a role and its instance profile. IAM has no regions, so the name has."""
        return self.named(f"{self.region}.{role}")

    def secret(self, secret: str) -> str:
        return f"navarch/{self.name}/{secret}"

    def object_arn(self, key: str) -> str:
        return f"arn:{self.partition}:s3:::{self.bucket}/{key}"

    def tags(self, name: str = "") -> dict[str, str]:
        return {"Name": name or f"navarch-{self.name}", CLUSTER: self.name, cluster_tag(self.name): OWNED}


@dataclass(frozen=True, slots=True)
class NodeGroup:
    name: str = "nodes"
    instance_type: str = "t3.medium"
    minimum: int = 2
    maximum: int = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """A cluster's settings, kept in its bucket. Only an upgrade changes them."""

    control_planes: int = 1
    instance_type: str = "t3.medium"
    """That of the control planes."""
    node_groups: tuple[NodeGroup, ...] = (NodeGroup(),)
    cidr: str = "10.0.0.0/16"
    allowed: tuple[str, ...] = ("0.0.0.0/0",)
    """Who may connect to the API's load balancer."""
    disk_gigabytes: int = 40
    kubernetes_version: str = releases.DEFAULT
    image: str = ""
    root_device: str = ""
    zones: tuple[str, ...] = ()
    wheel: str = ""
    """The wheel's key in the bucket: wheels/SHA256/FILE."""
    creator: str = ""
    """The ARN of whoever began the cluster, who may log in as its administrator."""

    @property
    def digest(self) -> str:
        return self.wheel.split("/")[1]

    @property
    def build(self) -> str:
        """Tells what an instance has to have installed from all else."""
        return f"{self.kubernetes_version}-{self.digest[:12]}"

    @property
    def subnets(self) -> dict[str, str]:
        """Zone -> a quarter of the network."""
        return dict(zip(self.zones, map(str, ipaddress.ip_network(self.cidr).subnets(2)), strict=False))

    @property
    def planes(self) -> list[tuple[str, str]]:
        """The zone and the address of each control plane. The addresses are fixed: etcd needs that, nodes know where to
        join, and no control plane can be launched twice."""
        subnets = list(self.subnets.items())
        places = (divmod(index, len(subnets)) for index in range(self.control_planes))
        return [(subnets[at][0], str(ipaddress.ip_network(subnets[at][1])[10 + lap])) for lap, at in places]
