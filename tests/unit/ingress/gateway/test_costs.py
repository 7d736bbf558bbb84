"""One tenant's objects can cost only so much, and the others are served all the same."""

import pytest
from tests.support.gateways import AUTHORITY, TRUST, WEB, caches, gateway, listener, make, route, rule_for, translated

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
