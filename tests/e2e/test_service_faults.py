"""Services with real pods on three nodes, while processes die and nodes vanish."""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Generator

import pytest
from tests.support.harness import Cluster, wait_for
from tests.support.hosts import Host
from tests.support.traffic import deploy_web, load, node_hosts, request, vanished

from navarch.machinery.types import Obj


@pytest.fixture(scope="module")
def hosts(three_nodes: Cluster) -> Generator[list[Host]]:
    with node_hosts(three_nodes) as found:
        yield found


@pytest.fixture(scope="module")
def web(three_nodes: Cluster, hosts: list[Host]) -> Obj:
    """The spec of a Service with a pod on each node."""
    spec = deploy_web(three_nodes, "web", 3)["spec"]
    three_nodes.kubectl("rollout", "status", "deployment/web", "--timeout=110s")
    for host in hosts:
        for address in spec["clusterIPs"]:
            wait_until_all_answered(host, address)
    return spec


def wait_until_all_answered(host: Host, address: str, port: int = 80) -> None:
    """Waits for so many answers in a row that every endpoint has been among them."""

    def answered() -> bool:
        return not any(asyncio.run(request(host, address, port, timeout=0.9)).error for _ in range(30))

    wait_for(f"{address} answers {host.name} at port {port}", answered)


def test_every_node_reaches_the_node_port_of_every_other(three_nodes: Cluster, hosts: list[Host], web: Obj) -> None:
    nodes = three_nodes.get("nodes")["items"]
    addresses = [a["address"] for node in nodes for a in node["status"]["addresses"] if a["type"] == "InternalIP"]
    assert len(addresses) == 6
    for host in hosts:
        for address in addresses:
            wait_until_all_answered(host, address, web["ports"][0]["nodePort"])


def test_no_request_fails_when_a_nodes_process_is_killed(three_nodes: Cluster, hosts: list[Host], web: Obj) -> None:
    with load(hosts[1], web["clusterIP"], rate=100, timeout=30) as outcomes:
        wait_for("requests", lambda: outcomes)
        os.kill(three_nodes.process("node", 2), signal.SIGKILL)
        three_nodes.kubectl("expose", "deployment", "web", "--name=later", "--port=80")
        wait_until_all_answered(hosts[1], three_nodes.get("service", "later")["spec"]["clusterIP"])
    assert [outcome.error for outcome in outcomes if outcome.error] == []


def test_traffic_leaves_a_vanished_node_and_comes_back(three_nodes: Cluster, hosts: list[Host], web: Obj) -> None:
    (pod,) = three_nodes.get("pods", f"--field-selector=spec.nodeName={hosts[2].name}")["items"]

    def is_endpoint() -> bool:
        listed = hosts[0].run("nft", "list", "map", "ip", three_nodes.place.table, "endpoints").stdout
        return f"{pod['status']['podIP']} . 80" in listed

    # Its pod stays an endpoint in the API then, however long this takes.
    three_nodes.kubectl("patch", "service", "web", "-p", '{"spec": {"publishNotReadyAddresses": true}}')
    with vanished(hosts[2]):
        for host in hosts[:2]:
            for address in web["clusterIPs"]:
                wait_until_all_answered(host, address)
    wait_for("traffic comes back", is_endpoint)
