"""Puts the provider "no cloud" together for a real cluster."""

from __future__ import annotations

import asyncio
import math

from navarch.client.informer import InformerFactory
from navarch.cloud.nocloud.pool import Pool
from navarch.cloud.nocloud.provider import Machine, NoCloud
from navarch.cluster.config import NODE_PORT_RANGE, ClusterConfig
from navarch.machinery.clock import World
from navarch.proxy import port_conflicts

FRESH_SECONDS = 1.0


def provider(config: ClusterConfig, informers: InformerFactory, world: World) -> NoCloud:
    spec = config.spec
    if spec.load_balancer_pool:
        return NoCloud(spec.announced, informers)
    machine = Machine(config.first_node or config.node_name, _ReservedPorts(config, world))
    return NoCloud(Pool.parse(spec.load_balancer_cidrs), informers, machine)


class _ReservedPorts:
    """The cluster's own ports, and those that any cluster on this machine forwards."""

    def __init__(self, config: ClusterConfig, world: World) -> None:
        layout, (first, last) = config.layout, NODE_PORT_RANGE
        self._own = {
            config.api_port,
            config.nodes[0].network().tunnel_port,
            *layout.node_ports.values(),
            *layout.control_ports.values(),
            *layout.plane_ports,
            config.spec.box_port,
            *range(first, last + 1),
        }
        self._all, self._read_at, self._world = self._own, -math.inf, world

    async def __call__(self) -> set[int]:
        if self._world.monotonic() - self._read_at > FRESH_SECONDS:
            self._all = self._own | await asyncio.to_thread(port_conflicts.forwarded)
            self._read_at = self._world.monotonic()
        return self._all
