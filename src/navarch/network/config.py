"""The settings of a node's pod network, and the names and numbers that follow from them."""

from __future__ import annotations

import zlib
from dataclasses import dataclass
from functools import cached_property
from ipaddress import IPv4Address, IPv4Interface, IPv4Network, IPv6Address, IPv6Interface, IPv6Network, ip_network
from pathlib import Path

Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network
Interface = IPv4Interface | IPv6Interface

VXLAN_PORT = 4789
FIRST_WIREGUARD_PORT = 51871
FIRST_ROUTE_TABLE = 28000
TO_NODE_MARK = 0x1000000
"""Marks packets for another node's own address that take the way of the pod network."""
FROM_NODE_MARK = 0x2000000
"""Marks packets that another node sends to this one, for a firewall of the machine to know them by."""


@dataclass(frozen=True, kw_only=True)
class NetworkConfig:
    """Addresses and ranges come one for each family, the primary one first."""

    node_name: str
    node_ips: tuple[str, ...]
    pod_cidrs: tuple[str, ...]
    """The cluster's ranges. The node's share of them stands in its Node."""
    service_cidrs: tuple[str, ...]
    load_balancer_cidrs: tuple[str, ...] = ()
    """Private ranges, which only nodes route."""
    bridge: str
    """Six characters at most: the names of tunnels begin with it."""
    table: str
    """The cluster's name among nftables tables, and among CNI networks."""
    index: int
    """Tells the clusters of one machine apart. Other machines may have another for the same cluster."""
    cni_dir: Path
    run_dir: Path
    """The folder for what holds until the machine boots: pods' addresses, and which nodes have been heard."""
    state_dir: Path
    """The node's own folder, where its private key is kept."""
    behind: str = ""
    """The node through which alone other machines reach this one."""
    encrypted: bool = False
    balanced: bool = False
    """Whether every machine has the API server's address, for its own pods and local nodes."""
    forbidden: tuple[str, ...] = ()
    """Addresses that the node may reach, and its pods may not."""

    @cached_property
    def pod_ranges(self) -> tuple[Network, ...]:
        return tuple(map(ip_network, self.pod_cidrs))

    @property
    def versions(self) -> tuple[int, ...]:
        return tuple(each.version for each in self.pod_ranges)

    @property
    def api_address(self) -> Address:
        """The address of the pod range that is the API server's, and never a pod's."""
        return self.pod_ranges[0][-2]

    @property
    def nft_table(self) -> str:
        return f"inet {self.table}.network"

    @property
    def route_table(self) -> int:
        """The number of the table with routes to nodes' own addresses, and the priority of the rules that lead there."""
        return FIRST_ROUTE_TABLE + self.index

    @property
    def tunnel(self) -> str:
        """The tunnel's link. wireguard-go names a file after it, so nodes of one machine need different names."""
        kind = f"wg{zlib.crc32(bytes(self.state_dir)) & 0xFFFFFF:06x}" if self.encrypted else "vxlan"
        return f"{self.bridge}-{kind}"

    @property
    def tunnel_port(self) -> int:
        return FIRST_WIREGUARD_PORT + self.index if self.encrypted else VXLAN_PORT

    @property
    def vni(self) -> int:
        """The VXLAN identifier. It follows from the pod range, which nodes agree on and clusters of a machine do not share."""
        return zlib.crc32(str(self.pod_ranges[0]).encode()) & 0xFFFFFF
