"""An isolated server calls nobody and shares no token. Each case also runs on an ordinary server, which does."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest
from tests.support import custom
from tests.support.objects import pod

from navarch.apiserver.auth.configuration import Authentication
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.request import User
from navarch.client.interface import Client, Resource
from navarch.client.resources import CONFIG_MAPS, NODES, PODS, SECRETS, SERVICE_ACCOUNTS, SERVICES
from navarch.cluster.certificates import new_key_pem
from navarch.machinery.errors import StatusError
from navarch.store.encryption import configuration
from navarch.store.memory import MemoryStore
from navarch.testing.inprocess import api_server, until


class Outside:
    """A port that counts connections, and ends them."""

    port = calls = 0

    def called(self, _: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.calls += 1
        writer.close()


@pytest.fixture
async def outside() -> AsyncIterator[Outside]:
    made = Outside()
    async with await asyncio.start_server(made.called, "127.0.0.1") as server:
        made.port = server.sockets[0].getsockname()[1]
        yield made


async def is_believed(client: Client, token: str) -> bool:
    review = await client.raw("POST", "/apis/authentication.k8s.io/v1/tokenreviews", body={"spec": {"token": token}})
    return bool(review["status"].get("authenticated"))


async def admission(client: Client, port: int) -> None:
    hook = {
        "name": "a.example.com",
        "clientConfig": {"url": f"https://127.0.0.1:{port}"},
        "rules": [{"apiGroups": [""], "apiVersions": ["*"], "operations": ["*"], "resources": ["configmaps"]}],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    for kind in ("mutating", "validating"):
        resource = Resource("admissionregistration.k8s.io", "v1", f"{kind}webhookconfigurations", False)
        await client.create(resource, {"metadata": {"name": "a"}, "webhooks": [hook]})
    await client.create(CONFIG_MAPS, {"metadata": {"name": "a"}}, "default")


async def conversion(client: Client, port: int) -> None:
    definition = custom.definition(custom.version(), custom.version("v2", storage=False))
    webhook = {"clientConfig": {"url": f"https://127.0.0.1:{port}"}, "conversionReviewVersions": ["v1"]}
    definition["spec"]["conversion"] = {"strategy": "Webhook", "webhook": webhook}
    await client.raw("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", body=definition)
    widgets = Resource(custom.GROUP, "v2", "widgets", True)
    await until("it is served", lambda: client.create(widgets, custom.widget("a", api="v2"), "default"))


async def extension(client: Client, port: int) -> None:
    service = {"metadata": {"name": "a"}, "spec": {"type": "ExternalName", "externalName": "localhost"}}
    await client.create(SERVICES, service, "default")
    place = {"namespace": "default", "name": "a", "port": port}
    spec = {"group": "a.io", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1, "service": place}
    services = Resource("apiregistration.k8s.io", "v1", "apiservices", False)
    await client.create(services, {"metadata": {"name": "v1.a.io"}, "spec": spec})

    async def is_checked() -> bool:
        return "FailedDiscoveryCheck" in str(await client.get(services, "v1.a.io"))

    await until("it is checked", is_checked)


async def kubelet(client: Client, port: int) -> None:
    addresses = [{"type": "InternalIP", "address": "127.0.0.1"}]
    status = {"addresses": addresses, "daemonEndpoints": {"kubeletEndpoint": {"Port": port}}}
    await client.create(NODES, {"metadata": {"name": "a"}, "status": status})
    await client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, "default")
    await client.create(PODS, pod(nodeName="a"), "default")
    await client.raw("GET", "/api/v1/namespaces/default/pods/p/log")


async def token_webhook(client: Client, port: int) -> None:
    await is_believed(client, "unknown")


@pytest.mark.parametrize("isolated", [False, True])
@pytest.mark.parametrize("provoke", [admission, conversion, extension, kubelet, token_webhook])
async def test_nobody_is_called(
    outside: Outside, tmp_path: Path, provoke: Callable[[Client, int], Awaitable[None]], isolated: bool
) -> None:
    (file := tmp_path / "webhook").write_text(f"""
        clusters: [{{name: a, cluster: {{server: "https://127.0.0.1:{outside.port}"}}}}]
        users: [{{name: a, user: {{}}}}]
        contexts: [{{name: a, context: {{cluster: a, user: a}}}}]
        current-context: a""")
    config = ApiServerConfig(isolated=isolated, authentication=Authentication(webhook_kubeconfig=str(file)))
    async with api_server(config=config) as server:
        with suppress(StatusError):
            await provoke(server.system, outside.port)
    assert (outside.calls == 0) == isolated


async def test_webhooks_that_must_agree_hold_up_no_write(outside: Outside) -> None:
    async with api_server(config=ApiServerConfig(isolated=True)) as server:
        await admission(server.system, outside.port)
        assert await server.system.get(CONFIG_MAPS, "a", "default")


async def test_no_token_holds_in_both() -> None:
    store, config = MemoryStore(), ApiServerConfig(token_key_pem=new_key_pem(), fixed_tokens={"fixed": User("a")})
    path = "/api/v1/namespaces/default/serviceaccounts/a/token"
    secret = {
        "metadata": {"name": "bootstrap-token-abcdef"},
        "type": "bootstrap.kubernetes.io/token",
        "stringData": {"token-id": "abcdef", "token-secret": "0" * 16, "usage-bootstrap-authentication": "true"},
    }
    async with (
        api_server(store=store, config=config) as first,
        api_server(store=store, config=replace(config, isolated=True)) as copy,
    ):
        await first.system.create(SERVICE_ACCOUNTS, {"metadata": {"name": "a"}}, "default")
        await first.system.create(SECRETS, secret, "kube-system")
        tokens = ["fixed", "abcdef." + "0" * 16]
        tokens += [(await s.system.raw("POST", path, body={"spec": {}}))["status"]["token"] for s in (first, copy)]
        assert [await is_believed(first.system, token) for token in tokens] == [True, True, True, False]
        assert [await is_believed(copy.system, token) for token in tokens] == [False, False, False, True]


async def test_a_kms_is_refused() -> None:
    rules = configuration.parse(b"""
        apiVersion: apiserver.config.k8s.io/v1
        kind: EncryptionConfiguration
        resources: [{resources: [secrets], providers: [{kms: {apiVersion: v2, name: a, endpoint: "unix:///none"}}]}]""")
    with pytest.raises(ValueError, match="calls no KMS"):
        async with api_server(config=ApiServerConfig(isolated=True, encryption=rules)):
            pass
