"""What a real Envoy does with the actions of rules."""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import grpc
import pytest
import websocket
from tests.support.harness import wait_for
from tests.support.ports import free_port
from tests.support.proxy_models import forward, rule, upstream
from tests.support.proxy_traffic import Echo, Site

from navarch.ingress.model import (
    Access,
    Backend,
    Cors,
    Forward,
    HeaderChanges,
    Mirror,
    PathMatch,
    PathRewrite,
    Redirect,
    Retry,
    StickyCookie,
)

REWRITES = [
    ("/a", PathRewrite("prefix", "/new"), {"/a": "/new", "/a/": "/new/", "/a/b?q=1": "/new/b?q=1"}),
    ("/b", PathRewrite("prefix", "/new/"), {"/b/c": "/new/c"}),
    ("/c+d", PathRewrite("prefix", "/"), {"/c+d": "/", "/c+d/": "/", "/c+d/e?q=1": "/e?q=1"}),
    ("/d", PathRewrite("prefix", ""), {"/d": "/", "/d/e": "/e"}),
    ("/e", PathRewrite("full", r"/%20\1"), {"/e/f?q=1": r"/%20\1?q=1"}),
    (PathMatch("regex", "(?i)/f(/|$)(.*)"), PathRewrite("regex", r"/\2"), {"/f": "/", "/F/f/g?q=1": "/f/g?q=1"}),
    ("/", PathRewrite("prefix", "/new"), {"/z": "/new/z"}),
]
REWRITTEN = {old: new for _, _, cases in REWRITES for old, new in cases.items()}


def test_path_and_host_are_rewritten(site: Site, blue: Echo) -> None:
    site.serve(*(rule(forward(blue.upstream, path=rewrite, host="inner"), path) for path, rewrite, _ in REWRITES))
    assert {path: site.ask(path).seen["path"] for path in REWRITTEN} == REWRITTEN
    assert site.ask().seen["headers"]["host"] == "inner"


def test_redirects_rewrite_paths_alike(site: Site) -> None:
    site.serve(*(rule(Redirect(host="b", port=80, path=rewrite), path) for path, rewrite, _ in REWRITES))
    assert {path: site.ask(path).headers["location"].removeprefix("http://b") for path in REWRITTEN} == REWRITTEN


def test_a_redirect_leads_to_the_right_port(site: Site) -> None:
    cases = {
        Redirect(status=301, host="b"): f"http://b:{site.port}",
        Redirect(status=302, host="b", scheme="https"): "https://b",
        Redirect(status=303, host="b", scheme="https", port=8443): "https://b:8443",
        Redirect(status=307, scheme="https"): "https://a:443",
        Redirect(status=308, port=81): "http://a:81",
    }
    site.serve(*(rule(each, f"/{each.status}") for each in cases))
    for redirect, origin in cases.items():
        answer = site.ask(f"/{redirect.status}", {"host": f"a:{site.port}"})
        assert (answer.status, answer.headers["location"]) == (redirect.status, f"{origin}/{redirect.status}")


def test_headers_are_changed(site: Site, blue: Echo) -> None:
    changes = HeaderChanges(set=(("X-Set", "new"),), add=(("X-Add", "more"),), remove=("X-Echo",))
    backend = Backend(blue.upstream, request_headers=HeaderChanges(set=(("x-own", "blue"),)))
    site.serve(rule(Forward(backends=(backend,)), request_headers=changes, response_headers=changes))
    answer = site.ask("/", {"x-set": "old", "x-add": "old", "x-echo": "old"})
    names = ("x-set", "x-add", "x-echo", "x-own")
    assert [answer.seen["headers"].get(name) for name in names] == ["new", "old,more", None, "blue"]
    assert [answer.headers[name] for name in names] == ["new", "more", None, None]


def test_weights_share_requests_and_an_invalid_backend_answers_500(site: Site, blue: Echo) -> None:
    site.serve(rule(Forward(backends=(Backend(blue.upstream, 4), Backend(None, 1)))))
    statuses = Counter(site.ask().status for _ in range(400))
    assert set(statuses) == {200, 500} and 25 < statuses[500] < 145


def test_a_service_without_endpoints_answers_503(site: Site) -> None:
    site.serve(rule(forward(upstream("empty"))), empty=[])
    assert site.ask().status == 503


def test_mirrors_get_their_share(site: Site, blue: Echo, green: Echo) -> None:
    site.serve(
        *(rule(forward(blue.upstream, mirrors=(Mirror(green.upstream, share),)), f"/{share}") for share in (0, 1))
    )
    assert [site.ask(path).seen["backend"] for path in ("/0", "/1")] == ["blue", "blue"]
    assert wait_for("the copy", lambda: green.paths) == ["/1"]


@pytest.mark.parametrize("timeout", ["request_timeout", "backend_timeout", "idle_timeout"])
def test_a_silent_backend_times_out(site: Site, blue: Echo, timeout: str) -> None:
    site.serve(rule(forward(blue.upstream, **{timeout: 0.05})))
    assert site.ask("/?hang").status == 504
    assert len(blue.paths) <= 1


def test_statuses_are_retried_only_as_often_as_asked(site: Site, blue: Echo) -> None:
    retry = Retry(attempts=2, codes=(502,), backoff=0.0001)
    site.serve(rule(forward(blue.upstream, retry=retry), "/again"), rule(forward(blue.upstream)))
    assert [site.ask(path).status for path in ("/again?fail=2", "/again?fail=3", "/?fail=1")] == [200, 502, 502]


def test_a_dead_endpoint_fails_no_request(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream)), blue=[free_port(), blue.upstream.port])
    assert [site.ask(method="POST", body=b"abc").seen["length"] for _ in range(6)] == [3] * 6


def test_only_a_read_is_sent_again_when_its_connection_breaks(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream)))
    assert "x-envoy-retry-on" not in site.ask("/read?drop").seen["headers"]
    assert site.ask("/write?drop", method="POST").status == 503


def test_a_cookie_keeps_a_client_at_its_endpoint(site: Site, blue: Echo, green: Echo) -> None:
    site.serve(
        rule(forward(upstream("both"), sticky=StickyCookie(name="route"))),
        both=[blue.upstream.port, green.upstream.port],
    )
    first = site.ask()
    cookie = {"cookie": first.headers["set-cookie"].partition(";")[0]}
    assert {site.ask("/", cookie).seen["backend"] for _ in range(4)} == {first.seen["backend"]}
    assert {site.ask().seen["backend"] for _ in range(4)} == {"blue", "green"}


def test_a_websocket_outlives_its_endpoint_and_its_rule(site: Site, blue: Echo, green: Echo) -> None:
    site.serve(rule(forward(blue.upstream), access=Access(max_body_bytes=10)))
    with closing(websocket.create_connection("ws://app.test/", socket=site.connect())) as connection:
        site.serve(rule(forward(blue.upstream), "/new", cors=Cors()), blue=[green.upstream.port])
        assert site.ask("/new").seen["backend"] == "green"
        connection.send("more than a body may have")
        assert connection.recv() == "more than a body may have"


def test_grpc_streams_both_ways(site: Site) -> None:
    shout = grpc.stream_stream_rpc_method_handler(lambda requests, _: (each.upper() for each in requests))
    backend = grpc.server(ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler("Echo", {"Shout": shout})])
    port = backend.add_insecure_port("127.0.0.1:0")
    backend.start()
    try:
        site.serve(rule(forward(upstream("grpc", port, protocol="http2")), "/Echo"), rule(forward(None)))
        with grpc.insecure_channel(f"127.0.0.1:{site.port}", [("grpc.enable_http_proxy", 0)]) as channel:
            assert list(channel.stream_stream("/Echo/Shout")(iter([b"a", b"b"]))) == [b"A", b"B"]
            assert channel.unary_unary("/Invalid/Backend").future(b"").code() == grpc.StatusCode.UNAVAILABLE
    finally:
        backend.stop(None)


def test_a_request_is_logged_by_route_and_counted_by_service(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream, path=PathRewrite("full", "/inner"))))
    site.ask("/logged?token=secret", {"user-agent": '"}'})
    (line,) = wait_for("the line", lambda: [each for each in site.envoy.access_log() if each["user_agent"] == '"}'])
    service = f"shop_blue_{blue.upstream.port}"
    assert [line[key] for key in ("route", "service", "host", "path", "status")] == [
        "HTTPRoute/shop/web/0",
        service,
        "app.test",
        "/logged",
        200,
    ]
    metrics = site.envoy.admin.get("/stats/prometheus").text
    assert f'envoy_cluster_upstream_rq_total{{envoy_cluster_name="{service}"}}' in metrics
    assert 'envoy_http_downstream_rq_total{envoy_http_conn_manager_prefix="ingress_http"}' in metrics
