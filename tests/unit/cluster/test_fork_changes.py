"""What `navarch fork diff` leaves out."""

from __future__ import annotations

import orjson
import pytest

from navarch.cluster.forks.changes import changes
from navarch.store.interface import KV


@pytest.mark.parametrize(("name", "routine"), [("kubernetes.io:kube-apiserver-serving:2d0a", True), ("yours", False)])
def test_only_the_trust_bundle_of_the_forks_own_authority_is_routine(name: str, routine: bool) -> None:
    bundle = {"apiVersion": "certificates.k8s.io/v1", "kind": "ClusterTrustBundle", "metadata": {"name": name}}
    stored = KV(f"/registry/certificates.k8s.io/clustertrustbundles/{name}", orjson.dumps(bundle), 1, 1)
    assert [change["routine"] for change in changes([], [stored])] == [routine]
