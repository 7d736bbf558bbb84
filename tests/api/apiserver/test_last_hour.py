"""The last hour of usage is for those who may read metrics.k8s.io, and nothing is said of nodes that say nothing."""

from __future__ import annotations

from typing import Any

from tests.support.objects import pod

from navarch.apiserver.request import User
from navarch.client.resources import PODS, ROLE_BINDINGS, ROLES
from navarch.machinery.errors import StatusError
from navarch.testing.inprocess import cluster


async def test_rights_are_those_to_metrics_and_hollow_nodes_are_silent() -> None:
    async with cluster(nodes=2) as (server, _):
        admin, ann = server.system, server.client(User("ann", groups=("system:authenticated",)))

        async def ask(query: str, who: Any = ann) -> Any:
            try:
                return await who.raw("GET", f"/navarch/usage?{query}")
            except StatusError as error:
                return error.code

        await admin.create(PODS, pod("p", nodeName="hollow-1"), "default")
        assert await ask("namespace=default&pod=p") == 403
        rule = {"apiGroups": ["metrics.k8s.io"], "resources": ["pods", "nodes"], "verbs": ["get"]}
        await admin.create(ROLES, {"metadata": {"name": "r"}, "rules": [rule]}, "default")
        binding = {"roleRef": {"kind": "Role", "name": "r"}, "subjects": [{"kind": "User", "name": "ann"}]}
        await admin.create(ROLE_BINDINGS, {"metadata": {"name": "r"}, **binding}, "default")

        answer = await ask("namespace=default&pod=p")
        assert (answer["series"], answer["silent"]) == ([], ["hollow-1"])
        refused = ("namespace=default", "namespace=kube-system&pod=p", "node=hollow-0")
        assert [await ask(query) for query in refused] == [403, 403, 403]
        assert await ask("node=hollow-0&namespace=default") == await ask("") == 400
        assert await ask("namespace=default&pod=other") == await ask("namespace=gone", admin) == 404
        assert await ask("namespace=default&labelSelector=a%20b", admin) == 400
        assert (await ask("namespace=default&labelSelector=a", admin))["silent"] == ["hollow-0", "hollow-1"]
