"""Packets between the pods and the nodes of real pod networks."""

from __future__ import annotations

import errno
import itertools
import os
import socket
from collections.abc import Generator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from tests.support.harness import wait_for
from tests.support.hosts import Host
from tests.support.pod_network import NO_PODS, PLACES, PORT, Node, Site, add_rules, on_link

from navarch.client.resources import NODES, SERVICE_CIDRS
from navarch.kernel import nft, sysctl
from navarch.network import cni, pod_network
from navarch.network.config import VXLAN_PORT
from navarch.network.peers import ANNOTATION
from navarch.node import firewall
from navarch.node.layout import MachineLayout

End = tuple[Host, Sequence[str]]


@pytest.fixture(autouse=True)
def _short_rounds(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pod_network, "ROUND_SECONDS", 0.1)
    monkeypatch.setattr(pod_network, "RETRY_SECONDS", 0.2)


@pytest.fixture
def site(tmp_path: Path) -> Generator[Site]:
    with Site(tmp_path) as made:
        yield made


def seen_as(client: Host, address: str, protocol: str = "tcp", port: int = PORT) -> str:
    return wait_for(f"{client.name} reaches {address}", lambda: client.ask(address, port, protocol, 0.5)).client


def assert_reaches(client: End, server: End) -> None:
    for own, address in zip(client[1], server[1], strict=True):
        for protocol in ("tcp", "udp"):
            assert seen_as(client[0], address, protocol) == own, f"{client[0].name} to {server[0].name}"


def assert_carries_full_packets(client: Host, server: Host, address: str) -> None:
    data = os.urandom(200_000)
    with server.socket(address) as listener, client.socket(address) as sender, ThreadPoolExecutor(1) as thread:
        listener.bind((address, 0))
        listener.listen()
        sender.settimeout(60)
        sender.connect(listener.getsockname())
        thread.submit(sender.sendall, data)
        with listener.accept()[0] as receiver, receiver.makefile("rb") as received:
            receiver.settimeout(60)
            assert received.read(len(data)) == data


def assert_refused(client: Host, address: str) -> None:
    with pytest.raises(OSError) as refusal:
        client.ask(address, PORT, timeout=60)
    assert refusal.value.errno in (errno.EHOSTUNREACH, errno.ENETUNREACH)


def counted(host: Host, table: str = "inet test") -> int:
    with host.entered():
        rules = [each["rule"] for each in nft.ask(f"list table {table}") if "rule" in each]
    return sum(step["counter"]["packets"] for rule in rules for step in rule["expr"] if "counter" in step)


def unavailable(site: Site, name: str) -> dict[str, str]:
    (condition,) = site.call(site.api.get(NODES, name))["status"]["conditions"]
    assert condition["type"] == "NetworkUnavailable"
    return condition


@pytest.mark.parametrize(
    ("versions", "encrypted"), [((4,), False), ((6,), False), ((4, 6), False), ((6, 4), True)], ids=str
)
def test_pods_and_nodes_reach_each_other_without_nat(
    tmp_path: Path, versions: tuple[int, ...], encrypted: bool
) -> None:
    with Site(tmp_path, versions, encrypted) as site:
        pods = {name: site.add_node(name).add_pod() for name in PLACES}  # each is older than the later nodes
        a = site.nodes["a"]
        for one, other in itertools.permutations([*pods.values(), a.add_pod("second")], 2):
            assert_reaches(one, other)
        for pod, node in itertools.product(pods.values(), site.nodes.values()):
            assert_reaches(pod, (node.host, node.ips))
            assert_reaches((node.host, node.ips), pod)
        for (client, _), (server, addresses) in itertools.permutations(pods.values(), 2):
            for address in addresses:
                assert_carries_full_packets(client, server, address)
        for name in ("b", "far"):
            assert_reaches(
                (site.nodes[name].host, site.nodes[name].ips), (site.nodes["inner"].host, site.nodes["inner"].ips)
            )
        assert [seen_as(pods["a"][0], on_link("wan", version, 1)) for version in versions] == list(a.ips)
        taken = [a.link_to(pods[name][1][0]) for name in ("b", "inner", "far")]
        assert taken == ([a.config.tunnel] * 3 if encrypted else ["eth0", "inside", a.config.tunnel])
        a.host.ip(f"address add {a.config.api_address} dev lo")
        for pod, addresses in pods.values():
            assert seen_as(pod, str(a.config.api_address)) == addresses[0]
        for node in (site.nodes["b"], site.nodes["far"]):
            assert seen_as(node.host, str(a.config.api_address)) == node.ips[0]


def test_a_local_node_reaches_the_api_server_without_its_tunnel(tmp_path: Path) -> None:
    with Site(tmp_path, encrypted=True) as site:
        a, inner = site.add_node("a"), site.add_node("inner")
        api = str(a.config.api_address)
        a.host.ip(f"address add {api} dev lo")
        inner.host.ip(f"route add {api} via {on_link('inside', 4, 1)}")
        pod, addresses = inner.add_pod()
        assert seen_as(pod, api) == addresses[0]
        inner.stop()
        inner.host.ip(f"link delete {inner.config.tunnel}")
        assert seen_as(inner.host, api) == inner.ips[0]


def test_a_node_is_answered_by_the_host_port_of_another(site: Site) -> None:
    a, far = site.add_node("a"), site.add_node("far")
    pod = a.add_pod()
    assert_reaches((far.host, far.ips), pod)
    forward = f"tcp dport 80 dnat ip to {pod[1][0]}:{PORT}; tcp dport 80 dnat ip6 to [{pod[1][1]}]:{PORT}"
    add_rules(a.host, "prerouting", forward, "nat", -100)
    assert [seen_as(far.host, address, port=80) for address in a.ips] == list(far.ips)


def test_a_route_loop_with_the_gateway_ends_at_the_node(site: Site) -> None:
    """Somebody's router sends pods' addresses to a node, whose default route leads back to it."""
    a, router = site.add_node("a"), site.add_node("b")
    router.host.ip(f"route add 10.244.9.0/24 via {a.ips[0]}")
    a.host.ip(f"route replace default via {router.ips[0]}")
    add_rules(a.host, "postrouting", "ip daddr 10.244.9.2 counter")
    assert_refused(router.host, "10.244.9.2")
    assert counted(a.host) == 0


def test_addresses_that_nobody_holds_are_refused_and_never_leave(site: Site) -> None:
    a = site.add_node("a")
    add_rules(a.host, "postrouting", 'oifname "eth0" meta l4proto tcp counter')
    hollow = {"spec": {"podCIDRs": ["10.244.9.0/24", "fd00:244:0:9::/64"]}, "metadata": {"name": "hollow"}}
    site.call(
        site.api.create(NODES, hollow | {"status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.1"}]}})
    )
    site.call(site.api.create(SERVICE_CIDRS, {"metadata": {"name": "more"}, "spec": {"cidrs": ["10.97.0.0/24"]}}))
    wait_for("the further range is guarded", lambda: a.link_to("10.97.0.1") == "lo")
    pod, _ = a.add_pod()
    for address in ("10.244.9.2", "10.244.0.99", "fd00:244:0:9::2", "fd00:244:0:1::99", "fd00:96::5"):
        assert_refused(a.host, address)
        assert_refused(pod, address)
    assert counted(a.host) == 0


def test_what_somebody_removes_is_repaired(site: Site) -> None:
    a, far = site.add_node("a"), site.add_node("far")
    here, there = a.add_pod(), far.add_pod()
    for damage in (
        "true",
        "ip route delete 10.244.2.0/24",
        "ip -6 route flush proto 110",
        f"ip rule flush table {a.config.route_table}",
        "ip link delete nv0-vxlan",
        "ip neighbour flush dev nv0-vxlan nud permanent",
        "ip link set nv0 down",
        "nft flush ruleset",
        f"rm {a.config.cni_dir / cni.FILE}",
    ):
        a.host.run(*damage.split())
        assert_reaches(here, there)
        assert_reaches(here, (far.host, far.ips))
    assert_reaches(a.add_pod("later"), there)
    a.host.ip("link set eth0 mtu 1380")
    wait_for("new pods get a smaller MTU", lambda: '"mtu": 1330' in (a.config.cni_dir / cni.FILE).read_text())


def test_traffic_outlives_the_process_and_nothing_outlives_removal(site: Site) -> None:
    def everything(node: Node) -> list[object]:
        routes = [
            each
            for each in node.show("route show table all")
            if "ff00" not in each["dst"] and "fe80" not in each["dst"]
        ]
        links = [each["ifname"] for each in node.show("link") if not each["ifname"].startswith("veth")]
        places = [(each["dst"], each.get("dev")) for each in routes if each.get("type") != "anycast"]
        return [places, links, node.show("rule"), node.show("-6 rule"), node.host.run("nft", "list", "ruleset").stdout]

    a, b, far = site.add_node("a", start=False), site.add_node("b"), site.add_node("far")
    before = everything(a)
    a.start()
    here, beside, there = a.add_pod(), b.add_pod(), far.add_pod()
    assert_reaches(here, there)
    assert_reaches(here, beside)
    a.stop()
    site.call(site.api.delete(NODES, "b"))
    assert_reaches(here, there)
    a.start()
    wait_for("the route to a node that left meanwhile goes", lambda: not a.show("route show 10.244.1.0/24"))
    assert_reaches(here, there)
    a.remove()
    assert everything(a) == before


def test_only_nodes_send_into_the_tunnel(site: Site) -> None:
    a, far = site.add_node("a"), site.add_node("far")
    pod = far.add_pod()
    assert_reaches(a.add_pod(), pod)
    for sender, guard in ((site.router, a), (pod[0], far)):
        before = counted(guard.host, a.config.nft_table)
        with sender.socket(a.ips[0], "udp") as forger:
            forger.sendto(b"\x08\0\0\0" + (a.config.vni << 8).to_bytes(4) + bytes(60), (a.ips[0], VXLAN_PORT))
        wait_for("it is dropped", lambda guard=guard, before=before: counted(guard.host, a.config.nft_table) > before)


@pytest.mark.parametrize("versions", [(4, 6), (6, 4)], ids=str)
def test_a_firewall_that_drops_lets_the_cluster_through_and_no_stranger(
    tmp_path: Path, versions: tuple[int, ...]
) -> None:
    with Site(tmp_path, versions) as site:
        a, b, far = (site.add_node(name) for name in ("a", "b", "far"))
        a.host.run("ip6tables", "-A", "INPUT", "-p", "icmpv6", "-m", "hl", "--hl-eq", "255", "-j", "ACCEPT")
        for program, chain in itertools.product(firewall.PROGRAMS.values(), ("INPUT", "FORWARD")):
            a.host.run(program, "-P", chain, "DROP")
        with a.host.entered():
            firewall.let_cluster_through(MachineLayout(), PORT, a.config)
        here = a.add_pod()
        for node in (b, far):
            assert_reaches(pod := node.add_pod(), here)
            for client, address in itertools.product((node.host, pod[0]), a.ips):
                seen_as(client, address)
        with pytest.raises(TimeoutError):
            site.router.ask(a.ips[0], PORT, timeout=0.3)
        with a.host.entered():
            firewall.close(MachineLayout())
        assert not any("navarch" in a.host.run(program, "-S").stdout for program in firewall.PROGRAMS.values())


def test_a_link_that_drops_pods_addresses_gets_a_tunnel(site: Site) -> None:
    a, b = site.add_node("a", start=False), site.add_node("b", start=False)
    for node in (a, b):
        add_rules(node.host, "prerouting", f'iifname != "eth0" accept; {NO_PODS}')
        node.start()
    assert_reaches(a.add_pod(), b.add_pod())
    wait_for("an event says why", lambda: site.events("LinkFiltered"))


def test_encrypted_nodes_never_send_plain_text(tmp_path: Path) -> None:
    with Site(tmp_path, encrypted=True) as site:
        a, b = site.add_node("a"), site.add_node("b")
        add_rules(a.host, "postrouting", f'oifname "eth0" meta l4proto {{ tcp, udp }} th dport {PORT} counter')
        here, there = a.add_pod(), b.add_pod()
        assert_reaches(here, there)
        a.stop()
        a.host.ip(f"link delete {a.config.tunnel}")
        for address in (*there[1], *b.ips):
            assert_refused(here[0], address)
        a.start()
        assert_reaches(here, (b.host, b.ips))
        assert counted(a.host) == 0
        key = a.config.state_dir / "wireguard.key"
        assert key.stat().st_mode & 0o077 == 0
        assert key.read_text() not in str(site.call(site.api.list(NODES)))


@pytest.mark.parametrize("version", [4, 6])
def test_a_node_is_silent_when_it_is_cut_off_and_not_when_its_process_ends(tmp_path: Path, version: int) -> None:
    with Site(tmp_path, (version,)) as site:
        a, b, far = (site.add_node(name) for name in ("a", "b", "far"))
        for node in (b, far):
            assert_reaches((a.host, a.ips), node.add_pod())
        replies = "icmp type echo-reply" if version == 4 else "icmpv6 type echo-reply"
        add_rules(a.host, "input", f'iifname "{a.config.tunnel}" {replies} counter')
        wait_for("far has answered", lambda: counted(a.host) > 2)
        b.stop()
        site.router.ip("link set to-far nomaster")
        wait_for("far is silent", lambda: a.silent)
        a.stop()
        a.start()
        wait_for("a new process misses far too", lambda: len(a.silent) > 1)
        site.router.ip("link set to-far master wan")
        wait_for("far answers again", lambda: not a.silent[-1])
        assert a.silent == [{"far"}, {"far"}, set()]
        wait_for("an event", lambda: "Node far does not answer over the pod network" in site.events("PeerSilent"))


def test_a_node_without_its_network_says_why_and_a_bad_node_harms_no_other(site: Site) -> None:
    a, far = site.add_node("a", start=False), site.add_node("far")
    site.call(site.api.create(NODES, {"metadata": {"name": "bad", "annotations": {ANNOTATION: "[]"}}}))
    wait_for("far has its network", lambda: unavailable(site, "far")["status"] == "False")
    with a.host.socket(a.ips[0], "udp") as squatter:
        squatter.bind(("", VXLAN_PORT))
        a.start()
        assert "Address already in use" in wait_for("a says why", lambda: unavailable(site, "a"))["message"]
        assert not (a.config.cni_dir / cni.FILE).exists()
    wait_for("a has its network", lambda: unavailable(site, "a")["status"] == "False")
    assert_reaches(a.add_pod(), far.add_pod())
    wait_for("an event", lambda: any("node bad" in each for each in site.events("FailedToCreateRoute")))


def test_the_node_goes_on_listening_to_its_router_and_to_no_pod(site: Site) -> None:
    a = site.add_node("a")
    pod, _ = a.add_pod()
    assert "tentative" not in pod.run("ip", "address", "show", "scope", "global").stdout
    a.host.ip("route delete ::/0")

    def advertise() -> set[str]:
        for host, link in ((pod, "eth0"), (site.router, "lan")):
            with host.entered(), socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as sender:
                sender.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
                sender.sendto(
                    bytes([134, 0, 0, 0, 64, 0, 1, 0, *bytes(8)]), ("ff02::1", 0, 0, socket.if_nametoindex(link))
                )
        return {route["dev"] for route in a.show("-6 route show default")}

    assert wait_for("a default route", advertise) == {"eth0"}
    with a.host.entered():
        assert sysctl.read("net/ipv6/conf/all/forwarding") == "1"
