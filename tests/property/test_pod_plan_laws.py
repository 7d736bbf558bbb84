"""Whatever happens to a pod's containers, its kubelet comes to rest, and what is over stays over.

The real decision (`pod_actions.plan`) and the real status play against a few lines that do what a container runtime does.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from hypothesis import event, example, given, settings
from hypothesis import strategies as st
from tests.support.kubelet_pods import Obj, container, pod, ready, run, runtime, sidecar

from navarch.kubelet.cri_tables import EXITED, UNKNOWN
from navarch.kubelet.pod_actions import PodConditions, PodPlan, plan
from navarch.kubelet.runtime_state import Container, PodRuntime
from navarch.kubelet.status import TERMINAL, View, pod_status

STEPS = 30
"""More than any pod here needs until nothing is left to do."""
FIRST, SIDE, SECOND = container("first"), sidecar("side"), container("second")
ON_42 = {"exitCodes": {"operator": "In", "values": [42]}}
OWN_RULES: tuple[Obj, ...] = (
    {},
    {"restartPolicy": "OnFailure"},
    {"restartPolicy": "Never", "restartPolicyRules": [{"action": "Restart", **ON_42}]},
    {"restartPolicy": "Never", "restartPolicyRules": [{"action": "RestartAllContainers", **ON_42}]},
)
PODS = st.builds(
    lambda own, policy, inits: pod(container("a", **own), container("b"), policy=policy, inits=tuple(inits)),
    st.sampled_from(OWN_RULES),
    st.sampled_from(("Always", "OnFailure", "Never")),
    st.lists(st.sampled_from((FIRST, SIDE, SECOND)), max_size=3, unique_by=lambda each: each["name"]),
)
REBOOT, LOST = "reboot", "lost"
EVENTS = st.lists(
    st.one_of(st.just(REBOOT), st.tuples(st.integers(0, 4), st.sampled_from((0, 1, 42, LOST)))), max_size=12
)
"""What happens, one after the other: the machine starts anew, or a running container (which) exits with a code, or is lost."""


def carried_out(made: PodPlan, found: PodRuntime) -> PodRuntime:
    """The runtime after the plan."""
    runs = {each.id: each for each in found.all()}
    sandboxes = found.sandboxes

    def stop(*which: Container) -> None:
        for each in which:
            if each.state != EXITED:
                runs[each.id] = replace(each, state=EXITED, exit_code=137)

    if made.kill_all or made.new_sandbox is not None:
        stop(*runs.values())
        sandboxes = tuple(replace(each, ready=False) for each in sandboxes)
    for each in made.resets:
        del runs[each.id]
    stop(*(kill.container for kill in made.kills))
    if made.new_sandbox is not None:
        assert made.new_sandbox not in {each.attempt for each in sandboxes}, "a sandbox has a number of its own"
        sandboxes = (ready(made.new_sandbox), *sandboxes)
    for start in made.starts:
        each = run(start.spec["name"], "running", start.attempt, sandboxes[0].id)
        assert each.id not in runs, "a run has a number of its own"
        runs[each.id] = each
    return runtime(*runs.values(), sandboxes=sandboxes)


def after(happened: Any, found: PodRuntime) -> PodRuntime:
    """The runtime after something has happened to it."""
    runs = list(found.all())
    if happened == REBOOT:
        ended = [replace(each, state=EXITED, exit_code=255) if each.running else each for each in runs]
        return runtime(*ended, sandboxes=tuple(replace(each, ready=False) for each in found.sandboxes))
    if running := [each.id for each in runs if each.running]:
        victim, code = running[happened[0] % len(running)], happened[1]
        ended = {"state": UNKNOWN} if code == LOST else {"state": EXITED, "exit_code": code}
        runs = [replace(each, **ended) if each.id == victim else each for each in runs]
    return runtime(*runs, sandboxes=found.sandboxes)


def at_rest(made: Obj, found: PodRuntime) -> PodRuntime:
    """Plans, and does what is planned, until there is nothing to do; the pod's status follows."""
    for _ in range(STEPS):
        up = frozenset(each.id for each in found.all() if each.running)
        made["status"] = pod_status(made, found, View(100.0, ("h",), ready=up, started=up))
        over = made["status"]["phase"] in TERMINAL
        steps = plan(made, found, PodConditions(100.0, started=up, terminal=over))
        assert not (over and steps.starts), "what is over does not start again"
        if not (steps.kill_all or steps.resets or steps.kills or steps.starts or steps.new_sandbox is not None):
            return found
        found = carried_out(steps, found)
    raise AssertionError(f"never at rest: {steps.reasons}")


@example(pod(container("a"), policy="Never", inits=(SIDE,)), [(1, 0)])
@given(PODS, EVENTS)
@settings(max_examples=300, deadline=None)
def test_a_pod_comes_to_rest(made: Obj, events: list[Any]) -> None:
    made, found, was_over = {**made}, PodRuntime(), False
    for happened in (None, *events):
        found = at_rest(made, after(happened, found) if happened else found)
        phase, running = made["status"]["phase"], {each.name for each in found.all() if each.running}
        assert not was_over or phase in TERMINAL, "a pod that is over stays so"
        if was_over := phase in TERMINAL:
            assert not found.anything_runs
            event(phase)
        elif not running & {"first", "second"}:  # no init container is under way: sidecars run with whatever else does
            assert running >= {each["name"] for each in made["spec"].get("initContainers") or () if each is SIDE}
    for _ in range(
        len(made["spec"].get("initContainers") or ())
    ):  # whatever it has gone through, it gets on from there
        done = [replace(e, state=EXITED) if e.running and e.name in ("first", "second") else e for e in found.all()]
        found = at_rest(made, runtime(*done, sandboxes=found.sandboxes))
    assert made["status"]["phase"] in TERMINAL or any(each.running for each in found.all() if each.name in ("a", "b"))
