"""Tells Nodes what the cloud knows of their machines. Source: cloud-provider/controllers/node and nodelifecycle."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import NamedTuple

from navarch.api import objects
from navarch.api.well_known import REGION, ZONE
from navarch.client.interface import Client
from navarch.client.resources import NODES
from navarch.cloud.balanced import addresses_of
from navarch.cloud.provider import Instance, Instances
from navarch.controlloop.plan import Action, Caches, Delete, EventOnResult, Plan, RecordEvent, Update, Watch
from navarch.machinery.clock import parse_time
from navarch.machinery.types import Key, Obj, key_of

UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"
SHUTDOWN = "node.cloudprovider.kubernetes.io/shutdown"
PROVIDED_IPS = "alpha.kubernetes.io/provided-node-ip"
RESERVED_LABEL = re.compile(r"(^|\.)(kubernetes|k8s)\.io/")
ADDRESS_SECONDS = 300.0
MONITOR_SECONDS = 5.0
RETRY_SECONDS = 30.0


class Observed(NamedTuple):
    node: Obj
    instance: Instance | None = None
    problem: str = ""
    """Why the cloud has not said whether there is one."""


class _InstanceController:
    """Observes a node together with its machine."""

    def __init__(self, instances: Instances) -> None:
        self.watches = (Watch(NODES, _node_keys),)
        self._instances = instances

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        node = caches[NODES].get("", key.name)
        return Observed(node) if node else None

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        try:
            return observed._replace(instance=await self._instances.get(observed.node))
        except OSError as error:
            return observed._replace(problem=str(error))


class CloudNodeController(_InstanceController):
    """Initializes new nodes, and keeps the addresses of all up to date."""

    name = "cloud-node-controller"

    def reconcile(self, observed: Observed, now: float) -> Plan:
        node, instance, problem = observed
        if problem:
            event = RecordEvent(node, "Warning", "SyncNodeFailed", f"Error finding the node's machine: {problem}")
            return Plan([event], requeue_after=_patience(node, now), reasons=[problem])
        if instance is None:
            return Plan(again=True, reasons=["the cloud does not know its machine"])
        provided = [ip for ip in objects.annotations_of(node).get(PROVIDED_IPS, "").split(",") if ip]
        if unknown := set(provided) - {each["address"] for each in instance.addresses}:
            return Plan(again=True, reasons=[f"its machine does not have {min(unknown)}, which the kubelet names"])
        actions: list[Action] = []
        if instance.addresses and (addresses := _addresses(node, instance, provided)) != addresses_of(node):
            actions.append(Update(NODES, {**node, "status": {**node["status"], "addresses": addresses}}, "status"))
        if objects.has_taint(node, UNINITIALIZED):
            actions.append(Update(NODES, _initialized(node, instance)))
            actions.append(RecordEvent(node, "Normal", "Synced", "Node synced successfully"))
        return Plan(actions, requeue_after=ADDRESS_SECONDS, reasons=[f"its machine is {instance.provider_id}"])


def _patience(node: Obj, now: float) -> float:
    """Returns how long to wait after a failure. It grows with the node's age: pods wait for a new one."""
    age = now - parse_time(node["metadata"]["creationTimestamp"])
    return min(max(age / 4, 0.5), RETRY_SECONDS)


def _addresses(node: Obj, instance: Instance, provided: list[str]) -> list[Obj]:
    """Returns the machine's addresses. Those that the kubelet names come first, and displace others of their type."""
    chosen = [each for ip in provided for each in instance.addresses if each["address"] == ip]
    types = {each["type"] for each in chosen}
    found = chosen + [each for each in instance.addresses if each["type"] not in types]
    if all(each["type"] != "Hostname" for each in found):
        found += [each for each in addresses_of(node) if each["type"] == "Hostname"]
    return found


def _initialized(node: Obj, instance: Instance) -> Obj:
    labels = {key: value for key, value in instance.labels.items() if not RESERVED_LABEL.search(key)}
    labels.update(objects.labels_of(node))
    for value, *keys in (
        (instance.type, "node.kubernetes.io/instance-type", "beta.kubernetes.io/instance-type"),
        (instance.zone, ZONE, "failure-domain.beta.kubernetes.io/zone"),
        (instance.region, REGION, "failure-domain.beta.kubernetes.io/region"),
    ):
        if value:
            labels.update(dict.fromkeys(keys, value))
    spec = {"providerID": instance.provider_id, **_with_taint(node["spec"], UNINITIALIZED, present=False)}
    return {**node, "metadata": {**node["metadata"], "labels": labels}, "spec": spec}


class CloudNodeLifecycleController(_InstanceController):
    """Deletes nodes whose machines are gone, and taints those that are shut down. It asks only about nodes that are not ready."""

    name = "cloud-node-lifecycle-controller"

    async def fetch(self, observed: Observed, client: Client, now: float) -> Observed:
        return observed if objects.is_ready(observed.node) else await super().fetch(observed, client, now)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        node, instance, problem = observed
        if objects.is_ready(node):
            return Plan(_shutdown_taint(node, present=False), reasons=["it is ready"])
        if problem:
            return Plan(requeue_after=RETRY_SECONDS, reasons=[problem])
        if instance is not None:
            actions = _shutdown_taint(node, present=True) if instance.shut_down else []
            return Plan(actions, requeue_after=MONITOR_SECONDS, reasons=["it is not ready, but its machine exists"])
        key = key_of(node)
        report = EventOnResult(
            node,
            done=("DeletingNode", f"Deleting node {key.name} because it does not exist in the cloud provider"),
            failed=("DeletingNodeFailed", f"Failed deleting node {key.name}: {{error}}"),
        )
        return Plan([Delete(NODES, key, objects.uid_of(node), report=report)], reasons=["its machine is gone"])


def _shutdown_taint(node: Obj, *, present: bool) -> list[Action]:
    if objects.has_taint(node, SHUTDOWN) == present:
        return []
    return [Update(NODES, {**node, "spec": _with_taint(node["spec"], SHUTDOWN, present=present)})]


def _with_taint(spec: Obj, key: str, *, present: bool) -> Obj:
    others = [taint for taint in spec.get("taints") or () if taint["key"] != key]
    return {**spec, "taints": [*others, {"key": key, "effect": "NoSchedule"}] if present else others}


def _node_keys(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    """Names a node unless only its heartbeat has changed: every round costs a call to the cloud."""
    if new is None or (old and old["spec"] == new["spec"] and objects.is_ready(old) == objects.is_ready(new)):
        return ()
    return [key_of(new)]
