"""Retired versions work wherever an object names one: autoscalers' targets, owners, quotas."""

from __future__ import annotations

import pytest
from tests.support.hollow import cluster, until
from tests.support.objects import deployment

from navarch.client.resources import AUTOSCALERS, CONFIG_MAPS, DEPLOYMENTS, RESOURCE_QUOTAS
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource

NS = "default"
OLD = {"apiVersion": "extensions/v1beta1", "kind": "Deployment"}


async def test_objects_may_name_retired_versions() -> None:
    async with cluster(1) as (server, _):
        client = server.system
        quota = {"metadata": {"name": "two"}, "spec": {"hard": {"count/deployments.extensions": "2"}}}
        await client.create(RESOURCE_QUOTAS, quota, NS)

        def counted(number: str) -> bool:
            found = server.core.lookup(GroupResource("", "resourcequotas"), NS, "two") or {}
            return ((found.get("status") or {}).get("used") or {}).get("count/deployments.extensions") == number

        await until("the quota is counted", lambda: counted("0"))
        owner = await client.create(DEPLOYMENTS, deployment("web"), NS)
        target = {"scaleTargetRef": {**OLD, "name": "web"}, "minReplicas": 3, "maxReplicas": 5}
        await client.create(AUTOSCALERS, {"metadata": {"name": "h"}, "spec": target}, NS)

        def scaled() -> bool:
            return (server.core.lookup(GroupResource("apps", "deployments"), NS, "web") or {})["spec"]["replicas"] == 3

        await until("the autoscaler has its least", scaled)

        for name, uid in (("kept", owner["metadata"]["uid"]), ("left", "0" * 32)):
            reference = {**OLD, "name": "web", "uid": uid}
            await client.create(CONFIG_MAPS, {"metadata": {"name": name, "ownerReferences": [reference]}}, NS)
        maps = GroupResource("", "configmaps")
        await until("what has no owner goes", lambda: server.core.lookup(maps, NS, "left") is None)
        assert server.core.lookup(maps, NS, "kept")

        await client.create(DEPLOYMENTS, deployment("more"), NS)
        await until("the quota is charged", lambda: counted("2"))
        with pytest.raises(StatusError, match="exceeded quota: two"):
            await client.create(DEPLOYMENTS, deployment("too-many"), NS)
