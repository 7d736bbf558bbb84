"""The gateway of `navarch dashboard`: a server on loopback that passes a browser's requests on as a kubeconfig's user.

Every program and every web page on the machine can reach loopback. So a request must carry the gateway's secret as its bearer
token, name loopback as its host, and come from no page but the dashboard.
"""

from __future__ import annotations

import asyncio
import base64
import hmac
import re
import secrets
from collections.abc import Awaitable, Collection
from contextlib import AsyncExitStack

import orjson

from navarch.client.exec_plugin import ExecPlugin
from navarch.client.http import HttpClient
from navarch.dashboard import PATH, with_dashboard
from navarch.host import ports
from navarch.http import websocket
from navarch.http.client import Pool, relay
from navarch.http.messages import Handler, Request, Response, Tunnel
from navarch.http.server import Server, serve
from navarch.http.streaming import pour
from navarch.machinery.clock import RealWorld
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj

LOCAL = "/navarch/local/"
"""Below this path the gateway answers itself."""
SOCKET_PREFIX = "base64url.bearer.authorization.k8s.io."
LOOPBACK = re.compile(r"(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?")
"""Any port will do, since `ssh -L` may have another one than the gateway."""
ASKED = ("accept", "accept-encoding", "content-type")
SOCKET_ASKED = ("connection", "upgrade", "sec-websocket-key", "sec-websocket-version")
ANSWERED = ("content-encoding", "warning", "retry-after", "audit-id")
"""The headers that are passed on; no other is."""
DATA_ONLY = (
    ("Content-Security-Policy", "sandbox; default-src 'none'"),
    ("X-Content-Type-Options", "nosniff"),
    ("Cache-Control", "no-store"),
)


class Gateway:
    def __init__(self, client: HttpClient, kubeconfig: Obj) -> None:
        self.client = client
        """Asks the cluster as the kubeconfig's user."""
        self.kubeconfig = kubeconfig
        """Has one context."""
        self.local: dict[str, Handler] = {"context": self._context}
        """NAME -> the handler of `/navarch/local/NAME` and of all below it. A handler may raise StatusError."""
        self.closing = AsyncExitStack()
        """Is unwound when the gateway stops."""
        self.secret = secrets.token_urlsafe(24)
        self._ticket = ""
        self._holders: Collection[int] = ()
        program = kubeconfig["users"][0]["user"].get("exec")
        self._plugin = ExecPlugin(program, RealWorld()) if program else None
        self._server: Server | None = None

    async def listen(self, port: int) -> None:
        """Raises OSError."""
        self._server = await serve(self.handle, "127.0.0.1", port)

    async def close(self) -> None:
        if self._server:
            await self._server.close(grace=0)
        await self.closing.aclose()
        await self.client.close()

    @property
    def port(self) -> int:
        assert self._server
        return self._server.port

    @property
    def url(self) -> str:
        """The address with the secret, which a browser keeps to itself since it is in the fragment."""
        return f"http://127.0.0.1:{self.port}{PATH}/#token={self.secret}"

    def url_for_once(self, holders: Collection[int] = ()) -> str:
        """Returns an address that works one time; with `holders`, only for these users of a Linux machine.

        It is for a browser's command line, which other users can read, and use sooner than a browser starts."""
        self._ticket, self._holders = secrets.token_urlsafe(24), holders
        return f"http://127.0.0.1:{self.port}{PATH}/#ticket={self._ticket}"

    def handle(self, request: Request) -> Response | Awaitable[Response]:
        host = request.headers.get("host", "")
        if not LOOPBACK.fullmatch(host):
            return _failure(StatusError(403, "Forbidden", "the dashboard answers only as localhost or 127.0.0.1"))
        if request.headers.get("origin", f"http://{host}") != f"http://{host}":
            return _failure(StatusError(403, "Forbidden", "the dashboard answers no other page than its own"))
        if request.path == "/":
            return Response(307, content_type="text/plain", headers=[("Location", f"{PATH}/")])
        return with_dashboard(self._guarded)(request)

    async def _guarded(self, request: Request) -> Response:
        try:
            if request.path == f"{LOCAL}ticket" and await self._takes_ticket(request):
                return Response(200, orjson.dumps({"token": self.secret}), headers=DATA_ONLY)
            if not _shows(request, self.secret):
                raise StatusError(401, "Unauthorized", "open the address that `navarch dashboard` has printed")
            await self._renew()
            if not request.path.startswith(LOCAL):
                return await self.forward(request)
            if not (handler := self.local.get(request.path.removeprefix(LOCAL).partition("/")[0])):
                raise StatusError(404, "NotFound", "the gateway has no such route")
            answer = handler(request)
            return answer if isinstance(answer, Response) else await answer
        except StatusError as error:
            return _failure(error)
        except ConnectionError as error:
            return _failure(StatusError(502, "", f"the API server does not answer ({error}); try: navarch status"))

    async def _takes_ticket(self, request: Request) -> bool:
        """Whether the request has the ticket and may use it, which is then spent."""
        ticket, (address, port) = self._ticket, request.connection.peer_address
        if not (ticket and _shows(request, ticket)):
            return False
        if self._holders and (
            address != "127.0.0.1" or await asyncio.to_thread(ports.user_behind, port, self.port) not in self._holders
        ):
            return False
        if unspent := self._ticket == ticket:
            self._ticket = ""
        return unspent

    async def _renew(self) -> None:
        try:
            if self._plugin:
                self.client.bear(await self._plugin.token())
        except ValueError as error:
            raise StatusError(503, "ServiceUnavailable", str(error)) from None

    async def forward(self, request: Request) -> Response:
        """Asks the API server the same. Raises ConnectionError."""
        target = f"{request.path}?{request.raw_query}" if request.raw_query else request.path
        headers = self.client.headers(**{n.title(): request.headers[n] for n in ASKED if n in request.headers})
        if websocket.wanted(request):
            return await self._socket(request, target, headers)
        stream = await self.client.pool.stream(request.method, target, headers, request.body)
        if stream.status == 401:  # the page would take it for a refusal of the secret, and forget that
            stream.close()
            if self._plugin:
                self._plugin.forget()
            raise StatusError(503, "ServiceUnavailable", "the API server does not accept the kubeconfig's credentials")
        return Response(
            stream.status,
            content_type=stream.headers.get("content-type", "text/plain"),
            headers=[*DATA_ONLY, *((name, stream.headers[name]) for name in ANSWERED if name in stream.headers)],
            stream=lambda writer: pour(stream.chunks(), writer, stream.close),
        )

    async def _socket(self, request: Request, target: str, headers: dict[str, str]) -> Response:
        headers |= {name: request.headers[name] for name in SOCKET_ASKED if name in request.headers}
        if spoken := [name for name in _protocols(request) if not name.startswith(SOCKET_PREFIX)]:
            headers["sec-websocket-protocol"] = ", ".join(spoken)
        assert isinstance(self.client.pool, Pool)
        answer, tunnel = await self.client.pool.upgrade("GET", target, headers)
        if tunnel is None:
            return Response(answer.status, answer.body, answer.headers.get("content-type", "text/plain"), DATA_ONLY)

        async def carry(near: Tunnel) -> None:
            await relay(near, tunnel)

        kept = [(name, value) for name, value in answer.headers.items() if name not in ("content-length", "date")]
        return Response(101, headers=kept, upgrade=carry)

    def _context(self, request: Request) -> Response:
        """Tells the page what only the kubeconfig knows, and which local routes there are."""
        context = self.kubeconfig["contexts"][0]
        told = {"name": context["name"], "namespace": context["context"].get("namespace", ""), "routes": [*self.local]}
        return Response(200, orjson.dumps(told), headers=DATA_ONLY)


def _protocols(request: Request) -> list[str]:
    return [name.strip() for name in request.headers.get("sec-websocket-protocol", "").split(",") if name.strip()]


def _shows(request: Request, secret: str) -> bool:
    """Whether the request has `secret` as its bearer token, in the header or as a WebSocket's protocol."""
    shown = [request.headers.get("authorization", ""), *_protocols(request)]
    right = (
        f"Bearer {secret}".encode(),
        SOCKET_PREFIX.encode() + base64.urlsafe_b64encode(secret.encode()).rstrip(b"="),
    )
    return any(hmac.compare_digest(one.encode(errors="replace"), other) for one in shown for other in right)


def _failure(error: StatusError) -> Response:
    return Response(error.code, orjson.dumps(error.to_status()), headers=DATA_ONLY)
