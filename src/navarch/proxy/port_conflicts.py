"""Finds who else on the machine has a node port or a host port.

Another cluster that came first keeps the port. A program that listens there loses it, as with kube-proxy.
"""

from __future__ import annotations

import errno
import socket
from collections.abc import Mapping

from navarch.kernel import nfnetlink, nft_batch
from navarch.proxy import rules
from navarch.proxy.services import IPV4, IPV6, Family, Frontend

PREFIX = "navarch"
"""What the names of clusters' tables begin with."""
SOCKET_TYPES = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM}
"""Without SCTP: making such a socket would load its module."""


def of_other_clusters(channel: socket.socket, family: Family, own: str) -> dict[Frontend, str]:
    """Returns the ports that other clusters have, each with the name of its table. Raises OSError."""
    return {
        rules.frontend_of(family, key): name
        for name in nft_batch.tables(channel, family.nft)
        if name != own and name.startswith(PREFIX)
        for key in nft_batch.keys(channel, f"{family.nft} {name}", "node-ports")
    }


def forwarded() -> set[int]:
    """Returns the numbers of all clusters' node ports and host ports. Raises OSError."""
    with nfnetlink.connect() as channel:
        return {front.port for family in (IPV4, IPV6) for front in of_other_clusters(channel, family, "")}


def describe(family: Family, front: Frontend, taken: Mapping[Frontend, str]) -> str:
    """Returns the message of an event about a port that somebody else has; "" where it is free."""
    port = f"Port {front.port}/{front.protocol.upper()} of this machine"
    if front in taken:
        return f"{port} leads to another cluster (nftables table {taken[front]}); choose another, or free it there"
    if _is_bound(family, front):
        return f"{port} is also used by a program, which only the loopback address may reach now; choose another"
    return ""


def _is_bound(family: Family, front: Frontend) -> bool:
    if front.protocol not in SOCKET_TYPES:
        return False
    try:
        with socket.socket(family.number, SOCKET_TYPES[front.protocol]) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind((family.unspecified, front.port))
    except OSError as error:
        return error.errno == errno.EADDRINUSE
    return False
