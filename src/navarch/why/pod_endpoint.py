"""Serves what only the control plane's memory has of a pod: the reasons of the scheduler and of the controllers.

The path, /navarch/why/pods/NAMESPACE/NAME, is a nonResourceURL. `pod.py` makes findings of the answer.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Protocol

from navarch.api.objects import controller_of
from navarch.apiserver.negotiate import dump
from navarch.apiserver.request import Request, Response
from navarch.apiserver.server import ApiServer
from navarch.machinery import errors
from navarch.machinery.types import GroupResource, Key, Obj
from navarch.why.pod import PREFIX

if TYPE_CHECKING:
    from navarch.controllers.registry import Running
    from navarch.scheduler.scheduler import Scheduler

PODS = GroupResource("", "pods")
OWNERS = {
    "ReplicaSet": ("replicaset-controller", GroupResource("apps", "replicasets")),
    "ReplicationController": ("replication-controller", GroupResource("", "replicationcontrollers")),
    "Deployment": ("deployment-controller", GroupResource("apps", "deployments")),
    "StatefulSet": ("statefulset-controller", GroupResource("apps", "statefulsets")),
    "DaemonSet": ("daemonset-controller", GroupResource("apps", "daemonsets")),
    "Job": ("job-controller", GroupResource("batch", "jobs")),
}
"""Kind of an owner -> its controller, and its resource."""


class ControlPlane(Protocol):
    """The parts that run beside the API server."""

    scheduler: Scheduler | None
    controllers: Running | None


def serve(server: ApiServer, plane: ControlPlane) -> None:
    """Answers under PREFIX from now on."""

    def handle(request: Request) -> Response:
        parts = request.segments()
        if len(parts) != 5 or parts[2] != "pods":
            raise errors.path_not_found()
        return Response(200, dump(_answer(server, plane, parts[3], parts[4])))

    server.routes.below[PREFIX] = handle


def _answer(server: ApiServer, plane: ControlPlane, namespace: str, name: str) -> Obj:
    pod = server.core.lookup(PODS, namespace, name)
    if pod is None:
        raise errors.not_found(PODS, name)
    scheduling = plane.scheduler.why(namespace, name) if plane.scheduler else None
    owners = list(_owners(server, plane, pod, namespace))
    return {"pod": pod, "scheduling": scheduling, "owners": owners}


def _owners(server: ApiServer, plane: ControlPlane, obj: Obj, namespace: str) -> Iterator[Obj]:
    """Yields what each controller above an object has last decided, and why."""
    for _ in range(4):
        owner = controller_of(obj)
        if owner is None or owner["kind"] not in OWNERS:
            return
        controller, resource = OWNERS[owner["kind"]]
        said = plane.controllers.why(controller, Key(namespace, owner["name"])) if plane.controllers else None
        yield {
            "kind": owner["kind"],
            "name": owner["name"],
            "reasons": list(said.reasons) if said else [],
            "error": said.error if said else "",
        }
        found = server.core.lookup(resource, namespace, owner["name"])
        if found is None:
            return
        obj = found
