"""A cluster gets the IngressClass `navarch` once, and keeps the default that it has."""

import asyncio

import pytest

from navarch.client.resources import INGRESS_CLASSES
from navarch.cluster.addons import classes, objects
from navarch.machinery.clock import RealWorld
from navarch.node.spec import ClusterSpec
from navarch.store.lagging import LaggingBackend
from navarch.store.memory import MemoryStore
from navarch.store.shared import SharedStore
from navarch.testing.inprocess import api_server


async def test_the_class_gives_way_to_another_and_stays_deleted() -> None:
    async with api_server() as server:
        api = server.system

        async def start() -> None:
            await objects.publish(api, ClusterSpec())
            await classes.give_ingress_class(api)

        await api.create(INGRESS_CLASSES, {"metadata": {"name": "other"}, "spec": {"controller": "example.com/other"}})
        await start()
        assert (await api.get(INGRESS_CLASSES, "navarch"))["metadata"]["annotations"][classes.DEFAULT] == "false"
        await api.delete(INGRESS_CLASSES, "navarch")
        await start()
        assert [each["metadata"]["name"] for each in (await api.list(INGRESS_CLASSES)).items] == ["other"]


async def test_control_planes_that_start_together_do_not_get_in_each_others_way(
    caplog: pytest.LogCaptureFixture,
) -> None:
    world = RealWorld()
    store = await SharedStore.open(LaggingBackend(MemoryStore(), world, 0.001), world)
    async with api_server(store=store) as server:
        await objects.publish(server.system, ClusterSpec())
        await asyncio.gather(*(classes.give_ingress_class(server.system) for _ in range(3)))
        assert (await server.system.get(INGRESS_CLASSES, "navarch"))["metadata"]["annotations"][
            classes.DEFAULT
        ] == "true"
        assert "there is no IngressClass" not in caplog.text
    await store.close()
