"""Whole control planes under seeded chaos, on virtual time: every promise is kept, and every run can be had again."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from navarch.controllers.nodes import podgc
from navarch.controlloop.executor import Executor
from navarch.sim.chaos import simulate, simulate_many

RUNS = int(os.environ.get("NAVARCH_SIM_RUNS", "200"))
"""`script/suite chaos` has more."""
BATCH = 100
ONCE_BROKEN = (1, 3, 37, 44, 95, 466)
"""Seeds that broke a promise once. What each met is another thing now; the faults that they found have tests of their own
(an in-process watch that ended while its last batch was used, in tests/api/apiserver/test_inprocess_watches.py)."""


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("first", range(0, RUNS, BATCH))
def test_promises_are_kept(first: int) -> None:
    seeds = range(first, min(first + BATCH, RUNS))
    told: list[str] = []
    for report in simulate_many(seeds, processes=os.cpu_count() or 1):
        if report.violations:
            told += [f"seed {report.seed}: {violation}" for violation in report.violations]
    assert not told, "\n".join([*told, "to see what happened: navarch simulate cluster --seed SEED --log"])


@pytest.mark.parametrize("seed", ONCE_BROKEN)
def test_what_was_once_broken(seed: int) -> None:
    assert simulate(seed).violations == []


def test_a_run_can_be_had_again() -> None:
    first, again, other = simulate(4, chaos=60), simulate(4, chaos=60), simulate(5, chaos=60)
    assert (first.digest, first.log, first.writes) == (again.digest, again.log, again.writes)
    assert first.digest != other.digest


def test_a_run_is_the_same_whatever_order_sets_have() -> None:
    """Seed 4 has a twin, and there the controllers find several nodes at once."""
    command = [sys.executable, "-c", "from navarch.sim.chaos import simulate; print(simulate(4, chaos=20))"]
    one, other = (subprocess.check_output(command, env={**os.environ, "PYTHONHASHSEED": order}) for order in "12")
    assert b"digest=" in one and one == other


def test_broken_promises_are_seen(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without waiting for the caches to show what was written, ReplicaSets make too many pods."""
    monkeypatch.setattr(Executor, "wait_for_caches", lambda self, writes, then: then())
    found = [violation for seed in range(8) for violation in simulate(seed, chaos=120).violations]
    assert any("pods of ReplicaSet" in violation for violation in found)


def test_a_doubled_pod_of_a_stateful_set_is_seen(monkeypatch: pytest.MonkeyPatch) -> None:
    """Where a node that is only cut off is taken for one that is out of service, its pods get successors while they run."""
    monkeypatch.setattr(podgc, "OUT_OF_SERVICE", "node.kubernetes.io/unreachable")
    assert any("is doubled" in violation for seed in range(40) for violation in simulate(seed).violations)
