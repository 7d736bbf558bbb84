"""History and undo against somebody who means harm."""

from __future__ import annotations

import asyncio
import base64
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding

from navarch.api.well_known import MASTERS
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.inprocess.client import InProcessClient
from navarch.apiserver.request import User
from navarch.apiserver.server import ApiServer
from navarch.client.resources import CERTIFICATE_REQUESTS, CONFIG_MAPS, NAMESPACES, ROLE_BINDINGS, SECRETS
from navarch.history.config import PATH, HistoryConfig
from navarch.machinery.deny_list import DENY_LIST
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.testing.inprocess import api_server


@pytest.fixture
async def api(tmp_path: Path) -> AsyncIterator[ApiServer]:
    async with api_server(config=ApiServerConfig(history=HistoryConfig(tmp_path / "history.db"))) as server:
        yield server


def person(api: ApiServer, name: str, *groups: str) -> InProcessClient:
    return api.client(User(name, groups=(*groups, "system:authenticated")), "test")


async def ask(client: InProcessClient, what: str, **query: str) -> Obj:
    return await client.raw("GET", PATH + what, query)


async def hand_over(api: ApiServer, namespace: str, user: str) -> InProcessClient:
    binding = {
        "metadata": {"name": "owner"},
        "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "User", "name": user}],
    }
    await api.system.create(ROLE_BINDINGS, binding, namespace)
    return person(api, user)


async def test_a_tenant_sees_nothing_of_an_earlier_namespace_of_the_same_name(api: ApiServer) -> None:
    alice, old, new = person(api, "alice", MASTERS), "Zm9ybWVy", "bGF0dGVy"
    await alice.create(NAMESPACES, {"metadata": {"name": "shop"}})
    made = await alice.create(SECRETS, {"metadata": {"name": "a"}, "data": {"x": old}}, "shop")
    await alice.delete(SECRETS, "a", "shop")
    await alice.delete(NAMESPACES, "shop")
    await alice.update(NAMESPACES, await alice.get(NAMESPACES, "shop") | {"spec": {}}, subresource="finalize")
    await api.system.create(NAMESPACES, {"metadata": {"name": "shop"}})
    tenant, then = await hand_over(api, "shop", "tenant"), made["metadata"]["resourceVersion"]
    await tenant.create(SECRETS, {"metadata": {"name": "a"}, "data": {"x": new}}, "shop")

    named = {"kind": "secret", "namespace": "shop", "name": "a"}
    for query in (named, {}):
        for what in ("changes", "diff", "undo"):
            told = str(await ask(tenant, what, since=then, objects="true", **query))
            assert [word for word in (old, "alice", new) if word in told] == [new]
    with pytest.raises(StatusError, match="did not exist"):
        await ask(tenant, "object", at=then, **named)
    assert (await ask(alice, "object", at=then, **named))["object"] == made


async def test_a_node_reads_no_past(api: ApiServer) -> None:
    with pytest.raises(StatusError, match="nodes may not"):
        await ask(person(api, "system:node:a", "system:nodes"), "changes")


async def test_one_user_does_not_take_all_turns(api: ApiServer) -> None:
    flood = [asyncio.create_task(ask(person(api, "mallory"), "changes")) for _ in range(30)]
    await flood[0]
    await ask(api.system, "changes")
    served_before = sum(task.done() for task in flood)
    await asyncio.gather(*flood)
    assert served_before < 15


async def test_undoing_a_thief_takes_what_they_disguised_and_keeps_the_revocation(api: ApiServer) -> None:
    admin = person(api, "admin", MASTERS)
    owner = {"apiVersion": "v1", "kind": "Namespace", "name": "default", "uid": "1", "controller": True}
    await admin.create(CONFIG_MAPS, {"metadata": {"name": "disguised", "ownerReferences": [owner]}}, "default")
    await admin.create(CONFIG_MAPS, {"metadata": DENY_LIST._asdict(), "data": {"serial.1": ""}}, DENY_LIST.namespace)
    steps = (await ask(admin, "undo", user="admin", force="true"))["items"]
    assert [step["name"] for step in steps if step["before"] != step["after"]] == ["disguised"]
    (step,) = (await ask(admin, "undo", kind="cm", **DENY_LIST._asdict()))["items"]
    assert step["before"] != step["after"]


async def test_undo_asks_for_no_certificate_in_the_administrators_name(api: ApiServer) -> None:
    subject = x509.Name.from_rfc4514_string("CN=system:node:a,O=system:nodes")
    pem = (
        x509.CertificateSigningRequestBuilder(subject)
        .sign(Ed25519PrivateKey.generate(), None)
        .public_bytes(Encoding.PEM)
    )
    spec = {
        "request": base64.b64encode(pem).decode(),
        "signerName": "kubernetes.io/kube-apiserver-client-kubelet",
        "usages": ["digital signature", "client auth"],
    }
    await api.system.create(CERTIFICATE_REQUESTS, {"metadata": {"name": "bait"}, "spec": spec})
    await person(api, "mallory", MASTERS).delete(CERTIFICATE_REQUESTS, "bait")
    (step,) = (await ask(api.system, "undo", user="mallory", force="true"))["items"]
    assert step["after"] is None
    assert "in your name" in step["conflicts"][0]
