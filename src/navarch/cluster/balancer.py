"""The API server's address on each machine of a cluster with several control planes. Source: the load balancer of k3s's agents.

It passes each connection on to a control plane that is ready, without opening TLS. Only the leader listens for xDS and for the
metrics of controllers and scheduler, so trying one after the other finds it.
"""

from __future__ import annotations

import asyncio
import logging
import random
import socket
import ssl
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

from navarch.client.http import HttpClient
from navarch.client.informer import Informer
from navarch.client.resources import CONFIG_MAPS
from navarch.cluster import listen_address, planes
from navarch.cluster.config import ClusterConfig
from navarch.host import config_file
from navarch.host.files import WatchedFiles
from navarch.http import relay
from navarch.http.client import Pool
from navarch.http.server import RESERVED_FILES, Limits, most_files
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj
from navarch.node.config import NodeConfig
from navarch.node.identity import IdentityFiles
from navarch.node.layout import XDS_PORT

log = logging.getLogger(__name__)
PROBE_SECONDS, DIAL_SECONDS = 0.5, 1.0
LATE_SECONDS, SILENT_SECONDS = 1.5, 4.0
"""A control plane that was last ready so long ago is tried last; and loses its connections, if another is ready."""
HERE, ELSEWHERE, JOINED_AT = range(3)
"""Backends in the order in which they are liked. The address that a node joined at is for when it reaches no other."""
API = "api"


class Backend:
    """A control plane and its connections. `ports` are by the fields of PlanePorts; `path` takes the place of the API's."""

    def __init__(self, distance: int, host: str, ports: Mapping[str, int], path: Path | None = None) -> None:
        self.distance, self.host, self.ports, self._path = distance, host, ports, path
        self.ready_at = time.monotonic() - LATE_SECONDS
        self.connections: set[relay.End] = set()

    def rank(self) -> tuple[float, ...]:
        return time.monotonic() - self.ready_at >= LATE_SECONDS, self.distance, len(self.connections), random.random()

    async def take(self, client: relay.End, service: str) -> None:
        """Raises OSError."""
        loop, end = asyncio.get_running_loop(), relay.End(self.connections.discard)
        async with asyncio.timeout(DIAL_SECONDS):
            if self._path and service == API:
                await loop.create_unix_connection(lambda: end, str(self._path))
                if end.transport.is_closing():
                    raise ConnectionResetError
                end.transport.write(relay.greeting(client))
            else:
                await loop.create_connection(lambda: end, self.host, self.ports[service])
        if not end.transport.is_closing():
            self.connections.add(end)
        end.join(client)

    def cut(self) -> None:
        if self.connections:
            log.warning("%s, port %d, is not ready: its clients have to connect anew", self.host, self.ports[API])
        while self.connections:
            self.connections.pop().abort()


class _Client(relay.End):
    def __init__(self, came: Callable[[relay.End], None], lost: Callable[[relay.End], None]) -> None:
        super().__init__(lost)
        self._came = came

    def connection_made(self, transport: Any) -> None:
        super().connection_made(transport)
        stall = int(Limits().stall_seconds * 1000)  # else one who never reads would stay for ever
        transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, stall)
        self._came(self)


class Balancer:
    """Acts with the identity of the machine's node. `config` is None on a machine without control planes."""

    def __init__(self, node: NodeConfig, config: ClusterConfig | None) -> None:
        self._node, self._config = node, config
        self._files = IdentityFiles(node.layout)
        self._certificate = WatchedFiles(self._files.client, self._files.ca)
        self._tls = ssl.create_default_context(cafile=self._files.ca)
        self._tls.load_cert_chain(self._files.client)
        self._api = HttpClient(node.api_url, tls=self._tls)
        self._kept = node.layout.state / "control-planes.json"
        self._probes: dict[Backend, asyncio.Task[None]] = {}
        self._elsewhere: dict[planes.Plane, Backend] = {}
        self._clients: dict[relay.End, asyncio.Task[None]] = {}
        self._room = (most_files() - RESERVED_FILES) // 2

    async def run(self, stop_event: asyncio.Event) -> None:
        node, config, loop = self._node, self._config, asyncio.get_running_loop()
        if config:
            for number, plane in enumerate(planes.here(config), 1):
                self._add(Backend(HERE, plane.address, plane.ports._asdict(), config.plane_socket(number)))
        else:
            self._add(Backend(JOINED_AT, node.api_host, {API: node.api_port}))
        with suppress(config_file.DamagedError):
            self._follow(config_file.read(self._kept, list[planes.Plane]) or [])
        listen_address.hold_address(node.spec)
        with ExitStack() as listeners:
            for service, (hosts, port) in self._addresses().items():
                accept = partial(_Client, partial(self._came, service), self._left)
                listeners.callback((await loop.create_server(accept, hosts, port, backlog=1024)).close)
            namespace, name = planes.CONFIG_MAP
            informer = Informer(
                self._api, CONFIG_MAPS, RealWorld(), namespace=namespace, field_selector=f"metadata.name={name}"
            )
            informer.add_handler(self._published)
            informer.start()
            await stop_event.wait()
            await informer.stop()

    def _addresses(self) -> dict[str, tuple[list[str], int]]:
        spec, layout = self._node.spec, self._node.layout
        found = {API: ([spec.api_address], spec.balancer_port), "xds": ([spec.api_address], XDS_PORT)}
        if self._config:
            found[API] = listen_address.addresses(self._config), spec.balancer_port
            found["controller_manager"] = listen_address.of_components(spec), layout.controller_manager_port
            found["scheduler"] = listen_address.of_components(spec), layout.scheduler_port
        return found

    def _published(self, old: Obj | None, new: Obj | None) -> None:
        """Keeps a copy, for a start while the machine that the node joined at is away."""
        if new and new.get("data"):
            self._follow(found := planes.elsewhere(new["data"], self._node.name))
            config_file.write(self._kept, found)

    def _follow(self, found: list[planes.Plane]) -> None:
        for plane in self._elsewhere.keys() - found:
            self._probes.pop(backend := self._elsewhere.pop(plane)).cancel()
            backend.cut()
        for plane in set(found) - self._elsewhere.keys():
            self._elsewhere[plane] = self._add(Backend(ELSEWHERE, plane.address, plane.ports._asdict()))

    def _add(self, backend: Backend) -> Backend:
        self._probes[backend] = asyncio.create_task(self._probe(backend))
        return backend

    async def _probe(self, backend: Backend) -> None:
        pool = Pool(backend.host, backend.ports[API], self._tls, planes.SERVER_NAME)
        try:
            while True:
                with suppress(OSError):
                    if self._certificate.changed():
                        self._tls.load_verify_locations(self._files.ca)
                        self._tls.load_cert_chain(self._files.client)
                        self._api.pool.close()
                    if (await pool.request("GET", "/readyz", {}, timeout=SILENT_SECONDS)).status == 200:
                        self._heard(backend)
                    else:
                        pool.close()  # the connection may have outlived its certificate
                await asyncio.sleep(PROBE_SECONDS)
        finally:
            pool.close()

    def _heard(self, backend: Backend) -> None:
        """Cuts off those that were silent while this one kept answering. Where the whole machine stood still, nobody is."""
        before, backend.ready_at = backend.ready_at, time.monotonic()
        if backend.ready_at - before < LATE_SECONDS:
            for other in self._probes:
                if backend.ready_at - other.ready_at > SILENT_SECONDS:
                    other.cut()

    def _came(self, service: str, client: relay.End) -> None:
        if len(self._clients) < self._room:
            self._clients[client] = asyncio.create_task(self._pass_on(service, client))
        else:
            client.abort()

    def _left(self, client: relay.End) -> None:
        if task := self._clients.pop(client, None):
            task.cancel()

    async def _pass_on(self, service: str, client: relay.End) -> None:
        for backend in sorted((each for each in self._probes if service in each.ports), key=Backend.rank):
            with suppress(OSError):
                await backend.take(client, service)
                return
        client.abort()
