"""`Cluster.fork()`."""

import base64
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.support import custom
from tests.support.objects import deployment, pod

from navarch.client.http import HttpClient
from navarch.machinery.errors import StatusError
from navarch.testing import Cluster


@pytest.fixture(scope="module")
def first() -> Iterator[Cluster]:
    with Cluster(nodes=1) as made:
        yield made


def wait_for_replicas(cluster: Cluster, count: int) -> None:
    cluster.client.wait(lambda: cluster.client.get("deploy", "web")["status"].get("readyReplicas") == count)


def test_a_fork_has_all_objects_and_goes_its_own_way(first: Cluster) -> None:
    first.client.apply([custom.definition(custom.version()), deployment()])
    wait_for_replicas(first, 1)
    first.client.wait(lambda: first.client.raw("GET", f"/apis/{custom.GROUP}/v1/widgets"))
    widget = first.client.create(custom.widget("a"))
    (running,) = first.client.list("pods", labels="app=web")
    with first.fork() as fork:
        first.client.delete("widgets", "a")
        fork.client.apply(deployment(replicas=3))
        wait_for_replicas(fork, 3)
        assert running in fork.client.list("pods")
        assert fork.client.get("widgets", "a") == widget
    assert first.client.list("pods", labels="app=web") == [running]


def test_pods_of_a_real_node_stay_as_they_were_until_they_are_deleted(first: Cluster) -> None:
    status = {
        "nodeInfo": {"containerRuntimeVersion": "containerd://2"},
        "conditions": [{"type": "Ready", "status": "True"}],
    }
    first.client.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "real"}, "status": status})
    first.client.create(pod("stuck", nodeName="real"))
    stuck = first.client.patch("pods", "stuck", {"status": {"startTime": "2020-01-01T00:00:00Z"}}, subresource="status")
    with first.fork() as fork:
        fork.client.create(pod("new", nodeName="real"))
        fork.client.wait(lambda: fork.client.get("pods", "new")["status"]["phase"] == "Running")
        fork.client.wait(lambda: fork.client.get("leases", "real", "kube-node-lease"))
        assert fork.client.get("pods", "stuck") == stuck
        fork.client.delete("pods", "stuck")
        fork.client.wait(lambda: not fork.client.list("pods", fields="metadata.name=stuck"))


def legacy_token(cluster: Cluster) -> str:
    encoded = cluster.client.wait(lambda: cluster.client.get("secrets", "legacy").get("data", {}).get("token"))
    return base64.b64decode(encoded).decode()


def believes(cluster: Cluster, token: str) -> bool:
    review = cluster.client.raw("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token}})
    return bool(review["status"].get("authenticated"))


def test_no_credential_holds_in_both(first: Cluster) -> None:
    secret = {"apiVersion": "v1", "kind": "Secret"}
    legacy = {"name": "legacy", "annotations": {"kubernetes.io/service-account.name": "default"}}
    first.client.create({**secret, "metadata": legacy, "type": "kubernetes.io/service-account-token"})
    first.client.create({**secret, "metadata": {"name": "join"}, "type": "bootstrap.kubernetes.io/token"})
    legacy_token(first)
    revision = first.client.raw("GET", "/api/v1/secrets")["metadata"]["resourceVersion"]
    with first.fork() as fork:
        assert [each["metadata"]["name"] for each in fork.client.list("secrets")] == ["legacy"]
        with pytest.raises(StatusError, match="too old"):
            fork.client.raw("GET", f"/api/v1/secrets?resourceVersionMatch=Exact&resourceVersion={revision}")
        for one, other in ((first, fork), (fork, first)):
            assert believes(one, legacy_token(one))
            assert not believes(other, legacy_token(one))
            admin = one.directory / "admin.crt", one.directory / "admin.key"
            stranger = HttpClient(other.url, ca=other.ca, certificate=admin)
            with pytest.raises((StatusError, ConnectionError)):
                other.ask(stranger.raw("GET", "/api/v1/secrets"))
            other.ask(stranger.close())


def test_a_volume_that_is_deleted_in_a_fork_keeps_its_folder(first: Cluster) -> None:
    with tempfile.TemporaryDirectory(dir="/tmp") as folder, first.fork() as fork:
        spec = {
            "accessModes": ["ReadWriteOnce"],
            "capacity": {"storage": "1Gi"},
            "claimRef": {"namespace": "default", "name": "gone", "uid": "1"},
            "hostPath": {"path": folder},
            "persistentVolumeReclaimPolicy": "Delete",
        }
        fork.client.create({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "v"}, "spec": spec})
        fork.client.wait(lambda: not fork.client.list("persistentvolumes"))
        assert Path(folder).exists()
