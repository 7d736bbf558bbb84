"""What the proxy forwards where: from Services and EndpointSlices to nftables chains and elements."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from tests.support import services
from tests.support.services import endpoint_slice, service

from navarch.machinery.types import Key, Obj
from navarch.proxy import rules
from navarch.proxy.ruleset import SPARE_CHAINS, Claims, Owner, Ruleset
from navarch.proxy.services import (
    IPV4,
    IPV6,
    SOURCE_RANGES,
    Frontend,
    NodeView,
    Port,
    family_of,
    host_ports,
    service_ports,
)

SETTINGS = rules.Settings("navarch", IPV4, "10.244.0.0/16", "nv0")
ADDRESS, NODE = "10.96.0.20", NodeView("a", ("192.0.2.1",))


def endpoint(last: int, node: str = "a", **conditions: bool) -> Obj:
    return services.endpoint(f"10.244.0.{last}", node, **conditions)


def ports_of(obj: Obj, *endpoints: Obj, node: NodeView = NODE) -> list[Port]:
    return service_ports(obj, [endpoint_slice(obj, endpoints)], node, IPV4)


def forwarded(spec: Obj, *endpoints: Obj, zone: str = "", silent: str = "") -> dict[Frontend, tuple[str, ...]]:
    ports = ports_of(service(ADDRESS, **spec), *endpoints, node=NodeView("a", zone=zone, silent=frozenset(silent)))
    return {p.front: tuple(address for address, _ in p.endpoints) for p in ports}


def test_a_cluster_ip_goes_to_all_ready_endpoints() -> None:
    found = forwarded({}, endpoint(5), endpoint(6, "b"), endpoint(7, ready=False))
    assert found == {Frontend("10.96.0.20", "tcp", 80): ("10.244.0.5", "10.244.0.6")}


def test_terminating_endpoints_serve_only_when_no_other_does() -> None:
    dying = endpoint(7, ready=False, serving=True, terminating=True)
    assert forwarded({}, endpoint(5), dying) == {Frontend("10.96.0.20", "tcp", 80): ("10.244.0.5",)}
    assert forwarded({}, dying) == {Frontend("10.96.0.20", "tcp", 80): ("10.244.0.7",)}
    assert forwarded({}, endpoint(7, ready=False)) == {Frontend("10.96.0.20", "tcp", 80): ()}  # it only starts


def hinted(last: int, zones: str = "", nodes: str = "", **conditions: bool) -> dict[str, Any]:
    hints = {"forZones": [{"name": z} for z in zones.split()], "forNodes": [{"name": n} for n in nodes.split()]}
    return {**endpoint(last, "b", **conditions), "hints": hints}


@pytest.mark.parametrize(
    ("zone", "endpoints", "chosen"),
    [
        ("x", [hinted(1, "x"), hinted(2, "y"), hinted(3, "x y")], [1, 3]),
        ("z", [hinted(1, "x"), hinted(2, "y")], [1, 2]),  # none is for this zone
        ("", [hinted(1, "x"), hinted(2, "y")], [1, 2]),  # the node has no zone
        ("x", [hinted(1, "x"), endpoint(2)], [1, 2]),  # one has no hint
        ("x", [hinted(1, "x", ready=False), hinted(2, "y")], [2]),  # the only one near is not ready
        ("x", [hinted(1, "x", "a"), hinted(2, "x", "b")], [1]),  # the node's own
        ("x", [hinted(1, "x", "c"), hinted(2, "y", "b")], [1]),  # none on the node: its zone's
    ],
)
def test_traffic_stays_near_where_hints_say_so(zone: str, endpoints: list[dict[str, Any]], chosen: list[int]) -> None:
    (found,) = forwarded({}, *endpoints, zone=zone).values()
    assert found == tuple(f"10.244.0.{last}" for last in chosen)


def test_local_policies_know_no_hints() -> None:
    away = {**endpoint(1), "hints": {"forZones": [{"name": "y"}]}}
    found = forwarded({"internalTrafficPolicy": "Local"}, away, hinted(2, "x"), zone="x")
    assert list(found.values()) == [("10.244.0.1",)]


def test_headless_and_external_name_services_are_not_forwarded() -> None:
    assert forwarded({"clusterIP": "None", "clusterIPs": ["None"]}, endpoint(5)) == {}
    assert forwarded({"type": "ExternalName"}, endpoint(5)) == {}


def test_traffic_leaves_its_zone_rather_than_go_to_a_silent_node() -> None:
    far = {**hinted(2, "y"), "nodeName": "c"}
    assert list(forwarded({}, hinted(1, "x"), far, zone="x", silent="b").values()) == [("10.244.0.2",)]


def test_a_load_balancer_that_is_a_proxy_is_not_bypassed() -> None:
    ingress = [{"ip": "192.0.2.8", "ipMode": "VIP"}, {"ip": "192.0.2.9", "ipMode": "Proxy"}, {"hostname": "lb"}]
    assert {front.address for front in forwarded({"ingress": ingress}, endpoint(5))} == {ADDRESS, "192.0.2.8"}


def test_source_ranges_that_let_the_node_in_do_so_under_the_load_balancers_address() -> None:
    web = service(ADDRESS, ingress=[{"ip": "198.51.100.8"}])
    web["metadata"]["annotations"] = {SOURCE_RANGES: "192.0.2.0/24, fd00::/8"}
    assert [port.source_ranges for port in ports_of(web)] == [(), ("192.0.2.0/24", "198.51.100.8")]


def test_a_service_has_node_ports_only_in_its_own_families() -> None:
    assert service_ports(service(ADDRESS, node_port=30080), [], NODE, IPV6) == []


def test_flows_may_go_on_to_whoever_serves_whatever_the_policies_say() -> None:
    dying, starting = endpoint(6, ready=False, terminating=True), endpoint(8, ready=False, serving=False)
    (port,) = ports_of(service(ADDRESS, internalTrafficPolicy="Local"), endpoint(5), dying, endpoint(7, "b"), starting)
    assert [address for address, _ in port.serving] == ["10.244.0.5", "10.244.0.6", "10.244.0.7"]


def test_services_of_another_proxy_are_left_alone() -> None:
    web = service(ADDRESS)
    headless = endpoint_slice(web, [endpoint(5)])
    headless["metadata"]["labels"]["service.kubernetes.io/headless"] = ""
    assert [port.endpoints for port in service_ports(web, [headless], NODE, IPV4)] == [()]
    web["metadata"]["labels"] = {"service.kubernetes.io/service-proxy-name": "mine"}
    assert ports_of(web, endpoint(5)) == []


@pytest.mark.parametrize(
    ("host_ip", "phase", "addresses"),
    [
        ("", "Running", [["", "127.0.0.1"], [""]]),
        ("0.0.0.0", "Running", [["", "127.0.0.1"], []]),
        ("::1", "Running", [[], ["::1"]]),
        ("no address", "Running", [[], []]),
        ("", "Succeeded", [[], []]),
    ],
)
def test_host_ports_of_each_family(host_ip: str, phase: str, addresses: list[list[str]]) -> None:
    pod = {
        "spec": {"containers": [{"ports": [{"containerPort": 80, "hostPort": 8081, "hostIP": host_ip}]}]},
        "status": {"podIPs": [{"ip": "10.244.0.9"}, {"ip": "fd00::9"}], "phase": phase},
    }
    assert [[port.front.address for port in host_ports(pod, family)] for family in (IPV4, IPV6)] == addresses


def test_of_two_services_with_one_external_ip_the_older_has_it_until_it_goes() -> None:
    _, port = ports_of(service(ADDRESS, externalIPs=["192.0.2.9"]))
    claims, older, newer = Claims(), port._replace(created="2025"), port._replace(created="2026")
    for name, ports, winner in (("a", [newer], newer), ("b", [older], older), ("b", [], newer), ("a", [], None)):
        assert claims.replace(Owner("Service", Key("default", name)), ports) == [port.front]
        assert claims.winner(port.front) == winner


def test_a_host_port_does_not_take_the_address_of_a_service() -> None:
    _, port = ports_of(service(ADDRESS, externalIPs=["192.0.2.9"]))
    wanted = {"containerPort": 80, "hostPort": port.front.port, "hostIP": "192.0.2.9"}
    pod = {"spec": {"containers": [{"ports": [wanted]}]}, "status": {"podIPs": [{"ip": "10.244.0.9"}]}}
    claims = Claims()
    claims.replace(Owner("Pod", Key("default", "a")), host_ports(pod, IPV4))
    claims.replace(Owner("Service", Key("default", "a")), [port])
    assert claims.winner(port.front) == port


def with_endpoints(count: int, address: str = ADDRESS) -> list[Port]:
    return ports_of(service(address), *map(endpoint, range(100, 100 + count)))


def test_a_change_touches_only_what_has_changed() -> None:
    ruleset = Ruleset(SETTINGS)
    ruleset.change([], with_endpoints(2) + with_endpoints(3, "10.96.0.21"))
    change = ruleset.change(with_endpoints(2), with_endpoints(3))
    sizes = [{name: len(each) for name, each in side.items() if each} for side in (change.deleted, change.added)]
    assert (change.new_chains, sizes) == ([], [{"services": 1}, {"services": 1, "endpoints": 1}])


def test_unused_chains_do_not_pile_up() -> None:
    ruleset = Ruleset(SETTINGS)
    chains = len(ruleset.change([], with_endpoints(0)).new_chains)
    for count in range(2 * SPARE_CHAINS):
        change = ruleset.change(with_endpoints(count), with_endpoints(count + 1))
        chains += len(change.new_chains) - len(change.old_chains)
        assert chains <= SPARE_CHAINS + 1


@pytest.mark.parametrize(("prefix", "pods"), [("10.0.0.", "10.0.0.0/28"), ("fd00::", "fd00::/124")])
def test_the_rules_are_those_of_the_golden_file(prefix: str, pods: str) -> None:
    settings = rules.Settings("navarch", family_of(prefix), pods, "nv0")
    guarded: Obj = {"ingress": [{"ip": f"{prefix}80"}], "loadBalancerSourceRanges": [pods]}
    objects = [
        service(f"{prefix}20", "plain", "udp", node_port=30053),
        service(f"{prefix}21", "local", externalTrafficPolicy="Local", **guarded),
        service(f"{prefix}22", "sticky", "sctp", sessionAffinity="ClientIP"),
    ]
    endpoints = [services.endpoint(f"{prefix}2", "a"), services.endpoint(f"{prefix}3", "b")]
    ports = [p for obj in objects for p in service_ports(obj, [endpoint_slice(obj, endpoints)], NODE, settings.family)]
    change = Ruleset(settings).change([], ports)
    chains = [*rules.base_chains(settings), rules.refused_ranges(settings, [f"{prefix}20"]), *change.new_chains]
    text = rules.declare_sets(settings) + rules.declare_chains(settings, chains)
    for name, elements in change.added.items():
        for key, value in elements.items():
            shown = value if isinstance(value, str) else value.hex(" ", 4)
            text += f"# {name}: {key.hex(' ', 4)}{shown and ' -> '}{shown}\n"
    assert text == Path(__file__).with_name(f"rules-{settings.family.nft}.nft").read_text()
