"""The pods of kube-system stand for the parts that run in Navarch's processes."""

from __future__ import annotations

import json
from typing import Any

import pytest
from tests.support.harness import Cluster, wait_for

from navarch.cluster.processes import CONTROL_PLANE, NODE

PARTS = [
    "cloud-controller-manager",
    "coredns",
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-proxy",
    "kube-scheduler",
]


def system(cluster: Cluster, *words: str) -> str:
    """Returns what kubectl prints, also where it fails."""
    done = cluster.kubectl("-n", "kube-system", *words, check=False)
    return done.stdout + done.stderr


def ready_pods(cluster: Cluster) -> dict[str, Any]:
    """Returns the pod of each part; nothing unless all are ready."""
    done = cluster.kubectl("get", "pods", "-n", "kube-system", "-o", "json", check=False)
    pods = json.loads(done.stdout)["items"] if done.returncode == 0 else []
    found = {
        status["name"]: pod
        for pod in pods
        for status in pod["status"].get("containerStatuses", ())
        if status["ready"] and status["name"] in PARTS and "deletionTimestamp" not in pod["metadata"]
    }
    return found if sorted(found) == PARTS else {}


def run_of(pod: Any) -> Any:
    return pod["status"]["containerStatuses"][0]


def renewed(cluster: Cluster, before: dict[str, Any], *parts: str) -> dict[str, Any]:
    """Waits until the parts show other runs, and checks that no further one does."""

    def changed() -> Any:
        now = ready_pods(cluster)
        found = {part for part in now if run_of(now[part])["containerID"] != run_of(before[part])["containerID"]}
        return found >= set(parts) and (now, found)

    now, found = wait_for(f"{parts} to run anew", changed)
    assert found == set(parts)
    return now


@pytest.fixture
def pods(cluster: Cluster) -> dict[str, Any]:
    return wait_for("the pods of all parts", lambda: ready_pods(cluster))


def test_each_part_has_a_pod_with_its_own_lines_and_use(cluster: Cluster, pods: dict[str, Any], namespace: str) -> None:
    node = cluster.config.node_name
    assert system(cluster, "get", "pods", "-lcomponent=etcd,tier=control-plane", "-oname") == f"pod/etcd-{node}\n"
    cluster.kubectl("create", "-n", namespace, "deployment", "big", "--image=busybox", "--replicas=0")
    cluster.kubectl("create", "-n", namespace, "service", "clusterip", "shop", "--tcp=80")
    for selector, said in (
        ("component=kube-controller-manager", f"deployment-controller: created replicasets {namespace}/big-"),
        ("component=kube-scheduler", "finds a node for each pod"),
        ("component=kube-apiserver", "API server ready"),
        ("component=etcd", "is sound, at revision"),
        ("k8s-app=kube-proxy", f"Service {namespace}/shop"),
        ("k8s-app=kube-dns", "answers for cluster.local"),
    ):
        wait_for(said, lambda each=(selector, said): each[1] in system(cluster, "logs", "-l", each[0], "--tail=-1"))
    lines = system(cluster, "logs", f"kube-scheduler-{node}").splitlines()
    assert {line.split()[2] for line in lines if not line.startswith(" ")} == {"kube-scheduler"}
    assert len(system(cluster, "logs", f"kube-controller-manager-{node}", "--tail=1").splitlines()) == 1
    assert "has no container to enter" in system(cluster, "exec", f"etcd-{node}", "--", "sh")
    names = [pod["metadata"]["name"] for pod in pods.values()]
    wait_for("the use of all", lambda: set(names) <= set(system(cluster, "top", "pods").split()))


def test_a_rollout_restarts_the_proxy_and_dns_alone(cluster: Cluster, pods: dict[str, Any]) -> None:
    process = cluster.process(NODE)
    system(cluster, "rollout", "restart", "daemonset/coredns", "daemonset/kube-proxy")
    renewed(cluster, pods, "coredns", "kube-proxy")
    assert cluster.process(NODE) == process
    assert "its pod was deleted" in system(cluster, "logs", "daemonset/coredns", "--previous")
    assert "its pod was deleted" not in system(cluster, "logs", "daemonset/coredns")


def test_the_scheduler_restarts_alone_and_the_store_with_its_process(cluster: Cluster, pods: dict[str, Any]) -> None:
    node, process = cluster.config.node_name, cluster.process(CONTROL_PLANE)
    cluster.kubectl("delete", "pod", "-n", "kube-system", f"kube-scheduler-{node}")
    pods = renewed(cluster, pods, "kube-scheduler")
    assert cluster.process(CONTROL_PLANE) == process
    cluster.kubectl("delete", "pod", "-n", "kube-system", f"etcd-{node}", "--wait=false")
    now = renewed(cluster, pods, *(part for part in PARTS if part not in ("coredns", "kube-proxy")))
    assert cluster.process(CONTROL_PLANE) != process
    assert run_of(now["kube-apiserver"])["restartCount"] == run_of(pods["kube-apiserver"])["restartCount"] + 1
    assert run_of(now["etcd"])["restartCount"] == 0
