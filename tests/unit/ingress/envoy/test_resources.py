"""The resources that a model becomes, and which of them a change touches."""

from pathlib import Path

import pytest
import yaml
from tests.support.proxy_models import forward, listener, rule, server, stream, upstream

from navarch.ingress.envoy.endpoints import load_assignment
from navarch.ingress.envoy.resources import Translator
from navarch.ingress.envoy.routes import Frontend, route
from navarch.ingress.model import (
    Access,
    Backend,
    BackendTls,
    BasicAuth,
    Certificate,
    Cors,
    FrontendTls,
    PathRewrite,
    Proxy,
    Redirect,
    Respond,
    RouteTable,
    Rule,
    VirtualHost,
)
from navarch.machinery.types import Key, Obj

KINDS = ("listeners", "routes", "clusters", "secrets")


def proxy(*more: Rule, chain: str = "CHAIN") -> Proxy:
    tls = FrontendTls(certificates=(Certificate(Key("shop", "tls"), chain, "KEY"),))
    api = upstream(
        "api", 443, protocol="http2", tls=BackendTls(server_name="api", authorities="CA", uris=("spiffe://api",))
    )
    hosts = (
        VirtualHost("a.test", (rule(forward(api, None, path=PathRewrite("prefix", "/")), "/api"),)),
        VirtualHost("*.test", (*more, rule(Redirect(host="a.test")))),
    )
    listeners = (
        listener(443, server(RouteTable("web", hosts), server_name="*.test", tls=tls), transport="tls"),
        listener(53, server(stream(Backend(upstream("dns", 53, protocol="udp")))), transport="udp"),
    )
    return Proxy(key=Key("shop", "gateway"), listeners=listeners)


def test_the_resources_are_those_of_the_golden_file() -> None:
    resources = Translator().translate(proxy())
    golden = yaml.safe_load(Path(__file__).with_name("resources.yaml").read_text())
    assert {kind: getattr(resources, kind) for kind in KINDS} == golden


@pytest.mark.parametrize(
    ("changed", "touched"),
    [
        (proxy(), []),
        (proxy(chain="RENEWED"), ["secrets"]),
        (proxy(rule(Respond(200), cors=Cors(), access=Access(basic_auth=BasicAuth("a", ())))), ["routes"]),
        (proxy(rule(forward(upstream("new")))), ["routes", "clusters"]),
    ],
)
def test_what_has_not_changed_is_the_same_object(changed: Proxy, touched: list[str]) -> None:
    translator = Translator()
    old, new = translator.translate(proxy()), translator.translate(changed)
    assert [
        kind for kind in KINDS for name, each in getattr(new, kind).items() if each is not getattr(old, kind).get(name)
    ] == touched
    assert new.routes["443/web"]["virtual_hosts"][0] is old.routes["443/web"]["virtual_hosts"][0]
    assert new == Translator().translate(changed)
    assert translator.translate(proxy()) == old


def test_a_redirect_between_the_usual_ports_names_none() -> None:
    assert "port_redirect" not in route(rule(Redirect(scheme="https")), Frontend("http", 80))["redirect"]


def endpoint_slice(address: str, port_name: str = "", **conditions: bool) -> Obj:
    return {
        "addressType": "IPv6" if ":" in address else "IPv4",
        "ports": [{"name": port_name, "port": 8080}],
        "endpoints": [{"addresses": [address], "conditions": conditions}],
    }


READY, IPV6 = endpoint_slice("10.0.0.1"), endpoint_slice("fd00::1")
LEAVING = endpoint_slice("10.0.0.2", ready=False, serving=True, terminating=True)
GONE = endpoint_slice("10.0.0.3", ready=False, serving=False, terminating=True)


@pytest.mark.parametrize(
    ("slices", "addresses"),
    [
        ([READY, READY, IPV6, LEAVING], ["10.0.0.1"]),
        ([IPV6, LEAVING], ["fd00::1"]),
        ([LEAVING, GONE], ["10.0.0.2"]),
        ([GONE, endpoint_slice("10.0.0.4", "metrics"), {**READY, "addressType": "FQDN"}], []),
    ],
)
def test_which_endpoints_get_requests(slices: list[Obj], addresses: list[str]) -> None:
    (group,) = load_assignment("web", upstream("web"), slices)["endpoints"]
    found = [each["endpoint"]["address"]["socket_address"] for each in group["lb_endpoints"]]
    assert found == [{"address": address, "port_value": 8080} for address in addresses]
