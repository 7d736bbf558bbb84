"""Notices that somebody has flushed or deleted an nftables table, so that its owner writes it again.

The table gets a chain that no packet passes, with one rule: the canary. `flush ruleset`, `delete table` and `flush table` all
take it away. Asking for it takes microseconds at any size of the table, and changes to other tables do not matter.

    canary = Canary("inet navarch.example", world, on_lost=write_everything_again)
    nft.apply(whole_table + canary.commands)
    canary.start()
"""

from __future__ import annotations

import logging
import socket
from collections.abc import Callable

from navarch.kernel import nfnetlink
from navarch.machinery.clock import Timer, World

log = logging.getLogger(__name__)

CHAIN = "canary"
PERIOD_SECONDS = 1.0
GET_RULE = 0xA07
RULE_TABLE, RULE_CHAIN = 1, 2


class Canary:
    """Watches `table`, a family and a name. While the canary is missing, `on_lost` is called once a period."""

    def __init__(self, table: str, world: World, on_lost: Callable[[], None]) -> None:
        self._table, self._world, self._on_lost = table, world, on_lost
        self._timer: Timer | None = None
        self._channel: socket.socket | None = None
        """Stays open, since closing waits for the kernel to tidy up after anybody's latest transaction."""
        self.commands = f"\nadd chain {table} {CHAIN}\nflush chain {table} {CHAIN}\nadd rule {table} {CHAIN} return\n"
        """The end of every transaction that writes the whole table."""

    def start(self) -> None:
        self.stop()
        self._channel = nfnetlink.connect()
        self._schedule(self._channel)

    def stop(self) -> None:
        if self._timer:
            self._timer.cancel()
        if self._channel:
            self._channel.close()

    def is_alive(self) -> bool:
        """Asks the kernel now, in this thread's network namespace. Raises OSError."""
        with nfnetlink.connect() as channel:
            return self._is_there(channel)

    def _is_there(self, channel: socket.socket) -> bool:
        family, name = self._table.split()
        where = nfnetlink.string(RULE_TABLE, name) + nfnetlink.string(RULE_CHAIN, CHAIN)
        request = nfnetlink.message(GET_RULE, nfnetlink.DUMP, nfnetlink.FAMILIES[family], where)
        # A dump may miss the rule while the owner's own transaction replaces the table.
        return any(nfnetlink.ask(channel, request) for _ in range(2))

    def _schedule(self, channel: socket.socket) -> None:
        self._timer = self._world.call_later(PERIOD_SECONDS, lambda: self._check(channel))

    def _check(self, channel: socket.socket) -> None:
        self._schedule(channel)
        try:
            if self._is_there(channel):
                return
        except OSError as error:
            log.warning("the nftables table %s cannot be looked at: %s", self._table, error)
            return
        log.warning("somebody has flushed or deleted the nftables table %s; it is written again", self._table)
        self._on_lost()
