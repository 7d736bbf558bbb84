"""Services on three nodes, with real packets of each protocol and family."""

from __future__ import annotations

import contextlib
import itertools
import random
import socket
import struct
from collections.abc import Generator
from typing import Any

import pytest
from tests.support.hosts import Host, Reply
from tests.support.services import NODES, TARGET_PORT, ThreeNodes, endpoint, endpoint_slice, service

from navarch.machinery.types import Key, Obj
from navarch.proxy import ruleset, sysctls
from navarch.proxy.ruleset import Owner
from navarch.proxy.services import IPV4, IPV6, host_ports

CLUSTER_IP, BALANCER, EXTERNAL_IP, NODE_PORT = "10.96.0.20", "198.51.100.8", "203.0.113.9", 30080
A, B, C = "192.0.2.1", "192.0.2.2", "192.0.2.3"
PODS = ("a1", "a2", "b1", "b2", "c1", "c2")
PATIENCE = 30.0
CLIENT_PORTS = itertools.count(10000)
"""None is used twice, or a question could meet the flow of an earlier one."""
both_protocols = pytest.mark.parametrize("protocol", ["tcp", "udp"])


@pytest.fixture(scope="module", params=[IPV4, IPV6], ids=lambda family: family.name)
def nodes(request: pytest.FixtureRequest) -> Generator[ThreeNodes]:
    with contextlib.ExitStack() as stack:
        made = ThreeNodes(lambda name: stack.enter_context(contextlib.closing(Host(name))), request.param)
        yield made
        made.close()


@pytest.fixture
def net(nodes: ThreeNodes) -> ThreeNodes:
    """Each test takes the tables over from the one before, as a new process does."""
    nodes.restart()
    return nodes


def expose(net: ThreeNodes, *pods: str, silent: str = "", **spec: Any) -> None:
    """Makes or changes a Service that has a frontend of each kind."""
    spec = {"ingress": [{"ip": net.ip(BALANCER)}], "externalIPs": [net.ip(EXTERNAL_IP)], **spec}
    web = service(net.ip(CLUSTER_IP), node_port=NODE_PORT, **spec)
    net.apply(web, endpoint_slice(web, net.endpoints(*pods)), silent=frozenset(silent))


def ask(
    net: ThreeNodes, client: str, address: str, port: int = 80, protocol: str = "tcp", wait: float = PATIENCE
) -> Reply:
    with open_flow(net, client, address, port, protocol, wait) as flow:
        flow.send(b"?")
        return Reply(*flow.recv(200).decode().split())


def assert_refused(net: ThreeNodes, client: str, address: str, port: int = 80, protocol: str = "tcp") -> None:
    with pytest.raises((ConnectionRefusedError, PermissionError)):  # the second where a node's own datagram is stopped
        ask(net, client, address, port, protocol)


def assert_dropped(net: ThreeNodes, client: str, address: str, port: int = 80, protocol: str = "tcp") -> None:
    with pytest.raises((TimeoutError, PermissionError)):
        ask(net, client, address, port, protocol, wait=0.05)


@contextlib.contextmanager
def open_flow(
    net: ThreeNodes, client: str, address: str, port: int, protocol: str, wait: float = PATIENCE
) -> Generator[socket.socket]:
    with net.hosts[client].socket(net.ip(address), protocol) as flow:
        flow.settimeout(wait)
        flow.bind(("", next(CLIENT_PORTS)))
        flow.connect((net.ip(address), port))
        yield flow


def server_of(flow: socket.socket) -> str:
    flow.send(b"?")
    return flow.recv(200).split()[0].decode()


def listing(net: ThreeNodes) -> str:
    return net.hosts["a"].run("nft", "list", "ruleset").stdout


@both_protocols
def test_a_cluster_ip_keeps_the_address_of_pods_and_masquerades_others(net: ThreeNodes, protocol: str) -> None:
    expose(net, "b1", protocol=protocol)
    bridge = "10.244.2.1"
    seen = {"a1": "10.244.1.11", "b2": "10.244.2.12", "b1": bridge, "b": bridge, "a": A, "outside": A}
    for client, address in seen.items():
        assert ask(net, client, CLUSTER_IP, 80, protocol) == ("b1", net.ip(address)), client


def test_an_endpoint_on_a_nodes_own_network_is_reached_from_everywhere(net: ThreeNodes) -> None:
    expose(net, "b")
    for client in ("a1", "b1", "a", "b", "outside"):
        for front in ((CLUSTER_IP, 80), (BALANCER, 80), (A, NODE_PORT), (B, NODE_PORT)):
            assert ask(net, client, *front).server == "b", (client, front)


def test_every_endpoint_gets_connections(net: ThreeNodes) -> None:
    for pods in (PODS, PODS[2:], PODS[:5]):
        expose(net, *pods)
        assert {ask(net, "a1", CLUSTER_IP).server for _ in range(150)} == set(pods)


@both_protocols
def test_traffic_from_outside_is_masqueraded_on_its_way_to_another_node(net: ThreeNodes, protocol: str) -> None:
    expose(net, "b1", protocol=protocol)
    for front in ((BALANCER, 80), (EXTERNAL_IP, 80), (A, NODE_PORT)):
        assert ask(net, "outside", *front, protocol) == ("b1", net.ip(A))


@both_protocols
def test_an_external_policy_of_local_binds_all_but_the_node_and_its_pods(net: ThreeNodes, protocol: str) -> None:
    expose(net, "b1", protocol=protocol, externalTrafficPolicy="Local")
    for client in ("outside", "c"):
        assert ask(net, client, B, NODE_PORT, protocol) == ("b1", net.addresses[client])
    for front in ((BALANCER, 80), (EXTERNAL_IP, 80), (A, NODE_PORT)):
        assert_dropped(net, "outside", *front, protocol)
        for client in ("a1", "a"):
            assert ask(net, client, *front, protocol) == ("b1", net.addresses[client])
    for client in ("b2", "c"):
        assert_dropped(net, client, A, NODE_PORT, protocol)


@both_protocols
def test_what_leads_nowhere_is_refused(net: ThreeNodes, protocol: str) -> None:
    expose(net, protocol=protocol, externalTrafficPolicy="Local")
    for client in ("a1", "a", "outside"):
        for front in ((CLUSTER_IP, 80), (BALANCER, 80), (EXTERNAL_IP, 80), (A, NODE_PORT)):
            assert_refused(net, client, *front, protocol)
    for client in ("a1", "a"):
        for front in ((CLUSTER_IP, 81), ("10.96.9.9", 80)):
            assert_refused(net, client, *front, protocol)


def test_a_node_port_is_taken_from_a_program_even_without_endpoints(net: ThreeNodes) -> None:
    net.apply(service(net.ip(CLUSTER_IP), node_port=TARGET_PORT))
    assert_refused(net, "outside", A, TARGET_PORT)
    assert net.hosts["a"].ask("127.0.0.1" if net.family == IPV4 else "::1", TARGET_PORT, timeout=PATIENCE).server == "a"
    ((_, message),) = net.tables["a"].conflicts
    assert "8080/TCP of this machine is also used by a program" in message


def test_source_ranges_guard_the_load_balancer_alone(net: ThreeNodes) -> None:
    expose(net, "b1", loadBalancerSourceRanges=[f" {net.ip('10.244.1.0/24')} ", net.ip("10.244.1.11/32")])
    assert ask(net, "a1", BALANCER).server == ask(net, "outside", A, NODE_PORT).server == "b1"
    for client in ("outside", "c1", "c"):
        assert_dropped(net, client, BALANCER)
    expose(net, "b1", loadBalancerSourceRanges=["0.0.0.0/0", "::/0"])
    assert ask(net, "outside", BALANCER).server == "b1"


def test_a_load_balancer_on_the_nodes_address_touches_only_its_ports(net: ThreeNodes) -> None:
    expose(net, "b1", ingress=[{"ip": net.ip(A)}])
    for client in ("outside", "a", "c1"):
        assert (ask(net, client, A).server, ask(net, client, A, TARGET_PORT).server) == ("b1", "a")


@both_protocols
def test_affinity_holds_across_frontends_and_restarts_until_the_endpoint_goes(net: ThreeNodes, protocol: str) -> None:
    def server(*pods: str) -> str:
        expose(net, *pods, protocol=protocol, sessionAffinity="ClientIP")
        fronts = ((CLUSTER_IP, 80), (BALANCER, 80), (A, NODE_PORT)) * 5
        (only,) = {ask(net, "a1", *front, protocol).server for front in fronts}
        return only

    assert server("b1") == server(*PODS) == "b1"
    net.restart()
    assert server(*PODS) == "b1"
    assert server("c1") == server(*PODS) == "c1"
    expose(net, *PODS)
    assert "affinity" not in listing(net)


@pytest.mark.parametrize("front", [(CLUSTER_IP, 80), (BALANCER, 80), (A, NODE_PORT)])
def test_a_udp_flow_follows_its_service(net: ThreeNodes, front: tuple[str, int]) -> None:
    expose(net, "b1", protocol="udp")
    with open_flow(net, "a1", *front, "udp") as flow:
        assert server_of(flow) == "b1"
        expose(net, "c1", protocol="udp")
        assert server_of(flow) == "c1"
        expose(net, "b2", "c1", protocol="udp", silent="c")
        assert server_of(flow) == "b2"
        expose(net, protocol="udp")
        with pytest.raises(ConnectionRefusedError):
            server_of(flow)
        expose(net, "c1", protocol="udp", silent="c")
        assert server_of(flow) == "c1"


def test_a_udp_flow_ends_with_a_service_that_went_while_no_proxy_ran(net: ThreeNodes) -> None:
    expose(net, "b1", protocol="udp")
    with open_flow(net, "a1", CLUSTER_IP, 80, "udp") as flow:
        assert server_of(flow) == "b1"
        net.restart()
        net.sync("a")
        with pytest.raises(ConnectionRefusedError):
            server_of(flow)


def test_a_connection_outlives_its_endpoint_and_an_unanswered_handshake_finds_another(net: ThreeNodes) -> None:
    expose(net, "b1")
    web = service(net.ip(CLUSTER_IP))
    with open_flow(net, "a1", CLUSTER_IP, 80, "tcp") as old, net.hosts["a1"].socket(net.ip(A)) as new:
        net.hosts["c"].ip(f"route replace blackhole {net.ip('10.244.3.99')}")
        net.apply(web, endpoint_slice(web, [endpoint(net.ip("10.244.3.99"), "c")]))
        new.settimeout(0.05)
        with pytest.raises(TimeoutError):
            new.connect((net.ip(CLUSTER_IP), 80))
        expose(net, "b2")
        new.settimeout(PATIENCE)
        assert (server_of(old), server_of(new)) == ("b1", "b2")


def test_a_slice_for_each_node_leads_pods_to_their_own_nodes_server(net: ThreeNodes) -> None:
    """So it is with cluster DNS."""
    dns, slices = service(net.ip(CLUSTER_IP)), list[Obj]()
    for port, node in enumerate(NODES, 5300):
        net.hosts[node].serve(port)
        slices.append(endpoint_slice(dns, [{**net.endpoints(node)[0], "hints": {"forNodes": [{"name": node}]}}], port))
    net.apply(dns, *slices)
    for client in (*PODS, *NODES) * 3:
        assert ask(net, client, CLUSTER_IP) == (client[0], net.addresses[client])


@both_protocols
def test_host_ports(net: ThreeNodes, protocol: str) -> None:
    port = {"containerPort": TARGET_PORT, "protocol": protocol.upper()}
    ports = [{**port, "hostPort": 81}, {**port, "hostPort": 82, "hostIP": net.ip("10.244.1.1")}]
    pod = {"spec": {"containers": [{"ports": ports}]}, "status": {"podIPs": [{"ip": net.addresses["a1"]}]}}
    net.tables["a"].claim(Owner("Pod", Key("default", "a1")), host_ports(pod, net.family))
    net.sync("a")
    for client in ("outside", "a", "a2", "b1"):
        assert ask(net, client, A, 81, protocol) == ("a1", net.addresses[client])
    assert ask(net, "a1", A, 81, protocol).server == ask(net, "b", "10.244.1.1", 82, protocol).server == "a1"
    assert_refused(net, "b", A, 82, protocol)
    if net.family == IPV4:
        with net.hosts["a"].entered():
            sysctls.route_localnet("br0")
        assert ask(net, "a", "127.0.0.1", 81, protocol).server == "a1"


def test_a_host_port_takes_no_address_of_others(net: ThreeNodes) -> None:
    port = {"containerPort": TARGET_PORT, "hostPort": TARGET_PORT, "hostIP": net.addresses["b1"]}
    pod = {"spec": {"containers": [{"ports": [port]}]}, "status": {"podIPs": [{"ip": net.addresses["a1"]}]}}
    net.tables["a"].claim(Owner("Pod", Key("default", "a1")), host_ports(pod, net.family))
    net.sync("a")
    for client in ("a", "a2"):
        assert net.hosts[client].ask(net.addresses["b1"], TARGET_PORT, timeout=20).server == "b1"


def sctp_init(port: int) -> bytes:
    """Makes the first packet of an association (RFC 9260), which a kernel without SCTP sockets can forward too."""
    header, chunk = struct.pack("!HHI", port + 1, port, 0), struct.pack("!BBHIIHHI", 1, 0, 20, 7, 65535, 1, 1, 1)
    crc = 0xFFFFFFFF
    for byte in header + bytes(4) + chunk:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return header + struct.pack("<I", crc ^ 0xFFFFFFFF) + chunk


def test_sctp_is_led_to_the_endpoint(net: ThreeNodes) -> None:
    def raw(name: str) -> socket.socket:
        with net.hosts[name].entered():
            return socket.socket(net.family.number, socket.SOCK_RAW, socket.IPPROTO_SCTP)

    expose(net, "b1", protocol="sctp")
    with raw("a1") as client, raw("b1") as server:
        server.settimeout(PATIENCE)
        for address, port, seen in ((CLUSTER_IP, 80, "a1"), (A, NODE_PORT, "a")):
            client.sendto(sctp_init(port), (net.ip(address), 0))
            packet, (source, *_) = server.recvfrom(200)
            assert (source, int.from_bytes(packet[-30:-28])) == (net.addresses[seen], TARGET_PORT)


def test_odd_objects_harm_no_other_service(net: ThreeNodes) -> None:
    expose(net, "b1")
    odd = service(net.ip("10.96.0.21"), "a-thief", externalIPs=[net.ip(CLUSTER_IP), "x }"], sessionAffinity="ClientIP")
    texts = ("::1.2.3.4", "1::", "add::", "FD00::0001", "1.2.3.4; flush ruleset", "255.255.255.255", "")
    net.apply(odd, *(endpoint_slice(odd, [endpoint(text) for text in texts], port) for port in (80, -1, 70000)))
    assert ask(net, "a1", CLUSTER_IP).server == "b1"


def test_a_table_of_another_form_is_replaced(net: ThreeNodes) -> None:
    table = net.tables["a"].settings.table
    older = (
        f"flush ruleset; add table {table}; add map {table} node-ports {{ type inet_proto . inet_service : verdict; }}"
    )
    net.hosts["a"].run("nft", older)
    expose(net, "b1")
    assert ask(net, "a1", CLUSTER_IP).server == "b1"


def test_the_table_can_be_listed_and_read_back(net: ThreeNodes) -> None:
    """People save their firewall with `nft list ruleset`, and a single line that cannot be read loses all of it."""
    expose(net, "b1", externalTrafficPolicy="Local", loadBalancerSourceRanges=[net.ip("192.0.2.0/24")])
    sticky = service(net.ip("10.96.0.21"), "sticky", sessionAffinity="ClientIP")
    net.apply(sticky, endpoint_slice(sticky, net.endpoints("c1", "c2")))
    net.hosts["a"].run("nft", "-f", "-", input=f"flush ruleset\n{listing(net)}")
    assert ask(net, "a1", CLUSTER_IP).server == "b1"


# -- against a plain model

STATES = {
    "ready": {},
    "starting": {"ready": False, "serving": False},
    "terminating": {"ready": False, "serving": True, "terminating": True},
}


def expected(spec: Obj, pods: dict[str, str], silent: str, client: str, node: str, external: bool) -> set[str] | str:
    """Says who may answer a connection that `node` translates, or what else becomes of it."""
    able = {pod for pod, state in pods.items() if state != "starting"}
    if not able:
        return "refused"
    if spec["externalTrafficPolicy" if external else "internalTrafficPolicy"] == "Local" and not (
        external and client[0] == node
    ):
        able = {pod for pod in able if pod[0] == node}
    elif silent != node:
        able = {pod for pod in able if pod[0] != silent} or able
    return {pod for pod in able if pods[pod] == "ready"} or able or "dropped"


def test_random_changes_lead_where_the_model_says(net: ThreeNodes, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ruleset, "SPARE_CHAINS", 3)
    rng, known = random.Random(net.family.name), dict[int, tuple[Obj, dict[str, str], str, str]]()
    for _ in range(30):
        number, protocol, silent = rng.randint(1, 4), rng.choice(["tcp", "udp"]), rng.choice(["", *NODES])
        spec: Obj = {f"{side}TrafficPolicy": rng.choice(["Cluster", "Local"]) for side in ("internal", "external")}
        spec["sessionAffinity"] = rng.choice(["None", "None", "ClientIP"])
        pods = {pod: rng.choice(list(STATES)) for pod in rng.sample(PODS, rng.randint(0, 6))}
        obj = service(net.ip(f"10.96.1.{number}"), f"s{number}", protocol, 31000 + number, **spec)
        endpoints = [net.endpoints(pod, **STATES[state])[0] for pod, state in pods.items()]
        net.apply(obj, endpoint_slice(obj, endpoints), silent=frozenset(silent))
        known[number] = (spec, pods, silent, protocol)
        for number, (spec, pods, silent, protocol) in [*known.items()] * 2:
            client = rng.choice([*PODS, *NODES, "outside"])
            external = client == "outside" or rng.random() < 0.5
            node = rng.choice(NODES) if external else client[0]
            front = ((A, B, C)[NODES.index(node)], 31000 + number) if external else (f"10.96.1.{number}", 80)
            match expected(spec, pods, silent, client, node, external):
                case "refused":
                    assert_refused(net, client, *front, protocol)
                case "dropped":
                    assert_dropped(net, client, *front, protocol)
                case servers:
                    assert ask(net, client, *front, protocol).server in servers, (client, front, known[number])
