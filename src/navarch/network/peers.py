"""Nodes as the pod network sees them: what each publishes in an annotation, and how the others read it. Pure functions."""

from __future__ import annotations

import bisect
import re
from collections.abc import Iterable
from ipaddress import ip_address, ip_interface, ip_network
from typing import NamedTuple

import orjson

from navarch.api.objects import node_addresses
from navarch.api.well_known import POD_NETWORK
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.network.config import Address, Interface, Network, NetworkConfig

ANNOTATION = POD_NETWORK
MOST_LINKS = 32
LEAST_MTU, MOST_MTU = 1280, 65535
PUBLIC_KEY = re.compile(r"[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=")


class Attachment(NamedTuple):
    """A node's attachment to the network; the content of its annotation."""

    links: tuple[Interface, ...] = ()
    """Its addresses, each with the prefix of its link."""
    mtu: int = LEAST_MTU
    """The MTU of its pods."""
    behind: str = ""
    api_server: bool = False
    """Whether it has the API server's address of the pod range."""
    filtered: bool = False
    """Whether its link was found to drop packets with addresses of pods, as the networks of clouds do."""
    wireguard_key: str = ""
    wireguard_port: int = 0

    def encoded(self) -> str:
        return orjson.dumps({name: value for name, value in self._asdict().items() if value}, default=str).decode()


class Peer(NamedTuple):
    name: str
    addresses: tuple[Address, ...]
    ranges: tuple[Network, ...]
    """The ranges of its pods, in the order of the cluster's."""
    attachment: Attachment

    @property
    def machine(self) -> str:
        """The node that stands for it towards other machines."""
        return self.attachment.behind or self.name

    @property
    def gateways(self) -> tuple[Address, ...]:
        """Its own addresses among those of its pods."""
        return tuple(each[1] for each in self.ranges)


class Published(NamedTuple):
    """The fields of a Node that matter here, unchecked. They sort by age."""

    created: str
    name: str
    addresses: tuple[str, ...]
    cidrs: tuple[str, ...]
    annotation: str


def published(node: Obj) -> Published:
    metadata = node["metadata"]
    return Published(
        metadata.get("creationTimestamp", ""),
        metadata["name"],
        tuple(node_addresses(node, "InternalIP")),
        tuple(get(node, "spec", "podCIDRs") or ()),
        get(metadata, "annotations", ANNOTATION) or "",
    )


def of_version(addresses: Iterable[Address], version: int) -> Address | None:
    return next((each for each in addresses if each.version == version), None)


def read_attachment(text: str) -> Attachment:
    """Raises ValueError. Fields of later versions are passed over."""
    try:
        given = orjson.loads(text)
        fields = {name: given.get(name, default) for name, default in Attachment()._asdict().items()}
        fields["links"] = tuple(ip_interface(_without_zone(each)) for each in fields["links"][:MOST_LINKS])
    except (ValueError, TypeError, AttributeError, KeyError):
        raise ValueError(f"the annotation {ANNOTATION} cannot be read") from None
    found = Attachment(**fields)
    if not (
        all(type(value) is type(default) for value, default in zip(found, Attachment(), strict=True))
        and LEAST_MTU <= found.mtu <= MOST_MTU
        and 0 <= found.wireguard_port <= 0xFFFF
        and (not found.wireguard_key or (found.wireguard_port and PUBLIC_KEY.fullmatch(found.wireguard_key)))
    ):
        raise ValueError(f"the annotation {ANNOTATION} has a value that cannot be")
    return found


def read_peer(config: NetworkConfig, node: Published, attachment: Attachment) -> Peer:
    """Raises ValueError."""
    given = [ip_network(_without_zone(cidr), strict=False) for cidr in node.cidrs]
    ranges = tuple(each for whole in config.pod_ranges for each in given if each[0] in whole and each[-1] in whole)
    if tuple(each.version for each in ranges) != config.versions or any(each.num_addresses < 4 for each in ranges):
        wanted = " and ".join(config.pod_cidrs)
        raise ValueError(f"spec.podCIDRs must be a part of {wanted}: delete the Node, and it registers anew")
    addresses: dict[int, Address] = {}
    for address in (ip_address(_without_zone(text)) for text in node.addresses):
        special = address.is_loopback or address.is_multicast or address.is_unspecified or address.is_link_local
        if not special and not any(address in whole for whole in config.pod_ranges):
            addresses.setdefault(address.version, address)
    return Peer(node.name, tuple(addresses.values()), ranges, attachment)


def read_peers(config: NetworkConfig, me: Peer, nodes: Iterable[Published]) -> tuple[list[Peer], dict[str, str]]:
    """Returns the other nodes of the pod network, and by name why any was left out. Of two that claim the same, the older
    one counts. A Node without the annotation is an object only, or has no network yet."""
    peers: list[Peer] = []
    problems: dict[str, str] = {}
    claims = _Claims()
    claims.add(me)
    for node in sorted(node for node in nodes if node.annotation and node.name != me.name):
        try:
            attachment = read_attachment(node.annotation)
            if config.balanced and node.name != config.behind:
                attachment = attachment._replace(api_server=False)
            peer = read_peer(config, node, attachment)
            claims.add(peer)
            peers.append(peer)
        except ValueError as error:
            problems[node.name] = str(error)
    return peers, problems


def ranges_of(config: NetworkConfig, peer: Peer) -> list[Network]:
    """Returns all that a node has of the cluster's pod ranges."""
    return [*peer.ranges, *([ip_network(config.api_address)] if peer.attachment.api_server else [])]


class _Claims:
    """The things that only one node can have, each with the name of that node."""

    def __init__(self) -> None:
        self._owners: dict[object, str] = {}
        self._ranges: list[Network] = []
        """Sorted and disjoint, so that one more can overlap only its neighbours."""

    def add(self, peer: Peer) -> None:
        """Raises ValueError, and adds nothing, where another node has any of it."""
        api_server = "the API server's address" if peer.attachment.api_server else ""
        wanted = [each for each in (*peer.addresses, *peer.ranges, peer.attachment.wireguard_key, api_server) if each]
        for each in (*wanted, *(other for own in peer.ranges for other in self._overlapping(own))):
            if each in self._owners:
                raise ValueError(f"{each} belongs to node {self._owners[each]}: remove one of the two nodes")
        self._owners |= dict.fromkeys(wanted, peer.name)
        for each in peer.ranges:
            bisect.insort(self._ranges, each, key=_start)

    def _overlapping(self, network: Network) -> list[Network]:
        at = bisect.bisect(self._ranges, _start(network), key=_start)
        return [other for other in self._ranges[max(at - 1, 0) : at + 1] if other[0] in network or network[0] in other]


def _start(network: Network) -> tuple[int, int]:
    return network.version, int(network.network_address)


def _without_zone(text: str) -> str:
    """Python takes any text after a % for the zone of an IPv6 address, and prints it again."""
    return text.partition("%")[0]
