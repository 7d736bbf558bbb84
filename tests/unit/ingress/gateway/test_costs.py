"""One tenant's objects can cost only so much, and the others are served all the same."""

import pytest
from tests.support.gateways import (
    AUTHORITY,
    TRUST,
    WEB,
    caches,
    gateway,
    https,
    listener,
    make,
    route,
    rule_for,
    translated,
)

from navarch.ingress.gateway.gateway_status import Reach, statuses
from navarch.ingress.gateway.references import Reader
from navarch.ingress.gateway.route_status import policy_entries, route_entries
from navarch.machinery.types import Obj

HOSTS = [f"h{i}.test" for i in range(16)]
PATHS = {"matches": [{"path": {"value": f"/{i}"}} for i in range(64)]}
HEADERS = {"set": [{"name": f"a{i}", "value": "a" * 4096} for i in range(16)]}
HEAVY = PATHS | {"filters": [{"type": "RequestHeaderModifier", "requestHeaderModifier": HEADERS}]}
COMPLEX = {"matches": [{"path": {"type": "RegularExpression", "value": "/0|a{900}"}}] * 64}
PORTS = gateway(*(listener(f"l{i}", port=80 + i) for i in range(16)))
EACH_PORT = [{"name": "front", "sectionName": f"l{i}"} for i in range(16)]
BUNDLE = TRUST | {"data": {"ca.crt": AUTHORITY.pem.decode() * (300_000 // len(AUTHORITY.pem))}}


def policy(bundles: int) -> Obj:
    validation = {"hostname": "a", "caCertificateRefs": [{"name": "trust"}] * bundles}
    return make("BackendTLSPolicy", "a", targetRefs=[{"name": "web"}], validation=validation)


@pytest.mark.parametrize(
    ("objects", "said", "winner"),
    [
        ([route(PATHS, PATHS, hostnames=HOSTS), gateway(listener(), listener("b", port=81))], "checked", "web"),
        ([route(HEAVY, hostnames=HOSTS)], "too large", "other"),
        ([route(PATHS, hostnames=HOSTS), PORTS], "too large", "other"),
        ([route(PATHS, hostnames=HOSTS, parentRefs=EACH_PORT), PORTS], "too large", "other"),
        ([route(COMPLEX)], "too complex together", "other"),
    ],
)
def test_a_large_route(objects: list[Obj], said: str, winner: str) -> None:
    _, conditions = route_entries(Reader(caches(*objects)), "HTTPRoute", objects[0])[0]
    assert said in conditions[0]["message"]
    rule = rule_for(translated(*objects, route(name="other")), HOSTS[0], path="/0")
    assert rule
    assert rule.source.name == winner


def test_a_heavy_route_is_not_copied_into_many_hosts_and_displaces_nobody() -> None:
    named = route({"matches": [{"method": "PUT"}]}, hostnames=HOSTS)
    rule = rule_for(translated(route(HEAVY, name="heavy"), route(name="light"), named), HOSTS[0], path="/0")
    assert rule
    assert rule.source.name == "light"


@pytest.mark.parametrize(("bundles", "said"), [(1, "checked"), (2, "longer than")])
def test_the_authorities_of_a_policy(bundles: int, said: str) -> None:
    ((_, conditions),) = policy_entries(Reader(caches(route(), BUNDLE, policy(bundles))), policy(bundles))
    assert said in conditions[1]["message"]


@pytest.mark.parametrize(("ports", "said"), [([1] * 16, "checked"), (range(1, 17), "too many CA certificates")])
def test_the_authorities_of_a_route_count_once_for_each_port(ports: list[int], said: str) -> None:
    service = make("Service", "web", ports=[{"name": f"p{i}", "port": i} for i in range(1, 33)])
    wide = route(*({"backendRefs": [WEB | {"port": port}, WEB | {"port": port + 16}]} for port in ports))
    ((_, conditions),) = route_entries(Reader(caches(service, BUNDLE, policy(1))), "HTTPRoute", wide)
    assert said in conditions[1]["message"]


def test_a_namespace_over_its_budget_loses_its_youngest_routes_and_nobody_else_does() -> None:
    front = gateway(listener(allowedRoutes={"namespaces": {"from": "All"}}))
    large = [route(PATHS, PATHS, name=f"r{i:02}", hostnames=HOSTS) for i in reversed(range(22))]
    other = route(namespace="far", parentRefs=[{"name": "front", "namespace": "default"}])
    made = translated(front, *large, other)
    assert sorted(each.name for each in made.left_out) == ["r20", "r21"]
    assert rule_for(made).source.namespace == "far"


def test_5000_ordinary_routes_fit() -> None:
    rules = [{"matches": [{"path": {"type": "PathPrefix", "value": path}}]} for path in ("/", "/api", "/static")]
    routes = [route(*rules, name=f"r{i}", hostnames=[f"r{i}.test"]) for i in range(5000)]
    assert list(translated(gateway(listener(), https()), *routes).placement.counts.values()) == [5000, 5000]


def test_listener_sets_have_a_budget_and_their_tables_stay_small() -> None:
    front = gateway(allowedListeners={"namespaces": {"from": "Same"}})
    groups = {f"s{i:02}": [https(f"l{n}", hostname=f"l{n}.s{i}.test") for n in range(50)] for i in range(21)}
    sets = [make("ListenerSet", name, parentRef={"name": "front"}, listeners=own) for name, own in groups.items()]
    made = translated(front, *sets)
    said = [each["conditions"][0]["reason"] for each in statuses(front, sets, made, Reach([], None), 0)]
    assert said[-2:] == ["Accepted", "OverBudget"]
    assert [len(each.handler.hosts) for each in made.listeners[-1].servers] == [2] * 1000
    assert rule_for(made, "l0.s0.test", "l1.s0.test").action.status == 421
