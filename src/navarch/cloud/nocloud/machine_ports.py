"""Ports of this machine's own addresses, lent to Services while nobody else wants them.

A Service's port is not bound, so a program that starts later can still listen on it; the Service then gives way. Among
Services, also those of other clusters, a claim decides: an abstract Unix socket, which ends with its process.
"""

from __future__ import annotations

import contextlib
import socket
from collections.abc import Collection, Iterable

from navarch.cloud.nocloud.allocation import Port
from navarch.host.ports import is_free
from navarch.machinery.types import Key

KINDS = {"TCP": socket.SOCK_STREAM, "UDP": socket.SOCK_DGRAM}
MAX_CLAIMS = 256
"""Each is a file descriptor."""


class MachinePorts:
    def __init__(self) -> None:
        self._claims: dict[Key, dict[tuple[str, Port], socket.socket]] = {}

    def claim(self, owner: Key, addresses: Iterable[str], ports: Collection[Port]) -> list[str]:
        """Returns the addresses at which `owner` now has all the ports. What else it had is released."""
        held, granted = self._claims.setdefault(owner, {}), list[str]()
        for address in addresses:
            missing = [(address, port) for port in ports if (address, port) not in held]
            if sum(map(len, self._claims.values())) + len(missing) > MAX_CLAIMS:
                continue
            with contextlib.suppress(OSError):
                for place in missing:
                    held[place] = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
                    held[place].bind("\0navarch/port/{}/{}/{}".format(address, *place[1]))
                if all(protocol in KINDS and is_free(number, address, KINDS[protocol]) for protocol, number in ports):
                    granted.append(address)
        for address, port in [*held]:
            if address not in granted or port not in ports:
                held.pop((address, port)).close()
        if not held:
            del self._claims[owner]
        return granted

    def release(self, owner: Key) -> None:
        self.claim(owner, (), ())

    def close(self) -> None:
        for owner in [*self._claims]:
            self.release(owner)
