"""The few questions that commands ask an API server, without a client library's imports."""

from __future__ import annotations

import base64
import contextlib
import ssl
import tempfile
import urllib.error
import urllib.request
from typing import IO, Any

import orjson

from navarch.client.kubeconfig import impersonation
from navarch.cluster import pki
from navarch.cluster.config import ClusterConfig
from navarch.machinery.types import Obj
from navarch.node.config import NodeConfig
from navarch.node.identity import IdentityFiles


class AdminApi:
    """An API server, asked with the identity of a kubeconfig's user."""

    def __init__(self, access: Obj) -> None:
        """`access` is a kubeconfig with one context, everything in it. Raises ValueError where something is missing."""
        try:
            cluster, user = access["clusters"][0]["cluster"], access["users"][0]["user"]
            authority = base64.b64decode(cluster["certificate-authority-data"]).decode()
            identity = [base64.b64decode(user[f"client-{part}-data"]) for part in ("certificate", "key")]
        except (LookupError, ValueError):
            raise ValueError("the kubeconfig has no certificates in it") from None
        context = ssl.create_default_context(cadata=authority)
        with tempfile.NamedTemporaryFile(prefix="navarch-") as file:
            file.write(b"\n".join(identity))
            file.flush()
            context.load_cert_chain(file.name)
        # No proxy of the environment stands between a cluster and its own commands.
        self._opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
        )
        self.server: str = cluster["server"]
        self.headers = {"User-Agent": "navarch", **impersonation(user)}

    @staticmethod
    def of(config: ClusterConfig, server: str = "") -> AdminApi:
        """Makes a client with the cluster's own files, which are root's. Raises PermissionError."""
        return AdminApi(pki.kubeconfig(config, pki.paths(config).admin, server))

    @staticmethod
    def of_node(node: NodeConfig) -> AdminApi:
        """Makes a client with a node's identity, which is all that a machine has that joined. Raises OSError."""
        files = IdentityFiles(node.layout)
        return AdminApi(pki.kubeconfig_with(files.ca.read_bytes(), (files.client.read_bytes(), b""), node.api_url))

    def get(self, path: str) -> Any:
        return self.request("GET", path, timeout=5)

    def request(self, method: str, path: str, body: Obj | None = None, timeout: float = 30) -> Any:
        """Returns the decoded JSON answer; a patch is a merge patch. Raises OSError, which urllib's errors are."""
        headers = {
            "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json",
            **self.headers,
        }
        request = urllib.request.Request(
            self.server + path, orjson.dumps(body) if body else None, headers, method=method
        )
        with self._opener.open(request, timeout=timeout) as answer:
            data = answer.read()
        return orjson.loads(data) if data[:1] in b"{[" else data.decode()

    def open(self, path: str) -> IO[bytes]:
        """Returns an answer that is read line by line as it comes. Raises OSError."""
        return self._opener.open(urllib.request.Request(self.server + path, headers=self.headers), timeout=60)

    def ready(self) -> bool:
        with contextlib.suppress(OSError):
            return self.get("/readyz") == "ok"
        return False

    def nodes(self) -> dict[str, str]:
        """Node -> "" where it is ready, else why it is not. Raises OSError."""
        return {node["metadata"]["name"]: hindrance_of(node) for node in self.get("/api/v1/nodes")["items"]}


def message_of(error: urllib.error.HTTPError) -> str:
    """Returns what the server said of a refusal."""
    body = error.read()
    with contextlib.suppress(ValueError):
        return orjson.loads(body)["message"]
    return body.decode(errors="replace").strip() or str(error)


def hindrance_of(node: Obj) -> str:
    """Returns why a node is not ready; empty where it is."""
    conditions = (node.get("status") or {}).get("conditions") or []
    ready = next((c for c in conditions if c["type"] == "Ready"), None)
    if ready is None:
        return "its kubelet has not reported yet"
    return "" if ready["status"] == "True" else ready.get("message") or "NotReady"
