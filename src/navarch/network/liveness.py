"""Decides which nodes to ask for an echo, and which of them are silent. No input or output, and no clock.

It counts unanswered requests, not time: a process that was starved has asked nobody, and accuses nobody.
"""

from __future__ import annotations

import heapq
from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass

from navarch.network.peers import Peer
from navarch.network.topology import Path

MISSES = 6
"""So many requests in a row go unanswered before anything is concluded."""
MOST_PER_ROUND = 64


@dataclass(slots=True)
class _Target:
    gateway: str
    """The node's address in the pod network."""
    neighbour: str = ""
    """Its address on a link between machines that is meant to carry pods' packets as they are."""
    heard: bool = False
    misses: int = 0
    only_as_neighbour: int = 0
    """How often in a row it has answered on that link, though never in the pod network."""
    asked_in: int = -1


class Liveness:
    def __init__(self, heard: Mapping[str, str] | None = None) -> None:
        """`heard` is what the node's last process knew."""
        self._targets = {name: _Target(gateway, heard=True) for name, gateway in (heard or {}).items()}
        self._asked: list[_Target] = []
        self._round = 0

    def follow(self, me: Peer, paths: Iterable[Path]) -> None:
        """Sets the nodes to watch; what is known of those that stay is kept."""
        known, self._targets = self._targets, {}
        for peer, hop, via, _ in paths:
            target, gateway = known.get(peer.name), str(peer.gateways[0])
            if not target or target.gateway != gateway:
                target = _Target(gateway)
            target.neighbour = str(via[0]) if via and hop is peer and peer.machine != me.machine else ""
            self._targets[peer.name] = target

    def next_round(self, answered: Container[str]) -> list[str]:
        """Takes the answers to the last round, and returns the addresses to ask now: suspects first, the others in turn."""
        for each in self._asked:
            each.misses = 0 if each.gateway in answered else each.misses + 1
            each.heard |= not each.misses
            each.only_as_neighbour = each.only_as_neighbour + 1 if not each.heard and each.neighbour in answered else 0
        self._asked = heapq.nsmallest(
            MOST_PER_ROUND, self._targets.values(), key=lambda each: (not 0 < each.misses < MISSES, each.asked_in)
        )
        self._round += 1
        for each in self._asked:
            each.asked_in = self._round
        unproven = [each.neighbour for each in self._asked if each.neighbour and not each.heard]
        return [each.gateway for each in self._asked] + unproven

    @property
    def heard(self) -> dict[str, str]:
        """The nodes that have ever answered, each with the address at which it did."""
        return {name: each.gateway for name, each in self._targets.items() if each.heard}

    @property
    def silent(self) -> frozenset[str]:
        """The nodes that have stopped answering. One that never did may be behind a firewall that drops ICMP."""
        return frozenset(name for name, each in self._targets.items() if each.heard and each.misses >= MISSES)

    @property
    def link_is_filtered(self) -> bool:
        """Whether a shared link carries packets with nodes' addresses, and none with pods'."""
        return any(each.only_as_neighbour >= MISSES for each in self._targets.values())
