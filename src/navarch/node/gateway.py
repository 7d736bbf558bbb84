"""Makes a machine the gateway of its local nodes: they reach the world under its address, and ask its DNS server for names.

The machine's own name server may be on its loopback address (systemd-resolved, Docker), which no other namespace reaches.
"""

from __future__ import annotations

import ipaddress
import logging
from collections.abc import Sequence

from navarch.kernel import nft
from navarch.kernel.canary import Canary
from navarch.machinery.clock import World
from navarch.machinery.go_text import host_port
from navarch.node.config import NodeConfig
from navarch.node.layout import MachineLayout

log = logging.getLogger(__name__)


def hardware_address(layout: MachineLayout) -> str:
    """Returns the address that a node has on the link. It is fixed, so that neighbours know a node again that was made anew."""
    return f"02:6e:6c:00:{layout.index:02x}:{layout.number:02x}"


def rules(table: str, config: NodeConfig, node_ips: Sequence[str]) -> str:
    """Returns the whole table. What one local node sends another only passes the bridge, and is not this node's to translate."""
    bridge, port = config.layout.link_bridge, config.layout.dns_port
    redirects, masquerades = list[str](), list[str]()
    for link in map(ipaddress.ip_network, config.link_cidrs):
        ip = "ip" if link.version == 4 else "ip6"
        inside = ", ".join(cidr for cidr in config.spec.cidrs if ipaddress.ip_network(cidr).version == link.version)
        masquerades.append(f'{ip} saddr {link} {ip} daddr != {{ {inside} }} oifname != "nv*" masquerade')
        for own in (address for address in node_ips if ipaddress.ip_address(address).version == link.version):
            server = host_port(own, port)
            redirects.append(f"{ip} daddr {link[1]} meta l4proto {{ tcp, udp }} th dport 53 dnat {ip} to {server}")
    return f"""\
table {table} {{ }}
delete table {table}
table {table} {{
  chain passing {{
    type filter hook prerouting priority raw; policy accept;
    iifname "{bridge}" ether daddr != {hardware_address(config.layout)} notrack
  }}
  chain prerouting {{
    type nat hook prerouting priority dstnat - 1; policy accept;
    {"; ".join(redirects)}
  }}
  chain postrouting {{
    type nat hook postrouting priority srcnat + 1; policy accept;
    {"; ".join(masquerades)}
  }}
}}
"""


class Gateway:
    """Keeps the table in the kernel. It stays there after `stop()`."""

    def __init__(self, config: NodeConfig, node_ips: Sequence[str], world: World) -> None:
        table = f"inet {config.layout.table}.gateway"
        self._canary = Canary(table, world, self._write)
        self._text = rules(table, config, node_ips) + self._canary.commands

    async def start(self) -> None:
        self._write()
        self._canary.start()

    async def stop(self) -> None:
        self._canary.stop()

    def _write(self) -> None:
        try:
            nft.apply(self._text)
        except nft.NftError as error:
            log.error("local nodes do not reach the world: %s", error)
