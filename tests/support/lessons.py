"""A learner for tests, who has a home and a kubeconfig, and types what the screen shows."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from click.testing import CliRunner
from tests.support.harness import BIN, Cluster, run, wait_for

from navarch.cli.main import cli
from navarch.learn.course import Course
from navarch.learn.exercise import judge
from navarch.learn.lesson import Lesson, find
from navarch.learn.real import LABEL


class Learner:
    def __init__(self, home: Path) -> None:
        self.kubeconfig = home / "kubeconfig"
        self.environment = {
            "KUBECONFIG": str(self.kubeconfig),
            "XDG_STATE_HOME": str(home),
            "KUBECACHEDIR": str(home / "cache"),
            "PATH": f"{BIN}:{os.environ['PATH']}",
        }

    @contextmanager
    def course(self) -> Generator[Course]:
        with pytest.MonkeyPatch.context() as patch:
            for name, value in self.environment.items():
                patch.setenv(name, value)
            yield Course()

    def navarch(self, *words: str) -> str:
        return CliRunner().invoke(cli, words, env=self.environment, catch_exceptions=False).output

    def learn(self, *words: str) -> str:
        screen = self.navarch("learn", *words)
        assert "{{" not in screen
        assert "navarch learn" in screen.splitlines()[-1], screen
        return screen

    def shell(self, line: str, check: bool = True) -> str:
        return run("sh", "-c", line, env=os.environ | self.environment, check=check).stdout

    def wrong(self) -> str:
        with self.course() as course:
            return "\n".join(judge(course.current()[1], course.place()))

    def exercise(self) -> Lesson:
        with self.course() as course:
            return course.current()[1]

    def sees_the_fault(self) -> None:
        symptom = self.exercise().faults[0].symptom

        def shows() -> bool:
            assert re.search(symptom, wrong := self.wrong()), wrong
            return True

        wait_for(f"the judge says {symptom}", shows)

    def asks_why(self) -> None:
        """Types the questions to which the hints lead, and expects that they are understood."""
        for line in commands("\n".join(self.exercise().hints)):
            if line.startswith("navarch why"):
                said = self.navarch(*line.split()[1:])
                assert said and "Usage:" not in said, said

    def types_the_solution(self) -> None:
        lines = commands(self.learn("solution"))
        assert lines
        for line in lines:
            self.shell(line)

    def passes(self) -> None:
        def solved() -> bool:
            assert not (wrong := self.wrong()), wrong
            return True

        wait_for("nothing is wrong", solved)
        assert self.learn("check").startswith("Solved.")


def play_every_fault(
    cluster: Cluster, name: str, folder: Path, solved: Callable[[Learner], None] | None = None
) -> None:
    """Plays a lesson on a real cluster, with a learner for each fault so that they wait together."""
    lesson = find(name)
    assert lesson
    with ExitStack() as stack:
        learners = [Learner(folder / fault.name) for fault in lesson.faults]
        for seed, learner in enumerate(learners):
            learner.kubeconfig.parent.mkdir()
            shutil.copy(cluster.kubeconfig, learner.kubeconfig)
            stack.callback(learner.learn, "stop")
            assert "own namespace learn-" in " ".join(learner.learn("start", name, "--seed", str(seed)).split())
        for learner in learners:
            learner.sees_the_fault()
            learner.asks_why()
        for learner in learners:
            learner.types_the_solution()
        for learner in learners:
            learner.passes()
            if solved:
                solved(learner)
    left = cluster.get("namespaces", "-l", LABEL)["items"]
    assert all("deletionTimestamp" in namespace["metadata"] for namespace in left)


def commands(screen: str) -> list[str]:
    """Returns the lines that a screen offers to type, without those of its end."""
    return [line.strip() for line in screen.partition("Type next:")[0].splitlines() if line.startswith("  ")]
