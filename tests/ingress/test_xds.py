"""How configuration gets to a real Envoy: without a failed request, and to nobody else."""

import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import grpc
import httpx
import pytest
from tests.support.envoy import HOST, KEY, Envoy, Plane
from tests.support.harness import wait_for
from tests.support.proxy_models import forward, listener, rule, server, table, upstream
from tests.support.proxy_traffic import Echo, Site, ask

from navarch.client.resources import EVENTS, SERVICE_ACCOUNTS
from navarch.ingress.envoy.bootstrap import METRICS_PATH, READY_PATH
from navarch.ingress.model import PathMatch, Respond
from navarch.ingress.xds.server import METHOD, SERVICE
from navarch.ingress.xds.snapshot import CLUSTER
from navarch.ingress.xds.wire import TYPE_PREFIX
from navarch.machinery.protobuf import Tables

ASK_FOR_CLUSTERS = Tables({"Request": "type_url=2:string"}).encode("Request", {"type_url": TYPE_PREFIX + CLUSTER})


def first_answer(plane: Plane, token: str, request: bytes = ASK_FOR_CLUSTERS) -> bytes | grpc.StatusCode:
    credentials, done = grpc.ssl_channel_credentials(plane.authority.pem), threading.Event()

    def requests():
        yield request
        done.wait()

    with grpc.secure_channel(f"{HOST}:{plane.port}", credentials, [("grpc.enable_http_proxy", 0)]) as channel:
        call = channel.stream_stream(f"/{SERVICE}/{METHOD}")
        try:
            return next(call(requests(), metadata=[("authorization", f"Bearer {token}")], timeout=60), b"")
        except grpc.RpcError as error:
            return error.code()
        finally:
            done.set()


def test_no_request_fails_while_a_route_moves_to_new_services(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream)))

    def move() -> None:
        for number in range(60):
            moved = listener(site.port, server(table(rule(forward(upstream(f"v{number}", blue.upstream.port))))))
            site.envoy.plane.run(site.envoy.plane.publish(moved))
            if number % 3 == 2:  # the others are overtaken
                site.envoy.serve(moved)

    with ThreadPoolExecutor() as pool, site.connect() as connection:
        moving = pool.submit(move)
        while not moving.done():
            assert ask(connection).status == 200
        moving.result()
    names = {each["name"] for each in site.envoy.admin.get("/clusters?format=json").json()["cluster_statuses"]}
    assert [name.split("/")[1] for name in names - {"admin", "xds"}] == ["v59"]


def test_a_proxy_serves_on_over_a_restart_and_comes_back_with_its_new_token(
    site: Site, blue: Echo, green: Echo
) -> None:
    envoy, plane = site.envoy, site.envoy.plane
    site.serve(rule(forward(blue.upstream)))
    changes = "(listener|cluster)_(added|modified|removed)"
    before = envoy.stats(changes)
    with site.connect() as connection:
        plane.run(plane.client.delete(SERVICE_ACCOUNTS, KEY.name, KEY.namespace))  # which ends the old token
        plane.run(plane.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": KEY.name}}, KEY.namespace))
        envoy.give_token(plane.token())
        plane.restart()
        assert first_answer(plane, plane.token()) == grpc.StatusCode.UNAVAILABLE
        assert ask(connection).seen["backend"] == "blue"
        site.serve(rule(forward(blue.upstream)))
        assert envoy.stats(changes) == before
        site.serve(rule(forward(green.upstream)))
        wait_for("the new route", lambda: ask(connection).seen["backend"] == "green")


def test_a_refused_table_is_told_and_the_old_one_keeps_its_backends(site: Site, blue: Echo, green: Echo) -> None:
    plane = site.envoy.plane
    site.serve(rule(forward(blue.upstream)))
    plane.run(plane.publish(listener(site.port, server(table(rule(forward(green.upstream), PathMatch("regex", "(")))))))
    (event,) = wait_for("the event", lambda: plane.run(plane.client.list(EVENTS, KEY.namespace)).items)
    assert event["message"].startswith("Envoy refused a RouteConfiguration: ")
    assert site.ask().seen["backend"] == "blue"
    site.serve(rule(forward(green.upstream)))
    assert site.ask().seen["backend"] == "green"


def test_only_the_proxy_gets_its_configuration(site: Site) -> None:
    plane = site.envoy.plane
    site.serve(rule(Respond(200)))
    plane.run(plane.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "other"}}, KEY.namespace))
    for token in ("", "nonsense", plane.token(audience="other")):
        assert first_answer(plane, token) == grpc.StatusCode.UNAUTHENTICATED
    assert first_answer(plane, plane.token("other")) == grpc.StatusCode.UNAVAILABLE
    assert first_answer(plane, plane.token(), b"\xff") == b""
    assert CLUSTER.encode() in first_answer(plane, plane.token())


def test_a_renewed_certificate_is_shown_at_once(envoy: Envoy) -> None:
    certificate, _ = envoy.plane.renew_certificate()
    assert ssl.get_server_certificate((HOST, envoy.plane.port)) == certificate.read_text()


def test_a_proxy_is_ready_only_when_configured_and_hides_its_admin_interface(
    envoy: Envoy, tmp_path_factory: pytest.TempPathFactory
) -> None:
    with closing(Envoy(envoy.process.args[0], tmp_path_factory.mktemp("new"))) as new:
        assert new.admin.get(READY_PATH).status_code == 503
        new.serve()
        with httpx.Client(base_url=f"http://{HOST}:{new.status_port}", trust_env=False) as status:
            wait_for("readiness", lambda: status.get(READY_PATH).status_code == 200)
            assert "envoy_server_live" in status.get(METRICS_PATH).text
            assert status.get("/config_dump").status_code == 404


def test_an_endpoint_with_an_impossible_port_is_left_out(site: Site, blue: Echo) -> None:
    site.serve(rule(forward(blue.upstream)), blue=[70_000, -1, blue.upstream.port])
    assert site.ask().seen["backend"] == "blue"
