"""A cluster gets the IngressClass `navarch` once, and keeps the default that it has."""

from navarch.client.resources import INGRESS_CLASSES
from navarch.cluster.addons import classes, objects
from navarch.node.spec import ClusterSpec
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
