"""Both ends of a proxy: a backend that tells what it got, and clients that send exactly what they are told to."""

from __future__ import annotations

import asyncio
import http.client
import json
import socket
import ssl
import threading
from collections.abc import Coroutine, Mapping
from contextlib import closing
from typing import Any, NamedTuple

from aiohttp import web
from tests.support.envoy import Envoy
from tests.support.ports import free_port
from tests.support.proxy_models import listener, server, table, upstream

from navarch.ingress.model import Rule
from navarch.machinery.types import Obj


class Echo:
    """An HTTP server. A path with `?fail=N` fails N times, with `?drop` is hung up on once, with `?hang` never ends."""

    def __init__(self, name: str, tls: ssl.SSLContext | None = None) -> None:
        self.paths: list[str] = []
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self._runner = self._run(self._start(tls))
        self.upstream = upstream(name, self._runner.addresses[0][1])

    def close(self) -> None:
        self._run(self._runner.cleanup())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _run(self, work: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    async def _start(self, tls: ssl.SSLContext | None) -> web.ServerRunner:
        runner = web.ServerRunner(
            web.Server(self._answer, handler_cancellation=True, access_log=None), shutdown_timeout=0.1
        )
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=tls).start()
        return runner

    async def _answer(self, request: web.BaseRequest) -> web.StreamResponse:
        self.paths.append(request.raw_path)
        if "upgrade" in request.headers:
            websocket = web.WebSocketResponse()
            await websocket.prepare(request)
            async for message in websocket:
                await websocket.send_str(message.data)
            return websocket
        if "drop" in request.query and self.paths.count(request.raw_path) == 1 and request.transport:
            request.transport.abort()
        if "hang" in request.query:
            await asyncio.Event().wait()
        seen = {
            "backend": self.upstream.service.name,
            "path": request.raw_path,
            "headers": {name.lower(): ",".join(request.headers.getall(name)) for name in request.headers},
            "length": len(await request.read()),
        }
        failing = self.paths.count(request.raw_path) <= int(request.query.get("fail", 0))
        return web.json_response(seen, status=502 if failing else 200, headers={"x-echo": "yes"})


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def seen(self) -> Obj:
        """What the backend got."""
        assert self.status == 200, self.body
        return json.loads(self.body)


class Site:
    """A new port of the shared Envoy."""

    def __init__(self, envoy: Envoy) -> None:
        self.envoy = envoy
        self.port = free_port()

    def serve(self, *rules: Rule, **endpoints: list[int]) -> None:
        self.envoy.serve(listener(self.port, server(table(*rules))), endpoints=endpoints)

    def connect(self, source: str = "127.0.0.1") -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.port), 60, (source, 0))

    def ask(
        self, path: str = "/", headers: Mapping[str, str] | None = None, source: str = "127.0.0.1", **more: Any
    ) -> Answer:
        with self.connect(source) as connection:
            return ask(connection, path, headers, **more)

    def status_of(self, request: bytes) -> int:
        with self.connect() as connection, connection.makefile("rb") as answer:
            connection.sendall(request)
            return int(answer.readline().split()[1])


def ask(
    connection: socket.socket,
    path: str = "/",
    headers: Mapping[str, str] | None = None,
    method: str = "GET",
    body: bytes | None = None,
) -> Answer:
    client = http.client.HTTPConnection("app.test")
    client.sock = connection
    client.request(method, path, body, dict(headers or {}))
    with closing(client.getresponse()) as response:
        return Answer(response.status, response.headers, response.read())
