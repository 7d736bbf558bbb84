"""The service proxy by itself, with the identity and the rights that upstream gives it."""

from __future__ import annotations

import json
import threading
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from tests.support.harness import NODE_ADDRESS, Network, run, wait_for
from tests.support.processes import Processes

ADDRESS, TABLE, METRICS = "10.150.0.80", "proxy-alone", 19249


class Greeter(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"hello")

    def log_message(self, format: str, *args: object) -> None: ...


def fetch(url: str) -> str:
    with urllib.request.urlopen(url, timeout=5) as answer:
        return answer.read().decode()


def test_services_are_reached(network: Network, tmp_path: Path) -> None:
    processes = Processes(tmp_path)
    server = HTTPServer((NODE_ADDRESS, 0), Greeter)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "web"},
        "spec": {"clusterIP": ADDRESS, "ports": [{"port": 80}]},
    }
    piece = {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {"name": "web", "labels": {"kubernetes.io/service-name": "web"}},
        "addressType": "IPv4",
        "endpoints": [{"addresses": [NODE_ADDRESS]}],
        "ports": [{"name": "", "port": server.server_port}],
    }
    try:
        processes.api_server("--service-cluster-ip-range", "10.150.0.0/16")
        processes.kubectl("apply", "-f", "-", input=json.dumps(service) + "\n---\n" + json.dumps(piece))
        processes.start(
            "proxy", "--kubeconfig", str(processes.identity("system:kube-proxy")), "--node-ip", NODE_ADDRESS,
            "--cluster-cidr", "10.151.0.0/16", "--table", TABLE,
            "--healthz-port", "0", "--metrics-port", str(METRICS),
        )  # fmt: skip
        assert wait_for("its mode", lambda: fetch(f"http://127.0.0.1:{METRICS}/proxyMode")) == "nftables"
        assert fetch(f"http://{ADDRESS}/") == "hello"
    finally:
        processes.stop()
        server.shutdown()
        run("nft", "delete", "table", "ip", TABLE, check=False)
