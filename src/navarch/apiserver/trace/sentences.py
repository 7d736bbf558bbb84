"""Says in a plain sentence what a change of an object did. Everything here only compares two states of it."""

from __future__ import annotations

from collections.abc import Iterator

from navarch.api.objects import TERMINAL, generation_of, is_deleting, is_terminal
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

API_SERVER = "api-server"
SCHEDULER = "scheduler"
CONTROLLER_PREFIX = "system:serviceaccount:kube-system:"
TOLD_BY_CHANGES = frozenset(("Scheduled", "Started", "SuccessfulCreate", "SuccessfulDelete", "ScalingReplicaSet"))
"""Reasons of Events that repeat a change, which is a step already."""
COUNTS = {
    "Deployment": ("availableReplicas", "spec", "replicas"),
    "ReplicaSet": ("availableReplicas", "spec", "replicas"),
    "StatefulSet": ("availableReplicas", "spec", "replicas"),
    "DaemonSet": ("numberAvailable", "status", "desiredNumberScheduled"),
}
"""A kind of workload -> the field of its status that counts available pods, and the path to how many are wanted."""


def component_of(user: str) -> str:
    """Names the part of the cluster that writes as a user. Anybody else keeps their name."""
    if user.startswith("system:node:"):
        return "kubelet"
    if user.startswith(CONTROLLER_PREFIX):
        return user.rpartition(":")[2]
    if user in ("", "system:apiserver"):
        return API_SERVER
    return user.removeprefix("system:kube-").removeprefix("system:")


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


def stored(kind: str, old: Obj | None, new: Obj | None, revision: int) -> str:
    """Tells of a write that the user asked for."""
    if new is None:
        did = f"Removed the {kind} from the store"
    elif old and is_deleting(new) and not is_deleting(old):
        did = f"Marked the {kind} for deletion, and stored that"
    else:
        did = f"Stored the {'changed' if old else 'new'} {kind}"
    return f"{did} at revision {revision}. Everybody who watches it is told."


def ordered(kind: str, old: Obj | None, new: Obj | None) -> str:
    """Tells of a change in what should be. It is empty where only a status or some metadata changed."""
    if new is None:
        return f"Removed the {kind}."
    replicas = get(new, "spec", "replicas", default=None) if kind in COUNTS else None
    if old is None:
        if kind == "Pod" and not new["spec"].get("nodeName"):
            return "Created the Pod. It has no node yet."
        return f"Created the {kind}" + ("." if replicas is None else f", for {counted(replicas, 'pod')}.")
    if is_deleting(new) and not is_deleting(old):
        grace = new["metadata"].get("deletionGracePeriodSeconds")
        return f"Asked the {kind} to end" + (f", within {grace} s." if grace else ".")
    if replicas is not None and replicas != (before := old["spec"].get("replicas")):
        return f"Scaled the {kind} from {before} to {counted(replicas, 'pod')}."
    return f"Changed the {kind}'s spec." if old.get("spec") != new.get("spec") else ""


def bound(node: str, feasible: int = 0, total: int = 0) -> str:
    """Tells of the scheduler's choice, with its counts of nodes where they are known."""
    if not total:
        return f"Bound the Pod to node {node}."
    best = ", and none scored higher" if feasible > 1 else ""
    return f"Chose node {node}: the Pod fits on {feasible} of {counted(total, 'node')}{best}."


def reported(kind: str, old: Obj, new: Obj) -> str:
    """Tells of a change in what is. It is empty where nothing changed that is worth a step."""
    if kind == "Pod":
        return " ".join(_pod_news(old, new))
    if kind in COUNTS:
        (before, _), (now, wanted) = _counts(kind, old), _counts(kind, new)
        return f"Counted {now} of {counted(wanted, 'pod')} as available." if now != before else ""
    phase = get(new, "status", "phase", default="")
    if phase and phase != get(old, "status", "phase", default=""):
        return f"The {kind} is {phase}."
    return " ".join(f"The {kind} is {name}." for name in sorted(_conditions(new) - _conditions(old)))


def _pod_news(old: Obj, new: Obj) -> Iterator[str]:
    was, now = old.get("status") or {}, new.get("status") or {}
    if now.get("startTime") and not was.get("startTime"):
        yield "Has taken the Pod on."
    if now.get("podIP") and now["podIP"] != was.get("podIP"):
        yield f"Its sandbox has the address {now['podIP']}."
    before = dict(_container_states(was))
    for name, state in _container_states(now):
        if state and state != before.get(name):
            yield f"Container {name} {state}."
    if ("Ready" in _conditions(new)) != ("Ready" in _conditions(old)):
        yield "The Pod is ready." if "Ready" in _conditions(new) else "The Pod is no longer ready."
    if now.get("phase") in TERMINAL and now["phase"] != was.get("phase"):
        yield f"The Pod has {now['phase'].lower()}."


def _container_states(status: Obj) -> Iterator[tuple[str, str]]:
    for container in (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())):
        state: Obj = container.get("state") or {}
        waits = get(state, "waiting", "reason", default="")
        if "running" in state:
            yield container["name"], "runs"
        elif "terminated" in state:
            yield container["name"], f"ended with exit code {state['terminated'].get('exitCode', 0)}"
        elif waits not in ("", "ContainerCreating", "PodInitializing"):
            yield container["name"], f"waits: {waits}"


def _conditions(obj: Obj) -> set[str]:
    return {each["type"] for each in get(obj, "status", "conditions") or () if each.get("status") == "True"}


def _counts(kind: str, obj: Obj) -> tuple[int, int]:
    available, *wanted = COUNTS[kind]
    return get(obj, "status", available, default=0), get(obj, *wanted, default=0)


def endpoints(service: str, old: Obj | None, new: Obj | None) -> str:
    """Tells which addresses an EndpointSlice offers that it did not, and the other way round."""
    before, now = _ready_addresses(old), _ready_addresses(new)
    said = [
        f"{did} {', '.join(sorted(addresses))} {where} the ready endpoints of Service {service}."
        for did, where, addresses in (("Added", "to", now - before), ("Took", "off", before - now))
        if addresses
    ]
    return " ".join([*said, "Service proxies make their rules from these."]) if said else ""


def _ready_addresses(piece: Obj | None) -> set[str]:
    ready = (each for each in get(piece or {}, "endpoints") or () if get(each, "conditions", "ready", default=True))
    return {address for each in ready for address in each["addresses"][:1]}


def event(obj: Obj) -> str:
    """Tells what an Event says, and of which container."""
    container = get(obj, "involvedObject", "fieldPath", default="").partition("{")[2].rstrip("}")
    message = obj.get("message", "").strip().rstrip(".")
    text = f"For container {container}: {message}." if container else f"{message}."
    return f"Warning {obj.get('reason', '')}: {text}" if obj.get("type") == "Warning" else text


def unfinished(kind: str, obj: Obj) -> str:
    """Says what is still to come of an object. It is empty where the object is at rest."""
    if is_deleting(obj):
        return "is being deleted"
    if kind == "Pod":
        at_rest = "Ready" in _conditions(obj) or is_terminal(obj)
        return "" if at_rest else "is not ready" if obj["spec"].get("nodeName") else "has no node"
    if kind == "Job":
        return "" if _conditions(obj) & {"Complete", "Failed", "Suspended"} else "has not finished"
    if kind not in COUNTS:
        return ""
    if get(obj, "status", "observedGeneration", default=0) < generation_of(obj):
        return "was not seen by its controller"
    available, wanted = _counts(kind, obj)
    return "" if available == wanted else f"has {available} of {counted(wanted, 'pod')} available"
