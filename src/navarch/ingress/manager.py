"""Starts the controllers of Ingress and Gateway API, and the xDS server, once there is work for them."""

from __future__ import annotations

import asyncio
import logging
from contextlib import AsyncExitStack, ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from navarch.api.objects import controller_of
from navarch.client.backends import Backends
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import DAEMON_SETS, GATEWAY_CLASSES, GATEWAYS, INGRESS_CLASSES, INGRESSES
from navarch.controlloop.event_recorder import Recorder
from navarch.controlloop.loop import ControllerLoop
from navarch.controlloop.plan import Caches, Controller
from navarch.ingress.gateway.classes import ClassController, is_ours
from navarch.ingress.model import CONTROLLER
from navarch.machinery.clock import World
from navarch.machinery.go_text import host_port
from navarch.machinery.trees import get

if TYPE_CHECKING:
    from navarch.ingress.issuer import Authorities
    from navarch.ingress.xds.server import XdsServer

log = logging.getLogger(__name__)
RETRY_SECONDS = 10.0


@dataclass(frozen=True, slots=True, kw_only=True)
class IngressConfig:
    xds_host: str
    xds_port: int
    certificate: Path
    key: Path
    proxy_address: str
    """What proxies listen at."""
    authorities: Authorities
    xds_listen: tuple[str, int] | None = None
    """Where the xDS server listens, if a balancer stands before it."""


def has_work(caches: Caches) -> bool:
    """Whether there are Gateways or Ingresses and a class of ours for them, or the proxy of Ingresses that are gone."""
    if any(map(is_ours, caches[GATEWAY_CLASSES].list())) and any(caches[GATEWAYS].list()):
        return True
    if not any(get(each, "spec", "controller") == CONTROLLER for each in caches[INGRESS_CLASSES].list()):
        return False
    owners = (get(controller_of(each), "kind") for each in caches[DAEMON_SETS].list("kube-system"))
    return any(caches[INGRESSES].list()) or "IngressClass" in owners


class Manager:
    """Its controllers are added to `loops`, whose owner stops them."""

    def __init__(
        self,
        config: IngressConfig,
        client: Client,
        informers: InformerFactory,
        loops: dict[str, ControllerLoop[Any]],
        world: World,
    ) -> None:
        self._config, self._client, self._informers, self._loops, self._world = config, client, informers, loops, world

    async def run(self) -> None:
        """Runs until it is cancelled. No controller waits for the caches of another."""
        async with AsyncExitStack() as cleanup, asyncio.TaskGroup() as tasks:
            tasks.create_task(self._loop(ClassController()).start())
            await self._wait_for_work()
            server = self._server(cleanup)
            for controller in self._controllers(server):
                tasks.create_task(self._loop(controller).start())
            await self._listen(server)
            await asyncio.Event().wait()

    def _loop(self, controller: Controller[Any]) -> ControllerLoop[Any]:
        loop = ControllerLoop(controller, self._client, self._informers, self._world, backoff_last=RETRY_SECONDS)
        self._loops[loop.name] = loop
        return loop

    async def _wait_for_work(self) -> None:
        changed = asyncio.Event()
        with ExitStack() as handlers:
            for resource in (INGRESSES, INGRESS_CLASSES, GATEWAYS, GATEWAY_CLASSES):
                handlers.callback(self._informers[resource].add_handler(lambda old, new: changed.set()))
            while not has_work(self._informers):
                await changed.wait()
                changed.clear()

    def _server(self, cleanup: AsyncExitStack) -> XdsServer:
        from navarch.ingress.xds.server import XdsConfig, XdsServer

        config, recorder = self._config, Recorder(self._client, self._world, "ingress-controller")
        address = host_port(*(config.xds_listen or (config.xds_host, config.xds_port)))
        settings = XdsConfig(address, config.certificate, config.key, config.proxy_address)
        server = XdsServer(settings, self._client, Backends(self._informers), recorder)
        cleanup.push_async_callback(recorder.stop)
        cleanup.push_async_callback(server.stop)
        return server

    def _controllers(self, server: XdsServer) -> list[Controller[Any]]:
        from navarch.ingress.deployer import Deployer
        from navarch.ingress.envoy.bootstrap import Bootstrap
        from navarch.ingress.gateway import controller as gateways
        from navarch.ingress.ingresses import controller as ingresses
        from navarch.ingress.issuer import Issuer

        config = self._config
        deployer = Deployer(Bootstrap(xds_host=config.xds_host, xds_port=config.xds_port, address=config.proxy_address))
        issuer = Issuer(config.authorities)
        return [*ingresses.controllers(server, deployer), *gateways.controllers(server, deployer), issuer]

    async def _listen(self, server: XdsServer) -> None:
        while True:
            try:
                await server.start()
                return
            except OSError as error:
                log.error("proxies get no configuration: %s", error)
                await self._world.sleep(RETRY_SECONDS)
