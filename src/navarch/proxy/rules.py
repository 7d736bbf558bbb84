"""Pure functions from Ports to nftables: chains as text, and elements as bytes.

Each family has a table. The first packet of a connection takes three look-ups there, at any number of Services:

    services    address . protocol . port -> the number of a chain
    chains      number -> that chain, which puts the index of a random endpoint into the packet mark
    endpoints   address . protocol . port . index -> the endpoint's address . port

Node ports have the same maps without the address. A chain names no frontend and no endpoint, so all ports of one kind with
as many endpoints share it; only session affinity and source ranges need chains of their own.
"""

from __future__ import annotations

import hashlib
import ipaddress
import socket
import struct
from collections.abc import Iterable
from functools import lru_cache
from typing import NamedTuple

from navarch.machinery.go_text import host_port
from navarch.proxy.services import IPV4, Affinity, Endpoint, Family, Frontend, Kind, Port

MASQUERADE = 0x10000
"""In the packet mark: the source must become the node's, so that replies come back this way."""
MASQUERADE_UNLESS_POD = 0x8000
"""Likewise, except for a pod, whose replies come this way in any case."""
FIRST_INDEX = 0x1000
"""The packet is routed with the index in its mark, and people's own routing rules are fond of small marks."""
PROTOCOLS = {"tcp": 6, "udp": 17, "sctp": 132}
PROTOCOL_NAMES = {number: name for name, number in PROTOCOLS.items()}
PROTOCOL_AND_PORT, PORT, MARK = struct.Struct("!B3xH2x"), struct.Struct("!H2x"), struct.Struct("=I")
SETS = {
    "services": "{address} . inet_proto . inet_service : mark",
    "node-ports": "inet_proto . inet_service : mark",
    "chains": "mark : verdict",
    "endpoints": "{address} . inet_proto . inet_service . mark : {address} . inet_service",
    "node-port-endpoints": "inet_proto . inet_service . mark : {address} . inet_service",
    "hairpins": "{address} . {address}",
}


class Settings(NamedTuple):
    """The settings of one family's table. Where they change, all of it is written anew."""

    name: str
    family: Family
    pod_cidr: str
    bridge: str
    bridge_netfilter: bool = True
    """Whether replies between pods of one bridge pass the rules (br_netfilter); without it they are masqueraded."""
    node_ip: str = ""
    """Pods of all nodes can answer to it, so the node keeps it as a client of theirs."""
    masquerade_all: bool = False
    """Whether pods, too, reach Services with their node's address."""
    node_port_ranges: tuple[str, ...] = ()
    """The node has node ports only at its addresses in these ranges; without any, at all."""

    @property
    def table(self) -> str:
        return f"{self.family.nft} {self.name}"


class Chain(NamedTuple):
    name: str
    rules: tuple[str, ...]
    hook: str = ""
    client_seconds: int = 0
    """For so long a set of the same name remembers the clients that came this way; 0: there is no set."""


def base_chains(settings: Settings) -> list[Chain]:
    """Returns the chains that every table has, except `refused_ranges`."""
    ip, pods, bridge = settings.family.nft, settings.pod_cidr, f'"{settings.bridge}"'
    port, loopback = "meta l4proto . th dport", settings.family.loopback
    translate = (
        f"meta mark set {ip} daddr . {port} map @services meta mark vmap @chains",
        f"{ip} daddr != {loopback} fib daddr type local meta mark set {port} map @node-ports meta mark vmap @chains",
    )
    sources = [
        f"meta mark & {MASQUERADE:#x} != 0",
        f"meta mark & {MASQUERADE_UNLESS_POD:#x} != 0" + ("" if settings.masquerade_all else f" {ip} saddr != {pods}"),
        f"{ip} saddr . {ip} daddr @hairpins",
        f"{ip} saddr {loopback} oifname {bridge}",
    ]
    if not settings.bridge_netfilter:
        sources.append(f"iifname {bridge} oifname {bridge}")
    masquerading = [f"{source} masquerade fully-random" for source in sources]
    if settings.node_ip and not (own := ipaddress.ip_address(settings.node_ip)).is_loopback:
        masquerading.insert(0, f"{ip} saddr {own} {ip} daddr {pods} return")
    # A late packet that is not translated back would make the other side reset a connection that is well.
    invalid = [f"ct state invalid {ip} {side} {pods} drop" for side in ("saddr", "daddr")]
    new = "ct state new goto refused-ranges"
    chains = [
        Chain("nat-prerouting", translate, "nat hook prerouting priority -100"),
        Chain("nat-output", translate, "nat hook output priority -100"),
        # A packet that meets a transaction half-way finds no endpoint. It is dropped, so that it is sent again.
        Chain("to-endpoints", (f"dnat {ip} to {ip} daddr . {port} . meta mark map @endpoints", "drop")),
        Chain("to-node-port-endpoints", (f"dnat {ip} to {port} . meta mark map @node-port-endpoints", "drop")),
        Chain("nat-postrouting", ("ct status dnat oif != lo goto masquerading",), "nat hook postrouting priority 100"),
        Chain("masquerading", tuple(masquerading)),
        Chain("filter-input", (new,), "filter hook input priority 0"),
        Chain("filter-forward", (new, *invalid), "filter hook forward priority 0"),
        Chain("filter-output", (new,), "filter hook output priority 0"),
        Chain("refuse", ("meta l4proto tcp reject with tcp reset", "reject")),
    ]
    if settings.family == IPV4:  # see sysctls.route_localnet
        guard = f"ip daddr {loopback} iifname {bridge} drop"
        chains.append(Chain("from-pods", (guard,), "filter hook prerouting priority -300"))
    return chains


def refused_ranges(settings: Settings, ranges: Iterable[str]) -> Chain:
    """Returns the chain that refuses what still goes to these ranges after translation."""
    return Chain("refused-ranges", tuple(f"{settings.family.nft} daddr {cidr} goto refuse" for cidr in ranges))


def port_chains(settings: Settings, port: Port) -> list[Chain]:
    """Returns the chain that a port's packets come to, and after it those that it leads on to."""
    ip, further = settings.family.nft, list[Chain]()

    def pick(endpoints: tuple[Endpoint, ...], mark: int) -> str:
        if not endpoints:
            return "drop"
        if port.affinity:
            further.extend(_affinity_chains(ip, port.front.protocol, port.affinity, endpoints))
            return f"meta mark set {mark:#x} goto {further[-1].name}"
        index = f"numgen random mod {len(endpoints)} offset {mark + FIRST_INDEX:#x}"
        return f"meta mark set {index} goto to-{maps_of(port.front)[1]}"

    usual = pick(port.endpoints, _masquerade(port)) if port.serving else "goto refuse"
    if port.kind is Kind.HOST_PORT and port.front.address:  # a pod may name anybody's address as its hostIP
        usual = f"fib daddr type local {usual}"
    rules = (usual,)
    if port.serving and port.external is not None:
        rules = (f'iifname "{settings.bridge}" {usual}', f"fib saddr type local {usual}", pick(port.external, 0))
    chain = _named("pick", rules)
    if port.kind is Kind.NODE_PORT and settings.node_port_ranges:
        here = (f"{ip} daddr {cidr} goto {chain.name}" for cidr in settings.node_port_ranges)
        return [_named("addresses", (*here, "meta mark set 0 accept")), chain, *further]
    if not port.source_ranges:
        return [chain, *further]
    allowed = (f"{ip} saddr {cidr} goto {chain.name}" for cidr in port.source_ranges)
    return [_named("firewall", (*allowed, "drop")), chain, *further]


def _masquerade(port: Port) -> int:
    """Returns the mark on the way to `port.endpoints`. Nothing is masqueraded on the way to `port.external`."""
    if port.kind is Kind.CLUSTER_IP or port.external is not None:
        return MASQUERADE_UNLESS_POD
    return 0 if port.kind is Kind.HOST_PORT else MASQUERADE


def _affinity_chains(ip: str, protocol: str, affinity: Affinity, endpoints: tuple[Endpoint, ...]) -> list[Chain]:
    """Returns a chain for each endpoint, and last one that sends a client where it went before, else to any of them."""
    chains: list[Chain] = []
    for address, port in endpoints:
        name = f"endpoint-{_digest(*affinity, protocol, address, port)}"
        target = host_port(str(ipaddress.ip_address(address)), port)
        rules = (f"update @{name} {{ {ip} saddr }}", f"meta l4proto {protocol} dnat to {target}")
        chains.append(Chain(name, rules, client_seconds=affinity.seconds))
    known = (f"{ip} saddr @{chain.name} goto {chain.name}" for chain in chains)
    new = (f"numgen random mod {len(chains) - i} 0 goto {chain.name}" for i, chain in enumerate(chains))
    return [*chains, _named("affinity", (*known, *new))]


@lru_cache(maxsize=256)
def _named(prefix: str, rules: tuple[str, ...]) -> Chain:
    """Names a chain after its rules. So a chain never changes, and it can be written before anything leads to it."""
    return Chain(f"{prefix}-{_digest(*rules)}", rules)


def _digest(*parts: str | int) -> str:
    return hashlib.blake2s(repr(parts).encode(), digest_size=10).hexdigest()


def declare_sets(settings: Settings) -> str:
    """Returns the commands that make the table and its sets where they are missing."""
    lines = [f"add table {settings.table}\n"]
    for name, kind in SETS.items():
        types = kind.format(address=_address_type(settings))
        lines.append(f"add {'map' if ':' in kind else 'set'} {settings.table} {name} {{ type {types}; }}\n")
    return "".join(lines)


def declare_chains(settings: Settings, chains: list[Chain]) -> str:
    """Returns the commands that make these chains, or give them their rules anew."""
    table, lines = settings.table, list[str]()
    for chain in chains:
        lines.append(f"add chain {table} {chain.name}" + (f" {{ type {chain.hook}; }}" if chain.hook else ""))
        if chain.client_seconds:
            options = f"type {_address_type(settings)}; flags dynamic, timeout; timeout {chain.client_seconds}s;"
            lines.append(f"add set {table} {chain.name} {{ {options} }}")
    for chain in chains:
        lines.append(f"flush chain {table} {chain.name}")
        lines += [f"add rule {table} {chain.name} {rule}" for rule in chain.rules]
    return "".join(f"{line}\n" for line in lines)


def _address_type(settings: Settings) -> str:
    return f"{settings.family.name.lower()}_addr"


def maps_of(front: Frontend) -> tuple[str, str]:
    """Names the map that has a frontend, and the one that has its endpoints."""
    return ("services", "endpoints") if front.address else ("node-ports", "node-port-endpoints")


def frontend_key(family: Family, front: Frontend) -> bytes:
    address = socket.inet_pton(family.number, front.address) if front.address else b""
    return address + PROTOCOL_AND_PORT.pack(PROTOCOLS[front.protocol], front.port)


def frontend_of(family: Family, key: bytes) -> Frontend:
    address, (protocol, port) = key[:-8], PROTOCOL_AND_PORT.unpack(key[-8:])
    return Frontend(socket.inet_ntop(family.number, address) if address else "", PROTOCOL_NAMES.get(protocol, ""), port)


def endpoint_elements(family: Family, key: bytes, port: Port) -> dict[bytes, bytes]:
    """Returns the elements that lead from the frontend with this key to the port's endpoints."""
    if port.affinity:
        return {}
    return {
        key + MARK.pack(index): socket.inet_pton(family.number, address) + PORT.pack(number)
        for mark, endpoints in ((_masquerade(port), port.endpoints), (0, port.external or ()))
        for index, (address, number) in enumerate(endpoints, mark + FIRST_INDEX)
    }


def hairpin_key(family: Family, address: str) -> bytes:
    return socket.inet_pton(family.number, address) * 2
