"""An nftables table that is kept equal to a ruleset, by one transaction for each change."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from navarch.kernel import nfnetlink, nft
from navarch.kernel.canary import Canary
from navarch.machinery.clock import World
from navarch.netpol.rules import Blame, Ruleset

GET_AND_RESET_OBJECTS = 0xA15
OBJECT_TABLE, OBJECT_NAME, OBJECT_DATA = 1, 2, 4
COUNTER_PACKETS = 2


def transaction(table: str, old: Ruleset | None, new: Ruleset) -> str:
    """Returns the commands that turn `old` into `new`; without `old`, whatever is there. No chains means no table."""
    lines: list[str] = []
    if old is None or not new.chains:
        old, lines = Ruleset(), [f"add table {table}", f"delete table {table}"]
    lines += [f"flush chain {table} {name}" for name, rules in old.chains.items() if new.chains.get(name) != rules]
    if changed := {name: rules for name, rules in new.chains.items() if old.chains.get(name) != rules}:
        lines.append(f"table {table} {{")
        lines += [f"  set {name} {{ {kind} }}" for name, kind in new.sets.items() if name not in old.sets]
        lines += [f"  counter {name} {{ }}" for name in new.counters if name not in old.counters]
        for name, rules in changed.items():
            lines += [f"  chain {name} {{", *(f"    {rule}" for rule in rules), "  }"]
        lines.append("}")
    lines += [f"delete chain {table} {name}" for name in old.chains if name not in new.chains]
    lines += [f"delete set {table} {name}" for name in old.sets if name not in new.sets]
    lines += [f"delete counter {table} {name}" for name in old.counters if name not in new.counters]
    return "".join(f"{line}\n" for line in lines)


class Table:
    """An nftables table of the policies.

    `name` is a family and a name. `on_lost` is called when somebody has flushed it; the next `write` repairs it."""

    def __init__(self, name: str, world: World, on_lost: Callable[[], None]) -> None:
        self._name, self._on_lost = name, on_lost
        self._canary = Canary(name, world, self._lost)
        self._written: Ruleset | None = None

    async def write(self, ruleset: Ruleset) -> None:
        """Raises NftError, and has then changed nothing."""
        old = self._written
        if old and old.chains == ruleset.chains:
            return
        commands = transaction(self._name, old, ruleset)
        if ruleset.chains and not (old and old.chains):
            commands += self._canary.commands
        if not ruleset.chains:
            self._canary.stop()
        self._written = None
        await asyncio.to_thread(nft.apply, commands)
        self._written = ruleset
        if commands.endswith(self._canary.commands):
            self._canary.start()

    def take_drops(self) -> dict[Blame, int]:
        """Returns how many packets were dropped since the last call. Raises OSError."""
        if not self._written or not self._written.counters:
            return {}
        family, name = self._name.split()
        table = nfnetlink.string(OBJECT_TABLE, name)
        request = nfnetlink.message(GET_AND_RESET_OBJECTS, nfnetlink.DUMP, nfnetlink.FAMILIES[family], table)
        drops: dict[Blame, int] = {}
        with nfnetlink.connect() as channel:
            for reply in nfnetlink.ask(channel, request):
                counter = dict(nfnetlink.attributes(reply))
                blame = self._written.counters.get(counter[OBJECT_NAME].rstrip(b"\0").decode())
                packets = int.from_bytes(dict(nfnetlink.attributes(counter[OBJECT_DATA]))[COUNTER_PACKETS])
                if blame and packets:
                    drops[blame] = packets
        return drops

    def stop(self) -> None:
        self._canary.stop()

    def _lost(self) -> None:
        self._written = None
        self._on_lost()
