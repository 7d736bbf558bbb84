"""`navarch history`, `get`, `diff` and `undo`, after what kubectl did."""

from __future__ import annotations

import json
from collections.abc import Generator
from pathlib import Path

import click
import pytest
import yaml
from click.testing import CliRunner
from tests.support.processes import Processes

from navarch.cli.main import cli
from navarch.cluster.adminapi import AdminApi

SHOP = """
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {version: VERSION}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:VERSION"}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: VERSION}, spec: {selector: {app: web}, ports: [{port: 80}]}}
"""
RAFTS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: rafts.history.example.com}
spec:
  group: history.example.com
  scope: Namespaced
  names: {plural: rafts, kind: Raft}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {logs: {type: integer}}}}}
"""
VOLUME = """
apiVersion: v1
kind: PersistentVolume
metadata: {name: NAME}
spec: {storageClassName: CLASS, accessModes: [ReadWriteOnce], capacity: {storage: 1Mi}, hostPath: {path: /none}}
"""
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: CLASS, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
"""
ROBOT = """
{apiVersion: v1, kind: ServiceAccount, metadata: {name: robot}}
---
apiVersion: v1
kind: Secret
metadata: {name: robot, annotations: {kubernetes.io/service-account.name: robot}}
type: kubernetes.io/service-account-token
"""
GATE = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: NAMESPACE}
webhooks:
- name: dead.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {name: none, namespace: NAMESPACE}}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAMESPACE}}
  rules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}]
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Generator[Processes]:
    """A server of this file's own: the hollow nodes of the shared one write as the administrator, whose last command is undone here."""
    made = Processes(tmp_path_factory.mktemp("history"))
    try:
        made.api_server("--controllers", "--scheduler")
        yield made
    finally:
        made.stop()


class Person:
    """Somebody who types commands about one namespace."""

    def __init__(self, server: Processes, namespace: str, kubeconfig: Path | None = None) -> None:
        self._server, self._namespace, self._kubeconfig = server, namespace, str(kubeconfig or server.kubeconfig)

    def kubectl(self, line: str, input: str | None = None) -> str:
        return self._server.kubectl(*line.split(), "-n", self._namespace, "--kubeconfig", self._kubeconfig, input=input)

    def navarch(self, line: str, status: int = 0, input: str = "") -> str:
        words = [*line.split(), *(["-n", self._namespace] if self._namespace else [])]
        done = CliRunner().invoke(cli, words, input, {"KUBECONFIG": self._kubeconfig}, catch_exceptions=False)
        assert done.exit_code == status, done.output
        return done.output

    def newest(self, what: str, field: str) -> str:
        return str(json.loads(self.navarch(f"history {what} -o json"))["items"][0][field])


def test_one_apply_is_shown_and_undone(server: Processes, namespace: str) -> None:
    me = Person(server, namespace)
    me.kubectl("apply -f -", SHOP.replace("VERSION", "one"))
    first = me.newest("", "revision")
    me.kubectl("apply -f -", SHOP.replace("VERSION", "two"))
    command = me.newest("deploy web", "session")[:8]
    me.kubectl("set env deploy/web LATER=kept")

    assert f"kubernetes-admin  kubectl-client-side-apply  {command}  update" in me.navarch("history deploy/web")
    assert "-  version: one\n+  version: two\n" in me.navarch("history cm settings -p")
    assert "image: web:one" in me.navarch(f"get deployment web --at {first}")
    assert "did not exist" in me.navarch(f"get service two --at {first}", 1)
    assert "`start` names that moment" in me.navarch("get service two --at 2001-01-01", 1)
    assert f"--- /dev/null\n+++ Service {namespace}/two" in me.navarch(f"diff {first}")

    assert "+  version: one" in me.navarch(f"undo --command {command}", 1, input="n\n")
    assert "Change 3 objects?" in me.navarch(f"undo --command {command}", input="y\n")
    (container,) = server.get("deploy/web", "-n", namespace)["spec"]["template"]["spec"]["containers"]
    assert (container["image"], container["env"]) == ("web:one", [{"name": "LATER", "value": "kept"}])
    assert me.kubectl("get services -o name") == "service/one\n"
    assert "created again" in me.navarch("undo --last --yes")
    assert "version: two" in me.navarch("get cm settings --at now")


def test_conflicts_are_named_and_stay(server: Processes, namespace: str) -> None:
    me, alice = Person(server, namespace), Person(server, namespace, server.identity("alice", "system:masters"))
    me.kubectl("create configmap a --from-literal=x=1 --from-literal=y=1")
    created = me.newest("cm a", "revision")
    alice.kubectl('patch cm a -p {"data":{"x":"2","y":"2"}}')
    me.kubectl('patch cm a -p {"data":{"y":"3"}}')
    assert ".data.y was changed again since" in me.navarch("undo --user alice -y", 1)
    assert server.get("cm/a", "-n", namespace)["data"] == {"x": "1", "y": "3"}
    assert "since it was created" in me.navarch(f"undo --revision {created} -y", 1)
    assert "since it was created" in me.navarch(f"undo namespace {namespace} -y", 1)
    me.navarch(f"undo --since {created} -y")
    assert server.get("cm/a", "-n", namespace)["data"] == {"x": "1", "y": "1"}


def test_what_was_deleted_comes_back_with_its_content(server: Processes, namespace: str) -> None:
    me = Person(server, namespace)
    me.kubectl("apply -f -", SHOP.replace("VERSION", "one") + "---" + RAFTS)
    me.kubectl("create job once --image=once")
    me.kubectl("wait --for=condition=Established crd/rafts.history.example.com")
    me.kubectl("create -f -", "apiVersion: history.example.com/v1\nkind: Raft\nmetadata: {name: a}\nlogs: 7")
    uid = me.kubectl("get deploy web -o jsonpath={.metadata.uid}")
    me.kubectl("delete crd rafts.history.example.com")
    assert "logs: 7" in me.navarch(f"get rafts.history.example.com a --at {me.newest('', 'revision')}")
    Person(server, "").navarch("undo crd rafts.history.example.com -y")
    me.kubectl(f"delete namespace {namespace}")

    assert me.newest(f"namespace {namespace}", "action") == "terminate"
    told = me.navarch(f"undo namespace {namespace} -y")
    back = {line.split("/")[0] for line in told.splitlines() if line.endswith("created again")}
    assert back == {"namespaces", "configmaps", "deployments", "services", "jobs", "rafts"}
    assert me.kubectl("get deploy web -o jsonpath={.metadata.uid}") != uid
    me.kubectl("delete crd rafts.history.example.com")


def test_a_claim_that_comes_back_is_bound_again(server: Processes, namespace: str) -> None:
    me, volume = Person(server, namespace), VOLUME.replace("CLASS", namespace)
    bound = "wait pvc/data --for=jsonpath={.status.phase}=Bound"
    me.kubectl("create -f -", volume.replace("NAME", "undo-old") + "---" + CLAIM.replace("CLASS", namespace))
    me.kubectl(bound)

    me.kubectl("delete pvc/data")
    advice = me.navarch("undo --last -y").partition("until you run: kubectl ")[2].splitlines()[0]
    me.kubectl(advice.replace("'", ""))
    me.kubectl(bound)

    me.kubectl("delete pvc/data pv/undo-old")
    Person(server, "").navarch(f"undo --command {me.newest('pvc data', 'session')} -y")
    me.kubectl(bound)

    me.kubectl("delete pvc/data pv/undo-old")
    me.kubectl("create -f -", volume.replace("NAME", "undo-new"))
    assert "brings back no data" in me.navarch("undo pvc data -y")
    me.kubectl(bound)
    me.kubectl("delete pvc/data pv/undo-new")


def test_claims_come_back_before_workloads_and_webhooks_after_them(server: Processes, namespace: str) -> None:
    me, everywhere = Person(server, namespace), Person(server, "")
    parts = CLAIM.replace("CLASS", "none"), SHOP.split("---")[1], GATE.replace("NAMESPACE", namespace)
    me.kubectl("create -f -", "---".join(parts))
    me.kubectl(f"delete pvc/data deploy/web validatingwebhookconfiguration/{namespace}")
    told = everywhere.navarch("undo --last -y")
    back = [line.split("/")[0] for line in told.splitlines() if line.endswith("created again")]
    assert back == ["persistentvolumeclaims", "deployments", "validatingwebhookconfigurations"]
    assert everywhere.navarch("undo --last -y").count(" deleted\n") == 3


def test_a_token_comes_back_and_is_new_if_its_account_is(server: Processes, namespace: str) -> None:
    me = Person(server, namespace)

    def token() -> str:
        me.kubectl("wait secret/robot --for=jsonpath={.data.token}")
        return server.get("secret/robot", "-n", namespace)["data"]["token"]

    me.kubectl("create -f -", ROBOT)
    first = token()
    me.kubectl("delete secret/robot")
    me.navarch("undo --last -y")
    assert token() == first
    me.kubectl("delete secret/robot sa/robot")
    assert "it gets a new token" in me.navarch("undo --last -y")
    assert token() != first


def test_what_was_deleted_and_made_anew_keeps_what_cannot_change(server: Processes, namespace: str) -> None:
    me = Person(server, namespace)
    me.kubectl("create service clusterip web --tcp=80")
    me.kubectl("create job hook --image=one")
    since = me.newest("", "revision")
    me.kubectl("delete service/web job/hook")
    me.kubectl("create service clusterip web --tcp=81")
    me.kubectl("create job hook --image=one")
    me.navarch(f"undo --since {since} -y")
    assert server.get("service/web", "-n", namespace)["spec"]["ports"][0]["port"] == 80

    since = me.newest("", "revision")
    me.kubectl("delete job/hook")
    me.kubectl("create job hook --image=two")
    assert "another Job has taken its place" in me.navarch(f"undo --since {since} -y", 1)
    me.kubectl("delete job/hook")
    assert "created again" in me.navarch(f"undo --since {since} -y")


def test_what_comes_back_can_be_applied_as_before(server: Processes, namespace: str) -> None:
    me, settings = Person(server, namespace), SHOP.partition("---")[0]
    me.kubectl("apply --server-side -f -", settings)
    me.kubectl("delete configmap settings")
    me.navarch("undo --last -y")
    me.kubectl("apply --server-side -f -", settings.replace("version:", "other:"))
    assert server.get("cm/settings", "-n", namespace)["data"] == {"other": "VERSION"}


def test_half_a_command_is_not_undone(server: Processes, namespace: str) -> None:
    as_helm = AdminApi(yaml.safe_load(server.kubeconfig.read_text()))
    as_helm.request("POST", f"/api/v1/namespaces/{namespace}/secrets", {"metadata": {"name": "release"}})
    assert "give --since or --revision" in Person(server, namespace).navarch("undo --last -y", 1)


def test_the_past_takes_the_rights_of_the_present(server: Processes, namespace: str) -> None:
    me, viewer = Person(server, namespace), Person(server, namespace, server.identity("onlooker"))
    me.kubectl("create configmap open")
    before = me.newest("", "revision")
    assert "No changes" in viewer.navarch("history")
    me.kubectl("create rolebinding view --clusterrole=view --user=onlooker")
    me.kubectl("create secret generic hidden --from-literal=word=one")
    first = me.newest("", "revision")
    me.kubectl('patch secret hidden -p {"stringData":{"word":"two"}}')
    me.kubectl("label configmap open a=b")

    for line in ("history -p", f"diff {before} -o json", f"undo --since {before} --dry-run"):
        assert "hidden" in me.navarch(line)
        seen = viewer.navarch(line)
        assert "open" in seen
        assert "hidden" not in seen
    for line in ("history {}", "get {} --at now", f"diff {before} now {{}}", "undo {}", "history {} --purge"):
        assert "is forbidden" in viewer.navarch(line.format("secret/hidden"), 1)
    assert "cannot update" in viewer.navarch("undo cm open -y", 1)

    assert "b25l" not in me.navarch("history secret hidden -p")
    assert "word: b25l" in me.navarch(f"get secret hidden --at {first}")
    me.navarch("history secret hidden --purge")
    assert "purged" in me.navarch(f"get secret hidden --at {first}", 1)
    assert "purged" in me.navarch("undo secret hidden -y", 1)


def test_what_is_written_while_undo_asks_is_kept(
    server: Processes, namespace: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    me = Person(server, namespace)

    def hesitate(question: str, abort: bool) -> None:
        me.kubectl("label configmap old new late=1")

    me.kubectl("create configmap old")
    since = me.newest("", "revision")
    me.kubectl("label configmap old wrong=1")
    me.kubectl("create configmap new")
    monkeypatch.setattr(click, "confirm", hesitate)
    assert f"configmaps/new -n {namespace} stays as it is" in me.navarch(f"undo --since {since}", 1)
    assert server.get("cm/old", "-n", namespace)["metadata"]["labels"] == {"late": "1"}


def test_history_outlives_a_crash(processes: Processes) -> None:
    me, process = Person(processes, "default"), processes.api_server()
    me.kubectl("create configmap a --from-literal=x=1")
    me.navarch("history")  # the log has begun
    me.kubectl("delete configmap a --wait=false")
    process.kill()
    process.wait()
    processes.api_server()
    assert "configmaps/a -n default created again" in me.navarch("undo --last -y")
