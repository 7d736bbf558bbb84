"""Works out the routes and routing rules of a node. Pure functions.

The main table leads to pods. A table of its own leads pods to the addresses of other nodes, by the way that the answers
come back. The main table cannot do that: the tunnel's own packets go to the same addresses.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from ipaddress import ip_network
from typing import NamedTuple

from navarch.network import vxlan
from navarch.network.config import Address, Network, NetworkConfig
from navarch.network.peers import Peer, of_version, ranges_of
from navarch.network.topology import Path

PROTOCOL = 110
"""Tells our routes from others'. The metric, to which the cluster's index is added, tells whose they are."""
METRIC, GUARD_METRIC = 4096, 8192
PREFIX_METRIC = 6144
"""Of the route that the kernel makes for the bridge's address: behind ours, and before the guard."""
MAIN = 254


class Route(NamedTuple):
    to: Network
    metric: int
    table: int = MAIN
    way: str = ""
    """The next hop and the options, in the words of `ip route`. Without it, `to` is unreachable."""

    @property
    def key(self) -> str:
        return f"{self.to} table {self.table} metric {self.metric} proto {PROTOCOL}"

    def __str__(self) -> str:
        return f"{self.key} {self.way}" if self.way else f"unreachable {self.key}"


def guard(config: NetworkConfig, service_cidrs: Iterable[str], sources: Sequence[Address]) -> Iterator[Route]:
    """Yields the routes that keep packets for pods and Services off the default route.

    Programs of the node need a route to a Service before the proxy sees their packets. It leads to loopback; in IPv6,
    where such a route refuses, to the bridge. A further range that has the node's own address would cut the node off."""
    further = (ip_network(cidr, strict=False) for cidr in service_cidrs)
    virtual = [ip_network(cidr) for cidr in (*config.service_cidrs, *config.load_balancer_cidrs)]
    virtual += [
        each for each in further if each.prefixlen and each not in virtual and not any(a in each for a in sources)
    ]
    virtual = [each for each in virtual if each.version in config.versions]
    for each in (*config.pod_ranges, *virtual):
        yield Route(each, GUARD_METRIC + config.index)
    for each in virtual:
        link = "lo" if each.version == 4 else config.bridge
        yield Route(each, METRIC + config.index, way=f"dev {link}{_source(sources, each.version)}")


def to_own_pods(config: NetworkConfig, me: Peer, sources: Sequence[Address]) -> Iterator[Route]:
    """Yields routes by which the node's own pods see its InternalIP too. With the kernel's route, a UDP server that listens
    on all addresses would answer from the bridge's."""
    for each in me.ranges:
        yield Route(each, METRIC + config.index, way=f"dev {config.bridge}{_source(sources, each.version)}")


def to_peer(config: NetworkConfig, me: Peer, path: Path, sources: Sequence[Address]) -> Iterator[Route]:
    """Yields the routes to a node and its pods. `sources` are this node's InternalIPs, as far as its links have them."""
    peer, metric = path.peer, METRIC + config.index
    hidden = peer.machine not in (peer.name, me.machine)
    addresses = [ip_network(each) for each in peer.addresses if each.version in config.versions]
    for each in (*ranges_of(config, peer), *(addresses if hidden else ())):
        yield Route(each, metric, way=_way(config, me, path, each.version) + _source(sources, each.version))
    for each in map(ip_network, detoured(config, path)):
        yield Route(each, metric, config.route_table, _way(config, me, path, each.version))
        yield Route(each, GUARD_METRIC + config.index, config.route_table)


def detoured(config: NetworkConfig, path: Path) -> list[Address]:
    """Returns the addresses of a peer that the main table may reach in another way than its pods. The API server's is among
    them, since a local node must reach that before there is a tunnel."""
    api = [config.api_address] if path.peer.attachment.api_server and path.endpoint else []
    return [each for each in (*path.peer.addresses, *api) if each not in path.via and each.version in config.versions]


def rule_sources(config: NetworkConfig, me: Peer, paths: Sequence[Path]) -> list[Network]:
    """Returns whose marked packets use the table of nodes' addresses. Nobody's where it is empty: the kernel looks routes up
    faster until it has seen a rule."""
    if not any(detoured(config, path) for path in paths):
        return []
    return [*config.pod_ranges, *map(ip_network, addresses_behind(me, paths))]


def addresses_behind(me: Peer, paths: Iterable[Path]) -> list[Address]:
    return [address for path in paths if path.peer.machine == me.name for address in path.peer.addresses]


def _way(config: NetworkConfig, me: Peer, path: Path, version: int) -> str:
    if path.via:
        hop = f"via {of_version(path.via, version)}"
    elif config.encrypted:
        hop = f"dev {config.tunnel}"
    else:
        hop = f"via {vxlan.next_hop(path.hop, version)} dev {config.tunnel} onlink"
    lock = "lock " if version == 6 else ""  # or forwarding does not heed it
    return f"{hop} mtu {lock}{min(each.attachment.mtu for each in (me, path.hop, path.peer))}"


def _source(sources: Sequence[Address], version: int) -> str:
    return f" src {source}" if (source := of_version(sources, version)) else ""
