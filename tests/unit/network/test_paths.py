"""Which way packets take between nodes, and the routes and rules that follow."""

from __future__ import annotations

import base64
import itertools
import json
import random
from dataclasses import replace
from ipaddress import ip_interface, ip_network
from pathlib import Path
from typing import Any

import pytest

from navarch.network import cni, routes, rules, topology, vxlan, wireguard
from navarch.network.config import NetworkConfig
from navarch.network.liveness import MISSES, MOST_PER_ROUND, Liveness
from navarch.network.peers import Attachment, Peer, Published, read_peers

CONFIG = NetworkConfig(
    node_name="n0",
    node_ips=(),
    pod_cidrs=("10.244.0.0/16", "fd00:244::/56"),
    service_cidrs=("10.96.0.0/16", "fd00:96::/112"),
    load_balancer_cidrs=("10.199.0.0/24",),
    bridge="nv0",
    table="navarch-test",
    index=0,
    cni_dir=Path("/cni"),
    run_dir=Path("/"),
    state_dir=Path("/state"),
)
KEYS = [base64.b64encode(bytes([i] * 32)).decode() for i in range(5)]


def peer(number: int, *places: tuple[int, int], **more: Any) -> Peer:
    """A node on some links, each given by its number and the node's number on it. The first has its InternalIPs."""
    links = tuple(ip_interface(a) for link, n in places for a in (f"172.20.{link}.{n}/24", f"2001:db8:{link}::{n}/64"))
    ranges = ip_network(f"10.244.{number}.0/24"), ip_network(f"fd00:244:0:{number:x}::/64")
    return Peer(f"n{number}", (links[0].ip, links[1].ip), ranges, Attachment(links, **{"mtu": 1450, **more}))


def as_published(node: Peer) -> Published:
    return Published(
        "", node.name, tuple(map(str, node.addresses)), tuple(map(str, node.ranges)), node.attachment.encoded()
    )


def everything(encrypted: bool) -> str:
    nodes = [
        peer(0, (1, 10), (9, 1), api_server=True),
        peer(1, (1, 11)),
        peer(2, (9, 2), behind="n0"),
        peer(3, (2, 13), (8, 1), mtu=1350),
        peer(4, (8, 2), behind="n3"),
    ]
    if encrypted:
        keys = [n.attachment._replace(wireguard_key=k, wireguard_port=51872) for n, k in zip(nodes, KEYS, strict=True)]
        nodes = [node._replace(attachment=keyed) for node, keyed in zip(nodes, keys, strict=True)]
    config, me = replace(CONFIG, encrypted=encrypted), nodes[0]
    paths, _ = topology.find_paths(config, me, read_peers(config, me, map(as_published, nodes))[0])
    tunnelled = [path for path in paths if path.endpoint]
    entries = dict.fromkeys([*vxlan.forwarding_entries(config, tunnelled), *vxlan.neighbours(config, tunnelled)])
    lines = [
        *routes.guard(config, ["10.97.0.0/24", "172.16.0.0/12"], me.addresses),
        *routes.to_own_pods(config, me, me.addresses),
        *(route for path in paths for route in routes.to_peer(config, me, path, me.addresses)),
        *(f"rule from {source}" for source in routes.rule_sources(config, me, paths)),
        *([wireguard.peer_sections(config, tunnelled)] if encrypted else entries),
        rules.table(config, me, paths),
    ]
    return "\n".join(map(str, lines))


@pytest.mark.parametrize("tunnel", ["vxlan", "wireguard"])
def test_routes_and_rules_are_those_of_the_golden_file(tunnel: str) -> None:
    assert everything(tunnel == "wireguard") == Path(__file__).with_name(f"{tunnel}.txt").read_text()


@pytest.mark.parametrize("seed", range(30))
def test_in_random_clusters_answers_come_back_the_way_that_fits_the_cables(seed: int) -> None:
    """Every machine has a private link 17 of its own; others than the first may have one like that of its local nodes."""
    draw = random.Random(seed)
    cables = {f"n{i}": draw.sample(range(1, 5), draw.randint(1, 2)) for i in range(5)}
    nodes = [
        peer(i, *((link, 10 + i) for link in own), (17, draw.randint(1, 2)), (9, 1), filtered=draw.random() < 0.1)
        for i, own in enumerate(cables.values())
    ] + [peer(i, (9, i), behind="n0") for i in (5, 6)]
    ways = {
        (me.name, path.peer.name): path
        for me in nodes
        for path in topology.find_paths(CONFIG, me, [node for node in nodes if node is not me])[0]
    }

    def walk(start: Peer, end: Peer) -> list[str]:
        return [start.name] + ([] if start is end else walk(ways[start.name, end.name].hop, end))

    for one, other in itertools.permutations(nodes, 2):
        assert walk(one, other) == walk(other, one)[::-1]
        _, hop, via, _ = ways[one.name, other.name]
        if one.machine == hop.machine:
            assert via[0] in ip_network("172.20.9.0/24")
            continue
        mine, theirs = cables[one.name], cables[hop.name]
        shared = (mine[0] in theirs or theirs[0] in mine) and not (one.attachment.filtered or hop.attachment.filtered)
        assert bool(via) == shared
        assert not via or via[0].packed[2] == ways[hop.name, one.name].via[0].packed[2]


@pytest.mark.parametrize(
    ("change", "why"),
    [
        ({"annotation": "{"}, "cannot be read"),
        ({"annotation": '{"links": [7]}'}, "cannot be read"),
        ({"annotation": '{"mtu": "1400 dev eth0"}'}, "cannot be"),
        ({"annotation": json.dumps({"wireguard_key": KEYS[0] + "\n", "wireguard_port": 1})}, "cannot be"),
        ({"cidrs": ("0.0.0.0/0", "fd00:244:0:2::/64")}, "spec.podCIDRs"),
        ({"cidrs": ("10.244.2.0/24",)}, "spec.podCIDRs"),
        ({"cidrs": ("10.244.1.0/24", "fd00:244:0:2::/64")}, "belongs to node n1"),
        ({"cidrs": ("10.244.1.128/25", "fd00:244:0:2::/64")}, "belongs to node n1"),
        ({"cidrs": ("10.244.0.0/20", "fd00:244:0:2::/64")}, "belongs to node"),
        ({"addresses": ("172.20.1.10",)}, "belongs to node n0"),
        ({"addresses": ("; flush ruleset",)}, "address"),
    ],
)
def test_a_bad_node_is_left_out_alone(change: dict[str, Any], why: str) -> None:
    me, good, bad = (peer(i, (1, 10 + i)) for i in range(3))
    found, problems = read_peers(CONFIG, me, [as_published(bad)._replace(**change), as_published(good)])
    assert found == [good]
    assert why in problems["n2"]


def test_no_text_passes_as_the_zone_of_an_address() -> None:
    node = as_published(peer(1, (1, 11)))._replace(addresses=("2001:db8::1%x; flush ruleset",))
    assert str(read_peers(CONFIG, peer(0, (1, 10)), [node])[0][0].addresses[0]) == "2001:db8::1"


def test_there_is_no_way_in_a_circle_and_none_in_plain_text() -> None:
    me, circle = peer(0, (1, 10)), [peer(1, (1, 11), behind="n2"), peer(2, (1, 12), behind="n1")]
    for config, others in ((CONFIG, circle), (replace(CONFIG, encrypted=True), [peer(1, (1, 11))])):
        paths, problems = topology.find_paths(config, me, others)
        assert (paths, list(problems)) == ([], [other.name for other in others])


def test_the_api_servers_address_is_never_a_pods() -> None:
    ipam = json.loads(cni.conflist(CONFIG, peer(255, (1, 10))))["plugins"][0]["ipam"]
    assert ipam["ranges"][0] == [{"subnet": "10.244.255.0/24", "rangeEnd": "10.244.255.253"}]
    assert ipam["routes"] == [{"dst": "10.244.255.254/32", "gw": "10.244.255.1"}]


def test_of_many_nodes_few_are_asked_at_once_and_only_one_that_has_answered_is_silent() -> None:
    me, liveness = peer(0, (1, 10)), Liveness()
    liveness.follow(me, topology.find_paths(CONFIG, me, [peer(i, (2, i)) for i in range(1, 201)])[0])
    asked: list[str] = []
    for dead, silent in (({"10.244.7.1"}, set()), ({"10.244.7.1", "10.244.9.1"}, {"n9"}), (set(), set())):
        for _ in range(4 + MISSES):
            asked = liveness.next_round(set(asked) - dead)
            assert len(asked) == MOST_PER_ROUND
        assert liveness.silent == silent
