"""Looks after the pods that stand for the parts of a cluster, and after their DaemonSets. The plugins are our own."""

from __future__ import annotations

from navarch.api import built_in, objects
from navarch.apiserver.admission.chain import PODS, BasePlugin, refuse
from navarch.apiserver.admission.interface import AdmissionRequest
from navarch.apiserver.admission.noderestriction import NODE_GROUP
from navarch.machinery import trees
from navarch.machinery.types import GroupResource, Obj

DAEMON_SETS = GroupResource("apps", "daemonsets")
DAEMON_SET_CONTROLLER = "system:serviceaccount:kube-system:daemon-set-controller"
PROXY = "kube-proxy"
SECOND_PROXY = (
    "this cluster needs no other kube-proxy: its own runs inside each node's process, and a second one would compete with it "
    "for the nodes' ports and packets. Leave this DaemonSet out; the settings are in: kubectl -n kube-system edit configmap kube-proxy"
)


class _PartsPlugin(BasePlugin):
    def matches(self, request: AdmissionRequest) -> bool:
        writes = request.operation in ("CREATE", "UPDATE") and request.subresource in ("", "ephemeralcontainers")
        return request.resource in (PODS, DAEMON_SETS) and writes

    def handles(self, request: AdmissionRequest) -> bool:
        return request.namespace == built_in.NAMESPACE


class BuiltInPodProtection(_PartsPlugin):
    """Keeps anybody from making a pod that passes for a part, whose deletion would restart that part. It is asked first.

    Such pods come from their node, or from the DaemonSet that has the part's name. They take no debug containers."""

    name = "BuiltInPodProtection"

    async def admit(self, request: AdmissionRequest) -> None:
        """Notes the container as it was asked for."""
        pod = _pod_in(request, request.object)
        if built_in.part_named(pod):
            request.memory = {self.name: trees.copy(pod["spec"]["containers"][0]), **(request.memory or {})}

    async def validate(self, request: AdmissionRequest) -> None:
        pod, old = _pod_in(request, request.object), _pod_in(request, request.old)
        if request.resource == DAEMON_SETS:
            request.warnings.extend(_without_effect(old, pod))
            return
        if not (part := built_in.part_named(pod)):
            return
        if request.subresource:
            raise refuse(request, built_in.no_container(part, pod["spec"].get("nodeName", "NAME")))
        if part == built_in.part_named(old) or NODE_GROUP in request.user.groups or built_in.is_orphan(pod):
            return
        if request.user.name != DAEMON_SET_CONTROLLER or (objects.controller_of(pod) or {}).get("name") != part:
            raise refuse(request, f"there is no image {built_in.IMAGES}{part}: only the cluster's own pods name it")


class BuiltInDaemonSets(BasePlugin):
    """Refuses another kube-proxy in the place of the cluster's own, and tells whoever would stop a part that it goes on.

    It is asked before the object is validated, where a manifest of kubeadm would be refused for its selector."""

    name = "BuiltInDaemonSets"

    def matches(self, request: AdmissionRequest) -> bool:
        return request.resource == DAEMON_SETS and not request.subresource

    def handles(self, request: AdmissionRequest) -> bool:
        return request.namespace == built_in.NAMESPACE

    async def admit(self, request: AdmissionRequest) -> None:
        if trees.get(request.object, "metadata", "name") != PROXY:
            return
        pod, old = _pod_in(request, request.object), _pod_in(request, request.old)
        if not built_in.part_named(pod) and (not old or built_in.part_named(old)):
            raise refuse(request, SECOND_PROXY)

    async def validate(self, request: AdmissionRequest) -> None:
        pod, old = _pod_in(request, request.object), _pod_in(request, request.old)
        if not (part := built_in.part_named(old)):
            return
        if request.operation == "DELETE":
            request.warnings.append(f"{part} goes on running inside each node's process; its DaemonSet only shows it")
        elif any(trees.get(old, "spec", name) != trees.get(pod, "spec", name) for name in ("nodeSelector", "affinity")):
            request.warnings.append(f"{part} goes on running on every node, also on one that is left without its pod")


class BuiltInPodImage(_PartsPlugin):
    """Takes back the other image, or the further containers, that a webhook or a policy has given to a part's pod. It is asked last.

    With them the pod would stand for nothing, and could not start either."""

    name = "BuiltInPodImage"

    async def admit(self, request: AdmissionRequest) -> None:
        pod, asked = _pod_in(request, request.object), (request.memory or {}).get(BuiltInPodProtection.name)
        if asked and pod.get("spec"):
            spec = pod["spec"]
            own = next((each for each in spec.get("containers") or () if each.get("name") == asked.get("name")), asked)
            spec["containers"] = [own | {"image": asked["image"]}]
            spec.pop("initContainers", None)


def _pod_in(request: AdmissionRequest, obj: Obj | None) -> Obj:
    """Returns a pod itself, and a DaemonSet's template."""
    return (obj if request.resource == PODS else trees.get(obj, "spec", "template")) or {}


def _without_effect(old: Obj, new: Obj) -> list[str]:
    """Returns the warning for somebody who changes what a part's pods would run."""
    part = built_in.part_named(old)
    fields = "containers", "initContainers", "volumes"
    if not part or all(trees.get(old, "spec", name) == trees.get(new, "spec", name) for name in fields):
        return []
    if built_in.part_named(new):
        return [f"{part} runs inside each node's process, so only configmap/{part} changes what it does"]
    return [f"{part} goes on running inside each node's process; these pods will be ordinary ones beside it"]
