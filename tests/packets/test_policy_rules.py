"""Compiled network policies in the kernels of three nodes."""

from __future__ import annotations

import itertools
import select
import socket
import struct
from collections.abc import Callable, Iterable
from contextlib import ExitStack

import pytest
from tests.support import network_policies as made
from tests.support.hosts import Host
from tests.support.network_policies import DNS_IPS, answered, app, dropped, node_ips, pod_ips, policy
from tests.support.plain_policies import PLACES, PORTS, PROTOCOLS, RandomCluster

from navarch.kernel import iproute, nft, sysctl
from navarch.machinery.types import Obj
from navarch.netpol.evaluate import Connection
from navarch.netpol.rules import Ruleset
from navarch.netpol.table import transaction

PODS = [made.pod(name, *place) for name, place in zip("abcd", PLACES, strict=True)]
A, B, C, D = (pod_ips(*place) for place in PLACES)
SERVICE = "10.96.0.80", "fd96::80"
NUMBERS = {"TCP": 6, "UDP": 17, "SCTP": 132}
TRANSLATION = f"""
table inet services {{
  chain prerouting {{
    type nat hook prerouting priority dstnat;
    ip daddr {SERVICE[0]} tcp dport 8000 dnat ip to {A[0]}:80
    ip6 daddr {SERVICE[1]} tcp dport 8000 dnat ip6 to [{A[1]}]:80
    ip daddr {DNS_IPS[0]} meta l4proto {{ tcp, udp }} dnat ip to {node_ips(1)[0]}:1053
    ip6 daddr {DNS_IPS[1]} meta l4proto {{ tcp, udp }} dnat ip6 to [{node_ips(1)[1]}]:1053
  }}
  chain postrouting {{
    type nat hook postrouting priority srcnat;
    ip saddr {A[0]} ip daddr {A[0]} masquerade
    ip6 saddr {A[1]} ip6 daddr {A[1]} masquerade
  }}
}}
"""


class Network:
    """Three nodes on one link. The pods a and b are on the first, c and d on the others."""

    def __init__(self, new_host: Callable[[str], Host]) -> None:
        self.nodes = {number: made.make_node(new_host(f"node-{number}"), number) for number in (1, 2, 3)}
        self._written: dict[int, Ruleset] = {}
        switch = new_host("switch")
        switch.ip("link add lan type bridge mcast_snooping 0", "link set lan up")
        for number, node in self.nodes.items():
            switch.connect(node.name, node, "eth0")
            switch.ip(f"link set {node.name} master lan")
            made.add_addresses(node, "eth0", node_ips(number))
            for other in self.nodes.keys() - {number}:
                routes = zip(made.node(other)["spec"]["podCIDRs"], node_ips(other), strict=True)
                node.ip(*(f"route add {cidr} via {via}" for cidr, via in routes))
            with node.entered():
                nft.apply(TRANSLATION)
        self.pods = [made.plug(new_host(n), self.nodes[at[0]], *at) for n, at in zip("abcd", PLACES, strict=True)]

    def enforce(self, *policies: Obj, pods: Iterable[Obj] = PODS, namespaces: Iterable[Obj] = ()) -> None:
        for number, node in self.nodes.items():
            ruleset = made.compiled(number, policies, pods, namespaces)
            with node.entered():
                nft.apply(transaction(made.TABLE, self._written.get(number), ruleset))
            self._written[number] = ruleset


@pytest.fixture
def network(new_host: Callable[[str], Host]) -> Network:
    network = Network(new_host)
    for host in (*network.pods, *network.nodes.values()):
        host.serve(80)
    return network


def first_packet(connection: Connection, source_port: int) -> bytes:
    """The header that opens a connection, without a checksum. Raw, since few kernels have sockets for SCTP."""
    rest = {
        "TCP": struct.pack("!IIBBHHH", 1, 0, 0x50, 0x02, 1000, 0, 0),
        "UDP": struct.pack("!HH", 8, 1),
        "SCTP": struct.pack("!IIBBHIIHHI", 0, 0, 1, 0, 20, 1, 2000, 1, 1, 1),
    }
    return struct.pack("!HH", source_port, connection.port) + rest[connection.protocol]


def test_packets_arrive_as_a_plain_model_says_on_random_clusters(network: Network) -> None:
    hosts = dict(zip((A, B, C, D, node_ips(2)), (*network.pods, network.nodes[2]), strict=True))
    pairs = [pair for pair in itertools.permutations(hosts, 2) if pair != (node_ips(2), C)]
    cases = itertools.product(pairs, (0, 1), PROTOCOLS, PORTS)
    connections = [Connection(one[family], other[family], *port) for (one, other), family, *port in cases]
    assert all(answered(hosts[one], address) for one, other in pairs for address in other)
    for node in network.nodes.values():
        with node.entered():
            sysctl.write("net/netfilter/nf_conntrack_checksum", "0")
    with ExitStack() as stack:
        raw: dict[tuple[str, str], socket.socket] = {}
        for (ips, host), protocol in itertools.product(hosts.items(), PROTOCOLS):
            for ip, family in zip(ips, (socket.AF_INET, socket.AF_INET6), strict=True):
                with host.entered():
                    raw[ip, protocol] = stack.enter_context(socket.socket(family, socket.SOCK_RAW, NUMBERS[protocol]))
                raw[ip, protocol].bind((ip, 0))
        for seed in range(60):
            cluster = RandomCluster(seed)
            network.enforce(*cluster.policies, pods=cluster.pods, namespaces=cluster.namespaces.values())
            sent = dict(enumerate(connections, 1024 + seed * len(connections)))
            for port, each in sent.items():
                raw[each.source, each.protocol].sendto(first_packet(each, port), (each.destination, 0))
            expected, arrived = {each for each in connections if cluster.allows(*each)}, set[Connection]()
            while ready := select.select(raw.values(), [], [], 10 if expected - arrived else 0)[0]:
                for receiver in ready:
                    header = receiver.recv(200)[20 if receiver.family == socket.AF_INET else 0 :]
                    if each := sent.get(int.from_bytes(header[:2])):
                        arrived.add(each)
            assert arrived == expected, f"seed {seed}"


@pytest.mark.parametrize("family", [0, 1])
def test_an_isolated_pod_is_reached_by_its_peer_its_node_and_itself(network: Network, family: int) -> None:
    a, b, c, d = network.pods
    network.enforce(policy("p", app("a"), ingress=[{"from": [app("c")], "ports": [{"port": 80}]}], egress=[]))
    assert answered(c, A[family]) and answered(c, SERVICE[family], 8000)
    assert answered(network.nodes[1], A[family])
    assert answered(a, SERVICE[family], 8000)
    for stranger in (b, d):
        assert dropped(stranger, A[family]) and dropped(stranger, SERVICE[family], 8000)
    assert dropped(network.nodes[2], A[family])
    assert dropped(a, node_ips(1)[family]) and dropped(a, C[family])


def test_the_usual_rules_for_dns_open_it_and_nothing_else_of_the_node(network: Network) -> None:
    a, ports = network.pods[0], [{"port": 53, "protocol": "UDP"}, {"port": 53}]
    system = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}}}
    servers = system | {"podSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}
    network.nodes[1].serve(1053)
    for rule in ({"ports": ports}, {"to": [system]}, {"to": [servers], "ports": ports}):
        network.enforce(policy("p", {}, egress=[rule]))
        assert all(answered(pod, ip, 53) for ip in DNS_IPS for pod in network.pods)
        with pytest.raises(ConnectionRefusedError):  # the query has arrived, and the ICMP error has come back
            answered(a, DNS_IPS[0], 53, "udp")
        assert dropped(a, node_ips(1)[0])
    network.enforce(policy("p", {}, egress=[{"ports": [{"port": 1053}]}]))
    assert all(dropped(a, ip, 53) for ip in DNS_IPS)


@pytest.mark.parametrize("client", [1, 2])
def test_an_open_connection_follows_a_changed_policy(network: Network, client: int) -> None:
    with network.pods[client].socket(A[0]) as connection:
        connection.settimeout(20)
        network.enforce(policy("p", app("a"), ingress=[{}]))
        connection.connect((A[0], 80))
        connection.send(b"?")
        assert connection.recv(100)
        network.enforce(policy("p", app("a"), ingress=[]))
        connection.send(b"?")
        assert not select.select([connection], [], [], 0.1)[0]
        network.enforce(policy("p", app("a"), ingress=[{"ports": [{"port": 80}]}], egress=[]))
        assert connection.recv(100).startswith(b"a ")


def test_link_local_addresses_are_no_way_round(network: Network) -> None:
    a, b, *_ = network.pods
    a.ip("address add fe80::a/64 dev eth0 nodad")
    with b.entered():
        address = f"fe80::a%{iproute.show('link', 'show', 'eth0')[0]['ifindex']}", 80
        socket.create_connection(address, 20).close()
        network.enforce(policy("p", app("a"), ingress=[]))
        with pytest.raises(TimeoutError):
            socket.create_connection(address, 0.1)


def test_a_pod_that_is_not_known_yet_does_not_slip_past_a_denial(network: Network) -> None:
    denial = made.cluster_policy("p", ingress=[{"action": "Deny", "from": [{"pods": app("c")}]}])
    with network.nodes[1].entered():
        nft.apply(transaction(made.TABLE, None, made.compiled(1, [denial], [PODS[0], PODS[3]])))
    _, b, c, d = network.pods
    assert answered(d, A[0]) and answered(network.nodes[2], A[0])
    assert dropped(c, A[0]) and dropped(c, A[1])
    assert dropped(b, D[0]) and dropped(d, B[0])
