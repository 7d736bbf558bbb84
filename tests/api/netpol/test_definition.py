"""ClusterNetworkPolicy is served with nothing to install, and gives way to who installs it all the same."""

from __future__ import annotations

from collections.abc import AsyncGenerator

import pytest
from tests.support.network_policies import cluster_policy

from navarch.client.informer import Informer, InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import CLUSTER_NETWORK_POLICIES, CUSTOM_RESOURCE_DEFINITIONS
from navarch.cluster.addons import definitions
from navarch.cluster.addons.definitions import DefinitionController, Observed, marked
from navarch.controlloop.loop import ControllerLoop
from navarch.machinery.clock import RealWorld
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.netpol import definition
from navarch.testing.inprocess import api_server, until

OURS = marked(definition.definition())
NAME = OURS["metadata"]["name"]


@pytest.fixture
async def client(monkeypatch: pytest.MonkeyPatch) -> AsyncGenerator[Client]:
    monkeypatch.setattr(definitions, "PAUSE_SECONDS", 0.05)
    async with api_server() as server:
        informers = InformerFactory(server.system, server.world)
        loop = ControllerLoop(
            DefinitionController([OURS], server.world), server.system, informers, server.world, concurrency=1
        )
        informers.start()
        await loop.start()
        await until("it is served", lambda: server.system.create(CLUSTER_NETWORK_POLICIES, cluster_policy("first")))
        yield server.system
        await loop.stop()
        await informers.stop()


async def test_mistakes_are_refused_by_field(client: Client) -> None:
    good = {"action": "Deny", "to": [{"networks": ["10.0.0.0/8"]}]}
    await client.create(CLUSTER_NETWORK_POLICIES, cluster_policy("good", egress=[good]))
    backwards = {"tcp": {"destinationPort": {"range": {"start": 2, "end": 1}}}}
    for field, mistake in {
        ".action": {"action": "Allow"},
        ".to": {"to": []},
        ".to[0]": {"to": [{"nodes": {}, "namespaces": {}}]},
        ".to[0].networks[0]": {"to": [{"networks": ["10.0.0.0"]}]},
        ".protocols[0].tcp.destinationPort.range": {"protocols": [backwards]},
        "": {"protocols": [{"destinationNamedPort": "web"}]},
    }.items():
        with pytest.raises(StatusError) as refused:
            await client.create(CLUSTER_NETWORK_POLICIES, cluster_policy("bad", egress=[good | mistake]))
        assert f"spec.egress[0]{field}: " in refused.value.message


def _described(description: str) -> Obj:
    other = definition.definition()
    other["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["description"] = description
    return other


async def test_an_earlier_definition_of_ours_is_upgraded(client: Client) -> None:
    async def is_upgraded() -> bool:
        return (await client.get(CUSTOM_RESOURCE_DEFINITIONS, NAME))["spec"]["versions"] == OURS["spec"]["versions"]

    await client.patch(CUSTOM_RESOURCE_DEFINITIONS, NAME, marked(_described("Earlier.")), type="merge")
    await until("it is upgraded", is_upgraded)


async def test_another_definition_is_applied_without_conflict_and_stays(client: Client) -> None:
    async def is_disowned() -> bool:
        return "f:versions" not in str((await client.get(CUSTOM_RESOURCE_DEFINITIONS, NAME))["metadata"])

    await until("nobody owns the versions", is_disowned)
    other = _described("Theirs.")
    other["metadata"]["annotations"] = {"api-approved.kubernetes.io": "https://example.com/later"}
    applied = await client.patch(CUSTOM_RESOURCE_DEFINITIONS, NAME, other, type="apply", field_manager="theirs")
    later = marked(_described("A later one of ours."))
    assert not DefinitionController([OURS], RealWorld()).reconcile(Observed(later, applied, 0), 0).actions
    assert await client.get(CLUSTER_NETWORK_POLICIES, "first")


async def test_a_deleted_definition_comes_back_and_is_watched_again(client: Client) -> None:
    informer = Informer(client, CLUSTER_NETWORK_POLICIES, RealWorld())
    informer.start()
    await informer.synced
    uid = (await client.delete(CUSTOM_RESOURCE_DEFINITIONS, NAME))["metadata"]["uid"]

    async def is_back() -> bool:
        found = await client.get(CUSTOM_RESOURCE_DEFINITIONS, NAME)
        return found["metadata"]["uid"] != uid and "Established" in str(found["status"])

    await until("it is back", is_back)
    await until("it is served", lambda: client.create(CLUSTER_NETWORK_POLICIES, cluster_policy("second")))
    await until("the watch follows", lambda: [each["metadata"]["name"] for each in informer.list()] == ["second"])
    await informer.stop()
