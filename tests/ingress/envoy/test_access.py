"""Who gets past a rule of a real Envoy."""

import base64
import hashlib

import pytest
from tests.support.harness import wait_for
from tests.support.proxy_models import forward, rule
from tests.support.proxy_traffic import Echo, Site

from navarch.ingress.model import (
    Access,
    BasicAuth,
    Cors,
    RateLimit,
    Respond,
)

OK = Respond(200)
LONG = "p:ä" + "x" * 80
PASSWORDS = {
    "$apr1$feyMGiL/$qsSlPUfJFv7m/r6ZXgNbU/": "sesame",
    "$apr1$2yrXpgqm$1aSZg9tE1sM42M7AFcxNa.": LONG,
    "$1$KW7dGftB$8uAR5K6qgip806GDqBu5d/": "sesame",
    "$2y$05$abcdefghijklmnopqrstuuKcS.CYWVYVaLiiCKrrc0A5s3mGesJ9O": "sesame",
    "$2y$05$abcdefghijklmnopqrstuuZMjmQOb0knfHBVqbGAQPyymNyOVoGrS": LONG,
    "{SHA}" + base64.b64encode(hashlib.sha1(LONG.encode()).digest()).decode(): LONG,
}


def users(**hashes: str) -> Access:
    return Access(basic_auth=BasicAuth('The "shop"\r\n', tuple(hashes.items())))


def login(user: str, password: str) -> dict[str, str]:
    return {"authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


@pytest.mark.parametrize("hashed", PASSWORDS)
def test_only_the_right_password_gets_in(site: Site, blue: Echo, hashed: str) -> None:
    action = forward(blue.upstream, blue.upstream)
    site.serve(rule(action, "/other", access=users(bob=hashed)), rule(action, access=users(ann=hashed)))
    assert "authorization" not in site.ask("/", login("ann", PASSWORDS[hashed])).seen["headers"]
    assert site.ask("/other", login("ann", PASSWORDS[hashed])).status == 401
    for wrong in ("", "wrong"):
        wait_for("a refusal", lambda wrong=wrong: site.ask("/", login("ann", wrong)).status == 401)
    assert blue.paths == ["/"]


def test_what_cannot_be_checked_stays_out(site: Site) -> None:
    site.serve(rule(OK, "/open"), rule(OK, access=users(plain="a", empty="", slow="$2y$31$" + "a" * 53)))
    odd = [{"authorization": each} for each in ("Basic", "Basic !", "Bearer a", "Basic " + "A" * 9000)]
    for headers in ({}, login("plain", "a"), login("empty", ""), login("slow", "a"), login("\0", ""), *odd):
        answer = site.ask("/", headers)
        assert (answer.status, answer.headers["www-authenticate"]) == (401, 'Basic realm="The shop"')
    assert site.ask("/open").status == 200


def test_a_websocket_needs_the_password_too(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream), access=users()))
    assert site.ask("/", {"connection": "upgrade", "upgrade": "websocket"}).status == 401


def test_guessing_is_slowed_down_and_who_is_in_stays_in(site: Site) -> None:
    site.serve(rule(OK, access=users(ann=next(iter(PASSWORDS)), bob="$2y$10$" + "a" * 53)))
    assert site.ask("/", login("ann", "sesame")).status == 200
    assert any(site.ask("/", login("bob", "guess")).status == 429 for _ in range(100))
    assert site.ask("/", login("ann", "sesame")).status == 200


def test_the_address_of_the_connection_decides(site: Site) -> None:
    site.serve(rule(OK, access=Access(allowed_cidrs=("127.0.0.2/31", "fe80::%a/64"), denied_cidrs=("127.0.0.3",))))
    claim = {"x-forwarded-for": "127.0.0.2"}
    assert [site.ask("/", claim, f"127.0.0.{last}").status for last in (1, 2, 3)] == [403, 200, 403]


def test_each_client_has_its_own_rate_limit(site: Site) -> None:
    site.serve(rule(OK, "/free"), rule(OK, access=Access(rate_limit=RateLimit(requests=1, period=3600, burst=2))))
    for client in ("127.0.0.1", "127.0.0.2"):
        assert [site.ask("/", {"x-forwarded-for": f"10.0.0.{n}"}, client).status for n in range(3)] == [200, 200, 429]
    assert site.ask("/free").status == 200


def test_a_body_is_limited_however_it_is_sent(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream), "/small", access=Access(max_body_bytes=4)), rule(forward(blue.upstream)))
    assert [site.ask("/small", method="POST", body=body).status for body in (b"1234", b"12345")] == [200, 413]
    chunked = b"POST /small HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n5\r\n12345\r\n0\r\n\r\n"
    assert site.status_of(chunked) == 413
    assert site.ask(method="POST", body=bytes(500_000)).seen["length"] == 500_000


def granted(site: Site, origin: str, method: str = "OPTIONS") -> dict[str, str]:
    asked = {"origin": origin, "access-control-request-method": "PUT", "access-control-request-headers": "x-a"}
    answer = site.ask("/", asked, method=method)
    assert answer.status == 200
    prefix = "access-control-"
    return {name.removeprefix(prefix): value for name, value in answer.headers.items() if name.startswith(prefix)}


def test_cors_answers_for_the_origins_that_are_named(site: Site, blue: Echo) -> None:
    cors = Cors(origins=("https://a.test", "https://*.b.test"), methods=("GET", "PUT"), exposed_headers=("x-b",))
    site.serve(rule(forward(blue.upstream), cors=cors))
    for origin in ("https://a.test", "https://x.y.b.test"):
        assert granted(site, origin) == {
            "allow-origin": origin,
            "allow-methods": "GET, PUT",
            "expose-headers": "x-b",
            "max-age": "5",
        }
    for origin in ("http://a.test", "https://b.test", "https://x.b.test.evil", "https://x.bxtest"):
        assert "allow-origin" not in granted(site, origin)
    assert blue.paths == []
    assert granted(site, "https://a.test", "GET")["allow-origin"] == "https://a.test"


def test_stars_grant_what_a_preflight_asks_for_and_it_needs_no_password(site: Site, blue: Echo) -> None:
    cors = Cors(origins=("*",), methods=("*",), headers=("*",), credentials=True)
    site.serve(rule(forward(blue.upstream), cors=cors, access=users()))
    assert granted(site, "https://a:1") == {
        "allow-origin": "https://a:1",
        "allow-methods": "PUT",
        "allow-headers": "x-a",
        "allow-credentials": "true",
        "max-age": "5",
    }
