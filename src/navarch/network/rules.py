"""Writes the pod network's nftables table: masquerade, who may use the tunnel, and where no pod may go. Pure functions."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from ipaddress import ip_address

from navarch.network.config import FROM_NODE_MARK, TO_NODE_MARK, VXLAN_PORT, Address, Network, NetworkConfig
from navarch.network.peers import Peer
from navarch.network.routes import addresses_behind, detoured
from navarch.network.topology import Path

IP = {4: "ip", 6: "ip6"}
HOOKS = {
    "arriving": "filter hook prerouting priority -300",
    "translated": "filter hook prerouting priority -90",
    "input": "filter hook input priority -10",
    "forward": "filter hook forward priority -10",
    "output": "route hook output priority -300",
    "postrouting": "nat hook postrouting priority 110",
}
Rules = Iterator[tuple[str, str]]
"""Each with the name of its chain."""


def table(config: NetworkConfig, me: Peer, paths: Sequence[Path]) -> str:
    """Returns the transaction that replaces the table. A chain without rules is left out, and costs packets nothing."""
    rules = [rule for pods in config.pod_ranges for rule in _family(config, me, paths, pods)]
    if not config.encrypted and (endpoints := [path.endpoint for path in paths if path.endpoint]):
        rules = [*_vxlan(config, me.addresses[0], endpoints), *rules]
    lines = [f"add table {config.nft_table}", f"delete table {config.nft_table}", f"table {config.nft_table} {{"]
    for chain, hook in HOOKS.items():
        if own := [f"    {rule}" for name, rule in rules if name == chain]:
            lines += [f"  chain {chain} {{", f"    type {hook}; policy accept;", *own, "  }"]
    return "\n".join([*lines, "}\n"])


def _family(config: NetworkConfig, me: Peer, paths: Sequence[Path], pods: Network) -> Rules:
    version, ip, api = pods.version, IP[pods.version], config.api_address
    if forbidden := _set(map(ip_address, config.forbidden), version):
        yield "forward", f'iifname "{config.bridge}" {ip} daddr {forbidden} reject'
    if nodes := _set((each for path in paths for each in path.peer.addresses), version):
        yield "postrouting", f"{ip} daddr {nodes} return"
        yield "input", f"{ip} saddr {nodes} meta mark set meta mark or {FROM_NODE_MARK:#x}"
    yield "postrouting", f'{ip} saddr {pods} {ip} daddr != {pods} oifname != "{config.bridge}" masquerade'
    if far := _set((each for path in paths for each in detoured(config, path)), version):
        mark = f"meta mark set meta mark or {TO_NODE_MARK:#x}"
        # A node that has asked a node port or a host port did so outside the pod network, and is answered there.
        yield "translated", f"meta nfproto ipv{version} ct direction reply ct status dnat return"
        yield "translated", f"{ip} saddr {pods} {ip} daddr {far} {mark}"
        if behind := _set(addresses_behind(me, paths), version):
            yield "translated", f"{ip} saddr {behind} {ip} daddr {far} ct direction reply {mark}"
            if api in pods:  # local nodes ask the API server before they have a tunnel
                yield "output", f"{ip} saddr {api} {ip} daddr {behind} return"
        yield "output", f"{ip} saddr {pods} {ip} daddr {far} {mark}"
    if config.encrypted:
        if config.behind and api in pods:
            yield "arriving", f"{ip} saddr {api} return"
        yield "arriving", f'{ip} saddr {pods} iifname != {{ "lo", "{config.bridge}", "{config.tunnel}" }} drop'
    if version == 6:  # the route to Services leads to the bridge, but pods must not look for them there
        yield "output", f'icmpv6 type nd-redirect oifname "{config.bridge}" drop'


def _vxlan(config: NetworkConfig, local: Address, endpoints: Sequence[Address]) -> Rules:
    """Only nodes may send into the tunnel: no stranger, and no pod with a node's address, forged or by masquerade."""
    ip, known = IP[local.version], _set(endpoints, local.version)
    ours = f"udp dport {VXLAN_PORT} @th,96,24 {config.vni}"
    yield "arriving", f'{ours} {ip} saddr {known} {ip} daddr {local} iifname != "{config.bridge}" notrack accept'
    yield "translated", f"{ours} ct state != untracked counter drop"
    yield "output", f"{ours} notrack"


def _set(addresses: Iterable[Address], version: int) -> str:
    elements = ", ".join(dict.fromkeys(str(each) for each in addresses if each.version == version))
    return f"{{ {elements} }}" if elements else ""
