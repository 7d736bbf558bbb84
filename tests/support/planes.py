"""What tests and benchmarks of several control planes ask of a cluster."""

from __future__ import annotations

import json
import re

from tests.support.harness import Cluster, wait_for
from tests.support.pods import container, pod

from navarch.cluster import processes


def leader(cluster: Cluster) -> tuple[str, int]:
    """Waits until a control plane that is ready leads, and returns its node and its number."""

    def found() -> re.Match[str] | None:
        return re.search(r"control plane (\S+)_(\d) +ready, and leads", cluster.navarch("status", check=False).stdout)

    match = wait_for("a control plane leads", found, 120)
    return match[1], int(match[2])


def pids(cluster: Cluster, number: int) -> list[int]:
    """Returns the processes of a control plane and of its member of etcd."""
    return [cluster.process(processes.numbered(part, number)) for part in (processes.CONTROL_PLANE, processes.ETCD)]


def says(cluster: Cluster, *words: str, input: str | None = None) -> str:
    """Runs kubectl until it works: a request may be under way when a leader changes."""
    return wait_for(" ".join(words), lambda: cluster.kubectl(*words, input=input), 120).stdout


def run_pod(cluster: Cluster, name: str, node: str) -> None:
    """Has a pod scheduled to a node, and waits until it runs: that takes a leader, and the node's watches."""
    made = pod(name, container("sleep 3600"), nodeSelector={"kubernetes.io/hostname": node})
    says(cluster, "apply", "-f", "-", input=json.dumps(made))
    says(cluster, "wait", "--for=condition=Ready", f"pod/{name}")


def reaches_api(cluster: Cluster, name: str) -> None:
    """Waits until an API server at the Service's address answers the pod's empty TLS hello with an alert."""
    hello = r"\026\003\001\000\004\001\000\000\000"
    script = f"(printf '{hello}'; sleep 1) | nc -w 5 kubernetes.default 443 | od -An -tx1 | grep '^ 15 03'"
    says(cluster, "exec", name, "--", "sh", "-c", script)
