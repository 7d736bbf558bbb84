"""From what the runtime has to the PodStatus that the API shows: a pure function, upstream's generateAPIPodStatus."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

from navarch.api.objects import TERMINAL
from navarch.api.podspec.restarts import may_restart_all, restarts
from navarch.kubelet.container_status import ALL_RESTART, ContainerStatuses, View, end_for_good, sizes
from navarch.kubelet.pod_actions import RESTARTING_ALL, is_sidecar, restarting_all, sandbox_changed
from navarch.kubelet.runtime_state import PodRuntime
from navarch.machinery.clock import rfc3339
from navarch.machinery.types import Obj

__all__ = ["RESIZING", "TERMINAL", "View", "held_back", "pod_phase", "pod_status"]
RESIZING = ("PodResizePending", "PodResizeInProgress")
"""Conditions that are there only while they hold."""
Reasoned = tuple[bool, str, str]
"""(whether a condition holds, reason, message)"""


def pod_status(pod: Obj, runtime: PodRuntime, view: View) -> Obj:
    """The whole status; conditions keep their transition times where they did not change."""
    spec, old = pod["spec"], pod.get("status", {})
    status: Obj = {
        "startTime": old.get("startTime") or rfc3339(view.now),
        "qosClass": old.get("qosClass", "BestEffort"),
    }
    if generation := pod["metadata"].get("generation"):
        status["observedGeneration"] = generation
    if view.failure:
        status["reason"], status["message"] = view.failure
    if view.rejected:
        return {**status, "phase": "Failed", "conditions": old.get("conditions") or []}
    restarting = restarting_all(pod, runtime)
    containers = ContainerStatuses(pod, runtime, view, restarting=restarting)
    status["containerStatuses"] = containers.of("containers", "containerStatuses")
    if spec.get("initContainers"):
        status["initContainerStatuses"] = containers.of("initContainers", "initContainerStatuses")
    if spec.get("ephemeralContainers"):
        status["ephemeralContainerStatuses"] = containers.of("ephemeralContainers", "ephemeralContainerStatuses")
    status["phase"] = phase = _phase(pod, runtime, view, status)
    if view.ended and phase in TERMINAL:
        end_for_good(status, _holds(old, "Initialized"))
    status["conditions"] = _conditions(pod, runtime, view, status, restarting=restarting)
    status |= address_fields("hostIP", view.host_ips)
    if own := spec.get("resources"):
        status["resources"] = sizes(view.actuated.get("", own))
        status |= {"allocatedResources": own["requests"]} if own.get("requests") else {}
    status |= address_fields("podIP", _pod_ips(pod, runtime, view))
    for kept in ("nominatedNodeName", "resize", "resourceClaimStatuses", "extendedResourceClaimStatus"):
        if kept in old:
            status[kept] = old[kept]
    return status


def held_back(status: Obj, reported: Obj) -> Obj:
    """Returns what the API may know of a status while something of the pod still runs: not that the pod is over.

    Whoever waits for that (a Job's controller, say) puts the next pod in its place. `reported`: the last that it was told.
    """
    if status["phase"] not in TERMINAL or reported.get("phase") in TERMINAL:
        return status
    shown = {name: value for name, value in status.items() if name not in ("reason", "message")}
    shown["phase"] = reported.get("phase") or "Pending"
    shown |= {name: reported[name] for name in ("reason", "message") if name in reported}
    known = {c["type"] for c in reported.get("conditions") or ()}
    shown["conditions"] = [c for c in status["conditions"] if c["type"] != "DisruptionTarget" or c["type"] in known]
    return shown


def address_fields(field: str, ips: Sequence[str]) -> Obj:
    """Returns `hostIP` or `podIP` of a status, together with its plural."""
    return {field: ips[0], f"{field}s": [{"ip": ip} for ip in ips]} if ips else {}


def _pod_ips(pod: Obj, runtime: PodRuntime, view: View) -> Sequence[str]:
    if pod["spec"].get("hostNetwork"):
        return view.host_ips if runtime.sandboxes else []
    return runtime.ips(pod, view.host_ips) or [entry["ip"] for entry in pod.get("status", {}).get("podIPs", [])]


# -- the phase


def _phase(pod: Obj, runtime: PodRuntime, view: View, status: Obj) -> str:
    old = pod.get("status", {}).get("phase")
    if old in TERMINAL:
        return old
    if view.failure:
        return "Failed"
    began = any(runtime.current(c["name"]) for c in pod["spec"]["containers"])
    static = "kubernetes.io/config.source" in (pod["metadata"].get("annotations") or {})
    found = pod_phase(pod["spec"], status, ended=view.ended and not static, began=began)
    return "Failed" if view.ended and not static and found not in TERMINAL else found


def pod_phase(spec: Obj, status: Obj, *, ended: bool = False, began: bool = False) -> str:
    """The phase that the containers' statuses add up to (upstream's getPhase).

    `ended`: they were stopped for good. `began`: a container of the pod's own has run in its sandbox."""
    statuses = {s["name"]: s for s in [*status["containerStatuses"], *(status.get("initContainerStatuses") or ())]}
    counts: Counter[str] = Counter()
    for container in spec.get("initContainers") or ():
        one = statuses[container["name"]]
        state, code = _last_end(one)
        if is_sidecar(container):
            counts["running"] += state == "running"
            counts["waiting"] += state == "waiting"
            counts["starting"] += state == "waiting" or (state == "running" and not one.get("started"))
        elif state != "ended":
            counts["initializing"] += 1
        elif code and not _runs_again(container, spec, one, code):
            return "Failed"
    for container in spec["containers"]:
        one = statuses[container["name"]]
        state, code = _last_end(one)
        if state != "ended":
            counts[state] += 1
            continue
        counts["stopped"] += 1
        counts["succeeded"] += "terminated" in one["state"] and not code
        counts["final"] += not _runs_again(container, spec, one, code)
    if counts["initializing"] or counts["waiting"] or (counts["starting"] and not began):
        return "Pending"
    if counts["running"] or not (ended or counts["stopped"] == counts["final"]):
        return "Running"
    return "Succeeded" if counts["stopped"] == counts["succeeded"] else "Failed"


def _last_end(status: Obj) -> tuple[str, int]:
    """(running, waiting or ended; exit code). One that waits for its next run counts as ended."""
    state = status["state"]
    if "running" in state:
        return "running", 0
    ended = state.get("terminated") or (status.get("lastState") or {}).get("terminated")
    return ("ended", ended.get("exitCode", 0)) if ended else ("waiting", 0)


def _runs_again(container: Obj, spec: Obj, status: Obj, code: int) -> bool:
    ended = status["state"].get("terminated") or (status.get("lastState") or {}).get("terminated") or {}
    return ended.get("reason") == ALL_RESTART or restarts(container, spec, code)


# -- conditions


def _conditions(pod: Obj, runtime: PodRuntime, view: View, status: Obj, *, restarting: bool) -> list[Obj]:
    spec, old, phase = pod["spec"], pod.get("status", {}), status["phase"]
    containers = _containers_ready(spec, status)
    wanted: list[tuple[str, Reasoned]] = [
        ("PodReadyToStartContainers", (not sandbox_changed(spec, runtime), "", "")),
        ("Initialized", _initialized(spec, status, old)),
        ("Ready", _gated(spec, old) if containers[0] else containers),
        ("ContainersReady", containers),
        ("PodScheduled", (True, "", "")),
    ]
    if may_restart_all(spec):
        wanted.append((RESTARTING_ALL, _all_restarting(phase, restarting and any(True for _ in runtime.all()))))
    own = {name for name, _ in wanted} | set(RESIZING)
    generation = pod["metadata"].get("generation")
    made = [_condition(old, name, found, view.now, generation) for name, found in wanted]
    if view.disruption:
        own.add("DisruptionTarget")
        why = (True, "TerminationByKubelet", view.disruption)
        made.append(_condition(old, "DisruptionTarget", why, view.now, generation))
    made += [_condition(old, name, (True, reason, text), view.now, at) for name, reason, text, at in view.resizing]
    return made + [c for c in old.get("conditions") or [] if c["type"] not in own]


def _initialized(spec: Obj, status: Obj, old: Obj) -> Reasoned:
    if status["phase"] == "Succeeded":
        return True, "PodCompleted", ""
    if any("waiting" not in each["state"] for each in status["containerStatuses"]) or _holds(old, "Initialized"):
        return True, "", ""
    pairs = zip(spec.get("initContainers") or (), status.get("initContainerStatuses") or (), strict=True)
    missing = [each["name"] for c, each in pairs if not each["started" if is_sidecar(c) else "ready"]]
    if missing:
        return False, "ContainersNotInitialized", f"containers with incomplete status: [{' '.join(missing)}]"
    return True, "", ""


def _containers_ready(spec: Obj, status: Obj) -> Reasoned:
    if status["phase"] in TERMINAL:
        return False, "PodCompleted" if status["phase"] == "Succeeded" else "PodFailed", ""
    ready = {
        s["name"]: s["ready"] for s in [*status["containerStatuses"], *(status.get("initContainerStatuses") or ())]
    }
    needed = [*(c for c in spec.get("initContainers") or () if is_sidecar(c)), *spec["containers"]]
    unready = [c["name"] for c in needed if not ready[c["name"]]]
    if not unready:
        return True, "", ""
    return False, "ContainersNotReady", f"containers with unready status: [{' '.join(unready)}]"


def _gated(spec: Obj, old: Obj) -> Reasoned:
    """Ready, as far as others have a say in it."""
    found = {c["type"]: c["status"] for c in old.get("conditions") or ()}
    unmet: list[str] = []
    for gate in spec.get("readinessGates") or ():
        name = gate["conditionType"]
        if name not in found:
            unmet.append(f'corresponding condition of pod readiness gate "{name}" does not exist.')
        elif found[name] != "True":
            unmet.append(f'the status of pod readiness gate "{name}" is not "True", but {found[name]}')
    return (False, "ReadinessGatesNotReady", ", ".join(unmet)) if unmet else (True, "", "")


def _all_restarting(phase: str, restarting: bool) -> Reasoned:
    if phase in TERMINAL:
        return False, "PodCompleted" if phase == "Succeeded" else "PodFailed", ""
    if not restarting:
        return False, "", ""
    return True, "RestartAllContainersStarted", "container exited with restart policy rule"


def _holds(status: Obj, condition: str) -> bool:
    return any(c["type"] == condition and c["status"] == "True" for c in status.get("conditions") or [])


def _condition(old: Obj, name: str, found: tuple[bool, str, str], now: float, generation: int | None) -> Obj:
    holds, reason, message = found
    status = "True" if holds else "False"
    before = next((c for c in old.get("conditions") or [] if c["type"] == name), None)
    same = before is not None and before["status"] == status
    made: dict[str, Any] = {"type": name, "status": status, "lastProbeTime": None}
    made["lastTransitionTime"] = before["lastTransitionTime"] if same and before else rfc3339(now)
    if reason:
        made["reason"] = reason
    if message:
        made["message"] = message
    if generation:
        made["observedGeneration"] = generation
    return made
