"""A proxy that is to end sends its clients away, and waits for those that are busy."""

import socket
import subprocess

from tests.support.harness import wait_for
from tests.support.proxy_models import forward, rule
from tests.support.proxy_traffic import Echo, Site

from navarch.ingress.envoy.drain import drain_arguments


def test_draining_lasts_until_the_last_request_is_answered(site: Site, blue: Echo) -> None:
    envoy = site.envoy
    site.serve(rule(forward(blue.upstream)))

    def admin_connections() -> int:
        return int(envoy.stats("admin.downstream_cx_total")["http.admin.downstream_cx_total"])

    with socket.create_connection(("127.0.0.1", envoy.status_port)), site.connect() as upload:
        upload.sendall(b"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\na")
        wait_for("the upload has begun", lambda: blue.paths)
        hook = subprocess.Popen([envoy.program, *drain_arguments(envoy.settings, 0)])
        try:
            wait_for("clients are sent away", lambda: site.ask().headers["connection"] == "close")
            before = admin_connections()
            wait_for("the hook looks again and again", lambda: admin_connections() > before + 2)
            assert hook.poll() is None
            upload.sendall(b"b")
            assert upload.recv(4096).startswith(b"HTTP/1.1 200")
            upload.close()
            assert hook.wait(60) == 0
        finally:
            hook.kill()
            hook.wait()
