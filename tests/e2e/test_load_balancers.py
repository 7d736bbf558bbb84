"""The course's two manifests on three nodes, reached through load balancers from the machine and from a neighbour."""

from __future__ import annotations

import json
import socket
from collections.abc import Generator
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import pytest
from tests.support.cloud import balanced
from tests.support.harness import GATEWAY, GATEWAY_6, NODE_ADDRESS, NODE_ADDRESS_6, ROOT, Cluster, run, wait_for
from tests.support.hosts import Host

from navarch.cloud.balanced import ingress_ips
from navarch.cloud.nocloud.election import holder
from navarch.cluster.local_nodes import cable

OWN, NEIGHBOUR = [NODE_ADDRESS, NODE_ADDRESS_6], [GATEWAY, GATEWAY_6]


@pytest.fixture(scope="module")
def course(three_nodes: Cluster) -> Cluster:
    """The cluster with an nginx on every node."""
    three_nodes.kubectl("apply", "-f", str(ROOT / "examples" / "nginx"))
    three_nodes.kubectl("scale", "deployment/ngx", "--replicas=3")
    three_nodes.kubectl("rollout", "status", "deployment/ngx", "--timeout=100s")
    for pod in three_nodes.get("pods")["items"]:
        three_nodes.kubectl("label", "pod", pod["metadata"]["name"], f"node={pod['spec']['nodeName']}")
    return three_nodes


@pytest.fixture(scope="module")
def neighbour(course: Cluster) -> Generator[Host]:
    """Another machine on this one's link."""
    with closing(Host("neighbour")) as host:
        run("ip", "link", "set", "outside", "netns", host.path)
        host.ip("link set outside address 02:00:00:00:00:01 up")
        host.ip(f"address add {GATEWAY}/24 dev outside", f"address add {GATEWAY_6}/64 dev outside")
        yield host


def addresses(cluster: Cluster, name: str) -> list[str]:
    return ingress_ips(cluster.get("service", name))


def expose(cluster: Cluster, name: str, port: int, **spec: Any) -> list[str]:
    usual = {
        "selector": {"run": "ngx"},
        "ports": [{"port": port, "targetPort": 80}],
        "ipFamilyPolicy": "PreferDualStack",
    }
    cluster.apply({"apiVersion": "v1", "kind": "Service", **balanced(name, port, "TCP", **usual | spec)})
    return wait_for("an address", lambda: addresses(cluster, name))


def visit(address: str, port: int, mark: str = "") -> None:
    def welcomed() -> bool:
        with closing(HTTPConnection(address, port, timeout=2)) as connection:
            connection.request("GET", f"/?{mark}")
            return b"Welcome to nginx!" in connection.getresponse().read()

    wait_for(f"nginx answers at {address}", welcomed)


def clients(cluster: Cluster, node: str, mark: str) -> set[str]:
    """Returns the addresses that a node's nginx has seen marked visits come from."""
    log = cluster.kubectl("logs", "-l", f"node={node}", "--tail=-1").stdout
    return {line.split()[0] for line in log.splitlines() if f"/?{mark} " in line}


def test_the_machine_and_its_network_reach_the_pods_of_all_nodes(course: Cluster, neighbour: Host) -> None:
    course.kubectl("patch", "service", "ngx", "-p", json.dumps({"spec": {"type": "LoadBalancer"}}))
    private, own = wait_for("an address", lambda: addresses(course, "ngx"))
    assert own == NODE_ADDRESS

    def all_were_reached() -> bool:
        for _ in range(20):
            visit(private, 80, "machine")
            with neighbour.entered():
                visit(own, 80, "network")
        return all(clients(course, node.name, mark) for node in course.config.nodes for mark in ("machine", "network"))

    wait_for("every pod is reached by both", all_were_reached)
    with socket.create_server((own, 80)):
        wait_for("it gives way to a server of the machine", lambda: addresses(course, "ngx") == [private])


def test_ports_of_the_cluster_and_host_ports_are_not_lent(course: Cluster) -> None:
    assert NODE_ADDRESS not in expose(course, "api", course.config.api_port)
    assert NODE_ADDRESS not in expose(course, "tunnel", course.config.nodes[0].network().tunnel_port)
    assert NODE_ADDRESS in expose(course, "early", 8081)
    container = {"name": "c", "image": "nginx", "ports": [{"containerPort": 80, "hostPort": 8081}]}
    spec = {"nodeName": course.config.node_name, "containers": [container]}
    course.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "late"}, "spec": spec})
    wait_for("it gives way", lambda: NODE_ADDRESS not in addresses(course, "early"))


def test_policy_local_keeps_the_clients_address_up_to_another_local_node(course: Cluster, neighbour: Host) -> None:
    last = course.config.nodes[-1].name
    given = expose(course, "local", 81, externalTrafficPolicy="Local", selector={"node": last})
    for private, own in zip(given[:2], OWN, strict=True):
        visit(private, 81, "local")
        with neighbour.entered():
            visit(own, 81, "local")
    wait_for("nginx has seen the clients", lambda: clients(course, last, "local") == {*OWN, *NEIGHBOUR})


def echo_replies(node: Host) -> int:
    lines = node.run("cat", "/proc/net/snmp").stdout.splitlines()
    names, counts = (line.split() for line in lines if line.startswith("Icmp:"))
    return int(counts[names.index("OutEchoReps")])


def test_a_pool_is_announced_and_moves_until_it_is_switched_off(course: Cluster, neighbour: Host) -> None:
    refused = course.navarch("up", "--load-balancer-pool", "192.0.2.0/24", check=False)
    assert f"uses {NODE_ADDRESS} already" in refused.stderr
    names, last = [node.name for node in course.config.nodes], course.config.nodes[-1]
    between_nodes = (f"{course.config.link_cidrs[0].rpartition('.')[0]}.{number}" for number in range(110, 250))
    moving = next(address for address in between_nodes if holder(address, names) == last.name)
    course.up("--load-balancer-pool", f"192.0.2.100-192.0.2.110,2001:db8::100/120,{moving}")
    given = expose(course, "pooled", 82, externalTrafficPolicy="Local", selector={"node": last.name})
    for address in given:
        with neighbour.entered():
            visit(address, 82, "pool")
        visit(address, 82)
    wait_for("nginx has seen the client", lambda: clients(course, last.name, "pool") == {*NEIGHBOUR})

    expose(course, "moving", 83, loadBalancerIP=moving)
    with closing(Host("client")) as client, closing(Host("last", f"/proc/{course.process('node', 3)}/ns/net")) as node:
        run("ip", "link", "add", "client", "type", "veth", "peer", "name", "eth0", "netns", client.path)
        run("ip", "link", "set", "client", "master", course.config.layout.link_bridge, "up")
        client.ip(f"address add {moving.rpartition('.')[0]}.250/24 dev eth0", "link set eth0 up")
        wait_for("the last node has it", lambda: moving in node.run("ip", "address").stdout)
        before = echo_replies(node)  # the others have just started anew, and miss only whom they have heard
        wait_for("the others have heard it", lambda: echo_replies(node) >= before + 8)
        with client.entered():
            visit(moving, 83)
        run("ip", "link", "set", cable(last.layout), "nomaster")  # a packet filter would let its ARP through
        with client.entered():
            visit(moving, 83)
        run("ip", "link", "set", cable(last.layout), "master", course.config.layout.link_bridge)
    assert "NodeNotReady" not in course.kubectl("get", "events").stdout  # silence was enough

    course.up("--load-balancer-pool", "off")
    wait_for("the Service is let go", lambda: not addresses(course, "pooled"))
    wait_for("its address is given up", lambda: given[0] not in run("ip", "address").stdout)
