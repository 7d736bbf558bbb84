"""Reads an API server from a command, as a kubeconfig's user, over one connection that is kept."""

from __future__ import annotations

import base64
import http.client
import ssl
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import orjson

from navarch.client import kubeconfig
from navarch.client.discovery import AGGREGATED, ROOTS
from navarch.machinery.types import Obj
from navarch.why.engine import NoRoom, Unknown, decoded

SECONDS = 6.0
STREAM_SECONDS = 60.0
MOST_FETCHES = 2000
MOST_SILENCES = 2
"""After so many requests in a row without an answer, the server is not asked again."""


class Remote:
    """The server of a kubeconfig's context."""

    def __init__(self, access: Obj, path: Path) -> None:
        """`access` is a kubeconfig with one context, from the file at `path`. Raises ValueError and OSError."""
        cluster: Obj = access["clusters"][0]["cluster"]
        user: Obj = (access["users"][0].get("user") if access["users"] else None) or {}
        user = user | _from_plugin(user["exec"]) if user.get("exec") else user
        url = urlsplit(cluster.get("server", ""))
        if not url.hostname:
            raise ValueError("it names no server")
        self._root, self._fetches = url.path.rstrip("/"), MOST_FETCHES
        self._headers = {"User-Agent": "navarch", **kubeconfig.impersonation(user)}
        self._silences: list[Unknown] = []
        if token := user.get("token") or (user.get("tokenFile") and (path.parent / user["tokenFile"]).read_text()):
            self._headers["Authorization"] = f"Bearer {token.strip()}"
        self._connection = (
            http.client.HTTPSConnection(url.hostname, url.port, timeout=SECONDS, context=_tls(cluster, user, path))
            if url.scheme == "https"
            else http.client.HTTPConnection(url.hostname, url.port, timeout=SECONDS)
        )

    def fetch(self, path: str) -> Any:
        """Implements `Fetch`."""
        return self._request("GET", path)

    def post(self, path: str, body: Obj) -> Any:
        """Sends a review, which changes nothing, and returns it with its answer."""
        return self._request("POST", path, orjson.dumps(body))

    def _request(self, method: str, path: str, body: bytes | None = None) -> Any:
        if self._fetches <= 0:
            raise NoRoom
        if len(self._silences) >= MOST_SILENCES:
            raise self._silences[-1]
        self._fetches -= 1
        accept = f"{AGGREGATED}, application/json" if path in ROOTS else "application/json, */*"
        headers = {**self._headers, "Accept": accept, **({"Content-Type": "application/json"} if body else {})}
        try:
            self._connection.request(method, self._root + path, body, headers)
            answer = self._connection.getresponse()
            content = answer.read()
        except (OSError, http.client.HTTPException) as error:
            raise self._silence(error) from None
        self._silences.clear()
        return decoded(answer.status, answer.getheader("Content-Type", ""), content)

    def lines(self, path: str) -> Iterator[bytes] | None:
        """Returns the lines of an answer as they come, until the connection ends; None where nothing is there. Raises Unknown."""
        self.close()
        self._connection.timeout = STREAM_SECONDS
        try:
            self._connection.request("GET", self._root + path, headers=self._headers)
            answer = self._connection.getresponse()
            if answer.status >= 300:
                return decoded(answer.status, answer.getheader("Content-Type", ""), answer.read())
        except (OSError, http.client.HTTPException) as error:
            raise self._silence(error) from None
        return _whole_lines(answer)

    def _silence(self, error: Exception) -> Unknown:
        self.close()
        self._silences.append(Unknown(f"the API server does not answer ({error}); try: navarch status"))
        return self._silences[-1]

    def close(self) -> None:
        self._connection.close()


def _whole_lines(answer: http.client.HTTPResponse) -> Iterator[bytes]:
    with answer, suppress(OSError, http.client.HTTPException):
        yield from (line for line in answer if line.endswith(b"\n"))


def _from_plugin(plugin: Obj) -> Obj:
    """Runs a credential plugin, and returns what it gives as the fields of a kubeconfig's user."""
    from navarch.client.exec_plugin import credentials

    status = credentials(plugin)
    pair = {"client-certificate-data": "clientCertificateData", "client-key-data": "clientKeyData"}
    given = {field: base64.b64encode(status[key].encode()).decode() for field, key in pair.items() if key in status}
    return {**given, "token": status.get("token")}


def _tls(cluster: Obj, user: Obj, path: Path) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if cluster.get("insecure-skip-tls-verify"):
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    elif authority := kubeconfig.material(cluster, "certificate-authority", path):
        context.load_verify_locations(cadata=authority.decode())
    else:
        context.load_default_certs()
    if identity := kubeconfig.identity(user, path):
        identity.load_into(context)
    return context
