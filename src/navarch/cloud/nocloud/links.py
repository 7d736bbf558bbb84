"""Holds load balancers' addresses on this node's links, and tells the neighbours.

The kernel answers ARP and NDP for them, so traffic goes on while the node's process restarts. They are leased, so they go
when it does not come back. A table keeps the machine's own servers from being reached at them.
"""

from __future__ import annotations

import contextlib
import fcntl
import logging
import socket
import struct
import zlib
from collections.abc import Callable, Collection, Mapping
from ipaddress import ip_address, ip_network

from navarch.cloud.nocloud.pool import Pool
from navarch.kernel import addresses, nfnetlink, nft, nft_batch
from navarch.kernel.addresses import Address
from navarch.kernel.canary import Canary
from navarch.machinery.clock import World

log = logging.getLogger(__name__)

LEASE_SECONDS = 70
"""A node whose process has died keeps its addresses until it is NotReady, when others take them."""
ARP, IPV4, IPV6, ICMPV6 = 0x0806, 0x0800, 0x86DD, 58
GET_FLAGS, LOOPBACK, RUNNING, NO_ARP = 0x8913, 0x8, 0x40, 0x80


class Links:
    """Holds load balancers' addresses on the node's links.

    `table` is the cluster's. `on_lost` asks for another `hold`. Methods raise OSError and NftError."""

    def __init__(self, table: str, world: World, on_lost: Callable[[], None]) -> None:
        self._table, self._mark = _table(table), _mark(table)
        self._canary = Canary(self._table, world, on_lost)
        self._guarded: set[str] | None = None
        self._socket: socket.socket | None = None

    def subnets(self) -> list[tuple[Pool, int]]:
        """Returns the subnets of links that work and have neighbours, the narrowest first, each with its link."""
        found = sorted(addresses.listed(), key=lambda each: -each.prefix_length)
        networks = [(ip_network((each.ip, each.prefix_length), strict=False), each.link) for each in found]
        return [(Pool.parse([str(net)]), link) for net, link in networks if net.num_addresses > 1 and _works(link)]

    def hold(self, wanted: Mapping[str, int]) -> set[str]:
        """Holds and announces these addresses, each on its link, and no others. Returns those that are held: what the
        machine has for another reason is left alone."""
        present = addresses.listed()
        foreign = {each.ip for each in present if each.metric != self._mark}
        leases = {Address(ip, ip_address(ip).max_prefixlen, wanted[ip], self._mark) for ip in wanted.keys() - foreign}
        for each in present:
            if each.metric == self._mark and each not in leases:
                addresses.delete(each)
        held = {each.ip for each in leases}
        if held != self._guarded or not self._canary.is_alive():
            nft.apply(guard(self._table, held) + self._canary.commands)
            self._guarded = set(held)
        self._canary.start()
        for each in leases:
            try:
                addresses.lease(each, LEASE_SECONDS)
                self._announce(each)
            except OSError as error:
                log.warning("%s cannot be announced: %s", each.ip, error)
        return held

    def close(self) -> None:
        """Leaves the addresses where they are."""
        self._canary.stop()
        if self._socket:
            self._socket.close()

    def _announce(self, address: Address) -> None:
        # It receives nothing. It is kept because closing one takes the kernel many milliseconds.
        self._socket = self._socket or socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK)
        self._socket.bind((socket.if_indextoname(address.link), 0))
        frame = neighbour_advertisement if ":" in address.ip else gratuitous_arp
        self._socket.send(frame(self._socket.getsockname()[4], ip_address(address.ip).packed))


def remove(table: str) -> None:
    """Removes all that the announcer of the cluster with this table has made. Raises OSError and NftError."""
    for each in addresses.listed():
        if each.metric == _mark(table):
            with contextlib.suppress(OSError):  # it has just ended by itself
                addresses.delete(each)
    family, name = _table(table).split()
    with nfnetlink.connect() as channel:
        if name in nft_batch.tables(channel, family):  # every node without a pool comes here as it starts
            nft.apply(_deletion(_table(table)))


def _table(table: str) -> str:
    return f"inet {table}.announced"


def _deletion(table: str) -> str:
    return f"add table {table}\ndelete table {table}\n"


def _mark(table: str) -> int:
    """Returns the metric by which a cluster knows its addresses. They have no route that it would apply to."""
    return zlib.crc32(table.encode()) >> 2 | 1 << 30


def _works(link: int) -> bool:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        answer = fcntl.ioctl(any_socket, GET_FLAGS, struct.pack("40s", socket.if_indextoname(link).encode()))
    return struct.unpack_from("H", answer, 16)[0] & (LOOPBACK | RUNNING | NO_ARP) == RUNNING


def guard(table: str, held: Collection[str]) -> str:
    """Returns the table that refuses what comes for these addresses and was not translated by the proxy."""
    families = {"ip": [ip for ip in held if ":" not in ip], "ip6": [ip for ip in held if ":" in ip]}
    rules = "; ".join(
        f"{name} daddr {{ {', '.join(sorted(ips))} }} goto refuse" for name, ips in families.items() if ips
    )
    return f"""{_deletion(table)}table {table} {{
  chain refuse {{
    ct direction reply accept
    meta l4proto {{ icmp, ipv6-icmp }} accept
    meta l4proto tcp reject with tcp reset
    reject
  }}
  chain input {{
    type filter hook input priority filter; policy accept;
    {rules}
  }}
}}"""


def gratuitous_arp(mac: bytes, ip: bytes) -> bytes:
    """Returns the Ethernet frame of an ARP announcement (RFC 5227)."""
    return b"\xff" * 6 + mac + struct.pack("!HHHBBH", ARP, 1, IPV4, 6, 4, 1) + mac + ip + bytes(6) + ip


def neighbour_advertisement(mac: bytes, ip: bytes) -> bytes:
    """Returns the Ethernet frame of an unsolicited advertisement to all nodes, which overrides (RFC 4861, 7.2.6)."""
    ends = ip + ip_address("ff02::1").packed
    kind, body = b"\x88\0", b"\x20\0\0\0" + ip + b"\2\1" + mac
    length = 4 + len(body)
    checksum = -(int.from_bytes(ends + kind + body) + length + ICMPV6) % 0xFFFF
    header = struct.pack("!HIHBB", IPV6, 6 << 28, length, ICMPV6, 255)
    return b"\x33\x33\0\0\0\1" + mac + header + ends + kind + checksum.to_bytes(2) + body
