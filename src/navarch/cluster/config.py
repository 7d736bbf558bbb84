"""The configuration of a cluster, on the machine that runs its control plane. Kept as cluster.json."""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

from navarch.api import releases
from navarch.cluster.data_format import DATABASE, is_isolated
from navarch.history.config import DEFAULT_MEGABYTES, DEFAULT_SECONDS
from navarch.host.ports import ANY
from navarch.machinery.go_text import host_port
from navarch.node.config import NodeConfig
from navarch.node.launch import Launch
from navarch.node.layout import MachineLayout, PlanePorts
from navarch.node.spec import ClusterSpec
from navarch.store.etcd.address import EtcdAddress

if TYPE_CHECKING:
    from navarch.store.engines import StoreAddress

LOOPBACK = "127.0.0.1"
EMBEDDED, OWN_ETCD = "embedded", "etcd"
AWS, AWS_LOCAL = "aws", "aws-local"
NODE_PORT_RANGE = 30000, 32767
"""First and last node port, upstream's in every cluster: manifests name them."""
SHARE = 268
"""Node ports of a cluster: a tenth of those above the band for fixed ones."""


def url(host: str, port: int) -> str:
    return f"https://{host_port(host, port)}"


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterConfig:
    spec: ClusterSpec = field(default_factory=ClusterSpec)
    layout: MachineLayout = field(default_factory=MachineLayout)

    api_port: int = 6443
    bind_address: str = LOOPBACK
    """Where the API server listens for clients; pods reach it at `api_address` besides."""
    api_names: tuple[str, ...] = ()
    """More names and addresses for the API server's certificate."""
    api_processes: int = 1
    etcd_socket: bool = False
    feature_gates: str = ""
    runtime_config: str = ""
    """Which alpha features are on, and which alpha versions are served, as the options of these names say it."""
    kubernetes_version: str = releases.DEFAULT
    """The release whose API is served."""
    history_seconds: float = DEFAULT_SECONDS
    history_megabytes: int = DEFAULT_MEGABYTES
    """The budget of the log of changes."""

    cloud: str = ""
    """As `up --cloud` says it. With AWS_LOCAL, this machine runs the box that `spec.aws` names."""

    store: str = EMBEDDED
    """That, OWN_ETCD, or the address of somebody else's etcd."""
    control_planes: int = 1
    """How many this machine has."""
    peer_address: str = ""
    """Where control planes on other machines reach this one; empty until one is invited."""
    first_node: str = ""
    """On a machine that has joined, the node that the cluster began with. Load balancers without a pool have its address."""

    node_name: str = "node"
    node_ips: tuple[str, ...] = ()
    """The name of the node that this machine is, and addresses that somebody chose for it."""
    local_nodes: tuple[int, ...] = ()
    """The numbers of further nodes on this machine."""
    link_cidrs: tuple[str, ...] = ("10.200.0.0/24",)
    """The ranges of the link to them. Each node has the address of its number there."""
    launches: tuple[Launch, ...] = ()
    """What the nodes were told that EKS in the box has made."""

    def __post_init__(self) -> None:
        releases.named(self.kubernetes_version)

    @property
    def name(self) -> str:
        return self.layout.name

    @property
    def pki(self) -> Path:
        return self.layout.state / "pki"

    @property
    def is_isolated(self) -> bool:
        """Whether it is a restored copy of which only the API servers run."""
        return is_isolated(self.layout.state)

    @property
    def has_box(self) -> bool:
        return self.cloud == AWS_LOCAL

    @property
    def database(self) -> Path:
        return self.layout.state / DATABASE

    @property
    def store_address(self) -> StoreAddress:
        if self.store == EMBEDDED:
            return self.database
        return self.own_etcd() if self.has_own_etcd else EtcdAddress.parse(self.store)

    @property
    def has_own_etcd(self) -> bool:
        return self.store == OWN_ETCD

    def own_etcd(self, first: int = 1) -> EtcdAddress:
        """Returns the members on this machine, beginning with that of one control plane."""
        members = [host_port(LOOPBACK, self.layout.plane(number).etcd) for number in self.planes]
        ca, identity = self.pki / "etcd-ca.crt", self.pki / "etcd.pem"
        return EtcdAddress((*members[first - 1 :], *members[: first - 1]), ca, identity, identity)

    @property
    def planes(self) -> range:
        """The numbers of the control planes on this machine."""
        return range(1, self.control_planes + 1)

    @property
    def is_balanced(self) -> bool:
        return bool(self.spec.balancer_port)

    def ports_of(self, number: int) -> PlanePorts:
        """Returns where a control plane listens. One that is alone has the ports that the balancer would have."""
        layout = self.layout
        if self.is_balanced:
            return layout.plane(number)
        return layout.plane(number)._replace(
            api=self.api_port,
            xds=layout.xds_port,
            controller_manager=layout.controller_manager_port,
            scheduler=layout.scheduler_port,
        )

    def plane_name(self, number: int) -> str:
        return f"{self.node_name}_{number}"

    def plane_socket(self, number: int) -> Path:
        """Returns where a control plane listens for this machine's balancer."""
        return self.layout.run / f"api-{number}.sock"

    def plane_folder(self, number: int) -> Path:
        """Returns the folder of what a control plane keeps for itself."""
        return self.layout.state / "planes" / str(number) if number > 1 else self.layout.state

    @property
    def etcd_socket_path(self) -> Path | None:
        """Returns the socket at which the embedded store speaks etcd's API, if it does."""
        wanted = self.etcd_socket and isinstance(self.store_address, Path)
        return self.layout.run / "store" / "etcd.sock" if wanted else None

    @property
    def free_node_ports(self) -> tuple[int, int]:
        """The node ports that Services get who ask for none by number, while there are any, so that clusters on one machine
        seldom want the same."""
        first = 30086 + SHARE * (self.layout.index % 10)
        return first, first + SHARE - 1

    @property
    def api_address(self) -> str:
        return self.spec.api_address

    def outer_address(self) -> str:
        """Finds the address at which other machines reach this one."""
        chosen = "" if self.bind_address in (ANY, LOOPBACK) else self.bind_address
        return self.peer_address or chosen or self.nodes[0].addresses()[0]

    @property
    def nodes(self) -> list[NodeConfig]:
        """The nodes on this machine; the first is the machine itself."""
        may_grow = self.spec.aws and self.spec.aws.endpoint  # so that a node group's first node restarts no other
        first = NodeConfig(
            name=self.node_name,
            server=url(LOOPBACK, self.api_port),
            spec=self.spec,
            layout=self.layout,
            node_ips=self.node_ips,
            link_cidrs=self.link_cidrs if self.local_nodes or may_grow else (),
            launch=self.launch(1),
        )
        return [first, *map(self.local_node, self.local_nodes)]

    def local_node(self, number: int) -> NodeConfig:
        layout, launch = replace(self.layout, number=number), self.launch(number)
        return NodeConfig(
            name=(launch and launch.name) or f"{self.node_name[:48].rstrip('-.')}-{number}",
            server=url(self.api_address, self.api_port),
            spec=self.spec,
            layout=replace(layout, resolv_conf=layout.state / "resolv.conf"),
            node_ips=self.link_addresses(number),
            behind=self.node_name,
            launch=launch,
        )

    def launch(self, number: int) -> Launch | None:
        return next((each for each in self.launches if each.number == number), None)

    def without_node(self, number: int) -> ClusterConfig:
        return replace(
            self,
            local_nodes=tuple(each for each in self.local_nodes if each != number),
            launches=tuple(each for each in self.launches if each.number != number),
        )

    def link_addresses(self, number: int) -> tuple[str, ...]:
        return tuple(str(ipaddress.ip_network(cidr)[number]) for cidr in self.link_cidrs)
