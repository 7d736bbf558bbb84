"""The configuration of a node: who it is, the spec of its cluster, and its layout on the machine. Kept as node.json."""

from __future__ import annotations

from dataclasses import dataclass, replace
from urllib.parse import urlsplit

from navarch.host import config_file, hostname
from navarch.machinery.go_text import host_port
from navarch.network.config import NetworkConfig
from navarch.node.launch import Launch
from navarch.node.layout import MachineLayout
from navarch.node.spec import ClusterSpec

FILE = "node.json"
INDEX = "navarch.io/index"
"""The annotation of a Node with its layout's index, from which its ports follow. It is set once all its parts have started."""
VERSION = "navarch.io/version"
"""The annotation of a Node with the version of Navarch that runs it."""
STARTED = "node.started"
"""The file beside the pid files that names the node's process, once all its parts have started."""
REMOVED = "navarch.io/removed"
"""The annotation of a Node that tells its process to give up its identity."""
METADATA_SERVICE = "169.254.169.254", "fd00:ec2::254"
"""Where EC2 hands out the node's role, to whoever asks."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeConfig:
    name: str
    server: str
    """The URL of the API server."""
    spec: ClusterSpec
    layout: MachineLayout
    node_ips: tuple[str, ...] = ()
    """Addresses that somebody chose for the node. See `addresses`."""
    behind: str = ""
    """For a local node, the node that its machine is."""
    link_cidrs: tuple[str, ...] = ()
    """For a machine that has local nodes, the ranges of their addresses."""
    launch: Launch | None = None

    @property
    def api_host(self) -> str:
        return urlsplit(self.server).hostname or ""

    @property
    def api_port(self) -> int:
        return urlsplit(self.server).port or 443

    @property
    def api_url(self) -> str:
        """The URL that the node asks: that of its machine's balancer, where there is one."""
        spec = self.spec
        return f"https://{host_port(spec.api_address, spec.balancer_port)}" if spec.balancer_port else self.server

    def addresses(self) -> tuple[str, ...]:
        """Finds the node's addresses, in the order of the cluster's families: the chosen ones, else those of the link that
        leads to the API server."""
        return hostname.node_ips(self.spec.families, self.node_ips, self.api_host, self.spec.pod_cidrs)

    def internal_ips(self) -> tuple[str, ...]:
        """Finds the addresses that the node publishes. On a control plane's machine without any, the API server's stands in.

        The loopback address would not do: no probe from it gets to a pod, and no pod gets to DNS at it."""
        first, *more = self.addresses()
        return self.spec.api_address if first == self.api_host == hostname.LOOPBACK[4] else first, *more

    def network(self, node_ips: tuple[str, ...] = ()) -> NetworkConfig:
        spec, layout = self.spec, self.layout
        return NetworkConfig(
            node_name=self.name,
            node_ips=node_ips,
            pod_cidrs=spec.pod_cidrs,
            service_cidrs=spec.service_cidrs,
            # The load balancers of the box are on the machine, to which a local node sends all that it does not know.
            load_balancer_cidrs=() if spec.aws and layout.is_local_node else spec.load_balancer_cidrs,
            bridge=layout.bridge,
            table=layout.table,
            index=layout.index,
            cni_dir=layout.state / "cni",
            run_dir=layout.run,
            state_dir=layout.state,
            behind=self.behind,
            encrypted=spec.encrypted,
            balanced=bool(spec.balancer_port),
            forbidden=METADATA_SERVICE if spec.aws else (),
        )


def save(config: NodeConfig) -> None:
    config_file.write(config.layout.state / FILE, config)


def load(place: MachineLayout) -> NodeConfig | None:
    """Reads the node whose folders are those of `place`; None where there is none. Raises OSError."""
    found = config_file.read(place.state / FILE, NodeConfig)
    return found and replace(found, layout=moved(found.layout, place))


def moved(layout: MachineLayout, place: MachineLayout) -> MachineLayout:
    """Returns a kept layout with the folders that it was found in: a copy of a folder never acts on the original."""
    return replace(layout, name=place.name, state_root=place.state_root, run_root=place.run_root)
