"""The lessons that need containers: every fault fails the judge, and its solution passes."""

from __future__ import annotations

from pathlib import Path

import pytest
from tests.support.harness import Cluster
from tests.support.lessons import play_every_fault

from navarch.learn.lesson import lessons

REAL = [lesson.name for lesson in lessons() if lesson.cluster == "real" and lesson.name != "ingress"]
"""The lesson on Ingress starts a proxy, and is played in test_ingress.py."""


@pytest.mark.parametrize("lesson", REAL)
def test_the_solutions_repair_the_faults(cluster: Cluster, lesson: str, tmp_path: Path) -> None:
    play_every_fault(cluster, lesson, tmp_path)
