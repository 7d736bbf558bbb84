"""Publishes the authority of the API server's certificate as a ClusterTrustBundle.

Source: certificates/clustertrustbundlepublisher.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Sequence

from navarch.client.resources import CLUSTER_TRUST_BUNDLES, NAMESPACES
from navarch.controlloop.plan import Caches, Create, Delete, Plan, Update, Watch
from navarch.machinery.types import Key, Obj, key_of

SIGNER = "kubernetes.io/kube-apiserver-serving"
SYSTEM = "kube-system"
"""The namespace whose creation starts the controller: there is one bundle, whatever happens."""


class TrustBundlePublisher:
    """Keeps one bundle of the signer, named after its contents, and no other."""

    name = "kube-apiserver-serving-clustertrustbundle-publisher-controller"

    def __init__(self, ca: str) -> None:
        self.use_authority(ca)
        self.watches = (
            Watch(NAMESPACES, lambda old, new, caches: [Key("", SIGNER)] if _is_system(new) else ()),
            Watch(CLUSTER_TRUST_BUNDLES, _keys),
        )

    def use_authority(self, ca: str) -> None:
        prefix = SIGNER.replace("/", ":")
        self._ca, self._name = ca, f"{prefix}:{hashlib.sha256(ca.encode()).hexdigest()[:24]}"

    def observe(self, key: Key, caches: Caches) -> Sequence[Obj] | None:
        return [bundle for bundle in caches[CLUSTER_TRUST_BUNDLES].list() if _is_ours(bundle)]

    def reconcile(self, observed: Sequence[Obj], now: float) -> Plan:
        current = next((bundle for bundle in observed if bundle["metadata"]["name"] == self._name), None)
        others = [bundle for bundle in observed if bundle is not current]
        plan = Plan([Delete(CLUSTER_TRUST_BUNDLES, key_of(bundle)) for bundle in others])
        spec = {"signerName": SIGNER, "trustBundle": self._ca}
        if current is None:
            meta = {"name": self._name}
            made = {
                "apiVersion": "certificates.k8s.io/v1",
                "kind": "ClusterTrustBundle",
                "metadata": meta,
                "spec": spec,
            }
            plan.actions.insert(0, Create(CLUSTER_TRUST_BUNDLES, made, exists_ok=True))
        elif current["spec"] != spec:
            plan.actions.insert(0, Update(CLUSTER_TRUST_BUNDLES, {**current, "spec": spec}))
        plan.reasons.append("the authority is published" if plan.actions else "what is published is right")
        return plan


def _is_ours(bundle: Obj) -> bool:
    return bundle["spec"].get("signerName") == SIGNER


def _is_system(namespace: Obj | None) -> bool:
    return namespace is not None and namespace["metadata"]["name"] == SYSTEM


def _keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    bundle = new or old
    return [Key("", SIGNER)] if bundle is not None and _is_ours(bundle) else ()
