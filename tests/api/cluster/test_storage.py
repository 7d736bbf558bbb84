"""What a fresh cluster has of storage, and what it is not given a second time."""

from __future__ import annotations

import pytest
from tests.support.apiserver import api_server

from navarch.client.resources import CLUSTER_ROLES, STORAGE_CLASSES
from navarch.cluster.addons.objects import LOCAL_VOLUMES, RULES, publish
from navarch.machinery.errors import StatusError
from navarch.node.spec import ClusterSpec


async def test_the_class_is_given_once_and_the_rights_are_kept_up_to_date() -> None:
    async with api_server() as server:
        client = server.system
        await publish(client, ClusterSpec())
        found = await client.get(STORAGE_CLASSES, "standard")
        assert found["metadata"]["annotations"] == {"storageclass.kubernetes.io/is-default-class": "true"}
        await client.delete(STORAGE_CLASSES, "standard")
        role = await client.get(CLUSTER_ROLES, LOCAL_VOLUMES)
        await client.update(CLUSTER_ROLES, {**role, "rules": []})
        await publish(client, ClusterSpec())
        with pytest.raises(StatusError):
            await client.get(STORAGE_CLASSES, "standard")
        assert (await client.get(CLUSTER_ROLES, LOCAL_VOLUMES))["rules"] == RULES[LOCAL_VOLUMES]
