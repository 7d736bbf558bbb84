"""One object that cannot be read: the server starts and serves the rest, names it, and lets an administrator delete it."""

from __future__ import annotations

import asyncio
import base64
from typing import Any, cast

import pytest
from tests.support import requests
from tests.support.apiserver import api_server

from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.request import User
from navarch.apiserver.server import ApiServer
from navarch.apiserver.storage.watchers import Change, Encoder, Watcher
from navarch.client.interface import Resource
from navarch.client.resources import CONFIG_MAPS, SECRETS
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource
from navarch.store.encryption.configuration import Rules, parse
from navarch.store.interface import Write
from navarch.store.memory import MemoryStore

ROLES = Resource("rbac.authorization.k8s.io", "v1", "clusterroles", namespaced=False)
BINDINGS = Resource("rbac.authorization.k8s.io", "v1", "clusterrolebindings", namespaced=False)
MAPS = "/api/v1/namespaces/default/configmaps"
BAD = "/registry/core/configmaps/default/bad"
UNSAFE = "ignoreStoreReadErrorWithClusterBreakingPotential=true"
TOKENS = {"root": User("root", groups=("system:masters",)), "jane": User("jane", groups=("system:authenticated",))}


def sealed_with(letter: str) -> Rules:
    key = base64.b64encode(letter.encode() * 32).decode()
    providers = f"[{{aesgcm: {{keys: [{{name: {letter}, secret: {key}}}]}}}}]"
    head = "{kind: EncryptionConfiguration, apiVersion: apiserver.config.k8s.io/v1, resources: "
    return parse(f"{head}[{{resources: [secrets], providers: {providers}}}]}}".encode())


async def send(server: ApiServer, method: str, url: str, body: Any = None, token: str = "root") -> tuple[int, Any]:
    return await requests.send(server, method, url, body, token=token)


async def names(server: ApiServer, url: str) -> list[str]:
    return [item["metadata"]["name"] for item in (await send(server, "GET", url))[1]["items"]]


@pytest.mark.parametrize("value", [b"", b"no JSON", b"[]", b'{"a":1}', b'{"apiVersion":"v1","kind":"ConfigMap"}'])
async def test_what_is_no_object(value: bytes) -> None:
    store, config = MemoryStore(), ApiServerConfig(fixed_tokens=TOKENS)
    async with api_server(store=store, config=config) as server:
        for namespace in ("default", "kube-public"):
            await server.system.create(CONFIG_MAPS, {"metadata": {"name": "good"}}, namespace)
    await store.commit([Write(BAD, value)])
    async with api_server(store=store, config=config) as server:
        assert (await send(server, "GET", f"{MAPS}/good"))[0] == 200
        assert await names(server, "/api/v1/namespaces/kube-public/configmaps") == ["good"]
        for path in (MAPS, "/api/v1/configmaps"):
            code, status = await send(server, "GET", path)
            assert (code, status["reason"]) == (500, "StorageReadError")
            assert status["message"] == "failed to read one or more configmaps from the storage"
            assert [cause["field"] for cause in status["details"]["causes"]] == [BAD]
        for method in ("GET", "DELETE"):
            code, status = await send(server, method, f"{MAPS}/bad")
            assert code == 500 and f"corrupt object, Code: 7, Key: {BAD}" in status["message"]
        assert (await send(server, "POST", MAPS, {"metadata": {"name": "bad"}}))[0] == 409

        assert (await send(server, "DELETE", f"{MAPS}/bad?{UNSAFE}&gracePeriodSeconds=0"))[0] == 422
        code, status = await send(server, "DELETE", f"{MAPS}/bad?{UNSAFE}")
        assert (code, status["details"]) == (200, {"name": "bad", "kind": "ConfigMap"})
        assert await store.get(BAD) is None
        assert await names(server, MAPS) == ["good"]
        assert (await send(server, "DELETE", f"{MAPS}/good?{UNSAFE}"))[0] == 200


async def test_watchers_are_not_told_that_it_was_deleted() -> None:
    store, told, ended = MemoryStore(), list[Change](), asyncio.Event()
    async with api_server(store=store, config=ApiServerConfig(fixed_tokens=TOKENS)) as server:
        made = await server.system.create(CONFIG_MAPS, {"metadata": {"name": "bad"}}, "default")
        before, fanout = store.revision, server.core.caches[GroupResource("", "configmaps")].fanout
        watcher = Watcher(fanout, cast("Encoder", None), told.extend, ended.set, None, None, False)
        watcher.whole = True
        fanout.watch(watcher, before)
        await store.commit([Write(BAD, b"k8s:enc:aesgcm:v1:new:")])
        assert (await send(server, "GET", MAPS))[0] == 500
        assert ended.is_set() and not told
        with pytest.raises(StatusError, match="too old resource version"):
            async for _ in server.system.watch(CONFIG_MAPS, resource_version=made["metadata"]["resourceVersion"]):
                break


async def test_what_another_key_has_sealed() -> None:
    store, secrets = MemoryStore(), "/api/v1/secrets"
    async with api_server(store=store, config=ApiServerConfig(encryption=sealed_with("a"))) as server:
        await server.system.create(SECRETS, {"metadata": {"name": "s"}}, "default")
    config = ApiServerConfig(encryption=sealed_with("b"), fixed_tokens=TOKENS)
    async with api_server(store=store, config=config) as server:
        await server.system.create(SECRETS, {"metadata": {"name": "t"}}, "default")
        cause = (await send(server, "GET", secrets))[1]["details"]["causes"][0]
        assert cause["field"] == "/registry/core/secrets/default/s"
        assert "data from the storage is not transformable" in cause["message"]

        rule = {"apiGroups": [""], "resources": ["secrets"], "verbs": ["delete"]}
        await server.system.create(ROLES, {"metadata": {"name": "d"}, "rules": [rule]})
        subject = {"kind": "User", "name": "jane", "apiGroup": ROLES.group}
        role = {"kind": "ClusterRole", "name": "d", "apiGroup": ROLES.group}
        await server.system.create(BINDINGS, {"metadata": {"name": "d"}, "subjects": [subject], "roleRef": role})
        place = f"/api/v1/namespaces/default/secrets/s?{UNSAFE}"
        code, status = await send(server, "DELETE", place, token="jane")
        assert code == 403 and "unsafe-delete-ignore-read-errors" in status["message"]
        assert (await send(server, "DELETE", place))[0] == 200
        assert await names(server, secrets) == ["t"]
