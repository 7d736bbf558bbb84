"""The sockets that wait for clients in a pod's network namespace, as the kernel lists them in /proc."""

from __future__ import annotations

import ipaddress
import struct
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice

from navarch.kernel import namespaces
from navarch.machinery.types import Obj

TCP_LISTEN, UDP_UNCONNECTED = "0A", "07"
MAX_ROWS = 20_000
"""Of one table. TCP's listeners come before its connections."""


def listening(namespace: str) -> list[Obj]:
    """Returns protocol, address and port of each. It enters the namespace, so call it in a thread. Raises OSError."""
    with namespaces.in_network(namespace):
        return [{"protocol": protocol, "address": ip, "port": port} for protocol, ip, port in sorted(set(_bound()))]


def _bound() -> Iterator[tuple[str, str, int]]:
    for protocol, state in (("tcp", TCP_LISTEN), ("udp", UDP_UNCONNECTED)):
        for row in (row for table in (protocol, f"{protocol}6") for row in _rows(table) if row[3] == state):
            digits, _, port = row[1].partition(":")
            packed = b"".join(struct.pack("=I", int(digits[at : at + 8], 16)) for at in range(0, len(digits), 8))
            yield protocol.upper(), _text(packed), int(port, 16)
    for row in _rows("sctp/eps"):
        yield from (("SCTP", _text(address.lstrip("*")), int(row[5])) for address in row[8:])


def _rows(table: str) -> Iterator[list[str]]:
    with suppress(FileNotFoundError), open(f"/proc/thread-self/net/{table}") as file:
        yield from map(str.split, islice(file, 1, MAX_ROWS))


def _text(given: bytes | str) -> str:
    address = ipaddress.ip_address(given)
    return str(getattr(address, "ipv4_mapped", None) or address)
