"""Notices changes to links, addresses and routes, as `ip monitor` does, so that their owner need not list them to know."""

from __future__ import annotations

import socket
import struct
from collections.abc import Container, Mapping

from navarch.kernel import addresses
from navarch.kernel.nfnetlink import HEADER, attributes

GROUPS = sum(1 << (group - 1) for group in (1, 3, 5, 7, 8, 9, 11, 19))
"""RTNLGRP: links, neighbours, and of both families addresses, routes and rules."""
NEW_LINK = 16
DELETE_ROUTE, DELETE_NEIGHBOUR, DELETE_RULE = 25, 29, 33
SCOPE_LINK, FLAG_UP, ATTRIBUTE_MTU = 253, 1, 4
DEPRECATED = 0x20
"""Flag of an address that is no source of new connections, such as one of `addresses.lease`, which is renewed often."""
MOST_MESSAGES = 1000


class RouteMonitor:
    """Listens in this thread's network namespace. Routes matter where they are of `protocol`."""

    def __init__(self, protocol: int) -> None:
        self._protocol = protocol
        self._socket = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)
        self._socket.bind((0, GROUPS))
        self._socket.setblocking(False)

    def close(self) -> None:
        self._socket.close()

    def changed(self, mtus: Mapping[int, int], static_links: Container[int]) -> bool:
        """Whether, since the last call, an address has changed, a link of `mtus` went up, down or to another MTU, or something
        was deleted: a route, a rule, or a neighbour on one of `static_links`. Links are given by their indexes."""
        found = False
        for _ in range(MOST_MESSAGES):
            try:
                found |= self._matters(self._socket.recv(512), mtus, static_links)
            except BlockingIOError:
                return found
            except OSError:  # messages were lost
                found = True
        return True

    def _matters(self, message: bytes, mtus: Mapping[int, int], static_links: Container[int]) -> bool:
        (kind,), body = struct.unpack_from("=H", message, 4), message[HEADER.size :]
        (link,) = struct.unpack_from("=i", body, 4)
        return (
            (kind == NEW_LINK and link in mtus and _link_changed(body, mtus[link]))
            or (kind in (addresses.NEW, addresses.DELETE) and body[3] != SCOPE_LINK and not body[2] & DEPRECATED)
            or (kind == DELETE_ROUTE and body[5] == self._protocol)
            or (kind == DELETE_NEIGHBOUR and link in static_links)
            or kind == DELETE_RULE
        )


def _link_changed(body: bytes, mtu: int) -> bool:
    (changed_flags,) = struct.unpack_from("=I", body, 12)
    return bool(changed_flags & FLAG_UP) or (ATTRIBUTE_MTU, struct.pack("=I", mtu)) not in attributes(body[16:])
