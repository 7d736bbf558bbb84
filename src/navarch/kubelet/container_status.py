"""From a container's runs to the ContainerStatus that the API shows: pure, upstream's convertToAPIContainerStatuses.

What a status said before counts too: the runtime may have forgotten a container that ran.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from navarch.api.podspec.restarts import restarts
from navarch.kubelet.pod_actions import is_sidecar
from navarch.kubelet.runtime_state import Container, PodRuntime
from navarch.machinery.clock import rfc3339
from navarch.machinery.types import Obj

RUNTIME = "containerd"
KILLED = 137
"""The exit code of a container that nobody saw end."""
LOST, ALL_RESTART = "ContainerStatusUnknown", "RestartingAllContainers"
LOST_TEXT = "The container could not be located when the pod was terminated"
GONE_TEXT = "The container could not be located when the pod was deleted.  The container used to be Running"
ALL_RESTART_TEXT = "The container is removed because RestartAllContainers in place"
INIT_GONE_TEXT = "Unable to get init container status from container runtime and pod has been initialized, treat it as exited normally"


@dataclass(frozen=True, slots=True)
class View:
    """The inputs of a status besides the runtime's state."""

    now: float
    host_ips: tuple[str, ...]
    ready: frozenset[str] = frozenset()
    """Ids of running containers whose readiness probe passes (all those without one)."""
    started: frozenset[str] = frozenset()
    """Ids of running containers whose startup probe has passed."""
    waiting: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    """Container -> (reason, message) why it does not run: image pulls, back-off, bad configuration."""
    failure: tuple[str, str] | None = None
    """(reason, message) of a pod that the node refused or evicted, or whose deadline passed."""
    rejected: bool = False
    """The failure is that the node refused the pod: nothing of it was ever there."""
    actuated: Mapping[str, Obj] = field(default_factory=dict)
    """Running container -> the resources it has, where they may differ from those it is to have."""
    resizing: Sequence[tuple[str, str, str, int | None]] = ()
    """Conditions of a resize under way: (type, reason, message, generation)."""
    devices: Mapping[str, Sequence[Obj]] = field(default_factory=dict)
    """Container -> how its devices are."""
    disruption: str = ""
    """Why the node ends the pod, where that disrupts its work."""
    ended: bool = False
    """All its containers were stopped for good, whatever the restart policy says."""


class ContainerStatuses:
    """The statuses of one pod's containers, list by list."""

    def __init__(self, pod: Obj, runtime: PodRuntime, view: View, *, restarting: bool = False) -> None:
        """`restarting`: all of its containers are being made anew."""
        self._pod, self._runtime, self._view, self._restarting = pod, runtime, view, restarting
        spec = pod["spec"]
        self._creating = "PodInitializing" if spec.get("initContainers") else "ContainerCreating"
        self._began = any(runtime.latest(c["name"]) for c in spec["containers"])

    def of(self, containers: str, statuses: str) -> list[Obj]:
        """Makes the statuses of one field of the spec; `statuses` is the field they go to."""
        old = {each["name"]: each for each in self._pod.get("status", {}).get(statuses) or ()}
        init = containers == "initContainers"
        found = [self._one(c, old.get(c["name"], {}), init) for c in self._pod["spec"].get(containers) or ()]
        return found if init else sorted(found, key=lambda status: status["name"])

    def _one(self, container: Obj, old: Obj, init: bool) -> Obj:
        name, view = container["name"], self._view
        runs = self._runtime.containers.get(name, ())
        status = self._of_runs(container, runs, old) if runs else self._without_run(container, old, init)
        last = runs[0] if runs else None
        self._explain_waiting(container, last, status, init)
        if mounts := [_mount_status(mount) for mount in container.get("volumeMounts") or ()]:
            status["volumeMounts"] = mounts
        if not init and (devices := view.devices.get(name)):
            status["allocatedResourcesStatus"] = devices
        running = last.id if last and last.running else ""
        status["started"] = running in view.started
        if init and not is_sidecar(container):
            status["ready"] = (status["state"].get("terminated") or {}).get("exitCode") == 0
        else:
            status["ready"] = running in view.ready and running in view.started
        return status

    def _without_run(self, container: Obj, old: Obj, init: bool) -> Obj:
        """The runtime has none: it is to come, or was forgotten."""
        state, last_state = old.get("state") or {}, old.get("lastState") or {}
        if "terminated" in state and not self._restarting:
            return {**old}
        status: Obj = {
            "name": container["name"],
            "state": {"waiting": {"reason": self._creating}},
            "lastState": last_state,
            "restartCount": old.get("restartCount", 0),
            "image": container.get("image", ""),
            "imageID": "",
        }
        if self._restarting and state and "waiting" not in state:
            ended = {"exitCode": KILLED, "reason": ALL_RESTART, "message": ALL_RESTART_TEXT}
            status["state"] = {"waiting": {"reason": ALL_RESTART, "message": ALL_RESTART_TEXT}}
            status |= {"lastState": {"terminated": ended}, "restartCount": status["restartCount"] + 1}
        elif "running" in state and "terminated" not in last_state:
            status["lastState"] = {"terminated": {"exitCode": KILLED, "reason": LOST, "message": GONE_TEXT}}
            if "deletionTimestamp" not in self._pod["metadata"]:
                status["restartCount"] += 1
        if init and self._began and not is_sidecar(container):
            status["state"] = {"terminated": {"exitCode": 0, "reason": "Completed", "message": INIT_GONE_TEXT}}
        return status

    def _of_runs(self, container: Obj, runs: Sequence[Container], old: Obj) -> Obj:
        last, old_state = runs[0], old.get("state") or {}
        id = f"{RUNTIME}://{last.id}"
        status: Obj = {
            "name": last.name,
            "state": {"waiting": {}},
            "lastState": {},
            "restartCount": max(last.attempt, old.get("restartCount", 0)),
            "image": last.image or container.get("image", ""),
            "imageID": last.image_ref,
            "containerID": id,
        }
        if last.running:
            status["state"] = {"running": {"startedAt": rfc3339(last.started)}}
        elif last.exited:
            status["state"] = {"terminated": terminated(last)}
        elif last.unknown and old.get("containerID") == id and "waiting" not in old_state:
            lost = {"exitCode": KILLED, "reason": LOST, "message": LOST_TEXT}
            status["state"] = {"terminated": old_state.get("terminated") or lost}
        if len(runs) > 1 and runs[1].exited:
            status["lastState"] = {"terminated": terminated(runs[1])}
        elif old.get("containerID") != id and "terminated" in old_state:
            status["lastState"] = {"terminated": old_state["terminated"]}
        elif "terminated" in (old.get("lastState") or {}):
            status["lastState"] = old["lastState"]
        allocated = container.get("resources") or {}
        if requests := allocated.get("requests"):
            status["allocatedResources"] = requests
        given = self._view.actuated.get(last.name, allocated) if last.running else allocated
        status["resources"] = sizes(given)
        return status

    def _explain_waiting(self, container: Obj, last: Container | None, status: Obj, init: bool) -> None:
        """Says why a container that is to run (again) does not."""
        why = self._view.waiting.get(container["name"])
        if why is None or "deletionTimestamp" in self._pod["metadata"]:
            return
        if last and (last.running or (last.exited and not restarts(container, self._pod["spec"], last.exit_code))):
            return
        if init and last and last.exited and last.exit_code == 0:
            return
        if "terminated" in status["state"]:
            status["lastState"] = status["state"]
        reason, message = why
        status["state"] = {"waiting": {"reason": reason, "message": message} if message else {"reason": reason}}


def sizes(resources: Obj) -> Obj:
    """Returns what a status shows of resources."""
    return {side: resources[side] for side in ("limits", "requests", "claims") if resources.get(side)}


def terminated(run: Container) -> Obj:
    """The state of a run that ended."""
    reason = run.reason or ("Completed" if run.exit_code == 0 else "Error")
    state: Obj = {"exitCode": run.exit_code, "reason": reason}
    if run.message:
        state["message"] = run.message
    if run.started:
        state["startedAt"] = rfc3339(run.started)
    if run.finished:
        state["finishedAt"] = rfc3339(run.finished)
    state["containerID"] = f"{RUNTIME}://{run.id}"
    return state


def end_for_good(status: Obj, initialized: bool) -> None:
    """Marks every container that ran, or was to run, as ended: nobody will look again (upstream's TerminatePod)."""
    inits, mains = status.get("initContainerStatuses") or [], status["containerStatuses"]
    lost = {"terminated": {"exitCode": KILLED, "reason": LOST, "message": LOST_TEXT}}
    began = max((index for index, each in enumerate(inits) if _ever_ran(each)), default=0)
    doomed = mains if initialized or any(_ever_ran(each) for each in mains) else []
    for each in [*inits[: began + 1], *doomed]:
        if "terminated" not in each["state"]:
            each["state"] = lost


def _ever_ran(status: Obj) -> bool:
    return "waiting" not in status["state"] or "terminated" in (status.get("lastState") or {})


def _mount_status(mount: Obj) -> Obj:
    made = {"name": mount["name"], "mountPath": mount["mountPath"]}
    if mount.get("readOnly"):
        made |= {"readOnly": True, "recursiveReadOnly": "Disabled"}  # the runtime knows no other way
    return made
