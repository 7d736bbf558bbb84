"""What statuses say of objects that are wrong, and what happens to their requests."""

import pytest
from tests.support.gateways import (
    RESERVED_PORT,
    SERVICE,
    WEB,
    caches,
    complaints,
    gateway,
    https,
    listener,
    make,
    route,
    rule_for,
    secret,
    translated,
)

from navarch.ingress.gateway.gateway_status import Reach, reach, statuses
from navarch.ingress.gateway.references import GROUP, Reader
from navarch.ingress.gateway.route_status import policy_entries, route_entries
from navarch.ingress.matching import find_server
from navarch.ingress.model import Respond, Rule
from navarch.machinery.types import Obj

FAR = make("Service", "web", "far", **SERVICE["spec"])
TO_FAR = route({"backendRefs": [WEB | {"namespace": "far"}]})
INJECTION = {"type": "RequestHeaderModifier", "requestHeaderModifier": {"set": [{"name": "a", "value": "b\r\nc: d"}]}}


def grant(kind: str = "HTTPRoute", **to: str) -> Obj:
    source = {"group": GROUP, "kind": kind, "namespace": "default"}
    return make("ReferenceGrant", "g", "far", **{"from": [source], "to": [{"group": "", "kind": "Service", **to}]})


def policy(name: str, trust: str = "trust", **target: str) -> Obj:
    validation = {"hostname": name, "caCertificateRefs": [{"name": trust}]}
    return make("BackendTLSPolicy", name, targetRefs=[{"name": "web", **target}], validation=validation)


def code(rule: Rule | None) -> int:
    if rule is None:
        return 404
    return rule.action.status if isinstance(rule.action, Respond) else 200


@pytest.mark.parametrize(
    ("objects", "said", "answer"),
    [
        ([route()], "", 200),
        ([route(parentRefs=[{"name": "front", "port": 81}])], "NoMatchingParent", 404),
        ([route(parentRefs=[{"name": "front", "sectionName": "x"}])], "NoMatchingParent", 404),
        ([route(kind="TCPRoute")], "NotAllowedByListeners", 404),
        (
            [route(namespace="far", parentRefs=[{"name": "front", "namespace": "default"}]), FAR],
            "NotAllowedByListeners",
            404,
        ),
        ([route(hostnames=["app.test"]), gateway(listener(hostname="*.app.test"))], "NoMatchingListenerHostname", 404),
        ([route({"backendRefs": [WEB | {"port": 81}]})], "BackendNotFound", 500),
        ([route({"backendRefs": [WEB | {"group": "other"}]}, kind="GRPCRoute")], "InvalidKind", 503),
        ([route(), make("Service", "web", type="ExternalName", externalName="web.far")], "InvalidKind", 500),
        ([route({"filters": [{"type": "ExtensionRef", "extensionRef": {}}]})], "InvalidKind", 500),
        ([route({"matches": [{"path": {"type": "RegularExpression", "value": "("}}]})], "UnsupportedValue", 404),
        ([route({"filters": [INJECTION]}, {})], "UnsupportedValue", 500),
        ([TO_FAR], "RefNotPermitted", 500),
        ([TO_FAR, FAR, grant("GRPCRoute")], "RefNotPermitted", 500),
        ([TO_FAR, FAR, grant(name="other")], "RefNotPermitted", 500),
        ([TO_FAR, FAR, grant()], "", 200),
        ([route(), policy("a", trust="missing")], "", 500),
    ],
)
def test_a_route(objects: list[Obj], said: str, answer: int) -> None:
    ((_, conditions),) = route_entries(Reader(caches(*objects)), objects[0]["kind"], objects[0])
    assert (complaints(conditions), code(rule_for(translated(*objects)))) == (said, answer)


@pytest.mark.parametrize(
    ("objects", "said"),
    [
        ([gateway(listener(protocol="SMTP"))], "UnsupportedProtocol Invalid"),
        ([gateway(listener(port=RESERVED_PORT))], "PortUnavailable Invalid"),
        ([gateway(listener(), listener("b", "TCP"))], "ProtocolConflict ProtocolConflict ProtocolConflict"),
        ([gateway(listener(allowedRoutes={"kinds": [{"kind": "TCPRoute"}]}))], "Invalid InvalidRouteKinds"),
        ([gateway(https()), secret(b"no", b"no")], "Invalid InvalidCertificateRef"),
        ([gateway(https(tls={"certificateRefs": [{"name": "tls", "namespace": "far"}]}))], "Invalid RefNotPermitted"),
        (
            [gateway(https(), tls={"frontend": {"default": {"validation": {"caCertificateRefs": [{"name": "no"}]}}}})],
            "NoValidCACertificate Invalid InvalidCACertificateRef",
        ),
    ],
)
def test_a_listener_that_is_not_served(objects: list[Obj], said: str) -> None:
    translation = translated(*objects)
    (status,) = statuses(objects[0], [], translation, Reach([], None), 0)
    assert complaints(status["listeners"][0]["conditions"]) == said
    assert not any(each.servers for each in translation.listeners)


def test_the_first_listener_set_that_is_allowed_gets_a_host_name() -> None:
    front = gateway(allowedListeners={"namespaces": {"from": "Same"}})
    spec = {
        "parentRef": {"name": "front", "namespace": "default"},
        "listeners": [listener(hostname="app.test"), listener("loses", "TCP")],
    }
    sets = [make("ListenerSet", *names, **spec) for names in (("a", "away"), ("c", "default"), ("b", "default"))]
    own, *others = statuses(front, sets, translated(front, *sets), Reach([], None), 0)
    assert own["attachedListenerSets"] == 1
    assert [each["conditions"][1]["reason"] for each in others] == ["NotAllowed", "ListenersNotValid", "Programmed"]


@pytest.mark.parametrize(
    ("server_name", "host", "answer"),
    [("b.test", "c.test", 200), ("b.test", "a.test", 421), ("a.test", "b.test", 421), ("a.test", "other", 404)],
)
def test_a_request_for_another_listener_is_misdirected(server_name: str, host: str, answer: int) -> None:
    front = gateway(https("exact", hostname="a.test"), https("wide", hostname="*.test"))
    assert code(rule_for(translated(front, route()), host, server_name)) == answer


@pytest.mark.parametrize(
    ("wanted", "shown", "reason"),
    [
        ([], ["192.0.2.1", "fd00::1"], None),
        (["fd00:0::1"], ["fd00::1"], None),
        (["192.0.2.1", "192.0.2.2"], ["192.0.2.1"], "AddressNotUsable"),
    ],
)
def test_static_addresses(wanted: list[str], shown: list[str], reason: str | None) -> None:
    front = gateway(addresses=[{"value": each} for each in wanted])
    addresses, problem = reach(front, [{"ip": "192.0.2.1"}, {"ip": "fd00::1"}], ready=True, problem="")
    assert ([each["value"] for each in addresses], problem and problem.reason) == (shown, reason)


def test_the_policy_for_a_port_wins_over_those_for_the_service() -> None:
    policies = [policy("a"), policy("b"), policy("c", sectionName="http"), policy("d", sectionName="none")]
    reader = Reader(caches(route(), *policies))
    assert [complaints(policy_entries(reader, each)[0][1]) for each in policies] == [
        "",
        "Conflicted",
        "",
        "TargetNotFound",
    ]
    assert rule_for(translated(route(), *policies)).action.backends[0].upstream.tls.server_name == "c"


def test_many_hosts_take_only_the_oldest_of_many_wildcard_rules_and_the_listener_says_so() -> None:
    wide = [route({"matches": [{"path": {"value": f"/{name}"}}] * 64}, name=name) for name in "abc"]
    hosts = [route({"matches": [{"method": "PUT"}]}, name=f"h{i}", hostnames=[f"h{i}.test"]) for i in range(127)]
    for count, answers, said in (126, [200, 200, 200], ""), (127, [200, 200, 404], "TooManyWildcardRules"):
        translation = translated(*wide, *hosts[:count])
        (status,) = statuses(gateway(), [], translation, Reach([], None), 0)
        assert complaints(status["listeners"][0]["conditions"]) == said
        assert [code(rule_for(translation, "h0.test", path=f"/{name}")) for name in "abc"] == answers
        assert code(rule_for(translation, "other.test", path="/c")) == 200


def test_escaped_slashes_are_kept_only_by_annotation() -> None:
    front = gateway(listener(), https())
    assert [each.keep_escaped_slashes for each in translated(front).listeners] == [False, False]
    front["metadata"]["annotations"] = {"navarch.io/keep-escaped-slashes": "true"}
    assert [each.keep_escaped_slashes for each in translated(front).listeners] == [True, True]


def test_a_listener_with_a_broken_certificate_keeps_its_host_from_a_wider_one() -> None:
    broken = https("exact", hostname="a.test", tls={"certificateRefs": [{"name": "missing"}]})
    made = translated(gateway(broken, https("wide", hostname="*.test")), route(hostnames=["a.test", "b.test"]))
    assert find_server(made.listeners[0], "a.test").handler.backends == ()
    assert [code(rule_for(made, host, "b.test")) for host in ("a.test", "b.test")] == [421, 200]
