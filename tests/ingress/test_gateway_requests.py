"""Gateways, through a real Envoy."""

import ssl
from dataclasses import replace

import pytest
from tests.support.gateways import AUTHORITY, WEB, gateway, https, route, translated
from tests.support.harness import wait_for
from tests.support.proxy_traffic import Echo, Site, ask


def test_a_host_is_closed_for_as_long_as_its_certificate_is_broken(site: Site, blue: Echo) -> None:
    context = ssl.create_default_context(cadata=AUTHORITY.pem.decode())
    context.check_hostname = False

    def serve(secret: str) -> None:
        exact = https("exact", hostname="app.test", tls={"certificateRefs": [{"name": secret}]})
        (made,) = translated(gateway(exact, https("wide", hostname="*.test")), route()).listeners
        site.envoy.serve(replace(made, port=site.port), endpoints={WEB["name"]: [blue.upstream.port]})

    def status(server_name: str, host: str) -> int:
        with site.connect() as plain, context.wrap_socket(plain, server_hostname=server_name) as connection:
            return ask(connection, "/", {"host": host}).status

    serve("missing")
    with pytest.raises((ssl.SSLEOFError, ConnectionError)):
        status("app.test", "app.test")
    assert [status("b.test", host) for host in ("b.test", "app.test", "APP.test.:443")] == [200, 421, 421]
    serve("tls")
    wait_for("the host to answer", lambda: status("app.test", "app.test") == 200)
