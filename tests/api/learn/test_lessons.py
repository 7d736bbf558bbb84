"""The lessons of the simulated cluster, with a stock kubectl: every fault fails the judge, and its solution passes."""

from __future__ import annotations

import tempfile
from collections.abc import Generator
from pathlib import Path

import pytest
from tests.support.harness import wait_for
from tests.support.lessons import Learner, commands

from navarch.learn.course import CONTEXT
from navarch.learn.lesson import lessons

pytestmark = pytest.mark.slow
FAULTS = [
    pytest.param(lesson.name, seed, id=f"{lesson.name}-{fault.name}")
    for lesson in lessons()
    if lesson.cluster == "simulated"
    for seed, fault in enumerate(lesson.faults)
]
OWN = """\
clusters: [{name: work, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: work, user: {token: mine}}]
contexts: [{name: work, context: {cluster: work, user: work}}]
current-context: work
"""


@pytest.fixture(scope="module")
def learner() -> Generator[Learner]:
    with tempfile.TemporaryDirectory(prefix="learn-") as home:  # short, for the socket in it
        made = Learner(Path(home))
        made.kubeconfig.write_text(OWN)
        yield made
        made.learn("stop")


def test_the_screen_leads_from_nothing_to_a_repair(learner: Learner) -> None:
    assert "Lesson 1 of" in learner.learn()
    assert "navarch learn start" in learner.learn("check")
    screen = learner.learn("start", "--seed", "0")
    assert "simulated" in screen and learner.shell("kubectl config current-context").strip() == CONTEXT
    nodes, pods, file, deleted, made = (learner.shell(line) for line in commands(screen))
    assert nodes.count(" Ready ") == 6
    assert (pods.count("Running"), pods.count("Pending")) == (17, 1)
    assert "hostPort: 8002" in file and "deleted" in deleted and "created" in made
    assert "is Pending" in learner.learn("check")
    assert "Hint 1 of 3" in learner.learn("hint")
    (why,) = commands(learner.learn("hint"))
    assert "free ports" in learner.navarch(*why.split()[1:])
    assert "navarch learn solution" in learner.learn("hint")
    learner.types_the_solution()
    learner.passes()
    assert "Lesson 2 of" in learner.learn()
    assert "done  1" in learner.learn("list")


@pytest.mark.parametrize(("lesson", "seed"), FAULTS)
def test_the_solution_repairs_the_fault(learner: Learner, lesson: str, seed: int) -> None:
    learner.learn("start", lesson, "--seed", str(seed))
    learner.sees_the_fault()
    learner.asks_why()
    learner.types_the_solution()
    learner.passes()


@pytest.mark.parametrize(
    ("lesson", "line", "said"),
    [
        ("deployments", "kubectl set selector service app-6-3 app=app-1-1", "no longer leads to"),
        ("rollouts", "kubectl delete deployment shop", "There is no Deployment shop"),
        ("rollouts", "kubectl scale deployment shop --replicas=0", "asks for 0 pods"),
        ("rollouts", "kubectl rollout undo deployment/shop", "not at VERSION=2"),
        ("nodes", "kubectl uncordon -l disk; kubectl set image deployment/render render=none", "the image nginx"),
        (
            "volumes",
            """kubectl patch deployment notes --type=merge -p '{"spec":{"template":{"spec":{"volumes":[{"name":"data"}]}}}}'""",
            "has no claim at /data",
        ),
        ("monitoring", "kubectl set resources deployment cache --requests=memory=2Gi", "3 times the memory"),
        ("users", "kubectl create clusterrolebinding all --clusterrole=cluster-admin --user=kim", "should not"),
    ],
)
def test_a_way_around_the_task_does_not_pass(learner: Learner, lesson: str, line: str, said: str) -> None:
    learner.learn("start", lesson, "--seed", "0")
    learner.shell(line)
    wait_for(said, lambda: said in learner.wrong())


def test_kubectl_top_shows_the_use_that_the_lesson_on_monitoring_judges(learner: Learner) -> None:
    _, top, requests = commands(learner.learn("start", "monitoring", "--seed", "0"))
    wait_for("all run", lambda: learner.shell("kubectl get pods").count("Running") == 3)
    assert "memory:64Mi" in learner.shell(f"{requests} | grep cache")
    wait_for("figures", lambda: "450Mi" in learner.shell(top))


def test_another_repair_passes_and_a_reset_takes_it_back(learner: Learner) -> None:
    before = learner.learn("start", "nodes", "--seed", "4")
    learner.shell("kubectl set resources deployment render --requests=cpu=100m")
    learner.passes()
    assert learner.learn("reset") == before
    learner.sees_the_fault()
    assert learner.shell("kubectl get replicasets -o name").count("render") == 1


def test_a_learner_who_has_changed_the_context_is_told(learner: Learner) -> None:
    learner.learn("start", "users")
    learner.shell("kubectl config use-context work")
    assert f"kubectl config use-context {CONTEXT}" in learner.learn()
    assert f"kubectl config use-context {CONTEXT}" in learner.learn("check")


def test_a_lesson_with_containers_needs_a_cluster_and_names_one_that_does_not(learner: Learner) -> None:
    learner.learn("start", "users")
    assert "needs real containers" in learner.learn("start", "pods")
    assert learner.exercise().name == "users"


def test_a_learner_whose_exercise_is_lost_is_told_and_passes_no_check(
    learner: Learner, monkeypatch: pytest.MonkeyPatch
) -> None:
    def ctrl_c(*_: object) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr("navarch.learn.course.set_up", ctrl_c)
        learner.navarch("learn", "start", "users")
    assert "not set up to its end" in " ".join(learner.learn().split())
    assert "not set up to its end" in learner.learn("check")
    assert "YOUR TASK" in learner.learn("reset") and "YOUR TASK" in learner.learn()
    learner.shell(f"kubectl config set-cluster {CONTEXT} --server=https://127.0.0.1:1")
    assert "does not answer" in " ".join(learner.learn().split())


def test_a_lesson_without_the_word_start_leads_to_it(learner: Learner) -> None:
    assert learner.learn("2").endswith("navarch learn start 2\n")
    assert learner.learn("next").endswith("navarch learn start\n")


def test_a_home_that_is_too_long_or_not_the_learners_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(folder: Path) -> None:
        raise PermissionError(13, "Permission denied", str(folder))

    (home := tmp_path / ("long" * 30)).mkdir()
    learner = Learner(home)
    assert "Name a shorter folder" in learner.navarch("learn", "start")
    assert "EKS" in learner.learn("start", "aws")
    monkeypatch.setattr("navarch.learn.course.exclusively", refuse)
    said = learner.navarch("learn", "start")
    assert f"no permission: {home}" in said and "XDG_STATE_HOME" in said


def test_stop_gives_the_context_back(learner: Learner) -> None:
    learner.learn("start", "users")
    assert "kubectl talks to work again" in learner.learn("stop")
    assert CONTEXT not in learner.kubeconfig.read_text()
    assert "EKS" in learner.learn("start", "aws")
