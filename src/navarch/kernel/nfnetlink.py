"""Netlink messages to and from netfilter, which is how nftables and connection tracking are spoken to."""

from __future__ import annotations

import os
import socket
import struct
from collections.abc import Iterator

NETLINK_NETFILTER = 12
REQUEST, ACK, DUMP, CREATE = 0x1, 0x4, 0x300, 0x400
ERROR, DONE = 0x2, 0x3
NESTED = 0x8000
FAMILIES = {"inet": 1, "ip": 2, "arp": 3, "netdev": 5, "bridge": 7, "ip6": 10}
"""By the names that nftables has for them."""
HEADER = struct.Struct("=IHHII")
ATTRIBUTE = struct.Struct("=HH")
RECEIVE_BYTES = 1 << 16
TIMEOUT_SECONDS = 10.0


def connect() -> socket.socket:
    """Opens a socket to the netfilter of this thread's network namespace."""
    channel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
    channel.settimeout(TIMEOUT_SECONDS)
    return channel


def message(kind: int, flags: int, family: int, body: bytes = b"", resource: int = 0) -> bytes:
    """Encodes a request. `kind` has the subsystem in its high byte, and `body` is a row of attributes."""
    payload = struct.pack("!BBH", family, 0, resource) + body
    return HEADER.pack(HEADER.size + len(payload), kind, REQUEST | flags, 0, 0) + payload


def attribute(kind: int, content: bytes) -> bytes:
    return ATTRIBUTE.pack(4 + len(content), kind) + content + bytes(-len(content) % 4)


def string(kind: int, text: str) -> bytes:
    return attribute(kind, text.encode() + b"\0")


def attributes(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Decodes a row of attributes into the kind and the content of each."""
    at = 0
    while at + 4 <= len(data):
        length, kind = ATTRIBUTE.unpack_from(data, at)
        if length < 4:
            return
        yield kind & 0x3FFF, data[at + 4 : at + length]
        at += (length + 3) & ~3


def replies(channel: socket.socket, skip: int = 4) -> Iterator[bytes]:
    """Reads the body of each reply, up to the end of a dump or an acknowledgement. Raises the kernel's OSError.

    The first `skip` bytes of each are left out: netfilter's own header."""
    while True:
        data, at = channel.recv(RECEIVE_BYTES), 0
        while at < len(data):
            length, kind, *_ = HEADER.unpack_from(data, at)
            if kind in (ERROR, DONE):
                if error := -struct.unpack_from("=i", data, at + HEADER.size)[0]:
                    raise OSError(error, os.strerror(error))
                return
            yield data[at + HEADER.size + skip : at + length]
            at += (length + 3) & ~3


def ask(channel: socket.socket, request: bytes) -> list[bytes]:
    """Sends a request that has the flag DUMP or ACK, and returns all its `replies`."""
    channel.send(request)
    return list(replies(channel))
