"""What a cluster cannot do without comes back when it is deleted or broken."""

from __future__ import annotations

import pytest

from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.server import ApiServer
from navarch.client.interface import Resource
from navarch.client.resources import (
    CONFIG_MAPS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    FLOW_SCHEMAS,
    NAMESPACES,
    PRIORITY_CLASSES,
    PRIORITY_LEVELS,
    SERVICES,
)
from navarch.cluster.certificates import Authority
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource, Obj
from navarch.testing.inprocess import api_server, until

CONFIG = ApiServerConfig(advertise_address="192.0.2.1", client_ca_pem=Authority.new("a").pem)
DELETED: tuple[tuple[Resource, str, str], ...] = (
    (SERVICES, "default", "kubernetes"),
    (ENDPOINTS, "default", "kubernetes"),
    (ENDPOINT_SLICES, "default", "kubernetes"),
    (CONFIG_MAPS, "kube-system", "extension-apiserver-authentication"),
    (CONFIG_MAPS, "kube-system", "kube-apiserver-legacy-service-account-token-tracking"),
    (FLOW_SCHEMAS, "", "exempt"),
    (FLOW_SCHEMAS, "", "global-default"),
    (PRIORITY_LEVELS, "", "catch-all"),
    (PRIORITY_LEVELS, "", "workload-low"),
)


def now(server: ApiServer, resource: Resource, namespace: str, name: str) -> Obj | None:
    return server.core.lookup(GroupResource(resource.group, resource.plural), namespace, name)


async def test_what_is_deleted_is_made_again_as_it_was() -> None:
    async with api_server(config=CONFIG) as server:
        before = {key: now(server, *key) for key in DELETED}
        for resource, namespace, name in DELETED:
            await server.system.delete(resource, name, namespace)

        def again() -> bool:
            found = {key: now(server, *key) for key in DELETED}
            return all(
                found[key] and found[key]["metadata"]["uid"] != old["metadata"]["uid"] for key, old in before.items()
            )  # type: ignore[index]

        await until("all are there again", again)
        for key, old in before.items():
            new = now(server, *key)
            assert new and old
            assert [new.get(part) for part in ("spec", "subsets", "endpoints", "ports", "data")] == [
                old.get(part) for part in ("spec", "subsets", "endpoints", "ports", "data")
            ]


async def test_a_namespace_that_is_gone_and_endpoints_that_lead_nowhere() -> None:
    async with api_server(config=CONFIG) as server:
        await server.system.delete(NAMESPACES, "kube-node-lease")
        ending = await server.system.get(NAMESPACES, "kube-node-lease")
        await server.system.update(NAMESPACES, {**ending, "spec": {"finalizers": []}}, subresource="finalize")
        broken = await server.system.get(ENDPOINT_SLICES, "kubernetes", "default")
        await server.system.update(ENDPOINT_SLICES, {**broken, "endpoints": []}, "default")

        def mended() -> bool:
            space = now(server, NAMESPACES, "", "kube-node-lease")
            piece = now(server, ENDPOINT_SLICES, "default", "kubernetes")
            return bool(space and piece and piece["endpoints"] and "deletionTimestamp" not in space["metadata"])

        await until("both are right again", mended)


async def test_priority_classes_of_the_system_stay() -> None:
    async with api_server() as server:
        with pytest.raises(StatusError) as refused:
            await server.system.delete(PRIORITY_CLASSES, "system-node-critical")
        assert refused.value.code == 403
        assert refused.value.message == (
            'priorityclasses.scheduling.k8s.io "system-node-critical" is forbidden: '
            "this is a system priority class and cannot be deleted"
        )


@pytest.mark.parametrize(("address", "port"), [("0.0.0.0", 6443), ("192.0.2.1", 0)])
async def test_a_server_that_cannot_say_where_it_is_starts_and_is_no_endpoint(address: str, port: int) -> None:
    async with api_server(config=ApiServerConfig(advertise_address=address, advertise_port=port)) as server:
        assert not (await server.system.list(ENDPOINTS, "default")).items
