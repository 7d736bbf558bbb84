"""`navarch why` as people type it, and the endpoint behind it, on a cluster without containers."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner
from tests.support.situations import workload

from navarch.cli.why import command
from navarch.host import installed
from navarch.machinery.errors import StatusError
from navarch.testing import Cluster
from navarch.why import endpoint
from navarch.why.asking import ask, ask_by_name
from navarch.why.engine import Unknown
from navarch.why.explanation import Question
from navarch.why.overview import survey
from navarch.why.remote import MOST_SILENCES, Remote

CAUSE = "Deployment web cannot make its pods: there is no service account robot."
REMEDY = "kubectl create serviceaccount robot -n default"
WEB = Question("apps/v1", "Deployment", "default", "web").path
OTHERS = """
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}
---
apiVersion: v1
kind: Namespace
metadata: {name: other}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ships.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Ship, plural: ships, shortNames: [sh]}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
"""
SHIP = "{apiVersion: example.com/v1, kind: Ship, metadata: {name: argo}, status: {phase: Failed}}"


@pytest.fixture(scope="module")
def shop() -> Iterator[Cluster]:
    with Cluster(nodes=1) as cluster:
        client = cluster.client
        client.apply(OTHERS)
        client.apply(workload("deployment", "web", {"pod": {"serviceAccountName": "robot"}}))
        client.apply(workload("deployment", "big", {"spec": {"replicas": 3}, "pod": {"nodeSelector": {"disk": "ssd"}}}))
        client.apply(workload("deployment", "fine", {}))
        client.apply(workload("job", "later", {"spec": {"suspend": True}}), "other")
        client.wait(lambda: "example.com" in str(client.raw("GET", "/apis")))
        client.apply(SHIP)
        client.wait(lambda: cluster.why("deploy/fine").well and cluster.why("deploy/web").cause == CAUSE)
        client.wait(lambda: cluster.why("deploy/big").result == "failed")
        yield cluster


def why(kubeconfig: Path, asked: str, status: int = 0) -> str:
    done = CliRunner().invoke(command, asked.split(), env={"KUBECONFIG": str(kubeconfig)}, catch_exceptions=False)
    assert done.exit_code == status, done.output
    return done.output


def remote(kubeconfig: Path) -> closing[Remote]:
    return closing(Remote(yaml.safe_load(kubeconfig.read_text()), kubeconfig))


@pytest.mark.parametrize(
    "asked", ["web", "deployment/web", "deploy web", "Deployment.apps/web", "deployments.v1.apps web"]
)
def test_the_cause_and_its_remedy_come_first(shop: Cluster, asked: str) -> None:
    assert why(shop.kubeconfig, asked).startswith(f"{CAUSE}\n  remedy: {REMEDY}\n\nDeployment default/web\nFAILED")


def test_programs_get_the_same_as_json(shop: Cluster) -> None:
    said = json.loads(why(shop.kubeconfig, "deploy/web -o json"))
    assert (said["well"], said["result"], said["cause"], said["remedy"]) == (False, "failed", CAUSE, REMEDY)


def test_a_custom_resource_is_found_by_its_short_name(shop: Cluster) -> None:
    assert why(shop.kubeconfig, "sh/argo").startswith("Ship argo is in phase Failed.")


@pytest.mark.parametrize(
    ("asked", "hint"),
    [
        ("deplyoment/web", "did you mean deployment?"),
        ("pods", "which one? Type navarch why pods NAME"),
        ("zzz", "type navarch why KIND/NAME"),
        ("deploy/wbe", "did you mean deployment/web?"),
        ("pod/fine", "did you mean pod/fine-"),
        ("job/later", "did you mean job/later -n other?"),
        ("deploy/zzz", "all there are: kubectl get deployments -A"),
        ("node/hollow0", "did you mean node/hollow-0?"),
        ("deploy/web --context nowhere", 'there is no context "nowhere"'),
    ],
)
def test_a_near_name_is_suggested(shop: Cluster, asked: str, hint: str) -> None:
    assert hint in why(shop.kubeconfig, asked, 1)


def test_alone_it_tells_each_cause_once(shop: Cluster) -> None:
    troubles = json.loads(why(shop.kubeconfig, "-o json"))["troubles"]
    assert sorted(sorted(each["objects"]) for each in troubles) == [
        ["deployment/big"],
        ["deployment/web", "horizontalpodautoscaler/web"],
        ["ship/argo"],
    ]
    assert "3 things to mend in namespace default" in why(shop.kubeconfig, "")
    assert "Nothing is broken in namespace other" in why(shop.kubeconfig, "-n other")
    assert "there is no namespace othre" in why(shop.kubeconfig, "-n othre", 1)
    everywhere = why(shop.kubeconfig, "-A")
    assert everywhere.index(CAUSE) < everywhere.index("waiting  Job later is suspended.")


def test_alone_it_asks_nothing_about_a_workload_that_is_well(shop: Cluster) -> None:
    paths: list[str] = []
    with remote(shop.kubeconfig) as api:
        survey("default", lambda path: paths.append(path) or api.fetch(path), time.time())
    assert paths
    assert not [path for path in paths if "fine" in path]


def test_who_may_read_nothing_is_not_told_that_a_name_is_not_there(shop: Cluster) -> None:
    assert "is forbidden" in why(shop.kubeconfig_for("nobody"), "web", 1)


def test_a_server_that_stays_silent_is_given_up(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("navarch.why.remote.SECONDS", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        access = {"clusters": [{"cluster": {"server": f"http://127.0.0.1:{silent.getsockname()[1]}"}}], "users": []}
        with closing(Remote(access, tmp_path)) as api, pytest.raises(Unknown, match="does not answer"):
            ask_by_name("web", "default", api.fetch)
        silent.setblocking(False)
        for _ in range(MOST_SILENCES):
            silent.accept()[0].close()
        with pytest.raises(BlockingIOError):
            silent.accept()


def test_alone_it_says_what_it_may_not_see(shop: Cluster) -> None:
    assert "Not seen: " in why(shop.kubeconfig_for("nobody"), "")


def test_any_context_is_followed_with_its_namespace_and_its_plugin(shop: Cluster, tmp_path: Path) -> None:
    pair = {"clientCertificateData": "admin.crt", "clientKeyData": "admin.key"}
    given = {"status": {key: (shop.directory / file).read_text() for key, file in pair.items()}}
    (tmp_path / "given").write_text(json.dumps(given))
    content = {
        "clusters": [{"name": "far", "cluster": {"server": shop.url, "certificate-authority": str(shop.ca)}}],
        "users": [{"name": "me", "user": {"exec": {"command": "cat", "args": [str(tmp_path / "given")]}}}],
        "contexts": [{"name": "far", "context": {"cluster": "far", "user": "me", "namespace": "other"}}],
    }
    (tmp_path / "config").write_text(json.dumps(content))
    assert why(tmp_path / "config", "job/later --context far").startswith("Job later is suspended.")


def test_a_server_without_our_paths_gives_the_cause_with_less_detail(shop: Cluster) -> None:
    with remote(shop.kubeconfig) as api:

        def upstream(path: str) -> Any:
            return None if path.startswith("/navarch/") else api.fetch(path)

        found = ask("deploy", "big", "default", upstream)
    assert found.cause.startswith("No node takes pod big-")
    assert found.remedy == "kubectl describe nodes"


def test_the_command_loads_no_checks_and_nothing_heavy(shop: Cluster) -> None:
    code = "import sys; from navarch.cli.main import cli; cli(standalone_mode=False); print(*sys.modules)"
    words = [sys.executable, "-c", code, "why", "deploy/web"]
    said = subprocess.run(words, env={"KUBECONFIG": str(shop.kubeconfig)}, capture_output=True, text=True, check=True)
    assert said.stdout.startswith(CAUSE)
    heavy = {"asyncio", "cryptography", "logging", "msgspec", "subprocess", "tempfile", "navarch.why.explain"}
    assert not heavy & set(said.stdout.split())


# -- the endpoint


@pytest.mark.parametrize(
    ("method", "path", "code"),
    [
        ("GET", "/navarch/explain?kind=Pod", 400),
        ("POST", WEB, 405),
        ("GET", Question("v1", "Pod", "default", "none").path, 404),
        ("GET", Question("v1", "Boat", "default", "web").path, 404),
        ("GET", Question("v1/namespaces/default/pods?watch=1", "Pod", "default", "web").path, 404),
        ("GET", Question("v1", "Pod", "default", "a/../../b?watch=1").path, 404),
    ],
)
def test_a_bad_question_is_the_askers_mistake(shop: Cluster, method: str, path: str, code: int) -> None:
    with pytest.raises(StatusError) as refused:
        shop.client.raw(method, path)
    assert refused.value.code == code


def test_a_stranger_does_not_learn_whether_an_object_is_there(shop: Cluster) -> None:
    with remote(shop.kubeconfig_for("stranger")) as api:
        for name in ("web", "none"):
            with pytest.raises(Unknown, match=f'"{name}" is forbidden: User "stranger" cannot get'):
                api.fetch(Question("apps/v1", "Deployment", "default", name).path)


@pytest.mark.parametrize(("started", "said"), [(0, "runs older code.*navarch upgrade apply"), (1e12, "its log has")])
def test_checks_that_no_longer_fit_the_server_lead_to_an_upgrade(
    shop: Cluster, monkeypatch: pytest.MonkeyPatch, started: float, said: str
) -> None:
    monkeypatch.setattr(installed, "STARTED", started)
    monkeypatch.setitem(sys.modules, "navarch.why.explain", None)
    with pytest.raises(StatusError, match=said):
        shop.client.raw("GET", WEB)


def test_an_explanation_ends_with_its_reads(shop: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(endpoint, "MOST_FETCHES", 2)
    found = shop.why("deploy/web")
    assert found.cause == CAUSE
    assert "more to look at than one answer has room for" in str(found)


def test_one_users_slow_questions_leave_room_for_others(shop: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    under_way, go_on, answer = list[Question](), threading.Event(), endpoint._answer  # pyright: ignore[reportPrivateUsage]

    def held(question: Question, *more: Any) -> Any:
        if question.name == "slow":
            under_way.append(question)
            go_on.wait(60)
        return answer(question, *more)

    def ask_slowly() -> None:
        with remote(stranger) as api, suppress(Unknown):
            api.fetch(Question("v1", "Pod", "default", "slow").path)

    monkeypatch.setattr(endpoint, "_answer", held)
    stranger = shop.kubeconfig_for("stranger")
    with ThreadPoolExecutor(2 * endpoint.AT_ONCE) as pool:
        for _ in range(2 * endpoint.AT_ONCE):
            pool.submit(ask_slowly)
        try:
            shop.client.wait(lambda: len(under_way) >= endpoint.OF_ONE_USER)
            assert shop.client.raw("GET", WEB)["cause"] == CAUSE
            assert len(under_way) == endpoint.OF_ONE_USER
        finally:
            go_on.set()


def test_a_message_of_any_length_is_read_at_once(shop: Cluster) -> None:
    """A pattern that backtracks would take many minutes over this one, in which no other thread of the server runs."""
    (job,) = shop.client.apply(workload("job", "wordy", {"spec": {"managedBy": "example.com/nobody"}}), "kube-public")
    said = {"type": "Warning", "reason": "FailedCreate", "message": "a" * 1_000_000}
    about = {"namespace": "kube-public", "uid": job["metadata"]["uid"]}
    event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": "long"}, "involvedObject": about, **said}
    shop.client.create(event, "kube-public")
    cause = shop.client.raw("GET", Question("batch/v1", "Job", "kube-public", "wordy").path)["cause"]
    shop.client.delete("jobs", "wordy", "kube-public")
    assert cause.startswith("Job wordy cannot make its pods: aaa")


def test_a_fork_explains_too(shop: Cluster) -> None:
    with shop.fork() as fork:
        assert fork.why("deploy/web").cause == CAUSE


def test_an_everyday_word_finds_its_kind(shop: Cluster) -> None:
    shop.client.apply("{apiVersion: v1, kind: Secret, metadata: {name: door}}", "other")
    assert "Secret other/door" in why(shop.kubeconfig, "certificate/door -n other")
    assert 'persistentvolumeclaims "data" not found' in why(shop.kubeconfig, "claim data", 1)


def test_forbidden_ends_with_1_and_tells_nobody_of_others(shop: Cluster) -> None:
    assert why(shop.kubeconfig, "forbidden list pods --as jane", 1).startswith("User jane may not list pods")
    assert why(shop.kubeconfig, "forbidden list pods").startswith("User kubernetes-admin may list pods")
    assert "no right that is missing" in why(shop.kubeconfig, "forbidden -", 1)
    assert "subjectaccessreviews" in why(shop.kubeconfig_for("jane"), "forbidden list pods --as joe", 1)
