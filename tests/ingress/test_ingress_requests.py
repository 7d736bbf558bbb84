"""Ingresses, through a real Envoy."""

import base64
from dataclasses import replace

from tests.support.gateways import make
from tests.support.ingresses import ingress, translated
from tests.support.proxy_traffic import Echo, Site


def test_rewrites_wildcards_and_passwords(site: Site, blue: Echo) -> None:
    users = base64.b64encode(b"ann:$apr1$feyMGiL/$qsSlPUfJFv7m/r6ZXgNbU/\n").decode()
    extremes = {"proxy_body_size": "999999g", "limit_rps": "1000000", "limit_burst_multiplier": "1000"}
    times = dict.fromkeys(("proxy_read_timeout", "proxy_connect_timeout", "session_cookie_max_age"), "1000000000")
    made = translated(
        make("Service", "web", ports=[{"name": "http", "port": blue.upstream.port}]),
        make("Secret", "users") | {"data": {"auth": users}},
        ingress("a", "app.test/api(/|$)(.*)", rewrite_target="/$2$7"),
        ingress("b", "app.test/admin", auth_type="basic", auth_secret="users"),
        ingress("c", "*.wild.test/", affinity="cookie", enable_cors="true", **extremes, **times),
    )
    site.envoy.serve(replace(made.listeners[0], port=site.port))
    assert site.ask("/API/x?y=1").seen["path"] == "/x?y=1"
    assert site.ask("/admin").status == 401
    assert site.ask("/admin", {"authorization": "Basic " + base64.b64encode(b"ann:sesame").decode()}).status == 200
    assert "INGRESSCOOKIE" in site.ask("/", {"host": "A.wild.test:80"}).headers["set-cookie"]
    assert site.ask("/", {"host": "a.b.wild.test"}).status == 404


def test_no_spelling_gets_from_a_guarded_rule_to_an_open_one(site: Site, blue: Echo) -> None:
    guard = {"whitelist_source_range": "10.0.0.1"}
    made = translated(
        make("Service", "web", ports=[{"name": "http", "port": blue.upstream.port}]),
        ingress("a", "/"),
        ingress("b", "/@me", **guard),
        ingress("c", "/v1:stop", kind="Exact", **guard),
        ingress("d", "/café", kind="ImplementationSpecific", **guard),
        ingress("e", "*.wild.test/", **guard),
        ingress("f", r"/(?:v2|v3):[[:alpha:]@]{1,9}\+", use_regex="true", **guard),
        ingress("g", "/büro/(.*)", rewrite_target="/$1", **guard),
        ingress("h", "/th%C3%A9"),
        ingress("i", "/thé/a", **guard),
    )
    site.envoy.serve(replace(made.listeners[0], port=site.port))
    assert {site.ask(path).status for path in ("/@me", "/%40me/a", "/v1%3astop", "/caf%C3%A9s")} == {403}
    assert {site.ask(path).status for path in ("/v2:a@+", "/v3%3Aa%2b", "/b%C3%BCro/a", "/th%C3%A9/a")} == {403}
    assert {site.ask(path).status for path in ("/@men", "/v2:4+", "/v1:stop/a")} == {200}
    assert site.ask("/", {"host": "a.wild.test:+80"}).status == 403
