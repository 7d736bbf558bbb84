"""The owner of an nftables table learns that somebody has emptied it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import pytest
from tests.support.hosts import Host

from navarch.kernel import canary, nft
from navarch.machinery.clock import RealWorld


@pytest.mark.parametrize("damage", ["flush ruleset", "delete table inet ours", "flush table inet ours"])
def test_the_loss_of_a_table_is_noticed_and_no_other_change(
    new_host: Callable[[str], Host], damage: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(canary, "PERIOD_SECONDS", 0.01)

    async def watch() -> None:
        lost = asyncio.Event()
        ours, theirs = (canary.Canary(f"inet {name}", RealWorld(), lost.set) for name in ("ours", "theirs"))
        nft.apply(f"add table inet ours {ours.commands} add table inet theirs {theirs.commands}")
        ours.start()
        nft.apply("flush table inet theirs")
        assert (ours.is_alive(), theirs.is_alive()) == (True, False)
        nft.apply(damage)
        await asyncio.wait_for(lost.wait(), 60)
        nft.apply(f"add table inet ours {ours.commands}")
        assert ours.is_alive()
        ours.stop()

    with new_host("node").entered():
        asyncio.run(watch())
