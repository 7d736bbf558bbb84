"""A trace follows a change through the cluster, and shows nobody more than they may read."""

from __future__ import annotations

import json
import subprocess
import sys
import urllib.error
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner
from tests.support.objects import deployment, pod

from navarch.apiserver.trace.tracer import MAX_TEXT, MAX_TRACES
from navarch.cli import trace as trace_command
from navarch.client.trace import PATH, Step, follow
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.certificates import Authority
from navarch.cluster.pki import kubeconfig_with
from navarch.testing import Cluster

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
RBAC = "rbac.authorization.k8s.io"


@pytest.fixture(scope="module")
def shared() -> Iterator[Cluster]:
    with Cluster(nodes=2) as cluster:
        yield cluster


def api_of(cluster: Cluster, user: str, *groups: str) -> AdminApi:
    file = Path(cluster.kubeconfig)
    authority = Authority(file.with_name("ca.crt").read_bytes(), file.with_name("ca.key").read_bytes())
    return AdminApi(kubeconfig_with(authority.pem, authority.client(user, *groups), file.with_name("url").read_text()))


def traced(api: AdminApi, act: Callable[[], object], seconds: float = 30) -> list[Step]:
    with api.open(PATH) as lines:
        return list(follow(lines, act, seconds))


def opens(api: AdminApi) -> bool:
    try:
        with api.open(PATH):
            return True
    except urllib.error.HTTPError as error:
        assert error.code == 429
        return False


@pytest.mark.parametrize("words", ["--context=meant -n kube-public kubectl", "kubectl -n kube-public --context meant"])
def test_the_trace_and_its_command_have_the_same_context(shared: Cluster, tmp_path: Path, words: str) -> None:
    files = yaml.safe_load(shared.kubeconfig.read_text())
    files["clusters"].append({"name": "navarch-gone", "cluster": {"server": "https://127.0.0.1:1"}})
    files["contexts"] = [
        {"name": "meant", "context": files["contexts"][0]["context"]},
        {"name": "gone", "context": {"cluster": "navarch-gone"}},
    ]
    (file := tmp_path / "config").write_text(json.dumps(files | {"current-context": "gone"}))
    name, nowhere = f"held-{words.index('kubectl')}", json.dumps({"spec": {"schedulerName": "none"}})
    command = [sys.executable, "-m", "navarch.cli.main", "trace", "--timeout=1", *words.split(), "run", name]
    environment = {"KUBECONFIG": str(file), "HOME": str(tmp_path)}
    shared.client.wait(lambda: shared.client.list("serviceaccounts", "kube-public"))
    done = subprocess.run(
        [*command, "--image=a", f"--overrides={nowhere}"], env=environment, capture_output=True, text=True, timeout=120
    )
    assert f"navarch why pod/{name} -n kube-public --context meant" in done.stderr, done


def test_kubectl_apply_is_followed_to_the_endpoints(shared: Cluster, tmp_path: Path) -> None:
    spec = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
    shared.client.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec})
    (file := tmp_path / "web.json").write_text(json.dumps(deployment("web")))
    command = [sys.executable, "-m", "navarch.cli.main", "trace", "-o", "json", "kubectl", "apply", "-f", str(file)]
    environment = {"KUBECONFIG": str(shared.kubeconfig), "HOME": str(tmp_path)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=True, timeout=120)

    steps = [Step(**json.loads(line)) for line in done.stdout.splitlines()]
    made = shared.client.list("pods", "default", labels="app=web")[0]
    rest = iter(steps)
    for component, words in (
        ("api-server", "Authenticated by a client certificate as kubernetes-admin"),
        ("api-server", "Authorized to create deployments"),
        ("api-server", "Stored the new Deployment at revision"),
        ("deployment-controller", "Created the ReplicaSet, for 1 pod. Why: no replica set has the current template"),
        ("replicaset-controller", "Why: 0 of 1 pods exist"),
        ("scheduler", f"Chose node {made['spec']['nodeName']}: the Pod fits on 2 of 2 nodes"),
        ("node", "The Pod is ready."),
        ("endpointslice-controller", f"Added {made['status']['podIP']} to the ready endpoints of Service web"),
    ):
        assert any(step.component == component and words in step.text for step in rest), (words, steps)
    assert [step.ms for step in steps] == sorted(step.ms for step in steps)


def test_a_server_without_traces_is_said_to_be_older(shared: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trace_command, "PATH", "/navarch/of-a-later-version/")
    said = CliRunner().invoke(trace_command.command, env={"KUBECONFIG": str(shared.kubeconfig)})
    assert said.exit_code == 1 and "navarch upgrade apply" in said.output


def test_admission_is_named_and_so_is_what_never_finishes(shared: Cluster) -> None:
    api, big = api_of(shared, "root", "system:masters"), pod("big", requests={"cpu": "1000"})
    steps = traced(api, lambda: api.request("POST", "/api/v1/namespaces/default/pods", big), seconds=0.5)
    assert "ServiceAccount" in next(s.text for s in steps if "Mutating" in s.text).partition(". ")[2]
    assert steps[-1].text == "After 0.5 s, pod/big has no node."


def test_a_user_sees_only_what_they_may_read(shared: Cluster) -> None:
    rule = {"apiGroups": ["apps"], "resources": ["deployments"], "verbs": ["create", "get"]}
    named = {"apiVersion": f"{RBAC}/v1", "metadata": {"name": "deployer"}}
    shared.client.create({**named, "kind": "Role", "rules": [rule]})
    bound = {"roleRef": {"kind": "Role", "name": "deployer"}, "subjects": [{"kind": "User", "name": "ann"}]}
    shared.client.create({**named, "kind": "RoleBinding", **bound})
    ann = api_of(shared, "ann")

    def act() -> None:
        shared.client.create(deployment("of-another"))
        ann.request("POST", DEPLOYMENTS, deployment("hers"))
        with pytest.raises(urllib.error.HTTPError):
            ann.request("DELETE", f"{DEPLOYMENTS}/hers")
        shared.client.wait(lambda: shared.client.get("deployments", "hers")["status"].get("availableReplicas"))

    steps = traced(ann, act, seconds=0.5)
    assert {step.about for step in steps} <= {"deployment", "deployment/hers", ""}
    told = " ".join(step.text for step in steps)
    assert 'allowed by RoleBinding "deployer/default"' in told
    assert "Refused it with 403" in told
    assert "hers-" not in told


def test_a_user_has_few_traces_and_gets_them_back(shared: Cluster) -> None:
    bob = api_of(shared, "bob")
    with ExitStack() as stack:
        for _ in range(4):
            stack.enter_context(bob.open(PATH)).readline()
        assert not opens(bob)
    shared.client.wait(lambda: opens(bob))


def test_strangers_neither_fill_a_trace_with_names_nor_keep_the_administrator_from_one() -> None:
    with Cluster() as cluster, ExitStack() as stack:
        root = api_of(cluster, "root", "system:masters")

        def act() -> None:
            with pytest.raises(urllib.error.HTTPError):
                root.request("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"name": "a" * 100_000}})

        for number in range(MAX_TRACES):
            stack.enter_context(api_of(cluster, f"stranger-{number}").open(PATH)).readline()
        assert not opens(api_of(cluster, "another"))
        assert max(len(step.about) for step in traced(root, act, seconds=0.5)) == MAX_TEXT
