"""`why` names the cause and the remedy in each situation of the tables. tests/support/situations.py says how to write one."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import lru_cache
from pathlib import Path

import pytest
from tests.support.situations import play, read

from navarch.machinery.types import Obj
from navarch.testing import Cluster

TABLES = sorted(Path(__file__).with_name("situations").glob("*.yaml"))
SITUATIONS = [pytest.param(t.stem, each, id=f"{t.stem}: {each['name']}") for t in TABLES for each in read(t)]


@pytest.fixture(scope="module")
def cluster_for() -> Iterator[Callable[[str], Cluster]]:
    """Each table has a server of its own, which ends when the next one starts."""
    with ExitStack() as running:

        @lru_cache(maxsize=1)
        def start(table: str) -> Cluster:
            running.close()
            return running.enter_context(Cluster(nodes=2))

        yield start


@pytest.mark.parametrize(("table", "situation"), SITUATIONS)
def test_why(cluster_for: Callable[[str], Cluster], table: str, situation: Obj) -> None:
    play(cluster_for(table), situation)
