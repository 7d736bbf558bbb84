"""Keeps anybody from making a pod that passes for a part of the cluster, whose deletion would restart that part."""

from __future__ import annotations

from navarch.api import built_in, objects
from navarch.apiserver.admission.chain import PODS, BasePlugin, refuse
from navarch.apiserver.admission.interface import AdmissionRequest
from navarch.apiserver.admission.noderestriction import NODE_GROUP

DAEMON_SET_CONTROLLER = "system:serviceaccount:kube-system:daemon-set-controller"


class BuiltInPodProtection(BasePlugin):
    """Such pods come from their node, or from the DaemonSet that has the part's name. They take no debug containers."""

    name = "BuiltInPodProtection"

    def matches(self, request: AdmissionRequest) -> bool:
        writes = request.operation in ("CREATE", "UPDATE") and request.subresource in ("", "ephemeralcontainers")
        return request.resource == PODS and writes

    def handles(self, request: AdmissionRequest) -> bool:
        return request.namespace == built_in.NAMESPACE

    async def validate(self, request: AdmissionRequest) -> None:
        pod = request.object
        if pod is None or not (part := built_in.part_named(pod)):
            return
        if request.subresource:
            raise refuse(request, built_in.no_container(part, pod["spec"].get("nodeName", "NAME")))
        if part == built_in.part_named(request.old) or NODE_GROUP in request.user.groups:
            return
        if request.user.name != DAEMON_SET_CONTROLLER or (objects.controller_of(pod) or {}).get("name") != part:
            raise refuse(request, f"there is no image {built_in.IMAGES}{part}: only the cluster's own pods name it")
