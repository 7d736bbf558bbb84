"""Network policies with real pods on three nodes."""

from __future__ import annotations

import os
import signal

import pytest
from tests.support.harness import Cluster, wait_for
from tests.support.network_policies import app, cluster_policy, policy
from tests.support.pods import SAYS, Pod, container, events, pod, status

NETWORK_POLICY = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"}
SERVE = "echo hello >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"
DNS = {"to": [{"namespaceSelector": {}, "podSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}]}


def start(cluster: Cluster, name: str, node: int, **spec: object) -> Pod:
    serving = container(SERVE, readinessProbe={"httpGet": {"port": 8080}, "periodSeconds": 1})
    made = pod(name, serving, nodeName=cluster.config.nodes[node].name, **spec)
    made["metadata"]["labels"] = {"app": name}
    cluster.apply(made)
    cluster.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=60s")
    return cluster.get("pod", name)


def hosts(cluster: Cluster, name: str) -> list[str]:
    ipv4, ipv6 = cluster.get("pod", name)["status"]["podIPs"]
    return [ipv4["ip"], f"[{ipv6['ip']}]"]


def fetch(host: str) -> str:
    return f"timeout 1 wget -qO- http://{host}:8080 || echo nothing"


def reaches(cluster: Cluster, client: str, host: str) -> bool:
    return "hello" in cluster.kubectl("exec", client, "--", "sh", "-c", fetch(host)).stdout


@pytest.fixture(scope="module")
def guarded(three_nodes: Cluster) -> Cluster:
    """Only web may reach db, on another node, and it may reach nothing else but DNS. A stranger lives beside db."""
    three_nodes.apply(
        cluster_policy("served-from-the-start"),
        NETWORK_POLICY | policy("db", app("db"), ingress=[{"from": [app("web")]}]),
        NETWORK_POLICY | policy("web", app("web"), egress=[{"to": [app("db")]}, DNS]),
    )
    for name, node in (("db", 1), ("stranger", 1), ("web", 2)):
        start(three_nodes, name, node)
    three_nodes.kubectl("expose", "pod", "db", "--port=8080")
    return three_nodes


def test_only_the_peer_gets_through_and_drops_are_shown(guarded: Cluster) -> None:
    for host in ("db", *hosts(guarded, "db")):
        wait_for(f"web reaches {host}", lambda host=host: reaches(guarded, "web", host))
        assert not reaches(guarded, "stranger", host)
    wait_for("db reaches itself by its Service", lambda: reaches(guarded, "db", "db"))
    assert events(guarded, "default", "PacketsDropped")
    metrics = f"/api/v1/nodes/{guarded.config.nodes[1].name}/proxy/metrics"
    wait_for("a count", lambda: 'name="db",direction="ingress"' in guarded.kubectl("get", "--raw", metrics).stdout)


def test_the_first_packet_of_an_init_container_is_judged(guarded: Cluster) -> None:
    denied, allowed = hosts(guarded, "stranger")
    egress = [{"action": "Deny", "to": [{"networks": ["0.0.0.0/0"]}]}]
    guarded.apply(cluster_policy("eager", subject={"pods": app("eager")}, egress=egress))
    init = container(f"({fetch(denied)}; wget -qO- http://{allowed}:8080) >{SAYS}", "init")
    started = start(guarded, "eager", 0, initContainers=[init])
    assert status(started, "init")["state"]["terminated"]["message"].split() == ["nothing", "hello"]


def test_a_node_that_was_killed_goes_on_enforcing_and_follows_changes(guarded: Cluster) -> None:
    db = hosts(guarded, "db")[0]
    start(guarded, "visitor", 0)
    os.kill(guarded.process("node", 2), signal.SIGKILL)
    assert not reaches(guarded, "visitor", db)
    guarded.apply(cluster_policy("visits", ingress=[{"action": "Accept", "from": [{"pods": app("visitor")}]}]))
    wait_for("the administrator's rule lets it in", lambda: reaches(guarded, "visitor", db))
