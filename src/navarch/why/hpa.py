"""Explains a HorizontalPodAutoscaler: its target, its metrics, and its bounds."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from navarch.api.objects import condition_of, is_active, time_of
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.why import workloads
from navarch.why.engine import Finding
from navarch.why.explain import served_at
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import word

NO_REQUEST = re.compile(r"missing request for (\S+)(?: in container (\S+))?")
NO_API = re.compile("not find the requested resource|unable to handle the request|no custom metrics API|404 page")
METRICS_SECONDS = 120
"""New pods have their first metrics within this."""


def _named(hpa: Subject) -> str:
    target: Obj = hpa.spec["scaleTargetRef"]
    return f"{word(target['kind'].lower(), 'KIND')}/{word(target['name'])} -n {hpa.namespace}"


def _target(hpa: Subject) -> Iterator[Finding]:
    reference: Obj = hpa.spec["scaleTargetRef"]
    kind, name, version = reference["kind"], reference["name"], reference.get("apiVersion", "")
    said = f"autoscaler {hpa.name} has nothing to scale"
    if not (resource := served_at(hpa.facts, version).get(kind)):
        if (condition_of(hpa.status, "AbleToScale") or {}).get("status") != "True":  # any version of its group will do
            remedy = hpa.kubectl("edit", " # scaleTargetRef")
            yield Finding("failed", f"{said}: there is no kind {kind} in {version or 'the core API'}", remedy)
    elif (target := hpa.facts.get(resource, name, hpa.namespace)) is None:
        yield Finding(
            "failed", f"{said}: there is no {kind} {name}", f"kubectl get {resource.plural} -n {hpa.namespace}"
        )
    elif (found := hpa.follow(resource, target)) and found.result == "failed":
        yield found


def _requests(hpa: Subject) -> Iterator[Finding]:
    """Finds a missing request before the controller does, which waits for metrics first. Pods tell, since they have defaults."""
    reference: Obj = hpa.spec["scaleTargetRef"]
    resource = served_at(hpa.facts, "apps/v1").get(reference["kind"])
    if not (found := resource and hpa.facts.get(resource, reference["name"], hpa.namespace)):
        return
    target = replace(hpa, obj=found)
    metrics = (each.get("resource") or {} for each in hpa.spec.get("metrics") or ())
    for name in (each["name"] for each in metrics if get(each, "target", "averageUtilization")):
        for pod in filter(is_active, workloads.selected(target)):
            if get(pod, "spec", "resources", "requests", name):
                continue
            for each in pod["spec"]["containers"]:
                if get(each, "resources", "requests", name) is None:
                    yield _no_request(hpa, name, each["name"])
                    return


def _no_request(hpa: Subject, resource: str, container: str | None) -> Finding:
    which, only = (f"container {container}", f" -c {word(container)}") if container else ("a container", "")
    request = f"{word(resource)}={'100m' if resource == 'cpu' else '128Mi'}"
    remedy = f"kubectl set resources {_named(hpa)}{only} --requests={request}"
    return Finding(
        "failed", f"autoscaler {hpa.name} cannot work out a percentage: {which} requests no {resource}", remedy
    )


def _scaling(hpa: Subject) -> Iterator[Finding]:
    able, active = (condition_of(hpa.status, kind) or {} for kind in ("AbleToScale", "ScalingActive"))
    who = f"autoscaler {hpa.name}"
    if not able:
        yield Finding("waiting", f"{who} is on its way: it has not measured yet", hpa.kubectl("get", "--watch"))
    elif able["status"] == "False":
        yield Finding("failed", f"{who} cannot scale: {brief(able.get('message'))}", hpa.kubectl("describe"))
    elif active.get("reason") == "ScalingDisabled":
        remedy = f"kubectl scale {_named(hpa)} --replicas={hpa.spec.get('minReplicas') or 1}"
        yield Finding("waiting", f"{who} rests while its target is scaled to 0", remedy)
    elif active.get("reason") == "AmbiguousSelector":
        yield Finding(
            "failed",
            f"{who} does not scale: another autoscaler has the same pods",
            f"kubectl get hpa -n {hpa.namespace}",
        )
    elif active.get("status") == "False":
        yield _unmeasured(hpa, active)
    else:
        yield Finding("ok", f"{who} wants {hpa.status.get('desiredReplicas', 0)} of at most {hpa.spec['maxReplicas']}")


def _unmeasured(hpa: Subject, active: Obj) -> Finding:
    who, message, reason = f"autoscaler {hpa.name}", active.get("message", ""), active.get("reason", "")
    if found := NO_REQUEST.search(message):
        return _no_request(hpa, found[1], found[2])
    if NO_API.search(message):
        api = "metrics" if "Resource" in reason else "external.metrics" if "External" in reason else "custom.metrics"
        return Finding("failed", f"{who} gets no metrics: nothing serves {api}.k8s.io", "kubectl get apiservices")
    young = hpa.now - time_of(active.get("lastTransitionTime")) < METRICS_SECONDS
    if young and re.search("no metrics returned|did not receive metrics|no pods returned", message):
        return Finding("waiting", f"{who} is on its way: its pods have no metrics yet", hpa.kubectl("get", "--watch"))
    said = brief(message.partition("replica count: ")[2] or message)
    return Finding("failed", f"{who} gets no metrics: {said}", hpa.kubectl("describe"))


def _bounds(hpa: Subject) -> Iterator[Finding]:
    limited, most = condition_of(hpa.status, "ScalingLimited") or {}, hpa.spec["maxReplicas"]
    if limited.get("reason") == "TooManyReplicas" and hpa.status.get("desiredReplicas") == most:
        remedy = hpa.kubectl("patch", f"""-p '{{"spec":{{"maxReplicas":{2 * most}}}}}'""")
        yield Finding("failed", f"autoscaler {hpa.name} wants more pods than its maxReplicas of {most}", remedy)


CHECKS: Checks = {"target": _target, "scaling": _scaling, "requests": _requests, "bounds": _bounds}
