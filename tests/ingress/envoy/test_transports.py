"""TLS on both sides of a real Envoy, and TCP and UDP through it."""

import select
import socket
import ssl
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any

import httpx
import pytest
from tests.support.harness import wait_for
from tests.support.proxy_models import forward, listener, rule, server, stream, table, upstream
from tests.support.proxy_traffic import Echo, Site, ask

from navarch.cluster.certificates import Authority
from navarch.ingress.model import Backend, BackendTls, Certificate, FrontendTls, Respond, Server
from navarch.machinery.types import Key

OURS, STRANGER = Authority.new("ours"), Authority.new("stranger")
OK = table(rule(Respond(200)))


def certificate(name: str, pems: tuple[bytes, bytes]) -> Certificate:
    return Certificate(Key("shop", name), pems[0].decode(), pems[1].decode())


def frontend(name: str = "app.test", **fields: Any) -> FrontendTls:
    return FrontendTls(certificates=(certificate(name, OURS.server(name, [name], [])),), **fields)


def trusting(purpose: ssl.Purpose = ssl.Purpose.SERVER_AUTH) -> ssl.SSLContext:
    return ssl.create_default_context(purpose, cadata=OURS.pem.decode())


def showing(context: ssl.SSLContext, pems: tuple[bytes, bytes], folder: Path) -> ssl.SSLContext:
    (folder / "own.pem").write_bytes(b"".join(pems))
    context.load_cert_chain(folder / "own.pem")
    return context


@pytest.fixture
def backend_context(tmp_path: Path) -> ssl.SSLContext:
    return showing(trusting(ssl.Purpose.CLIENT_AUTH), OURS.server("inner", ["inner.test"], []), tmp_path)


def serve(site: Site, *servers: Server, **fields: Any) -> None:
    site.envoy.serve(listener(site.port, *servers, transport="tls", **fields))


def connect(site: Site, name: str = "app.test", context: ssl.SSLContext | None = None) -> ssl.SSLSocket:
    return (context or trusting()).wrap_socket(site.connect(), server_hostname=name)


def gets_in(site: Site, name: str = "app.test", context: ssl.SSLContext | None = None) -> bool:
    try:
        with connect(site, name, context) as connection:
            return ask(connection).status == 200
    except (ssl.SSLError, ConnectionError):
        return False


def test_the_server_name_chooses_between_routes_termination_and_passthrough(
    site: Site, blue: Echo, green: Echo, backend_context: ssl.SSLContext
) -> None:
    with closing(Echo("inner", backend_context)) as inner:
        serve(
            site,
            server(table(rule(forward(blue.upstream))), server_name="*.test", tls=frontend("a.b.test")),
            server(stream(Backend(replace(green.upstream, protocol="tcp"))), server_name="app.test", tls=frontend()),
            server(stream(Backend(replace(inner.upstream, protocol="tcp"))), server_name="inner.test"),
        )
        for name, backend in {"a.b.test": "blue", "app.test": "green", "inner.test": "inner"}.items():
            with connect(site, name) as connection:
                assert ask(connection).seen["backend"] == backend
    assert not gets_in(site, "other")


def test_renewal_and_new_servers_close_no_connection(site: Site) -> None:
    serve(site, server(OK, tls=frontend()))
    with connect(site) as old:
        assert ask(old).status == 200
        routes = table(rule(Respond(201)))
        serve(site, server(routes, tls=frontend()), server(routes, server_name="new.test", tls=frontend("new.test")))
        with connect(site) as new:
            assert new.getpeercert() != old.getpeercert()
        assert [ask(old).status for _ in range(2)] == [201, 201]


def test_http2_is_spoken_and_http3_offered(site: Site) -> None:
    serve(site, server(OK, tls=frontend()), http3=True)
    with httpx.Client(http2=True, verify=trusting(), trust_env=False, timeout=60) as client:
        answer = client.get(f"https://127.0.0.1:{site.port}", extensions={"sni_hostname": "app.test"})
    assert (answer.http_version, answer.headers["alt-svc"]) == ("HTTP/2", f'h3=":{site.port}"; ma=86400')
    with socket.socket(type=socket.SOCK_DGRAM) as quic:
        quic.settimeout(60)
        unknown_version = b"\xc0\x1a\x1a\x1a\x1a\x08connects\x00"
        quic.sendto(unknown_version.ljust(1250, b"\0"), ("127.0.0.1", site.port))
        assert b"\0\0\0\1" in quic.recv(1500).partition(b"connects")[2]


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_old_tls_is_refused(site: Site) -> None:
    serve(site, server(OK, tls=frontend()))
    context = trusting()
    context.set_ciphers("ALL:@SECLEVEL=0")
    context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_1
    with pytest.raises(ssl.SSLError, match="ALERT_PROTOCOL_VERSION"):
        connect(site, context=context)


@pytest.mark.parametrize("optional", [False, True])
def test_client_certificates(site: Site, tmp_path: Path, optional: bool) -> None:
    serve(site, server(OK, tls=frontend(client_authorities=OURS.pem.decode(), client_optional=optional)))
    assert gets_in(site, context=showing(trusting(), OURS.client("ann"), tmp_path))
    assert gets_in(site, context=showing(trusting(), STRANGER.client("ann"), tmp_path)) == optional
    assert gets_in(site) == optional


def test_a_backend_and_the_proxy_check_each_other(site: Site, backend_context: ssl.SSLContext) -> None:
    backend_context.verify_mode = ssl.CERT_REQUIRED
    own = certificate("own", OURS.client("proxy"))
    good = BackendTls(server_name="inner.test", authorities=OURS.pem.decode(), client_certificate=own)
    cases = {
        good: 200,
        replace(good, server_name="other"): 503,
        replace(good, server_name="other", dns_names=("a", "inner.test")): 200,
        replace(good, uris=("spiffe://inner.test",)): 503,
        replace(good, authorities=STRANGER.pem.decode()): 503,
        replace(good, trust="system"): 503,
        replace(good, trust="anybody", server_name=""): 200,
        replace(good, client_certificate=None): 503,
    }
    with closing(Echo("inner", backend_context)) as inner:
        site.serve(*(rule(forward(replace(inner.upstream, tls=tls)), f"/{n}") for n, tls in enumerate(cases)))
        assert [site.ask(f"/{n}").status for n in range(len(cases))] == list(cases.values())


def test_weights_share_connections_and_an_invalid_backend_closes_them(site: Site, blue: Echo) -> None:
    def answered() -> bool:
        try:
            return site.ask().status == 200
        except ConnectionError:
            return False

    site.envoy.serve(listener(site.port, server(stream())))
    assert not answered()
    site.envoy.serve(
        listener(site.port, server(stream(Backend(replace(blue.upstream, protocol="tcp"), 4), Backend(None))))
    )
    assert 255 < sum(answered() for _ in range(400)) < 375


def test_weights_share_udp_clients(site: Site) -> None:
    def bound() -> socket.socket:
        udp = socket.socket(type=socket.SOCK_DGRAM)
        udp.settimeout(60)
        udp.bind(("127.0.0.1", 0))
        return udp

    with bound() as heavy, bound() as light:
        backends = [
            Backend(upstream(f"udp-{each.fileno()}", each.getsockname()[1], protocol="udp"), weight)
            for each, weight in ((heavy, 4), (light, 1))
        ]
        site.envoy.serve(listener(site.port, server(stream(*backends)), transport="udp"))
        chosen = []
        for _ in range(400):
            with bound() as client:
                client.sendto(bytes(4000), ("127.0.0.1", site.port))
                (backend,), _, _ = select.select([heavy, light], [], [], 60)
                backend.sendto(*backend.recvfrom(9000))
                assert client.recv(9000) == bytes(4000)
                chosen.append(backend)
        assert 25 < chosen.count(light) < 145


def test_a_refused_certificate_takes_no_other_with_it(site: Site) -> None:
    good = [server(OK, server_name=f"good{number}.test", tls=frontend(f"good{number}.test")) for number in range(8)]
    broken = [FrontendTls(certificates=(certificate(f"bad{number}", (b"a", b"b")),)) for number in range(4)]
    bad = [server(OK, server_name=f"bad{number}.test", tls=each) for number, each in enumerate(broken)]
    site.envoy.plane.run(site.envoy.plane.publish(listener(site.port, *bad, *good, transport="tls")))

    def answers(name: str) -> bool:
        try:
            with site.connect() as plain, trusting().wrap_socket(plain, server_hostname=name) as connection:
                return ask(connection).status == 200
        except OSError:
            return False

    wait_for("the other hosts", lambda: all(answers(each.server_name) for each in good))
