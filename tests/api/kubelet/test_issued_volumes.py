"""What a node asks for to show it in projected volumes, with the rights that a node has. As of Kubernetes 1.37."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from tests.support.objects import pod
from tests.support.signing import GROUP, answer, condition, issued, request_of

from navarch.client.http import HttpClient
from navarch.cluster.certificates import Authority
from navarch.kubelet.volumes import mounting
from navarch.kubelet.volumes.manager import VolumeManager
from navarch.kubelet.volumes.payload import VolumeError
from navarch.machinery.clock import RealWorld
from navarch.machinery.errors import StatusError
from navarch.testing import Cluster
from navarch.testing.client import Client

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounts and ownership need root")


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster(kubernetes_version="1.37", controllers=True) as running:
        running.client.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n"}})
        running.client.wait(lambda: running.client.list("serviceaccounts", "default"))
        yield running


class Node:
    """The volumes of the node `n`, and which pods have to be looked at again."""

    def __init__(self, cluster: Cluster, root: Path) -> None:
        self._cluster, self.changed = cluster, list[str]()
        client = HttpClient.from_kubeconfig(cluster.kubeconfig_for("system:node:n", "system:nodes"))

        async def make() -> VolumeManager:
            return VolumeManager(root, lambda *_: None, client, RealWorld(), changed=self.changed.append)

        self._manager = cluster.ask(make())

    def mount(self, made: Any) -> Path:
        return Path(self._cluster.ask(self._manager.mount(made))["v"].path)

    def stop(self) -> None:
        self._cluster.ask(self._manager.stop())


@pytest.fixture
def node(cluster: Cluster, tmp_path: Path) -> Iterator[Node]:
    made = Node(cluster, tmp_path)
    yield made
    made.stop()
    mounting.unmount_below(tmp_path)


def create(cluster: Cluster, name: str, *sources: dict[str, Any]) -> Any:
    """Creates a pod on the node, whose volume `v` has the sources."""
    volume = {"name": "v", "projected": {"sources": list(sources)}}
    return cluster.client.create(
        pod(name, nodeName="n", volumes=[volume], automountServiceAccountToken=False), "default"
    )


def bundle(name: str, text: str) -> dict[str, Any]:
    spec = {"trustBundle": text}
    return {"apiVersion": GROUP, "kind": "ClusterTrustBundle", "metadata": {"name": name}, "spec": spec}


def test_a_pod_sees_the_authorities_that_it_may_trust(cluster: Cluster, node: Node) -> None:
    one, two = (Authority.new(name).pem.decode() for name in ("one", "two"))
    made = create(
        cluster,
        "trusting",
        {"clusterTrustBundle": {"name": "ours", "path": "ours.pem"}},
        {
            "clusterTrustBundle": {
                "signerName": "kubernetes.io/kube-apiserver-serving",
                "labelSelector": {},
                "path": "api.pem",
            }
        },
        {"clusterTrustBundle": {"name": "gone", "path": "gone.pem", "optional": True}},
    )
    cluster.client.wait(lambda: cluster.client.list("clustertrustbundles"))
    with pytest.raises(VolumeError, match='clustertrustbundle "ours" not found'):
        node.mount(made)
    cluster.client.create(bundle("ours", one))
    cluster.client.wait(lambda: made["metadata"]["uid"] in node.changed)
    folder = node.mount(made)
    assert (folder / "ours.pem").read_text() == one and (folder / "gone.pem").read_text() == ""
    assert (folder / "api.pem").read_text() == cluster.ca.read_text()
    node.changed.clear()
    cluster.client.patch("clustertrustbundles", "ours", {"spec": {"trustBundle": two}})
    cluster.client.wait(lambda: made["metadata"]["uid"] in node.changed)
    node.mount(made)
    assert (folder / "ours.pem").read_text() == two


def test_a_source_that_names_no_bundle_is_refused(cluster: Cluster) -> None:
    with pytest.raises(StatusError, match="either name or signerName must be specified"):
        create(cluster, "bad", {"clusterTrustBundle": {"path": "a"}})


# -- certificates of pods

SIGNER = "example.com/test"


def certificate_source(**more: Any) -> dict[str, Any]:
    part = {"signerName": SIGNER, "keyType": "ECDSAP256", "credentialBundlePath": "all.pem", "keyPath": "key.pem"}
    return {"podCertificate": {**part, **more}}


def test_a_pod_gets_the_certificate_that_a_signer_issues(cluster: Cluster, node: Node) -> None:
    made = create(cluster, "certified", certificate_source(userAnnotations={"example.com/for": "me"}))
    with pytest.raises(VolumeError, match="credential bundle is not issued yet"):
        node.mount(made)
    request = request_of(cluster, made)
    assert request["spec"]["podUID"] == made["metadata"]["uid"] and request["spec"]["maxExpirationSeconds"] == 86400
    assert request["spec"]["unverifiedUserAnnotations"] == {"example.com/for": "me"}
    with pytest.raises(StatusError, match="within 5 minutes"):
        answer(cluster.client, request, issued(request, began=400))
    with pytest.raises(StatusError, match="not issued to the requested public key"):
        answer(cluster.client, request, {**issued(request), "certificateChain": Authority.new("a").pem.decode()})
    status = issued(request)
    done = answer(cluster.client, request, status)
    cluster.client.wait(lambda: made["metadata"]["uid"] in node.changed)
    folder = node.mount(made)
    key = (folder / "key.pem").read_text()
    assert (folder / "all.pem").read_text() == key + status["certificateChain"]
    with pytest.raises(StatusError, match="immutable after PodCertificateRequest is issued"):
        answer(cluster.client, done, {"conditions": [condition("Denied")]})


def test_a_pod_whose_certificate_is_denied_is_told_why(cluster: Cluster, node: Node) -> None:
    made = create(cluster, "denied", certificate_source())
    with pytest.raises(VolumeError):
        node.mount(made)
    answer(cluster.client, request_of(cluster, made), {"conditions": [condition("Denied", "not you")]})
    cluster.client.wait(lambda: made["metadata"]["uid"] in node.changed)
    with pytest.raises(VolumeError, match='was denied, reason="Test", message="not you"'):
        node.mount(made)


def test_who_may_ask_and_who_may_answer(cluster: Cluster, node: Node) -> None:
    """A node asks for its own pods alone, and whoever answers has the right to sign."""
    made = create(cluster, "asking", certificate_source())
    with pytest.raises(VolumeError):
        node.mount(made)
    request = request_of(cluster, made)
    rules = [{"apiGroups": ["certificates.k8s.io"], "resources": ["podcertificaterequests/status"], "verbs": ["*"]}]
    access = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": "answering"}}
    cluster.client.create({**access, "kind": "ClusterRole", "rules": rules})
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "answering"}
    ann = {"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": "ann"}
    cluster.client.create({**access, "kind": "ClusterRoleBinding", "roleRef": role, "subjects": [ann]})
    with pytest.raises(StatusError, match='not permitted to "sign" for signer'):
        answer(user(cluster, "ann"), request, issued(request))
    path, meta = f"/apis/{GROUP}/namespaces/default/podcertificaterequests", {"generateName": "other-"}
    other = {**request, "metadata": meta}
    with pytest.raises(StatusError, match='not the requesting node "m"'):
        user(cluster, "system:node:m", "system:nodes").raw("POST", path, other)
    with pytest.raises(StatusError, match="differs from the real one"):
        own = user(cluster, "system:node:n", "system:nodes")
        own.raw("POST", path, {**other, "spec": {**request["spec"], "podUID": "another"}})


def user(cluster: Cluster, name: str, *groups: str) -> Client:
    return Client(HttpClient.from_kubeconfig(cluster.kubeconfig_for(name, *groups)), cluster.ask)
