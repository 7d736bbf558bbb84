"""Controllers and scheduler as processes of their own, over HTTP, one of several acting."""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from navarch.api.features import NONE, Features
from navarch.client.http import HttpClient
from navarch.client.interface import Client
from navarch.client.kubeconfig import load
from navarch.cluster import workqueue_metrics
from navarch.cluster.component_server import Component, ComponentServer, own_serving
from navarch.controlloop.leader_election import Election, Elector
from navarch.host.daemon import run_until_stopped
from navarch.machinery.clock import RealWorld, World
from navarch.machinery.errors import StatusError

if TYPE_CHECKING:
    from navarch.scheduler.profiles import SchedulerConfig

log = logging.getLogger(__name__)


class Part(Protocol):
    async def start(self, client: Client, world: World, component: Component) -> Any:
        """Returns what has an async `stop`; `component` has the metrics."""
        ...


@dataclass(frozen=True, slots=True)
class Controllers:
    """All controllers."""

    pod_cidrs: tuple[str, ...]
    root_ca: str
    signing: tuple[bytes, bytes] | None = None
    """The certificate and the key (PEM) that sign others."""
    features: Features = NONE
    accounts: Path | None = None
    """The kubeconfig by whose server each controller has a service account of its own; None: all act as the process does."""

    async def start(self, client: Client, world: World, component: Component) -> Any:
        from navarch.client.client_builder import AccountClients
        from navarch.controllers import registry

        identity: registry.Identity = lambda user: client  # noqa: E731
        if self.accounts is not None:
            nobody = HttpClient.from_kubeconfig(self.accounts, anonymous=True)
            accounts = AccountClients(client, nobody.pool, world, "kube-controller-manager")
            identity = lambda user: component.counted(accounts(user))  # noqa: E731
        running = await registry.run(
            identity, world, self, root_ca=self.root_ca, signing=self.signing, features=self.features
        )
        workqueue_metrics.add(component.metrics, running.metrics, running.waited, running.worked)
        return running


@dataclass(frozen=True, slots=True)
class Scheduling:
    name: str
    config: Path | None = None
    """A KubeSchedulerConfiguration; without one, a profile of that name with the default plugins."""
    features: Features = NONE

    async def start(self, client: Client, world: World, component: Component) -> Any:
        from navarch.scheduler.scheduler import Scheduler

        scheduler = Scheduler(client, world, self.read(), self.features)
        await scheduler.start()
        component.metrics.include(scheduler.measures.metrics)
        return scheduler

    def read(self) -> SchedulerConfig:
        """Raises ValueError (what is wrong with the file) or OSError."""
        from navarch.scheduler.profiles import Profile, SchedulerConfig

        if self.config is None:
            return SchedulerConfig(profiles=(Profile(self.name),))
        from navarch.machinery.yaml_text import parse_yaml
        from navarch.scheduler import config

        try:
            return config.from_tree(parse_yaml(self.config.read_bytes()))
        except StatusError as error:
            raise ValueError(error.message) from None


def run_component(kubeconfig: Path, name: str, leader_elect: bool, part: Part, secure_port: int) -> None:
    """Runs until told to stop. Losing the lead ends the process: whoever keeps it running starts it again. Health and metrics
    are at `secure_port` (0: nowhere), by a certificate made for this process."""

    async def main(stop_event: asyncio.Event) -> None:
        world = RealWorld()
        http = HttpClient.from_kubeconfig(kubeconfig, name)
        component = Component(name, http.address)
        client = component.counted(http)
        server = ComponentServer(component, client, world, load(kubeconfig).ca)
        if secure_port:
            await server.start(own_serving("0.0.0.0", secure_port))

        async def lead() -> None:
            log.info("%s acts", name)
            running = await part.start(client, world, component)
            try:
                await stop_event.wait()
            finally:
                await running.stop()

        try:
            if not leader_elect:
                await lead()
                return
            elector = Elector(client, world, Election(name=name, identity=f"{socket.gethostname()}_{os.getpid()}"))
            work = asyncio.ensure_future(elector.run(lead))
            stopping = asyncio.ensure_future(stop_event.wait())
            await asyncio.wait({work, stopping}, return_when=asyncio.FIRST_COMPLETED)
            if stop_event.is_set():
                await asyncio.wait({work}, timeout=5)
                await elector.release()
            else:
                log.error("%s lost the lead", name)
                sys.exit(1)
        finally:
            await server.stop()
            await http.close()

    run_until_stopped(main)
