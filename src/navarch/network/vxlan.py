"""Works out the commands for a VXLAN link that learns and floods nothing. Pure functions.

A node's hardware address follows from its pod range. So the entries of a node that has left need no removal: no route
leads to them, and the next node with that range replaces them.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable
from ipaddress import IPv6Address

from navarch.network.config import VXLAN_PORT, Address, NetworkConfig
from navarch.network.peers import Peer, of_version
from navarch.network.topology import Path

OVERHEAD = {4: 50, 6: 70}
"""Bytes that it adds to a packet, by the IP version between the nodes."""


def mac(peer: Peer) -> str:
    return "0e:" + _identifier(peer).hex(":")


def next_hop(peer: Peer, version: int) -> Address | None:
    """Returns what stands for a node in routes. IPv6 takes only a link-local address whatever other routes there are."""
    return of_version(peer.gateways, 4) if version == 4 else IPv6Address("fe80::") + int.from_bytes(_identifier(peer))


def link_type(config: NetworkConfig, local: Address) -> str:
    return f"vxlan id {config.vni} local {local} dstport {VXLAN_PORT} nolearning"


def neighbours(config: NetworkConfig, paths: Iterable[Path]) -> list[str]:
    return [
        f"neighbour replace {next_hop(path.hop, version)} lladdr {mac(path.hop)} dev {config.tunnel} nud permanent"
        for path in paths
        for version in config.versions
    ]


def forwarding_entries(config: NetworkConfig, paths: Iterable[Path]) -> list[str]:
    return [f"fdb replace {mac(path.hop)} dev {config.tunnel} dst {path.endpoint} self permanent" for path in paths]


def _identifier(peer: Peer) -> bytes:
    return hashlib.blake2s(peer.gateways[0].packed, digest_size=5).digest()
