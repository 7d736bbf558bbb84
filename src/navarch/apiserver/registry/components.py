"""The statuses of the control plane's parts, as they are at the moment."""

from __future__ import annotations

from navarch.apiserver.call import Call
from navarch.apiserver.core import Core
from navarch.apiserver.registry.subresource import SubresourceHandler
from navarch.machinery import errors
from navarch.machinery.clock import parse_time
from navarch.machinery.types import GroupResource, Obj

LEASES = GroupResource("coordination.k8s.io", "leases")
NAMESPACE = "kube-system"
PARTS = {"controller-manager": "kube-controller-manager", "scheduler": "kube-scheduler"}
"""Parts and their leases."""
STORE = "etcd-0"


class ComponentStatuses(SubresourceHandler):
    """A part works that runs in this process, or that keeps its lease; the store works that this server runs on."""

    definition = "io.k8s.api.core.v1.ComponentStatus"

    def __init__(self, core: Core) -> None:
        self._core = core

    async def get(self, call: Call) -> Obj:
        if call.name != STORE and call.name not in PARTS:
            raise errors.not_found(GroupResource("", "componentstatus"), call.name)
        return self._status(call.name)

    async def everything(self, call: Call) -> list[Obj]:
        return [self._status(name) for name in sorted((STORE, *PARTS))]

    def _status(self, name: str) -> Obj:
        wrong = self._wrong(name)
        condition = {"type": "Healthy", "status": "False" if wrong else "True", "message": wrong or "ok"}
        return {"kind": "ComponentStatus", "apiVersion": "v1", "metadata": {"name": name}, "conditions": [condition]}

    def _wrong(self, name: str) -> str:
        """Returns why a part does not work; empty where it does."""
        if name == STORE:
            if not self._core.progress.started:
                return "the store is being read"
            return self._core.store.failure or ". ".join(alarm.message for alarm in self._core.progress.alarms)
        if name in self._core.progress.components:
            return ""
        lease = self._core.lookup(LEASES, NAMESPACE, PARTS[name])
        spec = lease.get("spec") or {} if lease else {}
        renewed = spec.get("renewTime")
        if not renewed or not spec.get("holderIdentity"):
            return f"nobody holds the lease {NAMESPACE}/{PARTS[name]}"
        if parse_time(renewed) + (spec.get("leaseDurationSeconds") or 0) < self._core.world.now():
            return f"the lease {NAMESPACE}/{PARTS[name]} was last renewed at {renewed}"
        return ""
