"""When a pod is over, and what runs again: whoever waits for a pod's end may count on nothing of it running any more."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.support.harness import Cluster, wait_for
from tests.support.pods import FOREVER, SAYS, Pod, Run, container, phase, pod, status

from navarch.node.runtime import PAUSE_IMAGE

SLOWLY = "trap 'sleep 2; exit 0' TERM; while true; do sleep 0.1; done"
LOG = [{"name": "v", "mountPath": "/v"}]
SHARED: dict[str, Any] = {"volumes": [{"name": "v", "emptyDir": {}}]}


def noting(name: str, then: str = "true", **more: Any) -> dict[str, Any]:
    """A container that writes down that it ran."""
    return container(f"echo {name} >> /v/log; {then}", name, volumeMounts=LOG, **more)


def seen_over(read: Callable[[], Pod], wanted: str) -> Pod:
    """The pod as soon as it is said to be over."""
    over = ("Succeeded", "Failed")
    found = wait_for("the pod is over", lambda: (p := read())["status"].get("phase") in over and p, 60)
    assert found["status"]["phase"] == wanted
    return found


def test_a_pod_is_over_when_nothing_of_it_runs(run: Run) -> None:
    """Not before: a Job would have its next pod beside it."""
    late = run(pod("late", container(SLOWLY), activeDeadlineSeconds=1, terminationGracePeriodSeconds=20))
    side = container(SLOWLY, "side", restartPolicy="Always")
    done = run(
        pod("done", container("true"), initContainers=[side], restartPolicy="Never", terminationGracePeriodSeconds=20)
    )
    assert "terminated" in status(seen_over(late, "Failed"))["state"]
    assert "terminated" in status(seen_over(done, "Succeeded"), "side")["state"]


def test_a_pod_is_pending_until_all_of_its_containers_have_started(run: Run) -> None:
    read = run(pod("half", container(), {"name": "absent", "image": "none", "imagePullPolicy": "Never"}))
    found = wait_for("one runs", lambda: "running" in status(p := read())["state"] and p)
    assert found["status"]["phase"] == "Pending"


def test_rules_say_which_exits_are_followed_by_a_restart(run: Run) -> None:
    def rule(action: str) -> dict[str, Any]:
        rules = [{"action": action, "exitCodes": {"operator": "In", "values": [42]}}]
        return {"restartPolicy": "Never", "restartPolicyRules": rules}

    script = "[ $(grep -c once /v/log) = 1 ] && exit 42; exit 0"
    one = pod("one", noting("once", script, **rule("Restart")), container(), restartPolicy="Never", **SHARED)
    every = pod(
        "every",
        noting("once", script, **rule("RestartAllContainers")),
        container(f"sleep 3; cat /v/log > {SAYS}", volumeMounts=LOG),
        initContainers=[noting("first")],
        restartPolicy="Never",
        **SHARED,
    )
    read_one, read_every = run(one), run(every)
    found = seen_over(read_every, "Succeeded")
    assert status(found)["state"]["terminated"]["message"].split() == ["first", "once", "first", "once"]
    again = wait_for("it ran twice", lambda: status(p := read_one(), "once")["restartCount"] == 1 and p)
    wait_for("and ended", lambda: status(read_one(), "once")["state"].get("terminated", {}).get("exitCode") == 0)
    assert again["status"]["phase"] == "Running"


def kill_sandbox(found: Pod) -> None:
    """Ends the process that holds a pod's sandbox."""
    folder, known = f"pod{found['metadata']['uid']}", set[str]()
    for field in ("containerStatuses", "initContainerStatuses"):
        known |= {each.get("containerID", "").partition("//")[2] for each in found["status"].get(field, [])}
    for file in Path("/sys/fs/cgroup").rglob("cgroup.procs"):
        if file.parent.parent.name == folder and file.parent.name not in known and (pids := file.read_text().split()):
            os.kill(int(pids[0]), signal.SIGKILL)
            return
    raise AssertionError(f"no sandbox of {PAUSE_IMAGE}")


def test_in_a_new_sandbox_all_init_containers_run_again(run: Run) -> None:
    main = noting("main", f"cp /v/log {SAYS}; {FOREVER}")
    read = run(pod("again", main, initContainers=[noting("first"), noting("second")], **SHARED))
    kill_sandbox(phase(read, "Running"))
    wait_for("it runs again", lambda: (s := status(read(), "main"))["restartCount"] == 1 and s["ready"])
    read_log = wait_for("it ends", lambda: status(read(), "main")["restartCount"])
    assert read_log == 1
    found = read()
    assert [status(found, name)["restartCount"] for name in ("first", "second", "main")] == [1, 1, 1]


def test_pods_that_replace_each_other_need_the_same_room(cluster: Cluster, namespace: str) -> None:
    """A host port, and more than half of the node's CPU: restart after restart, no pod is refused for its predecessor's sake."""
    free = int(cluster.get("nodes")["items"][0]["status"]["allocatable"]["cpu"])
    one = container(
        SLOWLY, ports=[{"containerPort": 80, "hostPort": 18081}], resources={"requests": {"cpu": f"{free * 600}m"}}
    )
    shape = {
        "replicas": 1,
        "strategy": {"type": "Recreate"},
        "selector": {"matchLabels": {"app": "web"}},
        "template": {
            "metadata": {"labels": {"app": "web"}},
            "spec": {"containers": [one], "terminationGracePeriodSeconds": 10},
        },
    }
    cluster.apply(
        {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {"name": "web", "namespace": namespace},
            "spec": shape,
        }
    )
    for _ in range(2):
        cluster.kubectl("rollout", "status", "-n", namespace, "deployment/web", "--timeout=60s")
        cluster.kubectl("rollout", "restart", "-n", namespace, "deployment/web")
    cluster.kubectl("rollout", "status", "-n", namespace, "deployment/web", "--timeout=60s")
    cluster.kubectl("delete", "pod", "-n", namespace, "-l", "app=web", "--force")
    cluster.kubectl("rollout", "status", "-n", namespace, "deployment/web", "--timeout=60s")
    phases = [each["status"]["phase"] for each in cluster.get("pods", "-n", namespace)["items"]]
    assert "Failed" not in phases


def test_a_forced_deletion_leaves_the_name_to_the_next(cluster: Cluster, run: Run, namespace: str) -> None:
    """The old pod may still be ending: commands reach the new one."""
    phase(run(pod("db", container(SLOWLY), terminationGracePeriodSeconds=30)), "Running")
    cluster.kubectl("delete", "pod", "db", "-n", namespace, "--force")
    phase(run(pod("db", container(f"echo new; touch /new; {FOREVER}"))), "Running")
    cluster.kubectl("exec", "-n", namespace, "db", "--", "test", "-e", "/new")
    wait_for("its logs", lambda: cluster.kubectl("logs", "-n", namespace, "db").stdout == "new\n")


def test_a_pod_may_follow_its_nodes_new_label_at_once(cluster: Cluster, run: Run) -> None:
    name = cluster.get("nodes")["items"][0]["metadata"]["name"]
    for number in range(5):
        made = pod(f"labelled-{number}", container("true"), restartPolicy="Never", nodeName=name)
        made["spec"]["nodeSelector"] = {"example.com/round": str(number)}
        cluster.kubectl("label", "node", name, f"example.com/round={number}", "--overwrite")
        seen_over(run(made), "Succeeded")
