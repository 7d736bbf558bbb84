"""Explains a PodDisruptionBudget: why it lets no pod be evicted, which is what holds up a drain."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from navarch.api.objects import condition_of, controller_of, is_active, labels_of, selects
from navarch.client.resources import DISRUPTION_BUDGETS
from navarch.machinery.selectors import from_label_selector
from navarch.machinery.types import key_of
from navarch.why import workloads
from navarch.why.engine import Finding, Unknown
from navarch.why.mending import careful
from navarch.why.operators import well_owner
from navarch.why.selection import templates
from navarch.why.subject import Checks, Subject, brief
from navarch.why.words import counted


def _rests(budget: Subject) -> bool:
    """Whether its pods are those of a workload that is scaled to 0."""
    with suppress(Unknown):
        resting = (labels for _, each, labels in templates(budget) if each["spec"].get("replicas") == 0)
        return any(selects(budget.spec["selector"], labels) for labels in resting)
    return False


def _pods(budget: Subject) -> Iterator[Finding]:
    who, selector = f"budget {budget.name}", budget.spec.get("selector")
    if selector is None:
        yield Finding("failed", f"{who} protects nothing: it has no selector", budget.kubectl("edit", " # selector"))
    elif not (pods := workloads.selected(budget)):
        labels = str(from_label_selector(selector))
        said = f"{who} protects nothing: " + (f"no pod has the labels {labels}" if labels else "there are no pods")
        if _rests(budget) or well_owner(budget):
            yield Finding("ok", f"{who} has no pods to protect at present")
        else:
            yield Finding("failed", said, f"kubectl get pods -n {budget.namespace} --show-labels")
    else:
        for other in budget.facts.list(DISRUPTION_BUDGETS, budget.namespace):
            names = sorted((budget.name, key_of(other).name))
            if names[0] != names[1] and any(selects(other["spec"].get("selector"), labels_of(pod)) for pod in pods):
                said = f"budgets {' and '.join(names)} have the same pods, and a pod with two cannot be evicted"
                remedy = f"kubectl delete poddisruptionbudget/{names[1]} -n {budget.namespace}"
                yield Finding(
                    "failed", said, remedy, careful(f"pods that only {names[1]} selects are then without one")
                )


def _evictions(budget: Subject) -> Iterator[Finding]:
    who, status = f"budget {budget.name}", budget.status
    condition, expected = condition_of(status, "DisruptionAllowed") or {}, status.get("expectedPods", 0)
    if condition.get("reason") == "SyncFailed":
        yield Finding(
            "failed", f"{who} cannot count its pods: {brief(condition.get('message'))}", budget.kubectl("describe")
        )
    elif status.get("observedGeneration", 0) < budget.obj["metadata"].get("generation", 0):
        yield Finding("waiting", f"{who} is on its way: its pods are not counted yet", budget.kubectl("get", "--watch"))
    elif allowed := status.get("disruptionsAllowed"):
        yield Finding("ok", f"{who} allows {counted(allowed, 'eviction')} now")
    elif expected and (owner := well_owner(budget)):
        yield Finding("ok", f"{who} lets no pod be evicted, as {owner} wants it: a drain waits for its operator")
    elif expected and status.get("desiredHealthy", 0) >= expected:
        field = "minAvailable" if "minAvailable" in budget.spec else "maxUnavailable"
        said = f"{who} lets no pod be evicted, so a drain never ends: its {field} is {budget.spec.get(field)}"
        yield _all_wanted(budget, f"{said}, with {counted(expected, 'pod')}", expected)
    elif expected:
        said = f"{who} lets no pod be evicted until more are ready: {status.get('currentHealthy', 0)} of {expected} are"
        yield Finding("waiting", said, budget.kubectl("get", "--watch"))
        yield from workloads.failing(budget, [pod for pod in workloads.selected(budget) if is_active(pod)])
    elif budget.spec.get("selector") is not None and workloads.selected(budget):
        said = f"{who} lets no pod be evicted: its pods have no controller that says how many there should be"
        yield Finding("failed", said, budget.kubectl("edit", " # give minAvailable as a number"))


def _all_wanted(budget: Subject, said: str, expected: int) -> Finding:
    with suppress(Unknown):
        if not all(map(controller_of, workloads.selected(budget))):  # maxUnavailable counts by their controller
            remedy = budget.kubectl("patch", f"""-p '{{"spec":{{"minAvailable":{expected - 1}}}}}'""")
            return Finding("failed", said, remedy, careful("a pod without a controller does not come back"))
    remedy = budget.kubectl("patch", """-p '{"spec":{"minAvailable":null,"maxUnavailable":1}}'""")
    return Finding("failed", said, remedy, careful("a drain then stops its only pod") if expected == 1 else ())


CHECKS: Checks = {"pods": _pods, "evictions": _evictions}
