"""Goals of lessons. Each looks at the state of the cluster, never at how it came about, and says what is still wrong."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import msgspec

from navarch.api.objects import condition_of, controller_of, is_ready, is_terminal, labels_of, selects
from navarch.learn.place import Place
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj

IMAGES = ("nginx", "nginx:latest")
"""A simulated node starts any image, also one that does not exist. Only these are known to."""


class Goal(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, tag_field="goal", tag=str.lower):
    each: dict[str, list[str]] = {}
    """Repeats the goal for every combination of these values."""

    def wrong(self, place: Place) -> Iterator[str]:
        raise NotImplementedError


class Listens(Goal, frozen=True):
    """A pod runs, and has a port of its machine to itself."""

    pod: str

    def wrong(self, place: Place) -> Iterator[str]:
        if not (pod := place.get("pod", self.pod)):
            yield f"There is no pod {self.pod}."
        elif trouble := _trouble(pod, place):
            yield trouble
        elif not (ports := _host_ports(pod)):
            yield f"Pod {self.pod} has no port of its machine (hostPort), so nobody finds it."
        elif any(other is not pod and ports & _host_ports(other) for other in place.all("pod")):
            yield f"Pod {self.pod} shares its port with another pod on {pod['spec']['nodeName']}."


class Runs(Goal, frozen=True):
    """A Deployment has at least so many pods, all ready and of its newest version."""

    deployment: str
    pods: int = 1

    def wrong(self, place: Place) -> Iterator[str]:
        name = self.deployment
        if not (found := place.get("deployment", name)):
            yield f"There is no Deployment {name}."
            return
        wanted, status = found["spec"]["replicas"], found.get("status", {})
        pods = [pod for pod in place.all("pod") if selects(found["spec"]["selector"], labels_of(pod))]
        counts = {status.get(count, 0) for count in ("replicas", "updatedReplicas", "availableReplicas")}
        if wanted < self.pods:
            yield f"Deployment {name} asks for {wanted} pods, and should have at least {self.pods}."
        elif trouble := next(filter(None, (_trouble(pod, place) for pod in pods if not is_terminal(pod))), ""):
            yield trouble
        elif counts == {wanted} and status.get("observedGeneration") == found["metadata"]["generation"]:
            return
        elif condition_of(status, "ReplicaFailure"):
            yield f"Deployment {name} is refused its pods."
        else:
            paused = ", and it is paused" if found["spec"].get("paused") else ""
            yield f"Deployment {name} has {status.get('updatedReplicas', 0)} of {wanted} pods in its newest version{paused}."


class Empty(Goal, frozen=True):
    """A node has no pods, and takes none."""

    node: str

    def wrong(self, place: Place) -> Iterator[str]:
        node = place.get("node", self.node)
        if there := [pod["metadata"]["name"] for pod in place.all("pod") if pod["spec"].get("nodeName") == self.node]:
            yield f"{self.node} still runs {', '.join(there)}."
        elif node and not any(taint["effect"] != "PreferNoSchedule" for taint in node["spec"].get("taints", ())):
            yield f"{self.node} is empty, but would take new pods."


class Has(Goal, frozen=True):
    """An object has at least these fields. An item of a list may be anywhere in it."""

    object: str
    fields: dict[str, Any]
    otherwise: str

    def wrong(self, place: Place) -> Iterator[str]:
        kind, _, name = self.object.partition("/")
        if not (found := place.get(kind, name)):
            yield f"There is no {kind} {name}."
        elif not _contains(found, self.fields):
            yield self.otherwise


class Answers(Goal, frozen=True):
    """A request to port 80 of a Service is answered with a text."""

    service: str
    text: str

    def wrong(self, place: Place) -> Iterator[str]:
        if not place.get("service", self.service):
            yield f"There is no Service {self.service}."
        elif (page := place.page(self.service, 80)) is None:
            yield f"Service {self.service} does not answer on port 80."
        elif self.text not in str(page):
            yield f'Service {self.service} answers "{str(page).strip()[:60]}", and not "{self.text}".'


class Routes(Goal, frozen=True):
    """An Ingress that has an address leads all paths of a host to a Service that answers with a text."""

    host: str
    text: str

    def wrong(self, place: Place) -> Iterator[str]:
        ways = [
            (ingress, path["backend"].get("service", {}))
            for ingress in place.all("ingress")
            for rule in ingress["spec"].get("rules", ())
            for path in rule.get("http", {}).get("paths", ())
            if rule.get("host") == self.host and path.get("path", "/") == "/" and path["pathType"] != "Exact"
        ]
        troubles = [self._trouble(ingress, backend, place) for ingress, backend in ways]
        if all(troubles):
            yield next(iter(troubles), f"No Ingress has a rule for all paths of {self.host}.")

    def _trouble(self, ingress: Obj, backend: Obj, place: Place) -> str:
        name, wanted = backend.get("name", ""), backend.get("port", {})
        leads = f"Ingress {ingress['metadata']['name']} leads to"
        if not (service := place.get("service", name)):
            return f"{leads} a Service that is not there."
        ports = service["spec"].get("ports", ())
        named = [
            port for port in ports if port["port"] == wanted.get("number") or port.get("name", 0) == wanted.get("name")
        ]
        if not named:
            return f"{leads} a port that Service {name} does not have."
        if self.text not in str(place.page(name, named[0]["port"])):
            return f'{leads} Service {name}, which does not answer "{self.text}".'
        if not ingress.get("status", {}).get("loadBalancer", {}).get("ingress"):
            return f"Ingress {ingress['metadata']['name']} has no address yet."
        return ""


class Secures(Goal, frozen=True):
    """An Ingress has a certificate for a host, which the proxy can use, and which is of that host and of this time."""

    host: str

    def wrong(self, place: Place) -> Iterator[str]:
        from navarch.ingress.matching import covers  # lazily, so that the commands start fast
        from navarch.ingress.model import ANY_HOST

        names = [
            entry.get("secretName", "")
            for ingress in place.all("ingress")
            for entry in ingress["spec"].get("tls", ())
            if any(rule.get("host") == self.host for rule in ingress["spec"].get("rules", ()))
            and any(covers(host, self.host) for host in entry.get("hosts") or [ANY_HOST])
        ]
        if not names:
            yield f"No Ingress names a certificate for {self.host}."
        yield from filter(None, (self._trouble(name, place) for name in names))

    def _trouble(self, name: str, place: Place) -> str:
        from navarch.ingress.certificates import read_certificate
        from navarch.why.tls_secret import chain_of, untimely, wrong_host

        if not (secret := place.get("secret", name)):
            return "The Ingress names a Secret that is not there."
        try:
            chain = chain_of(read_certificate(secret).chain.encode())
        except ValueError:
            return f"Secret {name} has no certificate with its key."
        if untimely(chain[0], RealWorld().now()) or wrong_host(secret, [self.host], "the Ingress"):
            return f"Visitors would refuse the certificate in Secret {name}."
        return ""


class Keeps(Goal, frozen=True):
    """The pods of a Deployment have a bound claim at a path."""

    deployment: str
    path: str

    def wrong(self, place: Place) -> Iterator[str]:
        if not (found := place.get("deployment", self.deployment)):
            return
        spec = found["spec"]["template"]["spec"]
        mounts = [mount for container in spec["containers"] for mount in container.get("volumeMounts", ())]
        names = {mount["name"] for mount in mounts if mount["mountPath"] == self.path}
        if not any(volume["name"] in names and "persistentVolumeClaim" in volume for volume in spec.get("volumes", ())):
            yield f"Deployment {self.deployment} has no claim at {self.path}, so its files would go with the pod."


class Scales(Goal, frozen=True):
    """An autoscaler can grow a Deployment to so many pods, by their use of CPU."""

    deployment: str
    pods: int

    def wrong(self, place: Place) -> Iterator[str]:
        name = self.deployment
        target = {"scaleTargetRef": {"kind": "Deployment", "name": name}}
        specs = [each["spec"] for each in place.all("horizontalpodautoscaler") if _contains(each["spec"], target)]
        if len(specs) != 1:
            yield f"{len(specs) or 'No'} autoscalers look after Deployment {name}; it needs one."
            return
        if specs[0]["maxReplicas"] < self.pods:
            yield f"The autoscaler stops at {specs[0]['maxReplicas']}, and should go on to {self.pods} pods."
        cpu = [m["resource"]["target"] for m in specs[0]["metrics"] if m.get("resource", {}).get("name") == "cpu"]
        found = place.get("deployment", name)
        if not cpu:
            yield "The autoscaler does not look at CPU."
        elif found and cpu[0]["type"] == "Utilization":
            resources = [each.get("resources", {}) for each in found["spec"]["template"]["spec"]["containers"]]
            if not all("cpu" in each.get("requests", {}) | each.get("limits", {}) for each in resources):
                yield f"The autoscaler cannot work out a percentage for the pods of {name}."


class Requests(Goal, frozen=True):
    """Every simulated pod of a workload requests at least the CPU and memory that it uses, and at most so many times that."""

    at_most_times: int

    def wrong(self, place: Place) -> Iterator[str]:
        from navarch.api.podspec.resources import amount, requests_of
        from navarch.sim.hollow_nodes import use_of

        for pod in (each for each in place.all("pod") if controller_of(each)):  # not one that is only tried out
            requests = requests_of(pod["spec"])
            for name, quantity in use_of(pod).items():
                used, requested = amount(name, quantity) * len(pod["spec"]["containers"]), requests.get(name, 0)
                if requested < used:
                    yield f"A pod uses more {name} than it requests."
                elif requested > used * self.at_most_times:
                    yield f"A pod requests more than {self.at_most_times} times the {name} that it uses."


class Rights(Goal, frozen=True):
    """A user may do some things and not others, each written `VERB RESOURCE`."""

    user: str
    may: list[str]
    may_not: list[str]

    def wrong(self, place: Place) -> Iterator[str]:
        for deed in self.may:
            if not place.allows(self.user, *deed.split()):
                yield f"{self.user} may not {deed}, and needs to."
        for deed in self.may_not:
            if place.allows(self.user, *deed.split()):
                yield f"{self.user} may {deed}, and should not."


AnyGoal = Listens | Runs | Empty | Has | Answers | Routes | Secures | Keeps | Scales | Requests | Rights


def _trouble(pod: Obj, place: Place) -> str:
    """Says what one sees of a pod that is not well, and leaves the cause to the learner."""
    name = pod["metadata"]["name"]
    if not pod["spec"].get("nodeName"):
        refused = condition_of(pod["status"], "PodScheduled")
        return f"Pod {name} is Pending: {'no node takes it' if refused else 'it has no node yet'}."
    if place.simulated and any(container["image"] not in IMAGES for container in pod["spec"]["containers"]):
        return f"Pod {name} should have the image nginx: a simulated node cannot tell whether another would run."
    if is_ready(pod):
        return ""
    for container in pod["status"].get("containerStatuses", ()):
        if container.get("restartCount") or "terminated" in container["state"]:
            return f"Pod {name} crashes."
        if reason := container["state"].get("waiting", {}).get("reason"):
            return f"Pod {name} does not run: {reason}."
    return f"Pod {name} runs, but is not ready." if pod["status"]["phase"] == "Running" else f"Pod {name} is starting."


def _host_ports(pod: Obj) -> set[tuple[str, int]]:
    ports = [port for container in pod["spec"]["containers"] for port in container.get("ports", ())]
    return {(pod["spec"].get("nodeName", ""), port["hostPort"]) for port in ports if port.get("hostPort")}


def _contains(found: Any, wanted: Any) -> bool:
    if isinstance(wanted, dict):
        return isinstance(found, dict) and all(_contains(found.get(key), value) for key, value in wanted.items())
    if isinstance(wanted, list):
        return isinstance(found, list) and all(any(_contains(item, each) for item in found) for each in wanted)
    return found == wanted
