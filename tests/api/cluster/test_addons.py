"""Cluster DNS stays findable, whatever is deleted, and gives way to servers that somebody installs."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from navarch.apiserver.server import ApiServer
from navarch.client.informer import InformerFactory
from navarch.client.interface import Resource
from navarch.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from navarch.cluster.addons.services import AddonServiceController
from navarch.controlloop.loop import ControllerLoop
from navarch.machinery.types import GroupResource, Obj
from navarch.node.config import INDEX
from navarch.node.spec import ClusterSpec
from navarch.testing.inprocess import api_server, cluster, until

PIECES = GroupResource("discovery.k8s.io", "endpointslices")
DEPLOYMENTS = Resource("apps", "v1", "deployments")
SELECTOR = {"k8s-app": "kube-dns"}


async def add_node(server: ApiServer, name: str, address: str, index: str) -> None:
    status = {"addresses": [{"type": "InternalIP", "address": address}]}
    await server.system.create(NODES, {"metadata": {"name": name, "annotations": {INDEX: index}}, "status": status})


@asynccontextmanager
async def addons(server: ApiServer) -> AsyncGenerator[None]:
    """Keeps the Services of a cluster whose first node is `a`."""
    await add_node(server, "a", "192.0.2.1", "0")
    informers = InformerFactory(server.system, server.world)
    loop = ControllerLoop(
        AddonServiceController(ClusterSpec(), "a", server.world), server.system, informers, server.world
    )
    informers.start()
    await loop.start()
    await until("it is published", lambda: server.core.lookup(PIECES, "kube-system", "kube-dns-a"))
    yield
    await loop.stop()
    await informers.stop()


async def test_every_node_answers_its_own_pods_at_its_own_port() -> None:
    async with api_server() as server, addons(server):
        await add_node(server, "aa-liar", "192.0.2.3", "99999")
        await add_node(server, "b", "192.0.2.2", "1")
        piece = await until("b is published", lambda: server.core.lookup(PIECES, "kube-system", "kube-dns-b"))
        assert (piece["ports"][0]["port"], piece["endpoints"][0]["hints"]) == (10073, {"forNodes": [{"name": "b"}]})
        await server.system.delete(NODES, "b")
        await until("b is gone", lambda: not server.core.lookup(PIECES, "kube-system", "kube-dns-b"))


async def test_kube_dns_comes_back_with_its_address() -> None:
    async with api_server() as server, addons(server):
        await server.system.delete(SERVICES, "kube-dns", "kube-system")
        await server.system.delete(ENDPOINT_SLICES, "kube-dns-a", "kube-system")

        def found() -> tuple[Obj, Obj] | None:
            service = server.core.lookup(GroupResource("", "services"), "kube-system", "kube-dns")
            piece = server.core.lookup(PIECES, "kube-system", "kube-dns-a")
            return (service, piece) if service and piece else None

        service, piece = await until("both are there again", found)
        assert service["spec"]["clusterIP"] == "10.96.0.10"
        assert {port["name"]: port["port"] for port in service["spec"]["ports"]} == {
            "dns": 53,
            "dns-tcp": 53,
            "metrics": 9153,
        }
        assert piece["endpoints"][0]["addresses"] == ["192.0.2.1"]
        old = server.core.lookup(GroupResource("", "endpoints"), "kube-system", "kube-dns")
        assert old and old["subsets"][0]["addresses"] == [{"ip": "192.0.2.1", "nodeName": "a"}]


async def test_dns_servers_that_are_installed_take_over_and_give_back() -> None:
    template = {"metadata": {"labels": SELECTOR}, "spec": {"containers": [{"name": "dns", "image": "coredns"}]}}
    deployment = {
        "metadata": {"name": "coredns"},
        "spec": {"selector": {"matchLabels": SELECTOR}, "template": template},
    }
    installed = {"spec": {"selector": SELECTOR, "ports": [{"name": "udp-53", "port": 53, "protocol": "UDP"}]}}
    async with cluster(nodes=1) as (server, _), addons(server):

        def endpoints() -> dict[str, tuple[str, int]]:
            """Addresses that the Service leads to, with the name and number of the port for questions."""
            slices = [entry.peek() for entry in server.core.registries[PIECES].cache.range("kube-system")]
            return {
                end["addresses"][0]: (each["ports"][0]["name"], each["ports"][0]["port"])
                for each in slices
                if each["metadata"]["labels"]["kubernetes.io/service-name"] == "kube-dns"
                for end in each["endpoints"] or ()
                if end["conditions"]["ready"]
            }

        own = {"192.0.2.1": ("dns", 10053)}
        assert endpoints() == own
        await server.system.patch(SERVICES, "kube-dns", installed, "kube-system")
        await until("its port has its name", lambda: endpoints() == {"192.0.2.1": ("udp-53", 10053)})
        await server.system.create(DEPLOYMENTS, deployment, "kube-system")
        await until(
            "pods answer", lambda: list(endpoints().values()) == [("udp-53", 53)] and "192.0.2.1" not in endpoints()
        )
        await server.system.delete(DEPLOYMENTS, "coredns", "kube-system")
        await until("no pod is left", lambda: endpoints() == {"192.0.2.1": ("udp-53", 10053)})
        await server.system.delete(SERVICES, "kube-dns", "kube-system")
        await until("all is as before", lambda: endpoints() == own)
