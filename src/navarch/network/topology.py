"""Chooses the way from one node to each of the others. Pure functions; both ends of a way choose alike."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from navarch.network.config import Address, NetworkConfig
from navarch.network.peers import Peer, of_version


class Path(NamedTuple):
    """The way to a node. It has either `via` or `endpoint`."""

    peer: Peer
    hop: Peer
    """The node that gets the packets next: the peer, unless one of the two ends is behind another."""
    via: tuple[Address, ...] = ()
    """The hop's addresses on a shared link, one for each family."""
    endpoint: Address | None = None
    """The hop's end of the tunnel."""


def find_paths(config: NetworkConfig, me: Peer, peers: Sequence[Peer]) -> tuple[list[Path], dict[str, str]]:
    """Returns the ways to the peers, and by name why there is none to some."""
    by_name = {peer.name: peer for peer in peers}
    paths: list[Path] = []
    problems: dict[str, str] = {}
    for peer in peers:
        through = peer.name if peer.machine == me.machine else me.attachment.behind or peer.machine
        hop = by_name.get(through)
        if hop is None or (hop is not peer and hop.attachment.behind):
            problems[peer.name] = f"the way leads through node {through}, which is not on the network between machines"
        elif bool(hop.attachment.wireguard_key) != config.encrypted:
            problems[peer.name] = "only one of the two nodes encrypts: let the other one join again"
        elif via := _direct(config, me, hop):
            paths.append(Path(peer, hop, via=via))
        elif me.addresses and hop.addresses and me.addresses[0].version == hop.addresses[0].version:
            paths.append(Path(peer, hop, endpoint=hop.addresses[0]))
        else:
            problems[peer.name] = "a tunnel needs first InternalIPs of one family: give one of the nodes another"
    return paths, problems


def _direct(config: NetworkConfig, me: Peer, other: Peer) -> tuple[Address, ...]:
    """Returns the other's addresses on a link that carries pods' packets of every family as they are."""
    filtered = me.machine != other.machine and (me.attachment.filtered or other.attachment.filtered)
    if config.encrypted or filtered:
        return ()
    neighbours = _on_shared_links(me, other)
    via = tuple(found for version in config.versions if (found := of_version(neighbours, version)))
    return via if len(via) == len(config.versions) else ()


def _on_shared_links(me: Peer, other: Peer) -> list[Address]:
    """Equal prefixes alone prove nothing, since every machine with Docker has 172.17.0.1/16. So an address that both have
    does not count, and the link must have the InternalIP of one of them."""
    both = set(me.attachment.links) & set(other.attachment.links)
    found = [
        (-((mine.ip in me.addresses) + (theirs.ip in other.addresses)), str(mine.network), theirs.ip)
        for mine in me.attachment.links
        for theirs in other.attachment.links
        if mine.network == theirs.network and both.isdisjoint((mine, theirs))
    ]
    return [address for internal_ips, _, address in sorted(found) if internal_ips]
