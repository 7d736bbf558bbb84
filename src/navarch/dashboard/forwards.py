"""Port-forward for the dashboard: the gateway listens on loopback, and carries each connection to a pod as kubectl does.

`GET /navarch/local/forwards` lists them, `POST` with `namespace`, `pod`, `port` and perhaps `local` starts one, and
`DELETE /navarch/local/forwards/LOCAL` stops one. Each answers with the list.
"""

from __future__ import annotations

import asyncio
import re
from dataclasses import dataclass, field

import orjson

from navarch.client.http import HttpClient
from navarch.client.resources import PODS
from navarch.dashboard.gateway import DATA_ONLY, Gateway
from navarch.http import spdy
from navarch.http.client import Pool
from navarch.http.messages import Request, Response
from navarch.kubelet.streams.channels import copy
from navarch.kubelet.streams.port_forward import PROTOCOL, VERSION, PodPort
from navarch.machinery import errors
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj

MOST_FORWARDS, MOST_CONNECTIONS = 32, 64
OPEN_SECONDS = 30.0
NAME = re.compile(r"[a-z0-9][-.a-z0-9]{0,252}")


@dataclass(slots=True)
class Forward:
    """One port on loopback that leads to one port of a pod."""

    client: HttpClient
    namespace: str
    pod: str
    port: int
    problem: str = ""
    """Why the last connection failed, if it did."""
    server: asyncio.Server | None = None
    connections: set[asyncio.Task[None]] = field(default_factory=set[asyncio.Task[None]])

    async def listen(self, local: int) -> int:
        """Returns the port, which is a free one for 0. Raises StatusError, also where the user may not forward."""
        (await self._session()).close()
        try:
            self.server = await asyncio.start_server(self._accept, "127.0.0.1", local)
        except OSError:
            raise StatusError(409, "Conflict", f"port {local} of this machine cannot be had; choose another") from None
        return self.server.sockets[0].getsockname()[1]

    def stop(self) -> None:
        if self.server:
            self.server.close()
        for task in self.connections:
            task.cancel()

    def told(self) -> Obj:
        return {"namespace": self.namespace, "pod": self.pod, "port": self.port, "problem": self.problem}

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if len(self.connections) >= MOST_CONNECTIONS:
            writer.close()
            return
        task = asyncio.ensure_future(self._serve(PodPort(reader, writer)))
        self.connections.add(task)
        task.add_done_callback(self.connections.discard)
        task.add_done_callback(lambda _: writer.close())

    async def _serve(self, near: PodPort) -> None:
        try:
            self.problem = await self._carry(near, await self._session())
        except (OSError, StatusError) as error:
            self.problem = str(error) or "the API server does not answer"

    async def _carry(self, near: PodPort, session: spdy.Session) -> str:
        """Carries one connection to its end, and returns what the kubelet says against it."""
        tasks = [asyncio.ensure_future(session.run())]
        try:
            headers = {"port": str(self.port), "requestid": "0"}
            error = await session.open({**headers, "streamtype": "error"})
            await error.finish()
            data = await session.open({**headers, "streamtype": "data"})
            self.problem = ""
            tasks.append(asyncio.ensure_future(copy(near, data)))
            await copy(data, near)
            async with asyncio.timeout(OPEN_SECONDS):
                return (await error.read()).decode(errors="replace")
        finally:
            session.close()
            for task in tasks:
                task.cancel()

    async def _session(self) -> spdy.Session:
        """Asks the API server anew for each connection, so a right that was taken away ends the forwarding."""
        asked = {"Connection": "Upgrade", "Upgrade": spdy.PROTOCOL, VERSION: PROTOCOL}
        assert isinstance(self.client.pool, Pool)
        async with asyncio.timeout(OPEN_SECONDS):
            path = PODS.path(self.namespace, self.pod, "portforward")
            answer, tunnel = await self.client.pool.upgrade("POST", path, self.client.headers(**asked))
        if tunnel is None:
            is_status = "json" in answer.headers.get("content-type", "")
            message = orjson.loads(answer.body)["message"] if is_status else answer.body.decode(errors="replace")
            raise StatusError(answer.status, "", message)
        return spdy.Session(tunnel)


class Forwards:
    """All of one gateway, by their local port. They end with it."""

    def __init__(self, client: HttpClient) -> None:
        self._client = client
        self._open: dict[int, Forward] = {}
        self._starting = asyncio.Lock()

    async def handle(self, request: Request) -> Response:
        match request.method, request.segments()[3:]:
            case "GET", []:
                pass
            case "POST", []:
                async with self._starting:
                    await self._start(request)
            case "DELETE", [local]:
                if forward := self._open.pop(_port(local), None):
                    forward.stop()
            case _:
                raise errors.method_not_allowed()
        items = [{"local": local, **forward.told()} for local, forward in self._open.items()]
        return Response(200, orjson.dumps({"items": items}), headers=DATA_ONLY)

    async def _start(self, request: Request) -> None:
        namespace, pod, local = map(request.param, ("namespace", "pod", "local"))
        if not (NAME.fullmatch(namespace) and NAME.fullmatch(pod)):
            raise errors.bad_request("name a pod and its namespace")
        if len(self._open) >= MOST_FORWARDS:
            raise errors.bad_request(f"{MOST_FORWARDS} ports are forwarded already; stop one")
        forward = Forward(self._client, namespace, pod, _port(request.param("port")))
        try:
            self._open[await forward.listen(_port(local) if local else 0)] = forward
        except TimeoutError:
            raise errors.timeout("the pod's node does not answer") from None

    def stop(self) -> None:
        for forward in self._open.values():
            forward.stop()


def _port(text: str) -> int:
    if not re.fullmatch("[1-9][0-9]{0,4}", text) or int(text) > 65535:
        raise errors.bad_request("a port is a number from 1 to 65535")
    return int(text)


def add_to(gateway: Gateway) -> None:
    forwards = Forwards(gateway.client)
    gateway.local["forwards"] = forwards.handle
    gateway.closing.callback(forwards.stop)
