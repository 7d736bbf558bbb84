"""Explains one container of a pod by what the kubelet has reported: its image, its settings, its end, its probes."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import NamedTuple
from urllib.parse import quote, urlencode

from navarch.api.objects import controller_of, is_terminal, labels_of, time_of
from navarch.client.resources import CONFIG_MAPS, DAEMON_SETS, JOBS, PODS, REPLICA_SETS, SECRETS, STATEFUL_SETS
from navarch.machinery.image_names import normalised
from navarch.machinery.patterns import compiled
from navarch.machinery.tables import duration
from navarch.machinery.trees import get
from navarch.machinery.types import Obj, key_of
from navarch.why.engine import Finding, Unknown
from navarch.why.mending import remake
from navarch.why.secret_makers import not_made
from navarch.why.subject import Subject, brief, last_seen
from navarch.why.words import MOST_NAMES, counted, nearest_or_longer, some, word

SIGNALS = {
    1: "SIGHUP",
    2: "SIGINT",
    3: "SIGQUIT",
    4: "SIGILL, an illegal instruction",
    6: "SIGABRT, it aborted itself",
    7: "SIGBUS, a bad access to memory",
    8: "SIGFPE, an error in arithmetic",
    9: "SIGKILL, it was killed",
    11: "SIGSEGV, a segmentation fault",
    13: "SIGPIPE, a broken pipe",
    15: "SIGTERM, it was told to stop",
}
"""By Linux's numbers, whichever system asks. The exit code is 128 more."""
EXIT_CODES = {126: "its command cannot be run", 127: "a command was not found"}
PULLS = (
    ("no match for platform|no matching manifest", "it is not built for the node's architecture", "image"),
    ("toomanyrequests|429 too many", "the registry limits how often it is asked", "load"),
    ("x509|tls: |http response to https", "the node does not trust the registry's TLS", "load"),
    ("pull access denied|insufficient_scope", "there is no such repository, or it takes a login", "image"),
    ("unauthorized|403 forbidden|no basic auth|authorization failed", "the registry wants a login", "login"),
    ("dial tcp|no such host|timeout|deadline exceeded|unreachable", "the node cannot reach the registry", "load"),
    ("not found|manifest unknown", "the registry has no such name or tag", "image"),
    ("no space left", "the node's disk is full", "node"),
)
"""Words in a runtime's error, what they mean, and which remedy helps."""
NO_PROGRAM = compiled(r"(?i)executable file [`'\"]?.*not found|no such file or directory")
MISSING = compiled(r'(configmap|secret) "([^"]+)" not found')
MISSING_KEY = compiled(r"couldn't find key (\S+) in (ConfigMap|Secret) [^/\s]*/(\S+)")
FEW_BYTES = re.compile(r"[1-9][0-9]{0,3}m?")
"""An amount of memory in which no program runs: 128 and 128m, where 128Mi was meant."""
STARTING = ("", "ContainerCreating", "PodInitializing")
PATIENCE_SECONDS = 30
"""A container without a probe gets ready well within this."""
OWNERS = {"ReplicaSet": REPLICA_SETS, "StatefulSet": STATEFUL_SETS, "DaemonSet": DAEMON_SETS, "Job": JOBS}


def owner_of(pod: Subject) -> Obj | None:
    """Returns the workload that controls a pod; None where there is none, or it cannot be seen."""
    with suppress(Unknown):
        if (owner := controller_of(pod.obj)) and owner["kind"] in OWNERS:
            return pod.facts.get(OWNERS[owner["kind"]], owner["name"], pod.namespace)
    return None


class Container(NamedTuple):
    pod: Subject
    spec: Obj
    status: Obj
    init: bool

    def __str__(self) -> str:
        return f"{'init ' if self.init else ''}container {self.spec['name']} of pod {self.pod.name}"

    @property
    def restarts(self) -> bool:
        """Whether it is started again after it has ended well."""
        return self.spec.get("restartPolicy", "" if self.init else self.pod.spec.get("restartPolicy")) == "Always"

    @property
    def template(self) -> str:
        """Names the object in which it is changed, such as `deployment/web`; empty where that cannot be changed."""
        owner, hashed = controller_of(self.pod.obj) or {}, labels_of(self.pod.obj).get("pod-template-hash")
        if owner.get("kind") == "ReplicaSet" and hashed:
            return f"deployment/{word(owner['name'].removesuffix(f'-{hashed}'))} -n {self.pod.namespace}"
        if owner.get("kind") in ("StatefulSet", "DaemonSet"):
            return f"{owner['kind'].lower()}/{word(owner['name'])} -n {self.pod.namespace}"
        return ""

    def edit(self, field: str) -> str:
        if self.template:
            return f"kubectl edit {self.template}  # {field}"
        return remake(owner_of(self.pod) or self.pod.obj, f"change {field}")

    def logs(self, previous: bool = False) -> str:
        return f"kubectl logs {self.pod.name} -n {self.pod.namespace} -c {self.spec['name']}{' --previous' * previous}"

    def set_image(self) -> str:
        if not self.template and (controller_of(self.pod.obj) or is_terminal(self.pod.obj)):
            return self.edit("the image")
        where = self.template or f"pod/{self.pod.name} -n {self.pod.namespace}"
        return f"kubectl set image {where} {self.spec['name']}=IMAGE"

    def warning(self, begins: str, since: str | None = None) -> str:
        """Returns the rest of the newest warning about this container that begins so."""
        with suppress(Unknown):
            for event in self.pod.warnings():
                part, text = get(event, "involvedObject", "fieldPath", default=""), event.get("message", "")
                ours = not part or part.endswith(f"{{{self.spec['name']}}}")
                if ours and text.startswith(begins) and last_seen(event) >= (since or ""):
                    return brief(text.removeprefix(begins).lstrip(": ")) or "it gives no reason"
        return ""


def explain(container: Container) -> Finding | None:
    """Returns how a container is; None where it only waits for its turn."""
    state, last = container.status.get("state") or {}, get(container.status, "lastState", "terminated")
    if found := _few_bytes(container):
        return found
    if (ended := state.get("terminated")) is not None:
        if container.init and container.restarts and is_terminal(container.pod.obj):  # a sidecar, however it took that
            return Finding("ok", f"{container} was stopped with its pod")
        if ended.get("exitCode") == 0 and not (container.restarts and container.pod.status.get("phase") != "Succeeded"):
            return Finding("ok", f"{container} has done its work")
        return _ended(container, ended, previous=False)
    if (running := state.get("running")) is not None:
        up = container.pod.now - time_of(running.get("startedAt"))
        if last and container.status.get("restartCount", 0) >= 2 and up < min(2 * _lasted(last) + 10, 600):
            return _ended(container, last, previous=True)  # it has not outlived its last run yet
        return _running(container, running, up)
    reason, message = (get(state, "waiting", key, default="") for key in ("reason", "message"))
    if reason in STARTING:
        return None
    if reason == "CrashLoopBackOff" and last:
        return _ended(container, last, previous=True)
    return _kept_waiting(container, reason, message)


def _lasted(run: Obj) -> float:
    return time_of(run.get("finishedAt")) - time_of(run.get("startedAt") or run.get("finishedAt"))


# -- it does not start


def _few_bytes(container: Container) -> Finding | None:
    """Finds a limit of memory with a wrong unit. Runtimes fail at it in many ways, and none names the unit."""
    limit, state = str(get(container.spec, "resources", "limits", "memory")), container.status.get("state")
    if not state or "running" in state or get(state, "terminated", "exitCode") == 0 or not FEW_BYTES.fullmatch(limit):
        return None
    unit = "thousandths of a byte" if limit.endswith("m") else "bytes"
    said = f"{container} cannot start: its limit of memory is {limit}, which means {unit}; megabytes are written Mi"
    return Finding("failed", said, container.edit("resources.limits.memory"))


def _kept_waiting(container: Container, reason: str, message: str) -> Finding:
    image, describe = container.spec.get("image", ""), container.pod.kubectl("describe")
    if reason in ("ErrImagePull", "ImagePullBackOff"):
        return _not_pulled(container, message)
    if reason == "InvalidImageName":
        said = f"{container} cannot start: {image} is no valid name of an image"
        if _only_capitals(image):
            said += ", since it has capital letters"
        return Finding("failed", said, container.set_image())
    if reason == "ErrImageNeverPull" and "cannot be made" not in message:
        said = f"{container} cannot start: image {image} is not on the node, and its imagePullPolicy is Never"
        return Finding("failed", said, _load(image))
    if found := missing_reference(container.pod, str(container), message):
        return found
    if "runAsNonRoot" in message or "non-root policy" in message:
        user = "names its user without a number" if "non-numeric" in message else "would run as root"
        said = f"{container} cannot start: it has runAsNonRoot, and image {image} {user}"
        return Finding("failed", said, container.edit("securityContext.runAsUser"))
    if reason == "PostStartHookError":
        said = f"{container} is stopped because its postStart hook fails: {brief(message)}"
        return Finding("failed", said, container.edit("lifecycle.postStart"))
    if reason in ("RunContainerError", "CreateContainerError") and (found := _no_command(container, message)):
        return found
    said = f"{container} cannot start: {reason}: {brief(message)}".removesuffix(": ")
    return Finding("failed", said, describe, [message] if message not in said else [])


def _only_capitals(image: str) -> bool:
    """Returns whether an invalid name of an image would be valid in small letters."""
    try:
        normalised(image.lower())
    except ValueError:
        return False
    return image != image.lower()


def _load(image: str) -> str:
    """Returns the command that brings an image without a registry. An archive does not keep a digest."""
    name, _, digest = image.partition("@")
    note = "  # and name the image so in the manifest, without its digest" if digest else ""
    return f"navarch image load {word(name, 'IMAGE')}{note}"


def _not_pulled(container: Container, message: str) -> Finding:
    image, pod = container.spec.get("image", ""), container.pod
    if message == f'Back-off pulling image "{image}"':  # older kubelets tell the error only in an event
        message = container.warning(f'Failed to pull image "{image}"') or message
    secret = "kubectl create secret docker-registry NAME --docker-server=HOST --docker-username=USER"
    remedies = {
        "image": container.set_image(),
        "load": _load(image),
        "login": f"{secret} --docker-password=PASSWORD -n {pod.namespace}  # and name it in imagePullSecrets",
        "node": f"kubectl describe node/{pod.spec.get('nodeName')}",
    }
    said, words = f"{container} cannot pull image {image}", message.replace(image, "").lower()
    for pattern, meaning, remedy in PULLS:
        if re.search(pattern, words):
            return Finding("failed", f"{said}: {meaning}", remedies[remedy], [brief(message)])
    return Finding("failed", f"{said}: {brief(message)}", pod.kubectl("describe"))


def missing_reference(pod: Subject, who: str, message: str) -> Finding | None:
    """Reads a kubelet's complaint about a ConfigMap, a Secret, or one of their keys."""
    where, details = f"-n {pod.namespace}", list[str]()
    if found := MISSING.search(message):
        kind, name = ("ConfigMap" if found[1] == "configmap" else "Secret"), found[2]
        if kind == "Secret" and (cause := not_made(pod, name, f"{who} needs Secret {name}")):
            return cause
        with suppress(Unknown):
            others = pod.facts.list(CONFIG_MAPS, pod.namespace, limit=str(MOST_NAMES)) if kind == "ConfigMap" else ()
            if meant := nearest_or_longer(name, (key_of(each).name for each in others)):
                details.append(f"did you mean ConfigMap {meant}?")
        create = "configmap" if kind == "ConfigMap" else "secret generic"
        remedy = f"kubectl create {create} {word(name)} {where} --from-literal=KEY=VALUE"
        return Finding("failed", f'{who} cannot start: {kind} "{name}" not found', remedy, details)
    if found := MISSING_KEY.search(message):
        key, kind, name = found.groups()
        with suppress(Unknown):
            source = pod.facts.get(CONFIG_MAPS if kind == "ConfigMap" else SECRETS, name, pod.namespace)
            details.append(f"its keys are: {some(sorted(get(source, 'data', default=()))) or 'none'}")
        field = "data" if kind == "ConfigMap" else "stringData"
        patch = f'{{"{field}":{{"{word(key, "KEY")}":"VALUE"}}}}'
        remedy = f"kubectl patch {kind.lower()}/{word(name)} {where} -p '{patch}'"
        return Finding("failed", f"{who} cannot start: {kind} {name} has no key {key}", remedy, details)
    return None


def _no_command(container: Container, message: str) -> Finding | None:
    command = get(container.spec, "command", 0)
    called = f"its command {brief(command)}" if command else "its command"
    if "no command specified" in message:
        said = "neither it nor its image has a command"
    elif "exec" in message and NO_PROGRAM.search(message):
        said = f"{called} is not in image {container.spec.get('image')}"
    elif "exec" in message and "permission denied" in message.lower():
        said = f"{called} is not executable"
    else:
        return None
    return Finding("failed", f"{container} cannot start: {said}", container.edit("command"), [brief(message)])


# -- it has ended


def _ended(container: Container, run: Obj, previous: bool) -> Finding:
    code, reason, count = run.get("exitCode", 0), run.get("reason"), container.status.get("restartCount", 0)
    details = [f"restarted {counted(count, 'time')}"] if count else []
    if reason == "OOMKilled":
        return _out_of_memory(container)._replace(details=details)
    if reason in ("StartError", "ContainerCannotRun"):
        message = run.get("message", "")
        otherwise = Finding("failed", f"{container} cannot start: {brief(message)}", container.pod.kubectl("describe"))
        return _no_command(container, message) or otherwise
    if reason == "ContainerStatusUnknown":
        return Finding("failed", f"{container} was lost by its node", container.pod.kubectl("describe"))
    for probe in ("liveness", "startup"):
        begins = f"{probe.capitalize()} probe failed"
        stopped = code in (0, 2, 137, 143) and container.spec.get(f"{probe}Probe")
        if stopped and (failure := container.warning(begins, run.get("startedAt"))):
            said = f"{container} is killed because its {probe} probe fails: {failure}"
            return Finding("failed", said, container.edit(f"{probe}Probe"), details)
    if code == 0:
        said = f"{container} ends without an error and is started again and again: its command has to keep running"
        return Finding("failed", said, container.edit("command"), [*details, "for work that ends, use a Job"])
    signal = run.get("signal") or code - 128
    meaning = EXIT_CODES.get(code) or SIGNALS.get(signal) or (f"signal {signal}" if 0 < signal <= 64 else "")
    line = _last_line(container, previous) or _last_of(run.get("message") or "")
    if "exec format error" in line:
        said = f"{container} cannot start: image {container.spec.get('image')} is not built for the node's architecture"
        return Finding("failed", said, container.set_image(), [line])
    said = f"{container} {'keeps crashing' if count or previous else 'has failed'} with exit code {code}"
    said += (f" ({meaning})" if meaning else "") + (f'; its last line is "{line}"' if line else "")
    return Finding("failed", said, container.logs(previous), details)


def _out_of_memory(container: Container) -> Finding:
    if not (limit := get(container.spec, "resources", "limits", "memory")):
        said = f"{container} was killed for lack of memory (OOMKilled), and has no limit of its own"
        return Finding("failed", said, container.edit("resources.requests.memory"))
    said = f"{container} was killed for using more than its limit of {limit} of memory (OOMKilled)"
    if not container.template:
        return Finding("failed", said, container.edit("resources.limits.memory"))
    twice = re.sub(r"^\d+", lambda number: str(2 * int(number[0])), str(limit))
    remedy = f"kubectl set resources {container.template} -c {container.spec['name']} --limits=memory={twice}"
    return Finding("failed", said, remedy)


def _last_line(container: Container, previous: bool) -> str:
    query = {
        "container": container.spec["name"],
        "tailLines": 5,
        "limitBytes": 16384,
        "previous": str(previous).lower(),
    }
    path = PODS.path(quote(container.pod.namespace), quote(container.pod.name), "log")
    with suppress(Unknown):
        if isinstance(text := container.pod.facts.at(f"{path}?{urlencode(query)}"), str):
            return "" if text.startswith("unable to retrieve container logs") else _last_of(text)
    return ""


def _last_of(text: str) -> str:
    return brief(text.strip().rpartition("\n")[2])


# -- it runs


def _running(container: Container, running: Obj, up: float) -> Finding:
    if container.init and not container.restarts:
        said = f"pod {container.pod.name} is on its way: its init container {container.spec['name']} is at work"
        return Finding("waiting", said, f"{container.logs()} --follow", [f"for {duration(up)} now"])
    if container.status.get("ready"):
        count = container.status.get("restartCount")
        return Finding("ok", f"{container} is ready" + (f", after {counted(count, 'restart')}" if count else ""))
    watch = container.pod.kubectl("get", "--watch")
    if container.spec.get("startupProbe") and not container.status.get("started"):
        if failure := _probe_failure(container, "startup", running):
            return _failing_so_far(container, "startup", failure)
        return Finding("waiting", f"{container} is on its way: its startup probe has not passed yet", watch)
    probe: Obj = container.spec.get("readinessProbe") or {}
    failure = _probe_failure(container, "readiness", running) if probe else ""
    allowed = probe.get("initialDelaySeconds", 0) + probe.get("periodSeconds", 10) * probe.get("failureThreshold", 3)
    if up < max(allowed, PATIENCE_SECONDS) and "statuscode: 4" not in failure:  # a wrong path does not get better
        if failure:
            return _failing_so_far(container, "readiness", failure)
        return Finding("waiting", f"{container} is on its way: it runs, and is not ready yet", watch)
    if not probe:
        return Finding("failed", f"{container} runs, and is not ready", container.pod.kubectl("describe"))
    said = f"{container} is not ready: its readiness probe{_probed(probe)} fails" + (f": {failure}" if failure else "")
    wrong = "statuscode: 4" in failure or "refused" in failure
    return Finding("failed", said, container.edit("readinessProbe") if wrong else container.logs())


def _probe_failure(container: Container, probe: str, running: Obj) -> str:
    begins, since = f"{probe.capitalize()} probe", running.get("startedAt")
    return container.warning(f"{begins} failed", since) or container.warning(f"{begins} errored", since)


def _failing_so_far(container: Container, probe: str, failure: str) -> Finding:
    """Tells of a probe that fails while the container may still be starting."""
    said = f"{container} is not ready yet: its {probe} probe{_probed(container.spec[f'{probe}Probe'])} fails so far"
    return Finding("waiting", f"{said}: {failure}", container.logs())


def _probed(probe: Obj) -> str:
    if http := probe.get("httpGet"):
        return f" of {http.get('path', '/')} on port {http['port']}"
    port = get(probe, "tcpSocket", "port") or get(probe, "grpc", "port")
    if command := get(probe, "exec", "command"):
        return f" ({brief(' '.join(command))})"
    return f" of port {port}" if port else ""
