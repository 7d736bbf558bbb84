"""Certificates are renewed and revoked under servers that go on running."""

from __future__ import annotations

import asyncio
import base64
import shutil
import ssl
import time
from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
from click.testing import CliRunner
from cryptography import x509
from OpenSSL import crypto

from navarch.apiserver.outbound.reverse_proxy import streamed
from navarch.apiserver.request import User
from navarch.cli.certificate import command
from navarch.client.http import HttpClient
from navarch.client.informer import InformerFactory
from navarch.client.kubeconfig import load
from navarch.client.resources import CONFIG_MAPS, INGRESSES, NODES, ROLE_BINDINGS, SECRETS
from navarch.cluster import kubeconfig, kubeconfig_copies, pki, rotation, state
from navarch.cluster.addons.objects import ADDON_MANAGER, INGRESS_USER, publish
from navarch.cluster.certificates import YEAR_SECONDS, Authority
from navarch.cluster.config import LOOPBACK, ClusterConfig
from navarch.cluster.controlplane import ApiProcess, ControlPlane, ServingConfig
from navarch.cluster.controlplane_process import rotate, server_config
from navarch.controllers.certificates.serving_approver import Reserved, ServingApprovingController
from navarch.controllers.registry import Entry
from navarch.http.client import Pool
from navarch.http.identity import Identity
from navarch.http.messages import Request, Response
from navarch.http.server import serve
from navarch.http.tls import TlsConfig
from navarch.ingress.issuer import ISSUE, PUBLISHED, Issuer
from navarch.kubelet.auth import Access
from navarch.kubelet.certificate_manager import CertificateManager, due
from navarch.machinery.authorities import with_renewed
from navarch.machinery.clock import RealWorld
from navarch.machinery.deny_list import DENY_LIST
from navarch.machinery.errors import StatusError
from navarch.node.identity import IdentityFiles
from navarch.node.layout import MachineLayout
from navarch.node.trust import Trust
from navarch.store.memory import MemoryStore
from navarch.testing.inprocess import until

DAY = 86400
NO_CHECK_TIME = 0x200000
"""OpenSSL's flag: in a handshake it knows only the machine's clock. `verify` judges by ours."""


class Calendar(RealWorld):
    """A clock that is some days behind."""

    days_ago = 0

    def now(self) -> float:
        return time.time() - self.days_ago * DAY


class Hurried(RealWorld):
    """The same clock, for those who would sleep through many of its days."""

    def __init__(self, calendar: Calendar) -> None:
        super().__init__()
        self._calendar = calendar

    def now(self) -> float:
        return self._calendar.now()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(min(seconds, 0.05))


@dataclass
class Cluster:
    """A control plane, and of a machine that joined all that deals with certificates."""

    config: ClusterConfig
    api: ApiProcess
    plane: ControlPlane
    node: IdentityFiles
    node_client: HttpClient
    node_tls: ssl.SSLContext
    kubelet_port: int

    async def certificate(self, *words: str) -> str:
        layout = self.config.layout
        where = ["--name", layout.name, "--state-root", str(layout.state_root), "--run-root", str(layout.run_root)]
        result = await asyncio.to_thread(CliRunner().invoke, command, [*words, *where], catch_exceptions=False)
        return result.output


@pytest.fixture(autouse=True)
def own_kubeconfig(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))


@asynccontextmanager
async def running(folder: Path, world: Calendar) -> AsyncGenerator[Cluster]:
    config = ClusterConfig(layout=MachineLayout(state_root=folder, run_root=folder / "run"), node_ips=("192.0.2.1",))
    paths = pki.ensure(config, pki.Renewal(now=world.now()))
    serving = ServingConfig(host=LOOPBACK, port=0, certificate=paths.apiserver.cert, key=paths.apiserver.key)
    async with AsyncExitStack() as stack:
        api = await ApiProcess.start(serving, server_config(config, paths), MemoryStore(), world)
        stack.push_async_callback(api.stop)
        await publish(api.server.system, config.spec)
        state.save(config := replace(config, api_port=api.port))
        admin = pki.admin_kubeconfig(config)
        kubeconfig_copies.remember(config, kubeconfig.add_to_user_file(config, admin), admin)
        plane = ControlPlane(api.server)
        stack.push_async_callback(plane.stop)
        approver = ServingApprovingController(lambda: Reserved("first", (), ()))
        more = [Entry(approver, ADDON_MANAGER), Entry(Issuer(Authority), INGRESS_USER)]
        await plane.start(config.spec, paths.ca_cert.read_text(), scheduler=False, signing=paths.authority(), more=more)

        elsewhere = replace(config.layout, state_root=folder / "joined")
        shutil.copytree(config.layout.identity, elsewhere.identity)
        node = IdentityFiles(elsewhere)
        tls = context(node.ca.read_bytes(), Identity(node.client.read_bytes(), b""))
        client = HttpClient(config.nodes[0].server, tls=tls)
        stack.push_async_callback(client.close)
        informers = InformerFactory(client, world)
        stack.push_async_callback(informers.stop)
        trust = Trust(node.ca, client, informers)
        informers.start()
        await trust.wait_synced()
        for manager in (
            CertificateManager(node.client, "node", client, Hurried(world), use=client.identify),
            CertificateManager(node.serving, "node", client, Hurried(world), addresses=config.node_ips),
        ):
            stack.callback(asyncio.create_task(manager.run()).cancel)
        access = Access("node", node.ca.read_bytes(), client, world, trust.is_revoked)

        async def answer(request: Request) -> Response:
            code, _ = await access.check(request)
            if request.raw_query and not code:  # an answer without end, as a log is that somebody follows
                return streamed(200, await client.pool.stream("GET", "/api/v1/pods?watch=1", {}), "text/plain")
            return Response(code or 200, b"")

        kubelet = await serve(answer, LOOPBACK, 0, TlsConfig(certificate=node.serving, key=node.serving))
        stack.push_async_callback(kubelet.close, 0)
        yield Cluster(config, api, plane, node, client, tls, kubelet.port)


def context(ca: bytes, identity: Identity | None) -> ssl.SSLContext:
    made = ssl.create_default_context(cadata=ca.decode())
    made.check_hostname = False
    made.verify_flags |= NO_CHECK_TIME
    assert identity
    identity.load_into(made)
    return made


def as_user() -> ssl.SSLContext:
    found = load(kubeconfig.user_file())
    return context(found.ca, found.identity)


async def status(port: int, tls: ssl.SSLContext, headers: dict[str, str] | None = None) -> int:
    pool = Pool(LOOPBACK, port, tls)
    try:
        return (await pool.request("GET", "/api/v1/nodes", headers or {})).status
    finally:
        pool.close()


def verify(pem: bytes, ca: bytes, now: float) -> None:
    """Raises unless OpenSSL accepts the certificate now, and a month on."""
    for moment in (now, now + 30 * DAY):
        store = crypto.X509Store()
        store.add_cert(crypto.load_certificate(crypto.FILETYPE_PEM, ca))
        store.set_time(datetime.fromtimestamp(moment, UTC))
        crypto.X509StoreContext(store, crypto.load_certificate(crypto.FILETYPE_PEM, pem)).verify_certificate()


async def check_everybody_is_served(cluster: Cluster, now: float) -> None:
    paths, system, port = pki.paths(cluster.config), cluster.api.server.system, cluster.api.port
    ca = paths.ca_cert.read_bytes()
    of_api, of_kubelet = [
        (await asyncio.to_thread(ssl.get_server_certificate, (LOOPBACK, each))).encode()
        for each in (port, cluster.kubelet_port)
    ]
    of_pods = (await system.get(CONFIG_MAPS, "kube-root-ca.crt", "default"))["data"]["ca.crt"].encode()
    for believed in {of_pods, cluster.node.ca.read_bytes(), load(kubeconfig.user_file()).ca}:
        verify(of_api, believed, now)
    verify(of_kubelet, ca, now)
    of_ingress = (await system.get(CONFIG_MAPS, PUBLISHED.name, PUBLISHED.namespace))["data"]["ca.crt"].encode()
    verify(await site_certificate(cluster), of_ingress, now)

    proxy, to_kubelets = (
        context(ca, Identity(pair.cert.read_bytes(), pair.key.read_bytes()))
        for pair in (paths.front_proxy, paths.kubelet_client)
    )
    assert await status(port, as_user()) == 200
    assert await status(port, context(ca, load(paths.break_glass).identity)) == 200
    assert await status(port, proxy, {"x-remote-user": "ann", "x-remote-group": pki.ADMINISTRATORS}) == 200
    assert await status(cluster.kubelet_port, to_kubelets) == 200
    await cluster.node_client.list(NODES)


async def site_certificate(cluster: Cluster) -> bytes:
    return base64.b64decode((await cluster.api.server.system.get(SECRETS, "site", "default"))["data"]["tls.crt"])


async def test_eleven_years_pass_without_a_restart_or_a_refusal(tmp_path: Path) -> None:
    """The years end today, when the first authorities have run out by the machine's clock, too."""
    world = Calendar()
    world.days_ago = 75 * 54
    async with running(tmp_path, world) as cluster:
        system, node, first_ca = cluster.api.server.system, cluster.node, cluster.node.ca.read_bytes()
        spec = {"rules": [{"host": "site.example"}], "tls": [{"secretName": "site"}]}
        await system.create(
            INGRESSES, {"metadata": {"name": "a", "annotations": {ISSUE: "true"}}, "spec": spec}, "default"
        )
        await until("the issuer", lambda: system.get(CONFIG_MAPS, PUBLISHED.name, PUBLISHED.namespace))
        await until("the pods' authority", lambda: system.get(CONFIG_MAPS, "kube-root-ca.crt", "default"))
        assert cluster.plane.controllers

        async def nothing_is_due() -> bool:
            ends = x509.load_pem_x509_certificate(await site_certificate(cluster)).not_valid_after_utc.timestamp()
            return min(due(node.client.read_bytes()), due(node.serving.read_bytes()), ends - 89 * DAY) > world.now()

        while world.days_ago:
            world.days_ago -= 54
            await check_everybody_is_served(cluster, world.now())
            await rotate(cluster.config, cluster.api.server, cluster.plane)
            cluster.plane.controllers.loops[Issuer.name].resync()
            await until("the node and the issuer have renewed", nothing_is_due)

        with pytest.raises(crypto.X509StoreContextError, match="expired"):
            verify(node.client.read_bytes(), first_ca, time.time())
        for tls in (cluster.node_tls, as_user()):
            tls.verify_flags = ssl.VERIFY_X509_STRICT
            assert await status(cluster.api.port, tls) == 200
        proxies = pki.paths(cluster.config).front_proxy_ca.cert.read_text()

        async def is_published() -> bool:
            found = await system.get(CONFIG_MAPS, "extension-apiserver-authentication", "kube-system")
            return proxies in found["data"]["requestheader-client-ca-file"]

        await until("extension servers are told", is_published)


async def test_a_revoked_certificate_loses_its_connections_and_its_owner_gets_another(tmp_path: Path) -> None:
    async with running(tmp_path, Calendar()) as cluster:
        ports = cluster.api.port, cluster.kubelet_port
        serial = next(row.split()[2] for row in (await cluster.certificate("list")).split("\n") if row[:6] == "admin ")
        for which in (("--serial", serial), ("--user", "kubernetes-admin")):
            stolen = as_user()
            if "--user" in which:  # that covers earlier ones
                assert "ca is renewed" in await cluster.certificate("renew")
            pools = [Pool(LOOPBACK, port, stolen) for port in ports]
            streams = [await pool.stream("GET", "/api/v1/pods?watch=1", {}) for pool in pools]
            assert [stream.status for stream in streams] == [200, 200]
            assert (await pools[0].request("GET", "/api", {})).status == 200

            assert "admin.crt is replaced" in await cluster.certificate("revoke", *which)
            assert (await pools[0].request("GET", "/api", {})).status == 401
            for port, pool, stream in zip(ports, pools, streams, strict=True):
                with suppress(ConnectionError):
                    await asyncio.wait_for(stream.read_all(), 30)
                pool.close()
                assert (await status(port, stolen), await status(port, as_user())) == (401, 200)
        assert "cannot be revoked" in await cluster.certificate("revoke", "--user", "kubernetes")


async def test_only_administrators_change_the_deny_list(tmp_path: Path) -> None:
    async with running(tmp_path, Calendar()) as cluster:
        server, (namespace, name) = cluster.api.server, DENY_LIST
        role, subject = {"kind": "ClusterRole", "name": "cluster-admin"}, {"kind": "User", "name": "ann"}
        binding = {"metadata": {"name": "ann"}, "roleRef": role, "subjects": [subject]}
        await server.system.create(ROLE_BINDINGS, binding, namespace)
        ann = server.client(User("ann"))
        await ann.create(CONFIG_MAPS, {"metadata": {"name": "other"}}, namespace)
        with pytest.raises(StatusError, match="only the cluster's administrators"):
            await ann.create(CONFIG_MAPS, {"metadata": {"name": name}}, namespace)
        await cluster.certificate("revoke", "--user", "bob")
        for attempt in (
            ann.patch(CONFIG_MAPS, name, {"data": None}, namespace),
            ann.delete(CONFIG_MAPS, name, namespace),
            ann.delete_collection(CONFIG_MAPS, namespace),
        ):
            with pytest.raises(StatusError, match="only the cluster's administrators"):
                await attempt


def test_only_an_authority_itself_can_renew_it() -> None:
    old = Authority.new("kubernetes", time.time() - 9.5 * YEAR_SECONDS)
    today = Authority(old.pem, old.key_pem)
    new = today.renewed().pem
    assert with_renewed(old.pem, new) == with_renewed(new, old.pem) == new != old.pem
    for forged in (Authority.new("kubernetes").pem, today.client("kubernetes")[0], b"nonsense"):
        assert with_renewed(old.pem, forged) == old.pem


def test_a_file_without_the_last_key_does_not_get_the_next(tmp_path: Path) -> None:
    config = ClusterConfig(layout=MachineLayout(state_root=tmp_path), node_ips=("192.0.2.1",))
    paths, admin = pki.ensure(config), pki.admin_kubeconfig(config)
    kubeconfig_copies.remember(config, file := kubeconfig.add_to_user_file(config, admin), admin)
    planted = file.read_text().replace(admin["users"][0]["user"]["client-key-data"], "AAAA")
    for text in (planted, "users: [1]", "{"):
        file.write_text(text)
        rotation.renew(config, pki.Renewal(forced=frozenset([paths.admin.cert])))
        assert file.read_text() == text
