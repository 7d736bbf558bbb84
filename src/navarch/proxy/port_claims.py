"""Ports of the machine that other clusters on it have: of two that want one, whoever came first keeps it, and the other says so."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from navarch.kernel import nft
from navarch.proxy.services import Frontend

MAP = "node-ports"
PREFIX = "navarch"
"""What the names of clusters' tables begin with."""

Taken = Mapping[Frontend, str]
"""Node port -> the table that has it."""


def taken(own: str) -> Taken:
    """The node ports in the tables of other clusters. Raises NftError."""
    found: dict[Frontend, str] = {}
    for entry in nft.ask("list tables ip"):
        name: str = (entry.get("table") or {}).get("name", "")
        if name != own and name.startswith(PREFIX):
            try:
                listed = nft.ask(f"list map ip {name} {MAP}")
            except nft.NftError:
                continue  # it has gone meanwhile
            found.update((front, name) for front in fronts(listed))
    return found


def fronts(listed: Iterable[Mapping[str, Any]]) -> Iterable[Frontend]:
    """The node ports of a listed map: its elements are pairs of a key (protocol and port) and a verdict."""
    for entry in listed:
        for element in (entry.get("map") or {}).get("elem") or ():
            key = element[0].get("concat") if isinstance(element[0], dict) else None
            if key:
                yield Frontend("", _protocol(key[0]), int(key[1]))


def _protocol(value: str | int) -> str:
    return {6: "tcp", 17: "udp", 132: "sctp"}.get(value, str(value)) if isinstance(value, int) else value
