"""Sends ICMP echo requests and collects who has answered, without ever waiting."""

from __future__ import annotations

import ctypes
import socket
import struct
from contextlib import suppress

SO_ATTACH_FILTER, SO_SNDBUFFORCE, SO_RCVBUFFORCE = 26, 32, 33
LOAD_WORD, LOAD_BYTE, JUMP_IF_EQUAL, RETURN = 0x20, 0x30, 0x15, 0x06
BUFFER_BYTES = 2 << 20
"""Requests for a dead neighbour take room until the kernel gives up on it."""
MOST_REPLIES = 1024


class Echo:
    """A socket of one IP version. `token`, 32 bits, is the identifier and sequence number of its requests. The kernel
    passes on only replies that have it, so that no flood of other ICMP can crowd them out."""

    def __init__(self, version: int, token: int) -> None:
        if version == 4:
            self._socket = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
            request, reply, start = 8, 0, 20
        else:
            self._socket = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
            request, reply, start = 128, 129, 0
        checksum = -((request << 8) + token) % 0xFFFF  # for IPv6 the kernel writes its own
        self._request = struct.pack("!BBHI", request, 0, checksum, token)
        self._socket.setblocking(False)
        with suppress(PermissionError):
            for option in (SO_SNDBUFFORCE, SO_RCVBUFFORCE):
                self._socket.setsockopt(socket.SOL_SOCKET, option, BUFFER_BYTES)
        steps = [
            (LOAD_BYTE, 0, 0, start),
            (JUMP_IF_EQUAL, 0, 3, reply),
            (LOAD_WORD, 0, 0, start + 4),
            (JUMP_IF_EQUAL, 0, 1, token),
            (RETURN, 0, 0, 64),
            (RETURN, 0, 0, 0),
        ]
        code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
        program = struct.pack("HP", len(steps), ctypes.addressof(code))
        self._socket.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, program)

    def close(self) -> None:
        self._socket.close()

    def ask(self, address: str) -> None:
        with suppress(OSError):  # without a route there is no answer, which says the same
            self._socket.sendto(self._request, (address, 0))

    def answered(self) -> set[str]:
        """Returns the addresses that have answered since the last call."""
        found: set[str] = set()
        with suppress(OSError):
            for _ in range(MOST_REPLIES):
                found.add(self._socket.recvfrom(64)[1][0])
        return found
