"""`navarch why pod`: why a pod is where it is, or nowhere. All checks run, since one failure often explains another."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from navarch.api.objects import condition_of
from navarch.client.resources import EVENTS, PERSISTENT_VOLUME_CLAIMS, STORAGE_CLASSES
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why import engine
from navarch.why.engine import Facts, Fetch, Finding

PREFIX = "/navarch/why/"


class Subject(NamedTuple):
    facts: Facts
    pod: Obj
    scheduling: Obj | None
    owners: Sequence[Obj]


def path(namespace: str, name: str) -> str:
    return f"{PREFIX}pods/{namespace}/{name}"


def explain(answer: Obj, fetch: Fetch) -> list[Finding]:
    """Returns what is found about a pod, given the control plane's answer at `path`."""
    subject = Subject(Facts(), answer["pod"], answer["scheduling"], answer["owners"])
    return list(engine.run(CHECKS, subject, subject.facts, fetch))


def _node(subject: Subject) -> Iterator[Finding]:
    reason, *details = _placement(subject.pod, subject.scheduling)
    result = "ok" if subject.pod["spec"].get("nodeName") else "failed"
    yield Finding(result, reason, (subject.scheduling or {}).get("change") or "", details)


def _placement(pod: Obj, scheduling: Obj | None) -> list[str]:
    node = pod["spec"].get("nodeName", "")
    if scheduling is None:
        return [f"is on node {node}"] if node else ["is on no node", _last_word(pod) or "no scheduler has tried it yet"]
    decision = scheduling.get("decision")
    if node:
        lines = [f"is on node {node}"]
        if decision and decision["node"] == node:
            lines.append(
                f"chosen of {decision['feasible']} fitting nodes ({decision['total']} in all), with the best score"
            )
        elif not decision:
            lines.append("placed before this scheduler started, or by somebody else")
    else:
        lines = ["is on no node"]
        if scheduling["gates"]:
            lines.append(f"held back by scheduling gates: {', '.join(scheduling['gates'])}")
        elif waits := scheduling.get("waits"):
            lines.append(waits)
        elif decision:
            lines.append(decision["message"])
        else:
            lines.append(_last_word(pod) or f"not tried yet by the scheduler {scheduling['scheduler']}")
    if group := scheduling.get("group"):
        counted = f"{group['pods']} pods, {group['scheduled']} of them with a node"
        lines.append(f"tried together with pod group {group['name']}: {counted}, at least {group['least']} or none")
    return lines + _table(scheduling["nodes"])


def _last_word(pod: Obj) -> str:
    """Returns what a scheduler elsewhere, or one before this, has written on the pod; empty where none has."""
    return (condition_of(pod.get("status") or {}, "PodScheduled") or {}).get("message", "")


def _table(rows: Sequence[Sequence[Any]]) -> list[str]:
    if not rows:
        return ["there are no nodes"]
    cells = [[str(cell) for cell in row] for row in rows]
    widths = [max(len(row[i]) if i < len(row) else 0 for row in cells) for i in range(max(map(len, cells)))]
    return ["as the nodes look to it now:"] + [
        "  " + "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=False)).rstrip() for row in cells
    ]


def _claims(subject: Subject) -> Iterator[Finding]:
    spec, namespace = subject.pod["spec"], key_of(subject.pod).namespace
    for volume in () if spec.get("nodeName") else spec.get("volumes") or ():
        if not (name := (volume.get("persistentVolumeClaim") or {}).get("claimName")):
            continue
        claim = subject.facts.get(PERSISTENT_VOLUME_CLAIMS, name, namespace)
        if claim is None:
            reason = f"there is no claim {name} in namespace {namespace}"
            yield Finding("failed", reason, "make a PersistentVolumeClaim of that name")
        elif not claim["spec"].get("volumeName"):
            wanted = claim["spec"].get("storageClassName", "")
            if wanted and subject.facts.get(STORAGE_CLASSES, wanted) is None:
                yield Finding(
                    "failed",
                    f"claim {name} gets no volume: no PersistentVolume of class {wanted} fits it, "
                    "and there is no such class to make one",
                    "make the volume, or the claim anew with a class of `kubectl get storageclass`, or with none",
                )


def _containers(subject: Subject) -> Iterator[Finding]:
    status, (namespace, pod) = subject.pod.get("status") or {}, key_of(subject.pod)
    events = f"see kubectl describe pod {pod} -n {namespace}"
    if status.get("reason"):
        reason = f"{status.get('phase', '')}: {status['reason']}: {status.get('message', '')}"
        yield Finding("failed", reason.rstrip(": "), events)
    regular = status.get("containerStatuses") or ()
    for container in (*(status.get("initContainerStatuses") or ()), *regular):
        name, states = container["name"], container.get("state") or {}
        has_run = "terminated" in states or container.get("restartCount")
        remedy = f"see kubectl logs {pod} -n {namespace} -c {name}" if has_run else events
        if "running" in states and not container.get("ready") and container in regular:
            yield Finding("failed", f"container {name} runs, and is not ready", events)
        for kind, verb in (("waiting", "waits"), ("terminated", "has ended")):
            if (state := states.get(kind)) and state.get("reason"):
                reason = f"container {name} {verb}: {state['reason']}: {state.get('message', '')}".rstrip(": ")
                yield Finding("ok", reason) if state.get("exitCode") == 0 else Finding("failed", reason, remedy)


def _start(subject: Subject) -> Iterator[Finding]:
    """The status of a pod that waits for a volume or its sandbox says only ContainerCreating; the kubelet's events say more."""
    pod = subject.pod
    sandbox = condition_of(pod.get("status") or {}, "PodReadyToStartContainers") or {}
    lacks_sandbox = get(pod, "status", "phase") == "Pending" and sandbox.get("status") != "True"
    waits = [get(each, "state", "waiting", "reason") for each in get(pod, "status", "containerStatuses", default=())]
    if pod["spec"].get("nodeName") and (lacks_sandbox or "ContainerCreating" in waits):
        selector = f"involvedObject.uid={pod['metadata']['uid']},type=Warning,reason!=FailedScheduling"
        if events := subject.facts.list(EVENTS, key_of(pod).namespace, fieldSelector=selector):
            last = max(events, key=lambda event: event.get("lastTimestamp") or "")
            yield Finding("failed", f"{last['reason']}: {last['message']}")


def _owners(subject: Subject) -> Iterator[Finding]:
    for owner in subject.owners:
        reason = f"{owner['kind']} {owner['name']}: {'; '.join(owner['reasons']) or 'nothing decided yet'}"
        yield (
            Finding("failed", f"{reason} (last failure: {owner['error']})") if owner["error"] else Finding("ok", reason)
        )


CHECKS = {"node": _node, "claims": _claims, "start": _start, "containers": _containers, "owners": _owners}
