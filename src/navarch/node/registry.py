"""The cluster's own registry, which is off until a ConfigMap names the node that serves it.

That node takes pushes at its loopback address, from root and the users that are named. All nodes pull at its kubelet's port, with
their certificates, and know the registry by the name that it has for pushes.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass

from navarch.api.objects import node_addresses
from navarch.api.settings import registry
from navarch.client.informer import InformerFactory
from navarch.client.resources import CONFIG_MAPS, NODES
from navarch.host import config_file, ports
from navarch.host.files import write_if_changed
from navarch.http.messages import Connection, Request, Response
from navarch.http.server import Limits
from navarch.http.spooling import SpoolingServer
from navarch.images.registry.folder import FolderRegistry
from navarch.images.registry.repository import UNUSED_SECONDS, refusal
from navarch.kubelet.auth import Visitor
from navarch.machinery.clock import World
from navarch.machinery.go_text import host_port
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.node.config import NodeConfig
from navarch.node.identity import GROUP, IdentityFiles

log = logging.getLogger(__name__)

REGISTRY, REGISTRY_FIELD = registry.KEY, "RegistrySpec"
LOOPBACK = "127.0.0.1"
LIMITS = Limits(body_bytes=32 << 30, connections=200)
RETRY_SECONDS = 5.0
MARK = "# Written by the node, for the cluster's own registry.\n"


@dataclass(frozen=True, slots=True, kw_only=True)
class RegistrySpec:
    node: str
    port: int
    users: tuple[int, ...] = ()
    """The ids of the users of the node's machine who may push, besides root."""

    @property
    def name(self) -> str:
        return f"localhost:{self.port}"


def spec_in(config_map: Obj | None) -> RegistrySpec | None:
    """Reads the ConfigMap; returns None where the registry is off, or it makes no sense."""
    with suppress(ValueError):
        spec = config_file.decode(get(config_map or {}, "data", REGISTRY_FIELD) or "", RegistrySpec)
        return spec if 0 < spec.port < 1 << 16 else None
    return None


def hosts_toml(server: Obj | None, identity: IdentityFiles) -> str:
    """Tells containerd how to pull from the Node `server`; empty while that has no address."""
    addresses = node_addresses(server or {}, "InternalIP")
    port = get(server or {}, "status", "daemonEndpoints", "kubeletEndpoint", "Port")
    if not (addresses and port):
        return ""
    url = f"https://{host_port(addresses[0], port)}"
    return f'{MARK}server = "{url}"\nca = "{identity.ca}"\nclient = "{identity.client}"\n[host]\n'


class OwnRegistry:
    """A node's part in the registry: it leads containerd there, and serves it where it is the one that is named."""

    def __init__(self, config: NodeConfig, informers: InformerFactory, world: World) -> None:
        self._name, self._layout, self._world = config.name, config.layout, world
        self._images = FolderRegistry(config.layout.own_registry)
        self._published = informers.informer(CONFIG_MAPS, "", f"metadata.name={REGISTRY.name}", REGISTRY.namespace)
        self._nodes = informers[NODES]
        self._spec: RegistrySpec | None = None
        self._server: SpoolingServer | None = None
        self._changed = asyncio.Event()
        self._tasks: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        if not self._layout.is_local_node:  # those read their machine's files
            self._published.add_handler(lambda old, new: self._changed.set())
            self._nodes.add_handler(self._node_changed)
            self._tasks = [asyncio.create_task(self._follow()), asyncio.create_task(self._collect_garbage())]

    async def stop(self) -> None:
        for task in self._tasks:
            task.cancel()
        await self._listen(0)

    async def serve_node(self, request: Request, visitor: Visitor | None) -> Response:
        """Answers a request that came to the kubelet's port."""
        if visitor is None or GROUP not in visitor.groups:
            return refusal(403, "DENIED", "Only the cluster's nodes may pull here")
        if self._spec is None or self._spec.node != self._name:
            return refusal(404, "NAME_UNKNOWN", "This node serves no registry")
        if request.method not in ("GET", "HEAD"):
            return refusal(403, "DENIED", "Nodes may only pull")
        return await self._images.answer(request)

    async def _serve_machine(self, request: Request) -> Response:
        if why := await asyncio.to_thread(self._objection, request.connection, request.headers):
            return refusal(403, "DENIED", why)
        return await self._images.answer(request)

    def _objection(self, connection: Connection, headers: Mapping[str, str]) -> str:
        """Says why a program of the machine is refused; empty where it is not. It reads the kernel's table of connections."""
        spec, cache, (address, port) = self._spec, connection.cache, connection.peer_address
        named = headers.get("host", "").partition(":")[0] in ("localhost", LOOPBACK)
        if spec is None or address != LOOPBACK or not named or "origin" in headers:  # as a web page's request
            return "This registry is for programs of this machine that call it localhost"
        if cache.get("user") is None:
            cache["user"] = ports.user_behind(port, spec.port)
        if cache["user"] not in (0, *spec.users):
            return "This user may not use the registry; run: sudo navarch image registry"
        return ""

    def _node_changed(self, old: Obj | None, new: Obj | None) -> None:
        if self._spec and get(new or {}, "metadata", "name") == self._spec.node:
            self._changed.set()

    async def _follow(self) -> None:
        await asyncio.shield(self._published.synced)
        while True:
            self._changed.clear()
            spec = self._spec = spec_in(self._published.get(*REGISTRY))
            text = hosts_toml(self._nodes.get("", spec.node), IdentityFiles(self._layout)) if spec else ""
            try:
                await asyncio.to_thread(self._lead, spec.name if spec else "", text)
                await self._listen(spec.port if spec and spec.node == self._name else 0)
            except OSError as error:
                log.warning("the cluster's registry is not at hand: %s", error)
                await self._world.sleep(RETRY_SECONDS)
            else:
                await self._changed.wait()

    def _lead(self, name: str, text: str) -> None:
        """Writes containerd's file for the registry, and removes those of its former names."""
        for file in self._layout.registries.glob("localhost:*/hosts.toml"):
            if file.parent.name != name and file.read_bytes().startswith(MARK.encode()):
                file.unlink()
        if text:
            write_if_changed(self._layout.registries / name / "hosts.toml", text.encode(), 0o644)

    async def _listen(self, port: int) -> None:
        """Listens at the port, and no longer at another; 0 is none."""
        if self._server and self._server.port != port:
            server, self._server = self._server, None
            await server.close()
        if port and not self._server:
            server = SpoolingServer(self._serve_machine, LIMITS, self._layout.state, self._objection)
            await server.listen(LOOPBACK, port)
            self._server = server

    async def _collect_garbage(self) -> None:
        while True:
            await self._world.sleep(UNUSED_SECONDS)
            try:
                await self._images.collect_garbage(self._world.now())
            except OSError as error:
                log.warning("the registry's unused layers stay for now: %s", error)
