"""Keeps account of what a table holds, so that a change costs as much as it is large. No input or output."""

from __future__ import annotations

import itertools
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from navarch.machinery.types import Key
from navarch.proxy import rules
from navarch.proxy.rules import Chain, Settings
from navarch.proxy.services import Frontend, Port

SPARE_CHAINS = 64
"""So many unused chains stay: numbers of endpoints come back, and writing a chain takes far longer than elements do."""


class Owner(NamedTuple):
    """A Service or a Pod that has ports."""

    kind: str
    key: Key


class Claims:
    """The ports that Services and pods want, and who gets a frontend that several of them want."""

    def __init__(self) -> None:
        self._by_owner: dict[Owner, Sequence[Port]] = {}
        self._by_front: dict[Frontend, dict[Owner, Port]] = {}

    def replace(self, owner: Owner, ports: Sequence[Port]) -> list[Frontend]:
        """Sets all that an owner wants, and returns the frontends that this concerns."""
        old = self._by_owner.pop(owner, ())
        for front in {port.front for port in old}:
            del self._by_front[front][owner]
            if not self._by_front[front]:
                del self._by_front[front]
        for port in ports:
            self._by_front.setdefault(port.front, {}).setdefault(owner, port)
        if ports:
            self._by_owner[owner] = ports
        return [port.front for port in (*old, *ports)]

    def winner(self, front: Frontend) -> Port | None:
        wanted = self._by_front.get(front, {})
        if len(wanted) < 2:
            return next(iter(wanted.values()), None)
        return wanted[min(wanted, key=lambda owner: (wanted[owner].kind, wanted[owner].created, owner))]

    def owners(self, front: Frontend) -> Iterable[Owner]:
        return self._by_front.get(front, ())


def _no_elements() -> dict[str, dict[bytes, bytes | str]]:
    return {name: {} for name in rules.SETS}


@dataclass(slots=True)
class Change:
    """The edits to a table, in this order. Elements are listed by the name of their set."""

    new_chains: list[Chain] = field(default_factory=list[Chain])
    deleted: dict[str, dict[bytes, bytes | str]] = field(default_factory=_no_elements)
    added: dict[str, dict[bytes, bytes | str]] = field(default_factory=_no_elements)
    old_chains: list[Chain] = field(default_factory=list[Chain])


class Ruleset:
    """The chains and elements that ports share, and how many ports use each. It begins as an empty table."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._marks: dict[Chain, bytes] = {}
        """The key in the map `chains`, of those chains that frontends lead to."""
        self._numbers = itertools.count(rules.FIRST_INDEX)
        self._users: dict[Chain, int] = {}
        self._unused: set[Chain] = set()
        self._hairpins: Counter[str] = Counter()

    def change(self, old: Iterable[Port], new: Iterable[Port]) -> Change:
        """Takes ports out and puts others in."""
        change = Change()
        for port in old:
            self._remove(port, change)
        for port in new:
            self._add(port, change)
        # An endpoint that comes back must not call back its clients, which have settled elsewhere.
        if len(self._unused) > SPARE_CHAINS or any(chain.client_seconds for chain in self._unused):
            self._drop_unused(change)
        for name, deleted in change.deleted.items():
            for key, _ in deleted.items() & change.added[name].items():
                del deleted[key], change.added[name][key]
        return change

    def _add(self, port: Port, change: Change) -> None:
        chains = rules.port_chains(self._settings, port)
        for chain in chains:
            if chain not in self._users:
                change.new_chains.append(chain)
            self._users[chain] = self._users.get(chain, 0) + 1
            self._unused.discard(chain)
        if chains[0] not in self._marks:
            mark = self._marks[chains[0]] = rules.MARK.pack(next(self._numbers))
            change.added["chains"][mark] = chains[0].name
        for address in port.hairpins:
            if address not in self._hairpins:
                change.added["hairpins"][rules.hairpin_key(self._settings.family, address)] = b""
            self._hairpins[address] += 1
        self._list_elements(port, chains[0], change.added)

    def _remove(self, port: Port, change: Change) -> None:
        chains = rules.port_chains(self._settings, port)
        for chain in chains:
            self._users[chain] -= 1
            if not self._users[chain]:
                self._unused.add(chain)
        for address in port.hairpins:
            self._hairpins[address] -= 1
            if not self._hairpins[address]:
                del self._hairpins[address]
                change.deleted["hairpins"][rules.hairpin_key(self._settings.family, address)] = b""
        self._list_elements(port, chains[0], change.deleted)

    def _list_elements(self, port: Port, chain: Chain, into: dict[str, dict[bytes, bytes | str]]) -> None:
        family = self._settings.family
        key, (frontends, endpoints) = rules.frontend_key(family, port.front), rules.maps_of(port.front)
        into[frontends][key] = self._marks[chain]
        into[endpoints].update(rules.endpoint_elements(family, key, port))

    def _drop_unused(self, change: Change) -> None:
        change.old_chains, self._unused = sorted(self._unused), set()
        for chain in change.old_chains:
            del self._users[chain]
            if mark := self._marks.pop(chain, None):
                change.deleted["chains"][mark] = chain.name
