"""A node, or a stolen token, gets what a node needs and nothing with which it could harm the others."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from tests.support.objects import claim

from navarch.api.storage import matching
from navarch.api.well_known import JOINING_NODES, LOCAL_PROVISIONER
from navarch.apiserver.request import User
from navarch.apiserver.server import ApiServer
from navarch.client.interface import Client
from navarch.client.resources import (
    CONFIG_MAPS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    SECRETS,
)
from navarch.cluster import pki, planes
from navarch.cluster.addons.objects import ADDON_MANAGER, STANDARD, publish
from navarch.cluster.certificates import Authority
from navarch.cluster.controlplane import ControlPlane
from navarch.controllers.certificates.serving_approver import Reserved, ServingApprovingController
from navarch.controllers.registry import Entry
from navarch.controlloop.plan import Create
from navarch.host import config_file
from navarch.kubelet.certificate_manager import CertificateManager
from navarch.kubelet.volumes.provisioner import LocalProvisioner, ObservedClaim
from navarch.machinery.errors import StatusError
from navarch.node.layout import MachineLayout
from navarch.node.spec import CONFIG_MAP, ClusterSpec
from navarch.testing.inprocess import api_server, until

SECOND = planes.Plane("second", "192.0.2.20", MachineLayout().plane(1), ("api.example.com", "192.0.2.21"))
ELSEWHERE = planes.names_elsewhere({"second": config_file.encode([SECOND])}, "first")
RESERVED = Reserved("first", {"kubernetes", "first", "192.0.2.1"}, ClusterSpec().cidrs, ELSEWHERE)


@pytest.fixture
async def server() -> AsyncIterator[ApiServer]:
    async with api_server() as made:
        await publish(made.system, ClusterSpec())
        status = {"addresses": [{"type": "InternalIP", "address": "192.0.2.2"}]}
        await made.system.create(NODES, {"metadata": {"name": "a"}, "status": status})
        plane, ca = ControlPlane(made), Authority.new("kubernetes")
        more = [Entry(ServingApprovingController(lambda: RESERVED), ADDON_MANAGER)]
        await plane.start(ClusterSpec(), "", scheduler=False, signing=(ca.pem, ca.key_pem), more=more)
        yield made
        await plane.stop()


def node(server: ApiServer, name: str) -> Client:
    return server.client(User(f"system:node:{name}", groups=("system:nodes", "system:authenticated")))


async def test_a_token_adds_a_node_but_takes_none_over(server: ApiServer, tmp_path: Path) -> None:
    thief = server.client(User("system:bootstrap:abcdef", groups=(JOINING_NODES, "system:authenticated")))
    await CertificateManager(tmp_path / "b.pem", "b", thief, server.world).renew()
    with pytest.raises(StatusError, match='a node "a" exists already'):
        await CertificateManager(tmp_path / "a.pem", "a", thief, server.world).renew()
    for name in ("A", "a.", "a/b", ""):
        with pytest.raises(StatusError, match="no valid name"):
            await CertificateManager(tmp_path / "bad.pem", name, thief, server.world).renew()
    assert await thief.get(CONFIG_MAPS, CONFIG_MAP.name, CONFIG_MAP.namespace)
    for who, resource in (
        (thief, SECRETS),
        (thief, PODS),
        (node(server, "b"), SECRETS),
        (node(server, "b"), CONFIG_MAPS),
    ):
        with pytest.raises(StatusError, match="forbidden"):
            await who.list(resource, "kube-system")


@pytest.mark.parametrize(
    ("name", "address", "why"),
    [
        ("b", "192.0.2.1", "belongs to the API server"),
        ("kubernetes", "192.0.2.3", "belongs to the API server"),
        ("b", "192.0.2.21", "belongs to the API server"),
        ("api.example.com", "192.0.2.3", "belongs to the API server"),
        ("KUBERNETES", "192.0.2.3", "no valid name"),
        ("kubernetes.", "192.0.2.3", "no valid name"),
        ("b", "192.0.2.2", "belongs to node a"),
        ("b", "10.96.0.1", "lies in 10.96.0.0/16"),
        ("b", "::ffff:10.96.0.1", "where no node is"),
        ("webhook.default.svc", "192.0.2.3", "could be the name of a Service"),
    ],
)
async def test_no_node_passes_for_another_server(
    server: ApiServer, tmp_path: Path, name: str, address: str, why: str
) -> None:
    with pytest.raises(ValueError, match=f"Denied: .*{why}"):
        await CertificateManager(tmp_path / "pem", name, node(server, name), server.world, addresses=[address]).renew()


@pytest.mark.parametrize(("name", "address"), [("a", "192.0.2.9"), ("first", "192.0.2.1"), ("second", "192.0.2.20")])
async def test_a_node_with_a_new_address_gets_a_new_certificate(
    server: ApiServer, tmp_path: Path, name: str, address: str
) -> None:
    file = tmp_path / "serving.pem"
    await CertificateManager(file, name, node(server, name), server.world, addresses=["192.0.2.8"]).renew()
    renewing = asyncio.create_task(
        CertificateManager(file, name, node(server, name), server.world, addresses=[address]).run()
    )
    await until("it is renewed", lambda: pki.names_in(file) == {name, address})
    renewing.cancel()


async def test_a_node_writes_its_own_folders_as_volumes_and_no_others(server: ApiServer) -> None:
    a, b = node(server, "a"), node(server, "b")
    wanted = claim("data")
    wanted["metadata"]["annotations"] = {matching.PROVISIONER: LOCAL_PROVISIONER}
    await server.system.create(PERSISTENT_VOLUME_CLAIMS, wanted, "default")
    to_a, to_b = ({"metadata": {"annotations": {matching.SELECTED_NODE: name}}} for name in "ab")
    sent = await a.patch(PERSISTENT_VOLUME_CLAIMS, "data", to_a, "default")
    with pytest.raises(StatusError, match="may only update PVC status"):
        await b.patch(PERSISTENT_VOLUME_CLAIMS, "data", to_b, "default")

    actions = LocalProvisioner(["a"], None).reconcile(ObservedClaim(sent, STANDARD, None), 0).actions
    (volume,) = (action.object for action in actions if isinstance(action, Create))
    secret = {"driver": "d", "volumeHandle": "h", "nodePublishSecretRef": {"name": "s", "namespace": "kube-system"}}
    for who, change in (
        (b, {}),
        (a, {"local": None, "csi": secret}),
        (a, {"claimRef": None}),
        (a, {"nodeAffinity": None}),
    ):
        spec = {field: value for field, value in (volume["spec"] | change).items() if value}
        with pytest.raises(StatusError, match="can only write local volumes"):
            await who.create(PERSISTENT_VOLUMES, {**volume, "spec": spec})
    name = (await a.create(PERSISTENT_VOLUMES, volume))["metadata"]["name"]
    with pytest.raises(StatusError, match="can only write local volumes"):
        await b.delete(PERSISTENT_VOLUMES, name)
    await a.delete(PERSISTENT_VOLUMES, name)
