"""Load balancers without a cloud: which addresses Services get, and what they are told."""

from __future__ import annotations

import asyncio
import socket
from typing import Any

import pytest
from tests.support.cloud import balanced, cloud, ips, no_cloud, node, stored
from tests.support.hollow import told

from navarch.apiserver.server import ApiServer
from navarch.client.resources import NODES, SERVICES
from navarch.cloud.nocloud import provider
from navarch.cloud.nocloud.provider import Machine
from navarch.testing.inprocess import api_server, until

HERE = "127.0.0.77"


@pytest.fixture(autouse=True)
def soon(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(provider, "SOON_SECONDS", 0.05)
    monkeypatch.setattr(provider, "LATER_SECONDS", 0.05)


async def expose(server: ApiServer, name: str, port: int = 80, **spec: Any) -> list[str]:
    await server.system.create(SERVICES, balanced(name, port, **spec), "default")
    return await until(f"{name} has an address", lambda: ips(server, name))


async def test_services_keep_their_own_addresses_over_a_restart() -> None:
    names = [f"s{number}" for number in range(20)]
    async with api_server() as server:
        await server.system.create(NODES, node("n", "192.0.2.3"))
        async with cloud(server, no_cloud("192.0.2.0/24")):
            given = await asyncio.gather(*(expose(server, name) for name in names))
        assert {ip for (ip,) in given} == {f"192.0.2.{n}" for n in range(1, 22) if n != 3}
        await server.system.create(SERVICES, balanced("a"), "default")
        async with cloud(server, no_cloud("192.0.2.0/24")):
            assert await expose(server, "z") == ["192.0.2.23"]
            assert [ips(server, name) for name in names] == given


async def test_a_pending_service_says_why_and_gets_the_address_that_becomes_free() -> None:
    async with api_server() as server, cloud(server, no_cloud("192.0.2.7")):
        assert await expose(server, "a") == await expose(server, "other-port", 443) == ["192.0.2.7"]
        await server.system.create(SERVICES, balanced("b"), "default")
        (message,) = await until("it says why", lambda: told(server, "SyncLoadBalancerFailed"))
        assert "the pool 192.0.2.7 has no IPv4 address" in message and not ips(server, "b")
        await server.system.delete(SERVICES, "a", "default")
        await until("it has the address", lambda: ips(server, "b") == ["192.0.2.7"] and not stored(server, "a"))


async def test_of_two_that_share_an_address_the_one_that_changes_its_port_gives_way() -> None:
    async with api_server() as server, cloud(server, no_cloud("192.0.2.0/24")):
        for name, port in (("a", 80), ("b", 81)):
            assert await expose(server, name, port, loadBalancerIP="192.0.2.9") == ["192.0.2.9"]
        await server.system.patch(SERVICES, "a", {"spec": {"ports": [{"port": 81}]}}, "default")
        await until(
            "it says why", lambda: "default/b with the same port" in str(told(server, "SyncLoadBalancerFailed"))
        )
        assert (ips(server, "a"), ips(server, "b")) == ([], ["192.0.2.9"])


async def test_addresses_follow_the_pool_and_go_when_it_is_switched_off() -> None:
    async with api_server() as server:
        classed = await server.system.create(SERVICES, balanced("a", loadBalancerClass="example.com/x"), "default")
        async with cloud(server, no_cloud("192.0.2.7")):
            await expose(server, "web")
        async with cloud(server, no_cloud("192.0.2.8")):
            await until("it has moved", lambda: ips(server, "web") == ["192.0.2.8"])
        foreign = balanced("b")
        foreign["metadata"]["finalizers"] = stored(server, "web")["metadata"]["finalizers"]
        foreign = await server.system.create(SERVICES, foreign, "default")
        async with cloud(server, no_cloud()):
            await until("it is let go", lambda: not stored(server, "web")["metadata"].get("finalizers"))
        assert not ips(server, "web")
        assert (stored(server, "a"), stored(server, "b")) == (classed, foreign)


@pytest.mark.parametrize("protocol", ["TCP", "UDP"])
async def test_the_machine_lends_a_port_only_while_nobody_else_wants_it(protocol: str) -> None:
    async def reserved() -> list[int]:
        return [6443]

    def listen(port: int) -> socket.socket:
        if protocol == "TCP":
            return socket.create_server((HERE, port))
        made = socket.socket(type=socket.SOCK_DGRAM)
        made.bind((HERE, port))
        return made

    make = no_cloud("192.0.2.0/24", machine=Machine("n", reserved))
    async with api_server() as server, api_server() as other, cloud(server, make), cloud(other, make):
        for each in (server, other):
            await each.system.create(NODES, node("n", HERE))
        with listen(0) as listener:
            port = listener.getsockname()[1]
            assert await expose(server, "a", port, protocol=protocol) == ["192.0.2.1"]
        await until("it is lent", lambda: ips(server, "a") == ["192.0.2.1", HERE])
        for each, number in ((server, port), (other, port), (server, 22), (server, 6443)):
            assert HERE not in await expose(each, f"b{number}", number, protocol=protocol)
        with listen(port):
            await until("it gives way", lambda: ips(server, "a") == ["192.0.2.1"])
