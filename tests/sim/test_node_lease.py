"""A kubelet's lease over a network that loses a request."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from types import SimpleNamespace
from typing import Any

from navarch.apiserver.inprocess.transport import InProcessTransport
from navarch.apiserver.request import Request, Response, User
from navarch.client.http import HttpClient
from navarch.client.resources import LEASES, NODES
from navarch.controllers.nodes.lifecycle import GRACE_SECONDS
from navarch.kubelet.registration import LEASE_NAMESPACE, Registration
from navarch.machinery.clock import parse_time
from navarch.sim import virtual_time
from navarch.testing.inprocess import api_server


async def lose_a_renewal() -> None:
    async with api_server(world=virtual_time.VirtualWorld(1)) as server:
        lost: list[Request] = []

        def carry(request: Request) -> Response | Awaitable[Response]:
            if request.method != "PUT" or lost:
                return server.handle_as(request)
            lost.append(request)
            return asyncio.Future[Response]()

        client = HttpClient("", transport=InProcessTransport(carry, User("a", groups=("system:masters",))))
        config: Any = SimpleNamespace(node_name="a", lease_seconds=40)
        unused: Any = None
        registration = Registration(config, unused, client, server.world, *[unused] * 6)
        registration.node = await client.create(NODES, {"metadata": {"name": "a"}})
        renewing = asyncio.create_task(registration._keep_lease())  # pyright: ignore[reportPrivateUsage]
        await asyncio.sleep(GRACE_SECONDS + 1)
        lease = await client.get(LEASES, "a", LEASE_NAMESPACE)
        renewing.cancel()
        assert lost and server.world.now() - parse_time(lease["spec"]["renewTime"]) < GRACE_SECONDS


def test_a_renewal_without_an_answer_is_repeated_before_the_node_is_given_up() -> None:
    virtual_time.run(lose_a_renewal())
