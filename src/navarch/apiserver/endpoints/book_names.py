"""Tells somebody who asks for a part by the name that it has in books what it is called here."""

from __future__ import annotations

from navarch.api import built_in
from navarch.apiserver.admission.built_in import DAEMON_SETS
from navarch.apiserver.core import Core
from navarch.apiserver.request import Request, RequestInfo
from navarch.machinery.trees import get

NO_DEPLOYMENT = (
    "here every node answers DNS itself, so coredns is no Deployment: use daemonset/coredns, as in: "
    "kubectl -n kube-system rollout restart daemonset/coredns"
)
HINTS = {
    ("apps", "deployments", "coredns"): ("coredns", NO_DEPLOYMENT),
    ("", "configmaps", "kube-proxy-config"): ("kube-proxy", "here the proxy's settings are in configmap/kube-proxy"),
    ("apps", "daemonsets", "aws-node"): ("kube-proxy", "here the pod network is part of each node, and has no pods"),
}
"""Group, resource and name -> the DaemonSet that shows the cluster to have built-in parts, and the warning."""


def hints_for_none(core: Core, request: Request, empty: RequestInfo) -> list[str]:
    """Returns the warnings that go with an empty list in which somebody has looked for CoreDNS."""
    selector = request.param("labelSelector")
    looks = "k8s-app=kube-dns" in selector if selector else "as=Table" in request.headers.get("accept", "")
    return hints(core, empty, "coredns") if looks else []


def hints(core: Core, missing: RequestInfo, name: str) -> list[str]:
    """Returns the warnings that go with the answer that an object is not found."""
    known = HINTS.get((missing.group, missing.resource, name))
    if known is None or missing.namespace != built_in.NAMESPACE:
        return []
    part, hint = known
    template = get(core.lookup(DAEMON_SETS, built_in.NAMESPACE, part) or {}, "spec", "template")
    return [hint] if built_in.part_named(template) else []
