"""The lessons that need containers: every fault fails the judge, and its solution passes."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from tests.support.harness import Cluster
from tests.support.lessons import Learner, commands, play_every_fault

from navarch.learn.lesson import lessons

REAL = [lesson.name for lesson in lessons() if lesson.cluster == "real" and lesson.name not in ("ingress", "https")]
"""The lessons on Ingress and HTTPS start a proxy, and are played in test_ingress.py."""


@pytest.mark.parametrize("lesson", REAL)
def test_the_solutions_repair_the_faults(cluster: Cluster, lesson: str, tmp_path: Path) -> None:
    play_every_fault(cluster, lesson, tmp_path)


def test_the_lesson_on_apply_shows_every_part_at_work(cluster: Cluster, tmp_path: Path) -> None:
    learner = Learner(tmp_path)
    shutil.copy(cluster.kubeconfig, learner.kubeconfig)
    try:
        (line,) = (line for line in commands(learner.learn("start", "apply")) if line.startswith("navarch trace"))
        said = learner.shell(line)
    finally:
        learner.learn("stop")
    assert all(part in said for part in ("api-server", "deployment-controller", "replicaset-controller", "scheduler"))
