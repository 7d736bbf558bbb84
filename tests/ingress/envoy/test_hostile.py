"""Hostile clients and hostile rules, at a real Envoy."""

import random
from dataclasses import replace

import pytest
from tests.support.harness import wait_for
from tests.support.ingresses import ingress, translated
from tests.support.proxy_models import forward, listener, rule, server, table, upstream
from tests.support.proxy_traffic import Echo, Site

from navarch.ingress.model import (
    Access,
    HeaderChanges,
    PathMatch,
    PathRewrite,
    RateLimit,
    Redirect,
    Respond,
    Retry,
    StickyCookie,
)
from navarch.ingress.validation import header_problem, path_problem, regex_problem


def test_no_spelling_of_a_path_gets_around_its_rule(site: Site, blue: Echo) -> None:
    site.serve(rule(Respond(403), "/admin"), rule(forward(blue.upstream)))
    spellings = (
        "//admin",
        "/a/../admin",
        "/a/%2e%2e/admin",
        "/%61dmin",
        "/a\\..\\admin",
        "/admin%2Fa",
        "/admin#a",
        "/a/..;/admin",
    )
    assert [path for path in spellings if site.ask(path).status not in (307, 400, 403)] == []
    assert blue.paths == []


@pytest.mark.parametrize(
    ("guarded", "kind", "regex"),
    [("/a/admin", "Prefix", "false"), ("/a/admin", "Exact", "false"), ("/a/admins?$", "Prefix", "true")],
)
def test_no_path_parameter_gets_around_a_guard(site: Site, blue: Echo, guarded: str, kind: str, regex: str) -> None:
    guard = ingress("b", f"app.test{guarded}", kind=kind, use_regex=regex, whitelist_source_range="192.0.2.0/24")
    site.serve(*translated(ingress(), guard).hosts["app.test"].plain.rules, web=[blue.upstream.port])
    hidden = ("/a/admin;x", "/a;x/admin", "/;x/a/admin", "/a/;/admin", "/b/%2e%2e;x/a/admin", "/a/%2e;/admin")
    assert [path for path in hidden if site.ask(path).status not in (400, 403)] == []
    assert {site.ask(path).status for path in ("/;session=1", "/a/page;session=1", "/b;v=1/c", "/a?b;c")} == {200}


@pytest.mark.parametrize(("new", "seen"), [("/new", "/new/x?y"), ("/", "/x?y")])
def test_a_path_with_escapes_takes_every_spelling(site: Site, blue: Echo, new: str, seen: str) -> None:
    site.serve(rule(forward(blue.upstream, path=PathRewrite("prefix", new)), "/%7Ecaf%C3%A9%40"))
    assert {site.ask(f"{path}/x?y").seen["path"] for path in ("/%7Ecaf%C3%A9%40", "/~caf%c3%a9@")} == {seen}
    assert {site.ask(path).status for path in ("/~CAF%C3%A9@", "/~caf%C3%A9@x")} == {404}


def test_escaped_slashes_reach_the_backend_where_that_is_asked_for(site: Site, blue: Echo) -> None:
    site.envoy.serve(listener(site.port, server(table(rule(forward(blue.upstream)))), keep_escaped_slashes=True))
    assert site.ask("/queues/%2F/a").status == 200
    assert blue.paths == ["/queues/%2F/a"]


def test_what_a_client_says_of_itself_is_dropped(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream)))
    names = [f"x-forwarded-{each}" for each in ("for", "host", "proto", "port", "prefix", "client-cert")]
    names += [
        "forwarded",
        "x-real-ip",
        "x_real_ip",
        "proxy",
        "x-request-id",
        "x-envoy-original-path",
        "x-envoy-internal",
    ]
    seen = site.ask("/", dict.fromkeys(names, "6.6.6.6"), "127.0.0.2").seen["headers"]
    assert "6.6.6.6" not in str(seen)
    assert [seen[name] for name in names[:4]] == ["127.0.0.2", "app.test", "http", str(site.port)]
    assert seen["x-real-ip"] == "127.0.0.2"
    assert site.ask("/?fail=1", {"x-envoy-retry-on": "5xx"}).status == 502


def test_smuggling_and_huge_headers_reach_no_backend(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream)))
    for headers, status in {
        b"content-length: 5\r\ntransfer-encoding: chunked": 400,
        b"content-length: 5\r\ncontent-length: 0": 400,
        b"content-length: +5": 400,
        b"transfer-encoding : chunked": 400,
        b"transfer-encoding: xchunked": 501,
        b"a: " + b"a" * 62_000: 431,
        b"a: a\r\n" * 100 + b"a: a": 431,
    }.items():
        request = b"POST / HTTP/1.1\r\nhost: a\r\n%s\r\n\r\n0\r\n\r\nGET /hidden HTTP/1.1\r\nhost: a\r\n\r\n" % headers
        assert site.status_of(request) == status, headers[:60]
    assert blue.paths == []


@pytest.mark.slow
def test_a_client_that_never_ends_its_headers_is_sent_away(site: Site) -> None:
    site.serve(rule(Respond(200)))
    assert site.status_of(b"GET / HTTP/1.1\r\nhost: a\r\n") == 408


def test_a_header_value_is_never_a_format(site: Site) -> None:
    values = [
        "%",
        "100%%",
        "%ENVIRONMENT(PATH)%",
        '%DYNAMIC_METADATA(["a", "b"])%',
        "%PER_REQUEST_STATE(a)%",
        "%" * 4096,
        '"}]',
        "",
    ]
    site.serve(rule(Respond(200), response_headers=HeaderChanges(add=tuple(("x-a", each) for each in values))))
    assert site.ask().headers.get_all("x-a") == values


@pytest.mark.parametrize("name", ["localhost", "0.0.0.0"])
def test_an_external_name_does_not_lead_into_the_proxy(site: Site, blue: Echo, name: str) -> None:
    site.serve(rule(forward(replace(blue.upstream, external_name=name))))
    wait_for("the name's address", lambda: site.ask().status != 503)
    assert (site.ask().status, blue.paths) == (403, [])


def test_envoy_takes_whatever_passes_validation(site: Site) -> None:
    pieces = [*"/a%\\()[]{}*+?.|^$#:; \t\n\0é\"'", r"\Q", r"\9", "{500}", "(?i)", "a" * 900, r"\x{100}", "(?P<é>a)"]
    chance = random.Random(0)
    rules = []
    for text in ("".join(chance.choices(pieces, k=chance.randrange(5))) for _ in range(400)):
        if not regex_problem(text):
            rules.append(rule(forward(None, path=PathRewrite("regex", r"/\1")), PathMatch("regex", text)))
        if not path_problem(path := f"/{text}"):
            for rewrite in (PathRewrite("full", path), PathRewrite("prefix", path), PathRewrite("prefix", "/")):
                rules += [rule(forward(None, path=rewrite), path), rule(Redirect(path=rewrite), path)]
        for header in ((text, "a"), ("a", text)):
            if not header_problem(*header):
                rules.append(rule(Respond(200), request_headers=HeaderChanges(set=(header,), remove=header[:1])))
    site.serve(rule(Respond(204)), *rules)
    assert site.ask().status == 204


@pytest.mark.parametrize("number", [1, 10**30])
def test_envoy_takes_extreme_numbers(site: Site, number: int) -> None:
    seconds = number / 1e6
    retry = Retry(attempts=number, backoff=seconds)
    action = forward(
        upstream("a", connect_timeout=seconds),
        request_timeout=seconds,
        retry=retry,
        sticky=StickyCookie(name="a", max_age=number),
    )
    access = Access(rate_limit=RateLimit(requests=number, period=seconds, burst=1), max_body_bytes=number)
    site.serve(rule(Respond(204)), rule(action, access=access))
    assert site.ask().status == 204
