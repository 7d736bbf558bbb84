"""Lists and leases the addresses of links, over netlink: cheap enough to do every second. All raise OSError."""

from __future__ import annotations

import socket
import struct
from ipaddress import ip_address
from typing import NamedTuple

from navarch.kernel import nfnetlink
from navarch.kernel.nfnetlink import ACK, CREATE, DUMP, HEADER, REQUEST, attribute

NEW, DELETE, GET = 20, 21, 22
GET_ROUTE, DESTINATION, OUTGOING_LINK, UNICAST_ROUTE, LOCAL_ROUTE = 26, 1, 4, 1, 2
REPLACE = 0x100
ADDRESS, LOCAL, LIFETIMES, FLAGS, METRIC = 1, 2, 6, 8, 9
NO_DAD, NO_PREFIX_ROUTE = 0x2, 0x200
MESSAGE = struct.Struct("=BBBBI")
"""Family, prefix length, flags, scope, link."""
ROUTE = struct.Struct("=BB5xB4x")
"""Family, prefix length, type."""


class Address(NamedTuple):
    ip: str
    prefix_length: int
    link: int
    """The link's index."""
    metric: int = 0


def listed() -> list[Address]:
    """Returns the addresses of global scope."""
    found: list[Address] = []
    for reply in _ask(GET, DUMP, bytes(MESSAGE.size)):
        family, prefix_length, _, scope, link = MESSAGE.unpack_from(reply)
        if family in (socket.AF_INET, socket.AF_INET6) and scope == 0:
            fields = dict(nfnetlink.attributes(reply[MESSAGE.size :]))
            (metric,) = struct.unpack("=I", fields.get(METRIC, bytes(4)))
            found.append(Address(str(ip_address(fields.get(LOCAL) or fields[ADDRESS])), prefix_length, link, metric))
    return found


def lease(address: Address, seconds: int) -> None:
    """Adds or renews an address that ends by itself. It brings no route, and new connections do not start from it."""
    options = attribute(LIFETIMES, struct.pack("=4I", 0, seconds, 0, 0))
    options += attribute(FLAGS, struct.pack("=I", NO_DAD | NO_PREFIX_ROUTE))
    options += attribute(METRIC, struct.pack("=I", address.metric))
    _ask(NEW, ACK | CREATE | REPLACE, _encoded(address) + options)


def delete(address: Address) -> None:
    _ask(DELETE, ACK, _encoded(address))


def link_towards(ip: str) -> str:
    """Returns the link by which packets for an IPv4 address would leave: `lo` for the machine's own, "" for no single host's."""
    reply, *_ = _ask(GET_ROUTE, ACK, ROUTE.pack(socket.AF_INET, 32, 0) + attribute(DESTINATION, ip_address(ip).packed))
    kind, fields = ROUTE.unpack_from(reply)[2], dict(nfnetlink.attributes(reply[ROUTE.size :]))
    if kind != UNICAST_ROUTE:
        return "lo" if kind == LOCAL_ROUTE else ""
    link = socket.if_indextoname(*struct.unpack("=I", fields[OUTGOING_LINK]))
    return "" if link == "lo" else link


def _encoded(address: Address) -> bytes:
    family, packed = socket.AF_INET6 if ":" in address.ip else socket.AF_INET, ip_address(address.ip).packed
    header = MESSAGE.pack(family, address.prefix_length, 0, 0, address.link)
    return header + attribute(LOCAL, packed) + attribute(ADDRESS, packed)


def _ask(kind: int, flags: int, body: bytes) -> list[bytes]:
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as channel:
        channel.settimeout(nfnetlink.TIMEOUT_SECONDS)
        channel.send(HEADER.pack(HEADER.size + len(body), kind, REQUEST | flags, 0, 0) + body)
        return list(nfnetlink.replies(channel, skip=0))
