"""Explains a pod, in the order of its life: volumes, a node, the start, its containers, and its end."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import zip_longest
from typing import Any

from navarch.api.objects import (
    condition_of,
    controller_of,
    created_at,
    is_deleting,
    is_ready,
    is_terminal,
    labels_of,
    time_of,
)
from navarch.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS
from navarch.controllers.volume_protection import claims_of
from navarch.machinery.patterns import compiled
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.why import container, generic, node
from navarch.why.container import Container
from navarch.why.engine import Finding, Unknown
from navarch.why.mending import careful, names_of, via
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import MOST_NAMES, nearest_or_longer

PREFIX = "/navarch/why/"
MOST_ROWS = 40
"""The table of nodes has so many rows."""
SCHEDULER_SECONDS = 30
"""A scheduler that runs has tried a pod within this."""
START_FAILURES = {
    "FailedMount": "a volume cannot be mounted",
    "FailedMapVolume": "a volume cannot be mapped",
    "FailedAttachVolume": "a volume cannot be attached",
    "FailedCreatePodSandBox": "its sandbox cannot be made",
    "NetworkNotReady": "its node has no pod network",
    "FailedPrepareDynamicResources": "its devices cannot be prepared",
    "Failed": "its node cannot prepare it",
}
"""The reasons of events about a pod whose status says only ContainerCreating."""
MANY_CPUS = re.compile(r"[1-9][05]0")
"""A request of cpu that lacks its unit: 500, where 500m was meant."""
VOLUME_KEY = compiled(r'volume "([^"]+)".*references non-existent (?:config|secret) key: (\S+)')


def path(namespace: str, name: str) -> str:
    return f"{PREFIX}pods/{namespace}/{name}"


def _memory(pod: Subject) -> Obj:
    """Returns what `pod_endpoint.py` says; nothing on another Kubernetes, or for who may not ask it."""
    with suppress(Unknown):
        if pod.asked or not pod.spec.get("nodeName"):
            return pod.facts.at(path(pod.namespace, pod.name)) or {}
    return {}


def _deletion(pod: Subject) -> Iterator[Finding]:
    if not is_deleting(pod.obj):
        return
    overdue = pod.now - time_of(pod.obj["metadata"]["deletionTimestamp"]) > generic.PATIENCE_SECONDS
    name, force = pod.spec.get("nodeName", ""), pod.kubectl("delete", "--force")
    if not name or is_terminal(pod.obj) or not pod.obj["metadata"].get("deletionGracePeriodSeconds"):
        yield from generic.deletion(pod)
    elif _node_trouble(pod):
        said = f"pod {pod.name} stays Terminating: its node {name} is not there to say that it has stopped"
        yield Finding(
            "failed", said, force, careful("force it only if the node is off: else the pod may go on running")
        )
    elif overdue:
        said = f"pod {pod.name} stays Terminating: node {name} has not stopped it within its grace period"
        yield Finding("failed", said, pod.kubectl("describe"))
    else:
        grace = pod.obj["metadata"]["deletionGracePeriodSeconds"]
        said = f"pod {pod.name} is being deleted, and its containers have up to {grace} s to stop"
        yield Finding("waiting", said, pod.kubectl("wait", "--for=delete"))


def _end(pod: Subject) -> Iterator[Finding]:
    """Finds who ended the pod, where that was not its own containers."""
    reason, message = pod.status.get("reason", ""), brief(pod.status.get("message"))
    disruption, on = condition_of(pod.status, "DisruptionTarget") or {}, pod.spec.get("nodeName")
    if pod.status.get("phase") != "Failed":
        return
    if reason == "Evicted":
        remedy = f"kubectl describe node/{on}" if "node" in message.lower() else pod.kubectl("describe")
        yield Finding("failed", f"pod {pod.name} was evicted from node {on}: {message}", remedy)
    elif reason == "DeadlineExceeded":
        said = f"pod {pod.name} was stopped after its activeDeadlineSeconds of {pod.spec.get('activeDeadlineSeconds')}"
        yield Finding("failed", said, f"kubectl logs {pod.name} -n {pod.namespace}")
    elif message.startswith("Pod was rejected"):
        said = f"node {on} refused pod {pod.name} ({reason}){message.removeprefix('Pod was rejected')}"
        yield Finding("failed", said, f"kubectl describe node/{on}")
    elif reason or disruption.get("status") == "True":
        said = f"({reason or disruption.get('reason')}): {message or brief(disruption.get('message'))}"
        yield Finding("failed", f"pod {pod.name} was stopped {said}".removesuffix(": "), pod.kubectl("describe"))


def _claims(pod: Subject) -> Iterator[Finding]:
    if pod.status.get("phase") != "Pending":
        return
    named = {get(volume, "persistentVolumeClaim", "claimName") for volume in pod.spec.get("volumes") or ()}
    for name in sorted(claims_of(pod.obj)):
        claim = pod.facts.get(PERSISTENT_VOLUME_CLAIMS, name, pod.namespace)
        if claim is None and name in named:  # that of an ephemeral volume is yet to be made
            said = f"pod {pod.name} cannot start: there is no claim {name} in namespace {pod.namespace}"
            remedy = f"kubectl get pvc -n {pod.namespace}  # make it, or correct claimName"
            yield Finding("failed", said, remedy, _like_claim(pod, name))
        elif claim and get(claim, "status", "phase") != "Bound":
            found = pod.follow(PERSISTENT_VOLUME_CLAIMS, claim)
            if found and found.result == "failed":
                yield via(found, f"pod {pod.name} needs claim {name}")


def _like_claim(pod: Subject, name: str) -> list[str]:
    with suppress(Unknown):
        others = names_of(pod.facts.list(PERSISTENT_VOLUME_CLAIMS, pod.namespace, limit=str(MOST_NAMES)))
        if meant := nearest_or_longer(name, others):
            return [f"did you mean claim {meant}?"]
    return []


def _node(pod: Subject) -> Iterator[Finding]:
    scheduling: Obj = _memory(pod).get("scheduling") or {}
    details = _placement(pod, scheduling) if scheduling else []
    if name := pod.spec.get("nodeName"):
        yield _node_trouble(pod) or Finding("ok", f"pod {pod.name} is on node {name}", details=details)
    elif not is_terminal(pod.obj) and not is_deleting(pod.obj):
        found = _unscheduled(pod, scheduling)
        yield found._replace(details=[*found.details, *details])


def _node_trouble(pod: Subject) -> Finding | None:
    name = pod.spec["nodeName"]
    if is_terminal(pod.obj) or (is_ready(pod.obj) and not pod.asked and not is_deleting(pod.obj)):
        return None
    with suppress(Unknown):
        if (found := pod.facts.get(NODES, name)) is not None:
            return node.not_ready(found)
        return Finding("failed", f"pod {pod.name} is on node {name}, and there is no such node", _off_its_node(pod))
    return None


def _off_its_node(pod: Subject) -> str:
    """Returns the remedy for a node that is not there. Deleting the pod is none where its template names that node."""
    if not controller_of(pod.obj):
        return "kubectl get nodes"
    if get(container.owner_of(pod), "spec", "template", "spec", "nodeName") == pod.spec["nodeName"]:
        return next(_containers_of(pod)).edit("nodeName")
    return pod.kubectl("delete", "--force")


def _unscheduled(pod: Subject, scheduling: Obj) -> Finding:
    watch, scheduler = pod.kubectl("get", "--watch"), pod.spec.get("schedulerName")
    if gates := [gate["name"] for gate in pod.spec.get("schedulingGates") or ()]:
        remedy = pod.kubectl("patch", """--type=merge -p '{"spec":{"schedulingGates":null}}'""")
        said = f"pod {pod.name} is held back by scheduling gates: {', '.join(gates)}"
        return Finding("waiting", said, remedy, careful("it then starts without what the gates wait for"))
    if nominated := pod.status.get("nominatedNodeName"):
        return Finding("waiting", f"pod {pod.name} is on its way to node {nominated}, where room is being made", watch)
    if waits := scheduling.get("waits"):
        return Finding("waiting", f"pod {pod.name} is on no node yet: {brief(waits)}", watch)
    if message := (condition_of(pod.status, "PodScheduled") or {}).get("message"):
        if "unbound immediate PersistentVolumeClaims" in message:  # the check of claims finds one that is broken
            return Finding("waiting", f"pod {pod.name} gets a node once its claims have their volumes", watch)
        said = brief(re.split(r" (?:no new claims to deallocate, )?preemption: ", message)[0])
        if "ReadWriteOncePod" in said:
            remedy = "run one pod only, or give each pod a claim of its own"
            return Finding(
                "failed",
                f"pod {pod.name} needs a claim that is for one pod at a time (ReadWriteOncePod), and in use",
                remedy,
            )
        remedy = scheduling.get("change") or ("kubectl describe nodes" if "0/" in said else pod.kubectl("describe"))
        return _slip(pod, Finding("failed", f"no node takes pod {pod.name}: {said}", remedy))
    if pod.now - created_at(pod.obj) < SCHEDULER_SECONDS:
        return Finding(
            "waiting", f"pod {pod.name} is on its way: the scheduler {scheduler} has not tried it yet", watch
        )
    remedy = "navarch status" if scheduler == "default-scheduler" else "start it, or take spec.schedulerName out"
    return Finding("failed", f"pod {pod.name} is on no node: the scheduler {scheduler} has never tried it", remedy)


def _slip(pod: Subject, refused: Finding) -> Finding:
    """Adds the slip of the pen for which no node takes a pod: cpu without its unit, or a label in other capitals."""
    for each in _containers_of(pod) if "Insufficient cpu" in refused.reason else ():
        if MANY_CPUS.fullmatch(cpu := str(get(each.spec, "resources", "requests", "cpu"))):
            said = f"{refused.reason}; it requests {cpu} whole CPUs, where {cpu}m was probably meant"
            return Finding("failed", said, each.edit(f"cpu to {cpu}m"))
    with suppress(Unknown):
        for key, value in (pod.spec.get("nodeSelector") or {}).items() if "selector" in refused.reason else ():
            values = {labels_of(each).get(key, "") for each in pod.facts.list(NODES, limit=str(MOST_NAMES))}
            if value not in values and (alike := sorted(each for each in values if each.lower() == value.lower())):
                said = f"{refused.reason}; it asks for {key}={value}, and a node has {key}={alike[0]}"
                return Finding("failed", said, next(_containers_of(pod)).edit("nodeSelector"))
    return refused


def _placement(pod: Subject, scheduling: Obj) -> list[str]:
    """Returns the scheduler's own reasons, node by node."""
    lines, decision, name = list[str](), scheduling.get("decision"), pod.spec.get("nodeName")
    if name and decision and decision["node"] == name:
        lines.append(
            f"chosen of {decision['feasible']} fitting nodes ({decision['total']} in all), with the best score"
        )
    if group := scheduling.get("group"):
        counted = f"{group['pods']} pods, {group['scheduled']} of them with a node"
        lines.append(f"tried together with pod group {group['name']}: {counted}, at least {group['least']} or none")
    return lines + _table(scheduling["nodes"])


def _table(rows: Sequence[Sequence[Any]]) -> list[str]:
    if not rows:
        return ["there are no nodes"]
    cells = [[str(cell) for cell in row] for row in rows[:MOST_ROWS]]
    widths = [max(map(len, column)) for column in zip_longest(*cells, fillvalue="")]
    lines = ["  " + "  ".join(map(str.ljust, row, widths)).rstrip() for row in cells]
    more = [f"  and {len(rows) - MOST_ROWS} more"] if len(rows) > MOST_ROWS else []
    return ["as the nodes look to it now:", *lines, *more]


def _containers_of(pod: Subject) -> Iterator[Container]:
    for field, reported in (("initContainers", "initContainerStatuses"), ("containers", "containerStatuses")):
        statuses = {each["name"]: each for each in pod.status.get(reported) or ()}
        for spec in pod.spec.get(field) or ():
            yield Container(pod, spec, statuses.get(spec["name"], {}), field == "initContainers")


def _containers(pod: Subject) -> Iterator[Finding]:
    if is_deleting(pod.obj):  # however they end now, they were told to
        return
    found = [container.explain(each) for each in _containers_of(pod)]
    yield from filter(None, found)
    stands = any(each and each.result != "ok" for each in found)
    if None in found and not stands and pod.spec.get("nodeName") and not is_terminal(pod.obj):
        yield _start(pod)


def _start(pod: Subject) -> Finding:
    """Explains containers that are not made yet. The status says only ContainerCreating; the kubelet's events say more."""
    who, prepared = f"pod {pod.name}", (condition_of(pod.status, "PodReadyToStartContainers") or {}).get("status")
    events: Sequence[Obj] = ()
    with suppress(Unknown):
        events = () if prepared == "True" and pod.status.get("phase") == "Pending" else pod.warnings()
    for event in events:
        message = event.get("message", "")
        if what := START_FAILURES.get(event.get("reason", "")):
            otherwise = Finding("failed", f"{who} cannot start: {what}: {brief(message)}", pod.kubectl("describe"))
            return container.missing_reference(pod, who, _with_source(pod, message)) or otherwise
    said = f"{who} is on its way: node {pod.spec['nodeName']} is getting its images and making its containers"
    return Finding("waiting", said, pod.kubectl("get", "--watch"))


def _with_source(pod: Subject, message: str) -> str:
    """Rewords the complaint about a volume's key as that about a variable's key, which names the object."""
    if found := VOLUME_KEY.search(message):
        volume: Obj = next((each for each in pod.spec.get("volumes") or () if each["name"] == found[1]), {})
        for kind, name in (
            ("ConfigMap", get(volume, "configMap", "name")),
            ("Secret", get(volume, "secret", "secretName")),
        ):
            if name:
                return f"couldn't find key {found[2]} in {kind} {pod.namespace}/{name}"
    return message


def _readiness(pod: Subject) -> Iterator[Finding]:
    if pod.status.get("phase") == "Failed":
        reported = [get(each.status, "state", "terminated", "exitCode") for each in _containers_of(pod)]
        if not any(reported) and not any(_end(pod)):
            yield Finding("failed", f"pod {pod.name} has failed, and does not say why", pod.kubectl("describe"))
    elif (condition_of(pod.status, "ContainersReady") or {}).get("status") == "True" and not is_ready(pod.obj):
        for kind in (gate["conditionType"] for gate in pod.spec.get("readinessGates") or ()):
            gate = condition_of(pod.status, kind) or {}
            if gate.get("status") != "True":
                said = f"pod {pod.name} is not ready until a controller opens its readiness gate {kind}"
                said += f": {brief(gate['message'])}" if gate.get("message") else ""
                yield Finding("waiting", said, pod.kubectl("describe"))


def _owners(pod: Subject) -> Iterator[Finding]:
    """Tells what the pod's controllers decided last. Their failures are not the pod's."""
    for owner in _memory(pod).get("owners") or ():
        said = f"{owner['kind']} {owner['name']}: {'; '.join(owner['reasons']) or 'nothing decided yet'}"
        yield Finding("ok", said, details=[f"last failure: {owner['error']}"] if owner["error"] else [])


CHECKS: Checks = {
    "deletion": _deletion,
    "end": _end,
    "claims": _claims,
    "node": _node,
    "containers": _containers,
    "readiness": _readiness,
    "owners": _owners,
}
