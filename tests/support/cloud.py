"""The cloud controllers on a test's API server, each with its own rights; and the objects that they act on."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from typing import Any

from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.cloud import manager
from navarch.cloud.balanced import ingress_ips
from navarch.cloud.nocloud.pool import Pool
from navarch.cloud.nocloud.provider import Machine, NoCloud
from navarch.cloud.provider import Provider
from navarch.cluster.controlplane import ControlPlane
from navarch.machinery.types import GroupResource, Obj


@asynccontextmanager
async def cloud(server: ApiServer, make: Callable[[InformerFactory], Provider]) -> AsyncGenerator[None]:
    informers = InformerFactory(server.system, server.world)
    provider = make(informers)
    loops = manager.loops(provider, ["10.244.0.0/16"], ControlPlane(server).client_for, informers, server.world)
    informers.start()
    try:
        await asyncio.gather(*(loop.start() for loop in loops))
        yield
    finally:
        await asyncio.gather(*(loop.stop() for loop in loops), informers.stop())
        if isinstance(provider, NoCloud):
            provider.close()


def no_cloud(*pool: str, machine: Machine | None = None) -> Callable[[InformerFactory], Provider]:
    return lambda informers: NoCloud(Pool.parse(pool), informers, machine)


def balanced(name: str, port: int = 80, protocol: str = "TCP", **spec: Any) -> Obj:
    """Returns a Service of type LoadBalancer."""
    spec = {"type": "LoadBalancer", "ports": [{"port": port, "protocol": protocol}], **spec}
    return {"metadata": {"name": name, "namespace": "default"}, "spec": spec}


def node(name: str, *ips: str, **spec: Any) -> Obj:
    addresses = [{"type": "InternalIP", "address": ip} for ip in ips]
    status = {"addresses": addresses, "conditions": [{"type": "Ready", "status": "True"}]}
    return {"metadata": {"name": name}, "spec": spec, "status": status}


def stored(server: ApiServer, name: str) -> Obj:
    """Returns a Service of the default namespace; empty where there is none."""
    return server.core.lookup(GroupResource("", "services"), "default", name) or {}


def ips(server: ApiServer, name: str) -> list[str]:
    return ingress_ips(stored(server, name))
