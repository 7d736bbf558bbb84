"""A mutating admission webhook that gives each pod an Envoy, and leads the pod's HTTP through it."""

import base64
import json
import socket
import ssl
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

HERE, IMAGE = Path(__file__).parent, "navarch.local/mesh:1"
REDIRECT = {
    "name": "redirect",
    "image": IMAGE,
    "command": ["nft", (HERE / "redirect.nft").read_text()],
    "securityContext": {"runAsUser": 0, "runAsNonRoot": False, "capabilities": {"drop": ["ALL"], "add": ["NET_ADMIN"]}},
}
ENVOY = {
    "name": "envoy",
    "image": IMAGE,
    "command": ["envoy", "--concurrency", "1", "--config-yaml", (HERE / "envoy.yaml").read_text()],
    "restartPolicy": "Always",  # a sidecar: it starts before the application, and ends after it
    "startupProbe": {"tcpSocket": {"port": 15006}, "periodSeconds": 1, "failureThreshold": 60},
    "securityContext": {"runAsUser": 1337, "capabilities": {"drop": ["ALL"]}},
}


def patch(spec: dict) -> list[dict]:
    """Returns the JSON patch for a pod. On the host's network, the redirect would catch the whole node's traffic."""
    present = spec.get("initContainers", [])
    if spec.get("hostNetwork") or any(each["name"] == ENVOY["name"] for each in present):
        return []
    return [{"op": "add", "path": "/spec/initContainers", "value": [REDIRECT, ENVOY, *present]}]


class Handler(BaseHTTPRequestHandler):
    timeout = 10

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        encoded = base64.b64encode(json.dumps(patch(request["object"]["spec"])).encode()).decode()
        review["response"] = {"uid": request["uid"], "allowed": True, "patchType": "JSONPatch", "patch": encoded}
        body = json.dumps(review).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        """Answers the readiness probe."""
        self.send_response(204)
        self.end_headers()


class Server(ThreadingHTTPServer):
    address_family = socket.AF_INET6  # takes IPv4 as well


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("/tls/tls.crt", "/tls/tls.key")
server = Server(("::", 8443), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()
