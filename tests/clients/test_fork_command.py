"""`navarch fork`, on a cluster that is an API server with its folder."""

import base64
import gzip
import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.support.objects import deployment

from navarch.cluster import kubeconfig, pki, state
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import ClusterConfig
from navarch.cluster.forks import lifecycle as forks
from navarch.cluster.processes import navarch_command
from navarch.node.layout import MachineLayout

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="clusters need Linux")
GATES, ALPHA = "GenericWorkload=true,GangScheduling=true", "scheduling.k8s.io/v1alpha2"
SECRETS = "/api/v1/namespaces/default/secrets"


@pytest.fixture(scope="module")
def config(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterConfig]:
    root = tmp_path_factory.mktemp("fork")
    layout = MachineLayout(state_root=root / "state", run_root=root / "run")
    words = [f"--data-dir={layout.state}", "--secure-port=0", f"--feature-gates={GATES}", f"--runtime-config={ALPHA}"]
    command = [sys.executable, "-m", "navarch.cli.main", "apiserver", *words]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout
            port = int(server.stdout.readline().partition(";")[0].rpartition(":")[2])
            made = ClusterConfig(layout=layout, api_port=port, feature_gates=GATES, runtime_config=ALPHA)
            state.save(made)
            yield made
        finally:
            server.terminate()


@pytest.fixture(autouse=True)
def own_kubeconfig(config: ClusterConfig, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    kubeconfig.add_to_user_file(config, pki.admin_kubeconfig(config))
    yield
    for fork in forks.of(config):
        forks.remove(fork)


def navarch(config: ClusterConfig, *words: str, code: int = 0) -> str:
    done = subprocess.run(navarch_command(config.layout, *words), capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stderr
    return done.stdout + done.stderr


def test_a_fork_is_made_changed_compared_and_removed(config: ClusterConfig) -> None:
    cluster, contexts = AdminApi.of(config), kubeconfig.merged_files()
    secret = cluster.request("POST", SECRETS, {"metadata": {"name": "a"}, "data": {"key": "b2xk"}})
    assert "--context navarch-fork.try" in navarch(config, "fork", "try")
    assert "already" in navarch(config, "fork", "try", code=1)
    assert navarch(config, "fork", "list").splitlines()[1].split()[:3] == ["try", "running", "1.36"]
    assert kubeconfig.merged_files()["current-context"] == "navarch"

    fork = AdminApi(kubeconfig.only(kubeconfig.merged_files(), "navarch-fork.try"))
    assert fork.request("GET", f"{SECRETS}/a") == secret
    fork.request("PATCH", f"{SECRETS}/a", {"data": {"key": "bmV3"}})
    assert cluster.request("GET", f"{SECRETS}/a") == secret
    shown = navarch(config, "fork", "diff")
    assert "+++ Secret default/a" in shown
    assert "bmV3" not in shown and "extension-apiserver-authentication" not in shown

    navarch(config, "fork", "rm", "try")
    assert not fork.ready()
    assert kubeconfig.merged_files() == contexts


def test_a_rehearsal_names_what_the_next_release_breaks_and_nothing_else(config: ClusterConfig) -> None:
    cluster, spec = AdminApi.of(config), {"schedulingPolicy": {"gang": {"minCount": 2}}}
    group = {"apiVersion": ALPHA, "kind": "PodGroup", "metadata": {"name": "g"}, "spec": spec}
    cluster.request("POST", f"/apis/{ALPHA}/namespaces/default/podgroups?fieldManager=trainer", group)
    cluster.request("POST", "/apis/apps/v1/namespaces/default/deployments", deployment())
    service = {"metadata": {"name": "open"}, "spec": {"type": "NodePort", "ports": [{"port": 80}]}}
    cluster.request("POST", "/api/v1/namespaces/default/services", service)
    cluster.request("GET", f"/apis/{ALPHA}/workloads")
    cluster.request("GET", "/api/v1/componentstatuses/etcd-0")
    mistyped = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "dta": {}}
    release = {"name": "chart", "manifest": "\n---\n".join(map(json.dumps, (group, deployment(), mistyped)))}
    for name, content in (("chart", gzip.compress(json.dumps(release).encode())), ("damaged", b"?")):
        secret = {"metadata": {"name": name, "labels": {"status": "deployed"}}, "type": "helm.sh/release.v1"}
        cluster.request("POST", SECRETS, {**secret, "stringData": {"release": base64.b64encode(content).decode()}})

    assert "Nothing found" in navarch(config, "fork", "same", "--kubernetes-version", "1.36")
    assert [(found.what, found.name, found.breaks) for found in forks.rehearse(config, "1.37")] == [
        ("client", "trainer", True),
        ("client", "whoever asks for podgroups", True),
        ("client", "whoever asks for workloads", True),
        ("manifest", "ConfigMap c of Helm release default/chart", False),
        ("manifest", "PodGroup g of Helm release default/chart", True),
        ("manifest", "secrets/default/damaged", False),
        ("object", "scheduling.k8s.io/podgroups/default/g", True),
        ("setting", "GangScheduling=true", True),
        ("setting", ALPHA, True),
    ]
    assert [fork.name for fork in forks.of(config)] == ["same"]
