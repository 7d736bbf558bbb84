"""One family's nftables table, kept as the ports of Services and pods say. Every call blocks.

New chains are written first, while nothing leads to them. Then one transaction changes the elements and deletes what is no
longer used. So packets meet the old state or the new one, also where a new process takes the table over.
"""

from __future__ import annotations

import logging
import socket
from collections.abc import Iterable, Sequence

from navarch.kernel import canary, nfnetlink, nft, nft_batch
from navarch.proxy import conntrack, port_conflicts, rules
from navarch.proxy.rules import Settings
from navarch.proxy.ruleset import Change, Claims, Owner, Ruleset
from navarch.proxy.services import Frontend, Port

log = logging.getLogger(__name__)


class Table:
    """One family's nftables table. `claim` says what is wanted, and `sync` brings it into the kernel."""

    def __init__(self, settings: Settings, canary_commands: str = "") -> None:
        self.settings = settings
        self.ports: dict[Frontend, Port] = {}
        """What is forwarded."""
        self.conflicts: list[tuple[Owner, str]] = []
        """Owners of ports that somebody else on the machine has, each with a message. Whoever tells them takes them out."""
        self._canary_commands = canary_commands
        self._claims = Claims()
        self._dirty: set[Frontend] = set()
        self._stale: set[Frontend] = set()
        self._yielded: set[Frontend] = set()
        """Ports of the machine that are left to another cluster."""
        self._ranges: Sequence[str] = ()
        self._ruleset = Ruleset(settings)
        self._channel: socket.socket | None = None
        """Open while the table is known to be as `_ruleset` says. Closing it after a transaction takes 15 ms."""

    def claim(self, owner: Owner, ports: Sequence[Port]) -> None:
        """Sets all the ports of a Service or a pod."""
        self._dirty.update(self._claims.replace(owner, ports))

    def sync(self, ranges: Sequence[str]) -> set[Frontend]:
        """Writes what has changed, and returns the frontends that may have stale flows now. Raises NftError or OSError.

        `ranges` are refused where they lead nowhere."""
        try:
            if self._channel:
                self._update(self._channel, ranges)
            else:
                self._channel = nfnetlink.connect()
                self._rewrite(self._channel, ranges)
        except Exception:
            self.close()
            raise
        self._ranges = ranges
        stale, self._stale = self._stale, set()
        return stale

    def change_settings(self, settings: Settings) -> None:
        """Has the next `sync` write everything with these settings."""
        self.settings = settings
        self.close()

    def close(self) -> None:
        """Leaves the kernel as it is. A later `sync` writes everything."""
        if self._channel:
            self._channel.close()
            self._channel = None

    def _update(self, channel: socket.socket, ranges: Sequence[str]) -> None:
        change = self._ruleset.change(*self._settle(channel))
        if ranges != self._ranges:
            change.new_chains.append(rules.refused_ranges(self.settings, ranges))
        if change.new_chains:
            nft.apply(rules.declare_chains(self.settings, change.new_chains))
        batch = nft_batch.Batch(self.settings.table)
        for name, elements in change.deleted.items():
            batch.delete_elements(name, elements)
        old = change.old_chains
        _finish(batch, change, [c.name for c in old], [c.name for c in old if c.client_seconds]).commit(channel)

    def _rewrite(self, channel: socket.socket, ranges: Sequence[str]) -> None:
        """Writes everything over whatever is there. The clients that session affinity remembers stay."""
        settings, table = self.settings, self.settings.table
        self._settle(channel)
        self._stale.update(self.ports)
        for name in ("services", "node-ports"):
            self._stale.update(rules.frontend_of(settings.family, key) for key in nft_batch.keys(channel, table, name))
        self._ruleset = Ruleset(settings)
        change = self._ruleset.change((), self.ports.values())
        chains = [*rules.base_chains(settings), rules.refused_ranges(settings, ranges), *change.new_chains]
        text = rules.declare_sets(settings) + rules.declare_chains(settings, chains) + self._canary_commands
        try:
            nft.apply(text)
        except nft.NftError as error:
            log.warning("the nftables table %s has another form, and is replaced: %s", table, error)
            nft.apply(f"add table {table}\ndelete table {table}\n{text}")
        batch = nft_batch.Batch(table)
        for name in rules.SETS:
            batch.flush_set(name)
        known = {canary.CHAIN, *rules.SETS, *(chain.name for chain in chains)}
        old_chains = [name for name in nft_batch.chains(channel, table) if name not in known]
        old_sets = [name for name in nft_batch.sets(channel, table) if name not in known]
        _finish(batch, change, old_chains, old_sets).commit(channel)

    def _settle(self, channel: socket.socket) -> tuple[list[Port], list[Port]]:
        """Gives each frontend whose claims have changed to its winner. Returns the ports that go, and those that come."""
        winners = {front: self._claims.winner(front) for front in self._dirty | self._yielded}
        self._check_node_ports(channel, [f for f, p in winners.items() if p and not f.address and f not in self.ports])
        self._dirty = set()
        gone, come = list[Port](), list[Port]()
        for front, new in winners.items():
            old = self.ports.get(front)
            if old == new or front in self._yielded:
                continue
            if conntrack.may_leave_stale_flows(old, new):
                self._stale.add(front)
            if old:
                gone.append(old)
            if new:
                come.append(new)
                self.ports[front] = new
            else:
                del self.ports[front]
        return gone, come

    def _check_node_ports(self, channel: socket.socket, wanted: list[Frontend]) -> None:
        taken = port_conflicts.of_other_clusters(channel, self.settings.family, self.settings.name) if wanted else {}
        for front in set(wanted) - self._yielded:
            if message := port_conflicts.describe(self.settings.family, front, taken):
                self.conflicts += [(owner, message) for owner in self._claims.owners(front)]
        self._yielded = taken.keys() & wanted


def _finish(batch: nft_batch.Batch, change: Change, old_chains: list[str], old_sets: Iterable[str]) -> nft_batch.Batch:
    for name, elements in change.added.items():
        batch.add_elements(name, elements)
    batch.delete_chains(old_chains)
    for name in old_sets:
        batch.delete_set(name)
    return batch
