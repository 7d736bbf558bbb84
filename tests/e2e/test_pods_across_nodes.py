"""The pod network of three real nodes, dual-stack."""

from __future__ import annotations

import itertools
from pathlib import Path

import pytest
from tests.support.harness import Cluster, run, wait_for
from tests.support.pods import Pod, container, pod

from navarch.machinery.go_text import host_port

SERVER = r"""mkdir /tmp/cgi-bin; printf '#!/bin/sh\necho; echo $REMOTE_ADDR' >/tmp/cgi-bin/who; chmod +x /tmp/cgi-bin/who
exec httpd -f -p 8080 -h /tmp"""


@pytest.fixture(scope="module")
def pods(three_nodes: Cluster) -> list[Pod]:
    """A pod on each node, which tells its clients their addresses."""
    env = [{"name": name, "valueFrom": {"fieldRef": {"fieldPath": f"status.{name}"}}} for name in ("podIPs", "hostIPs")]
    server = container(SERVER, env=env, readinessProbe={"tcpSocket": {"port": 8080}, "periodSeconds": 1})
    three_nodes.apply(*(pod(f"p{i}", server, nodeName=node.name) for i, node in enumerate(three_nodes.config.nodes)))
    three_nodes.kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=100s")
    return three_nodes.get("pods")["items"]


def ips(found: Pod, field: str = "podIPs") -> list[str]:
    return [each["ip"] for each in found["status"][field]]


def inside(cluster: Cluster, found: Pod, script: str) -> str:
    return wait_for(
        script, lambda: cluster.kubectl("exec", found["metadata"]["name"], "--", "sh", "-ec", script).stdout
    )


def assert_connected(cluster: Cluster, pods: list[Pod]) -> None:
    urls = [f"http://{host_port(ip, 8080)}/cgi-bin/who" for ip in itertools.chain(*map(ips, pods))]
    script = "; ".join(["nc -z -w 5 kubernetes.default 443", *(f"timeout 5 wget -qO- '{url}'" for url in urls)])
    for client in pods:
        seen = [word.strip("[]").removeprefix("::ffff:") for word in inside(cluster, client, script).split()]
        assert seen == ips(client) * len(pods)


def test_pods_reach_each_other_without_nat_and_the_api_by_its_name(three_nodes: Cluster, pods: list[Pod]) -> None:
    assert_connected(three_nodes, pods)


def test_a_pod_knows_its_addresses_of_both_families(three_nodes: Cluster, pods: list[Pod]) -> None:
    own, hosts = ips(pods[1]), ips(pods[1], "hostIPs")
    assert [":" in each for each in (*own, *hosts)] == [False, True, False, True]
    told = inside(three_nodes, pods[1], "echo $podIPs $hostIPs; grep p1 /etc/hosts | cut -f1")
    assert told.split() == [",".join(own), ",".join(hosts), *own]


def test_pods_are_connected_again_to_a_bridge_that_was_deleted(three_nodes: Cluster, pods: list[Pod]) -> None:
    run("ip", "link", "delete", three_nodes.config.layout.bridge)
    assert_connected(three_nodes, pods)


def test_encryption_is_turned_on_under_running_pods_and_ends_with_the_cluster(
    three_nodes: Cluster, pods: list[Pod]
) -> None:
    three_nodes.up("--encrypted")
    tunnels = [node.network().tunnel for node in three_nodes.config.nodes]
    wait_for("the route leads into the tunnel", lambda: tunnels[0] in run("ip", "route", "get", ips(pods[1])[0]).stdout)
    assert_connected(three_nodes, pods)
    three_nodes.navarch("down")
    sockets = [Path(f"/run/wireguard/{name}.sock") for name in tunnels]
    wait_for("no wireguard-go is left", lambda: not any(each.exists() for each in sockets))
