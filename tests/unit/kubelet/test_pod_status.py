"""Phases, conditions and containers' states, case by case. The phases are those that upstream's getPhase gave for the same."""

from __future__ import annotations

from typing import Any

import pytest
from tests.support.kubelet_pods import Obj, container, dead, pod, ready, run, runtime, sidecar

from navarch.kubelet.runtime_state import PodRuntime, Sandbox
from navarch.kubelet.status import View, held_back, pod_status

A, B, FIRST, SIDE = container("a"), container("b"), container("first"), sidecar("side")
RULES = [{"action": "Restart", "exitCodes": {"operator": "In", "values": [42]}}]
RULED = container("a", restartPolicy="Never", restartPolicyRules=RULES)


def shown(made: Obj, found: PodRuntime, **view: Any) -> Obj:
    """The status, with all that runs started and ready."""
    up = frozenset(each.id for each in found.all() if each.running)
    return pod_status(made, found, View(100.0, ("192.0.2.1",), **{"ready": up, "started": up, **view}))


PHASES: dict[str, tuple[Obj, PodRuntime, str]] = {
    "nothing yet": (pod(A), PodRuntime(), "Pending"),
    "all run": (pod(A, B), runtime(run("a", "running"), run("b", "running")), "Running"),
    "one never started": (pod(A, B), runtime(run("a", "running")), "Pending"),
    "one was created only": (pod(A, B), runtime(run("a", "running"), run("b", "created")), "Pending"),
    "one ended, the other runs": (pod(A, B, policy="Never"), runtime(run("a", 1), run("b", "running")), "Running"),
    "one ended, the other never started": (pod(A, B, policy="Never"), runtime(run("a", 1)), "Pending"),
    "all ended, Always": (pod(A), runtime(run("a", 0)), "Running"),
    "all ended well, OnFailure": (pod(A), runtime(run("a", 0)), "Running"),
    "ended well, OnFailure": (pod(A, policy="OnFailure"), runtime(run("a", 0)), "Succeeded"),
    "failed, OnFailure": (pod(A, policy="OnFailure"), runtime(run("a", 1)), "Running"),
    "ended well, Never": (pod(A, B, policy="Never"), runtime(run("a", 0), run("b", 0)), "Succeeded"),
    "one failed, Never": (pod(A, B, policy="Never"), runtime(run("a", 0), run("b", 1)), "Failed"),
    "a rule holds": (pod(RULED, policy="Never"), runtime(run("a", 42)), "Running"),
    "no rule holds": (pod(RULED, policy="Always"), runtime(run("a", 1)), "Failed"),
    "initialising": (pod(A, inits=(FIRST,)), runtime(run("first", "running")), "Pending"),
    "initialised": (pod(A, inits=(FIRST,)), runtime(run("first", 0)), "Pending"),
    "init failed": (pod(A, inits=(FIRST,)), runtime(run("first", 1)), "Pending"),
    "init failed, Never": (pod(A, policy="Never", inits=(FIRST,)), runtime(run("first", 1)), "Failed"),
    "a sidecar and the pod run": (pod(A, inits=(SIDE,)), runtime(run("side", "running"), run("a", "running")), "Running"),
    "a sidecar is left": (pod(A, policy="Never", inits=(SIDE,)), runtime(run("side", "running"), run("a", 0)), "Running"),
    "a sidecar ended last": (pod(A, policy="Never", inits=(SIDE,)), runtime(run("side", 137), run("a", 0)), "Succeeded"),
    "a sidecar restarts": (pod(A, inits=(SIDE,)), runtime(run("side", 1), run("a", "running")), "Running"),
    "after a reboot": (
        pod(A, inits=(FIRST,)), runtime(run("first", "running", 1, "s1"), run("a", 255), sandboxes=(ready(1), dead(0))), "Pending",
    ),
}  # fmt: skip


@pytest.mark.parametrize(("made", "found", "phase"), PHASES.values(), ids=PHASES.keys())
def test_phases(made: Obj, found: PodRuntime, phase: str) -> None:
    assert shown(made, found)["phase"] == phase


def test_a_deleted_pod_ends_by_its_exit_codes() -> None:
    made = pod(A, B)
    made["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    assert shown(made, runtime(run("a", 0), run("b", 0)), ended=True)["phase"] == "Succeeded"
    assert shown(made, runtime(run("a", 0), run("b", 137)), ended=True)["phase"] == "Failed"
    never = shown(made, runtime(run("a", 0)), ended=True)
    assert never["phase"] == "Failed"
    assert never["containerStatuses"][1]["state"]["terminated"]["reason"] == "ContainerStatusUnknown"
    made["metadata"]["annotations"] = {"kubernetes.io/config.source": "file"}
    assert shown(made, runtime(run("a", 0), run("b", 0)), ended=True)["phase"] == "Running"


def conditions(status: Obj) -> dict[str, tuple[str, str, str]]:
    found = status["conditions"]
    return {c["type"]: (c["status"], c.get("reason", ""), c.get("message", "")) for c in found}


def test_conditions_of_a_pod_that_gets_ready() -> None:
    made = pod(B, A, inits=(FIRST, SIDE))
    made["spec"]["readinessGates"] = [{"conditionType": "example.com/g"}]
    seen = conditions(shown(made, PodRuntime()))
    incomplete, unready = (
        "containers with incomplete status: [first side]",
        "containers with unready status: [side b a]",
    )
    assert seen["PodReadyToStartContainers"][0] == "False"
    assert seen["Initialized"] == ("False", "ContainersNotInitialized", incomplete)
    assert seen["Ready"] == seen["ContainersReady"] == ("False", "ContainersNotReady", unready)
    everything = runtime(run("first", 0), *(run(name, "running") for name in ("side", "a", "b")))
    seen = conditions(shown(made, everything))
    assert seen["PodReadyToStartContainers"] == seen["Initialized"] == seen["ContainersReady"] == ("True", "", "")
    absent = 'corresponding condition of pod readiness gate "example.com/g" does not exist.'
    assert seen["Ready"] == ("False", "ReadinessGatesNotReady", absent)
    made["status"] = {"conditions": [{"type": "example.com/g", "status": "False"}]}
    refused = 'the status of pod readiness gate "example.com/g" is not "True", but False'
    assert conditions(shown(made, everything))["Ready"] == ("False", "ReadinessGatesNotReady", refused)
    made["status"] = {"conditions": [{"type": "example.com/g", "status": "True"}]}
    assert conditions(shown(made, everything))["Ready"] == ("True", "", "")


@pytest.mark.parametrize(("code", "reason", "initialised"), [(0, "PodCompleted", "PodCompleted"), (1, "PodFailed", "")])
def test_conditions_of_a_pod_that_is_over(code: int, reason: str, initialised: str) -> None:
    seen = conditions(shown(pod(A, policy="Never"), runtime(run("a", code))))
    assert seen["Ready"] == seen["ContainersReady"] == ("False", reason, "")
    assert seen["Initialized"] == ("True", initialised, "")


def test_nobody_is_told_that_a_pod_is_over_while_it_runs() -> None:
    found = runtime(run("a", "running"))
    reported = shown(pod(A), found)
    evicted = shown(pod(A), found, failure=("Evicted", "low on memory"), disruption="why")
    told = held_back(evicted, reported)
    assert (evicted["phase"], told["phase"], told.get("reason")) == ("Failed", "Running", None)
    assert "DisruptionTarget" in conditions(evicted) and "DisruptionTarget" not in conditions(told)
    assert conditions(told)["Ready"] == ("False", "PodFailed", "")
    assert held_back(reported, {}) is reported and held_back(evicted, {"phase": "Failed"}) is evicted


def test_a_refused_pod_has_no_containers() -> None:
    status = shown(pod(A), PodRuntime(), failure=("OutOfcpu", "Pod was rejected: no"), rejected=True)
    assert (status["phase"], status["reason"]) == ("Failed", "OutOfcpu") and "containerStatuses" not in status


def state(status: Obj, name: str = "a") -> tuple[Obj, Obj, int]:
    every = [*status["containerStatuses"], *status.get("initContainerStatuses", [])]
    found = next(each for each in every if each["name"] == name)
    return found["state"], found["lastState"], found["restartCount"]


def test_a_container_waits_and_says_why() -> None:
    assert state(shown(pod(A), PodRuntime()))[0] == {"waiting": {"reason": "ContainerCreating"}}
    assert state(shown(pod(A, inits=(FIRST,)), runtime(run("first", 0))))[0] == {
        "waiting": {"reason": "PodInitializing"}
    }
    waits = {"a": ("CrashLoopBackOff", "back-off")}
    now, last, _ = state(shown(pod(A), runtime(run("a", 3)), waiting=waits))
    assert now == {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off"}}
    assert last["terminated"]["exitCode"] == 3
    assert "terminated" in state(shown(pod(A, policy="Never"), runtime(run("a", 3)), waiting=waits))[0]


def test_a_container_that_the_runtime_has_forgotten() -> None:
    """One that ran counts as ended; an init container's work was done if the pod's own have begun."""
    made = pod(A, policy="Never", containerStatuses=[{"name": "a", "restartCount": 1, "state": {"running": {}}}])
    status = shown(made, runtime())
    now, last, count = state(status)
    assert (status["phase"], last["terminated"]["exitCode"], count) == ("Failed", 137, 2) and "waiting" in now
    made["status"] = {**status, "phase": "Running"}
    assert state(shown(made, runtime())) == (now, last, count)  # counted once
    begun = shown(pod(A, inits=(FIRST, SIDE)), runtime(run("a", "running"), run("side", "running")))
    assert state(begun, "first")[0]["terminated"]["reason"] == "Completed"


def test_containers_are_told_in_the_order_of_their_names() -> None:
    status = shown(pod(B, A, inits=(SIDE, FIRST)), PodRuntime())
    assert [each["name"] for each in status["containerStatuses"]] == ["a", "b"]
    assert [each["name"] for each in status["initContainerStatuses"]] == ["side", "first"]


def test_addresses_come_in_the_order_of_the_nodes_families() -> None:
    found = PodRuntime((Sandbox("s", 0, True, 0, ("10.244.0.2", "10.244.0.3", "fd00:1::2")),))
    view = View(100.0, ("2001:db8::1", "192.0.2.1"))
    made = {"metadata": {}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
    shown = pod_status(made, found, view)
    assert (shown["podIP"], shown["podIPs"]) == ("fd00:1::2", [{"ip": "fd00:1::2"}, {"ip": "10.244.0.2"}])
    shown = pod_status({**made, "spec": {**made["spec"], "hostNetwork": True}}, found, view)
    assert shown["podIPs"] == shown["hostIPs"] == [{"ip": "2001:db8::1"}, {"ip": "192.0.2.1"}]
