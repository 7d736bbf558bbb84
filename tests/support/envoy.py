"""A real Envoy on a real xDS server, which asks a real API server about its token. All on the loopback address."""

from __future__ import annotations

import asyncio
import json
import subprocess
import threading
from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import httpx
from tests.support.harness import wait_for
from tests.support.ports import free_port

from navarch.apiserver.config import ApiServerConfig
from navarch.client.backends import Backends
from navarch.client.informer import InformerFactory
from navarch.client.resources import SERVICE_ACCOUNTS, SERVICES
from navarch.cluster.certificates import Authority, new_key_pem
from navarch.controlloop.event_recorder import Recorder
from navarch.ingress.envoy.bootstrap import AUDIENCE, SERVER_NAME, Bootstrap, arguments
from navarch.ingress.envoy.resources import Translator
from navarch.ingress.model import Listener, Proxy
from navarch.ingress.xds.server import XdsConfig, XdsServer
from navarch.machinery.types import Key, Obj
from navarch.testing.files import keep_pair
from navarch.testing.inprocess import api_server, until

KEY = Key("default", "proxy")
HOST = "127.0.0.1"


class LoopbackBackends(Backends):
    """Has endpoints on the loopback address, which the API server would refuse."""

    def __init__(self, informers: InformerFactory) -> None:
        super().__init__(informers)
        self._ports: dict[Key, Sequence[int]] = {}

    def on_change(self, handler: Callable[[Key], None]) -> None:
        self._handler = handler

    def set_ports(self, service: Key, ports: Sequence[int]) -> None:
        self._ports[service] = ports
        self._handler(service)

    def slices_of(self, key: Key) -> list[Obj]:
        piece = {"addressType": "IPv4", "endpoints": [{"addresses": [HOST]}]}
        ports = [{"port": port, "protocol": each} for port in self._ports.get(key, ()) for each in ("TCP", "UDP")]
        return [piece | {"ports": [each | name for each in ports for name in ({}, {"name": "http"})]}]


class Plane:
    """An API server and an xDS server, in a thread of their own."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.port, self.authority = folder, free_port(), Authority.new("cluster")
        self._stack, self._loop = AsyncExitStack(), asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self.run(self._start())

    def close(self) -> None:
        self.run(self.xds.stop())
        self.run(self._stack.aclose())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def run(self, work: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    def token(self, account: str = KEY.name, audience: str = AUDIENCE) -> str:
        request = {"spec": {"audiences": [audience]}}
        made = self.run(self.client.create(SERVICE_ACCOUNTS, request, KEY.namespace, name=account, subresource="token"))
        return made["status"]["token"]

    def renew_certificate(self) -> tuple[Path, Path]:
        return keep_pair(self.folder, "server", self.authority.server("server", [SERVER_NAME], [HOST]))

    def restart(self) -> None:
        self.run(self.xds.stop())
        self.run(self._start_xds())

    async def publish(self, *listeners: Listener, endpoints: Mapping[str, Sequence[int]] | None = None) -> None:
        """An upstream is at its own port, or at those that `endpoints` has for its name."""
        proxy = Proxy(key=KEY, listeners=listeners)
        for each in Translator().translate(proxy).upstreams.values():
            self.backends.set_ports(each.service, (endpoints or {}).get(each.service.name, [each.port]))
        self.xds.publish(proxy)

    async def _start(self) -> None:
        api = await self._stack.enter_async_context(api_server(config=ApiServerConfig(token_key_pem=new_key_pem())))
        self.client, self.informers = api.system, InformerFactory(api.system, api.world)
        self.backends, self._recorder = LoopbackBackends(self.informers), Recorder(api.system, api.world, "xds")
        named = {"metadata": {"name": KEY.name}}
        await self.client.create(SERVICE_ACCOUNTS, named, KEY.namespace)
        await self.client.create(SERVICES, named | {"spec": {"ports": [{"port": 80}]}}, KEY.namespace)
        self.informers.start()
        self._stack.push_async_callback(self.informers.stop)
        self._stack.push_async_callback(self._recorder.stop)
        await self.informers.wait_synced()
        await self._start_xds()

    async def _start_xds(self) -> None:
        config = XdsConfig(f"{HOST}:{self.port}", *self.renew_certificate(), HOST)
        self.xds = XdsServer(config, self.client, self.backends, self._recorder)
        await self.xds.start()


class Envoy:
    def __init__(self, program: str, folder: Path) -> None:
        self.plane, self.status_port, self._folder = Plane(folder), free_port(), folder
        (folder / "ca.crt").write_bytes(self.plane.authority.pem)
        self.give_token(self.plane.token())
        settings = Bootstrap(
            xds_host=HOST,
            xds_port=self.plane.port,
            address=HOST,
            status_port=self.status_port,
            credentials=str(folder),
            admin_socket=str(folder / "admin"),
        )
        self.program, self.settings = program, settings
        command = [program, *arguments(settings), "--concurrency", "1", "--drain-time-s", "0"]
        with (folder / "access.log").open("w") as out, (folder / "envoy.log").open("w") as errors:
            self.process = subprocess.Popen(command, stdout=out, stderr=errors)
        transport = httpx.HTTPTransport(uds=settings.admin_socket, retries=7)
        self.admin = httpx.Client(transport=transport, base_url="http://a", timeout=60)

    def close(self) -> None:
        self.admin.close()
        self.process.kill()
        self.process.wait()
        self.plane.close()

    def give_token(self, token: str) -> None:
        (self._folder / "draft").write_text(token)
        (self._folder / "draft").rename(self._folder / "token")

    def serve(self, *listeners: Listener, endpoints: Mapping[str, Sequence[int]] | None = None) -> None:
        """Returns when Envoy has taken it all."""
        self.plane.run(self.plane.publish(*listeners, endpoints=endpoints))
        self.plane.run(until("Envoy has its configuration", lambda: self.plane.xds.is_current(KEY), 0.005))
        started = {"listener_manager.total_listeners_warming": "0", "listener_manager.workers_started": "1"}
        wait_for("Envoy's listeners", lambda: started.items() <= self.stats("listener_manager").items())

    def stats(self, pattern: str) -> dict[str, str]:
        lines = self.admin.get("/stats", params={"filter": pattern}).text.splitlines()
        return dict(line.split(": ", 1) for line in lines)

    def access_log(self) -> list[Obj]:
        return [json.loads(line) for line in (self._folder / "access.log").read_text().split("\n")[:-1]]
