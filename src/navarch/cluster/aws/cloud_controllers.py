"""The controllers for AWS as a process of their own."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.cloud.aws import provider
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.controllers import Context
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws.joined import ALL_CONTROLLERS
from navarch.cluster.component_server import Component
from navarch.controlloop.loop import ControllerLoop
from navarch.machinery.clock import World


@dataclass(frozen=True, slots=True)
class _Running:
    context: Context
    loops: Sequence[ControllerLoop[Any]]

    async def stop(self) -> None:
        await asyncio.gather(*(loop.stop() for loop in self.loops), self.context.informers.stop())
        self.context.api.close()


@dataclass(frozen=True, slots=True)
class CloudControllers:
    """All act as the process does."""

    spec: AwsSpec
    pod_cidrs: tuple[str, ...]

    async def start(self, client: Client, world: World, component: Component) -> _Running:
        context = Context(AwsApi(self.spec, world=world), InformerFactory(client, world), world)
        component.metrics.include(context.api.metrics)
        running = _Running(context, provider.loops(context, self.pod_cidrs, lambda user: client, ALL_CONTROLLERS))
        context.informers.start()
        try:
            await asyncio.gather(*(loop.start() for loop in running.loops))
        except BaseException:
            await running.stop()
            raise
        return running
