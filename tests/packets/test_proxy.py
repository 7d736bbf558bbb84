"""The proxy as a whole, between a real API server and the kernel of one dual-stack host."""

from __future__ import annotations

import asyncio
import contextlib
import socket
from collections.abc import AsyncGenerator, Callable, Generator
from dataclasses import dataclass
from pathlib import Path

import pytest
from tests.support.apiserver import api_server
from tests.support.harness import wait_for
from tests.support.hosts import Host
from tests.support.services import TARGET_PORT, endpoint, endpoint_slice, service

from navarch.api.settings import kube_proxy
from navarch.apiserver.config import ApiServerConfig
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, EVENTS, SERVICE_CIDRS, SERVICES
from navarch.kernel import canary, nft, sysctl
from navarch.machinery.clock import RealWorld
from navarch.machinery.types import Obj
from navarch.proxy import proxy, sysctls
from navarch.proxy.proxy import Proxy, ProxyConfig

NODE_IPS, CLUSTER_IPS = ("192.0.2.1", "fd00::1"), ("10.96.0.20", "fd00:96::20")
PODS = {"b": ("10.244.1.2", "fd00:244:1::2"), "c": ("10.244.2.2", "fd00:244:2::2")}
"""By their names, which their slices give as the names of their nodes."""


@pytest.fixture
def host(new_host: Callable[[str], Host], monkeypatch: pytest.MonkeyPatch) -> Generator[Host]:
    """The node, on which the test runs. Its default route leads to a pod, which forwards nothing."""
    for module, name in ((canary, "PERIOD_SECONDS"), (proxy, "CHECK_SECONDS"), (proxy, "RETRY_SECONDS")):
        monkeypatch.setattr(module, name, 0.1)
    node = new_host("a")
    for name, addresses in PODS.items():
        pod = new_host(name)
        node.connect(f"to-{name}", pod, "eth0")
        for own, other in zip(NODE_IPS, addresses, strict=True):
            node.ip(
                f"address add {own} dev to-{name}",
                f"route add {other} dev to-{name}",
                f"route replace default via {other}",
            )
            pod.ip(f"address add {other} dev eth0", f"route add {own} dev eth0")
        for protocol in ("tcp", "udp"):
            pod.serve(TARGET_PORT, protocol)
    with node.entered():
        yield node


@dataclass
class Running:
    client: Client
    proxy: Proxy
    informers: InformerFactory

    async def expose(self, web: Obj, *pods: str) -> None:
        family = int(":" in web["spec"]["clusterIP"])
        endpoints = [endpoint(PODS[pod][family], pod) for pod in pods]
        await self.client.create(ENDPOINT_SLICES, endpoint_slice(web, endpoints), "default")
        await self.client.create(SERVICES, web, "default")

    async def event(self, reason: str) -> Obj:
        found = asyncio.Queue[Obj]()
        self.informers.informer(EVENTS, field_selector=f"reason={reason}").add_handler(
            lambda old, new: found.put_nowait(new or {})
        )
        return await asyncio.wait_for(found.get(), 60)


@contextlib.asynccontextmanager
async def running(table: str = "navarch") -> AsyncGenerator[Running]:
    async with api_server(config=ApiServerConfig(service_cidrs=("10.96.0.0/16", "fd00:96::/112"))) as server:
        pods, informers = ("10.244.0.0/16", "fd00:244::/32"), InformerFactory(server.system, RealWorld())
        config = ProxyConfig(
            node_name="a", node_ips=NODE_IPS, pod_cidrs=pods, table=table, bridge="br0", follows_config_map=True
        )
        started = Proxy(config, server.system, informers, RealWorld())
        try:
            await started.start()
            yield Running(server.system, started, informers)
        finally:
            await started.stop()
            await informers.stop()


async def until_answers(host: Host, server: str, address: str, port: int = 80) -> None:
    def answer() -> str:
        try:
            return host.ask(address, port, timeout=0.2).server
        except ConnectionRefusedError:
            return "refused"

    await asyncio.to_thread(wait_for, f"{address} leads to {server}", lambda: answer() == server)


async def test_tables_that_somebody_empties_are_repaired(host: Host) -> None:
    async with running() as cluster:
        for number, address in enumerate(CLUSTER_IPS):
            await cluster.expose(service(address, f"web{number}"), "b")
        for damage in ("add table ip other", "flush ruleset", "delete table ip6 navarch", "flush table ip navarch"):
            nft.apply(damage)
            for address in CLUSTER_IPS:
                await until_answers(host, "b", address)


async def test_a_change_that_the_kernel_refuses_has_everything_written_anew(host: Host) -> None:
    async with running() as cluster:
        await cluster.expose(service("10.96.0.21", "other"), "c")
        await cluster.expose(service(CLUSTER_IPS[0]), "b")
        await until_answers(host, "b", CLUSTER_IPS[0])
        nft.apply("flush map ip navarch services")
        await cluster.client.delete(SERVICES, "web", "default")
        await until_answers(host, "c", "10.96.0.21")


async def test_a_flow_leaves_a_silent_node_which_gets_traffic_again_when_it_answers(host: Host) -> None:
    async with running() as cluster:
        await cluster.expose(service(CLUSTER_IPS[0], protocol="udp"), "b", "c")
        with host.socket(CLUSTER_IPS[0], "udp") as flow:
            flow.settimeout(0.2)
            flow.connect((CLUSTER_IPS[0], 80))
            for silent, other in (("b", b"c"), ("c", b"b"), ("b", b"c")):
                cluster.proxy.set_silent_nodes(frozenset([silent]))
                await asyncio.to_thread(wait_for, "the other", lambda to=other: flow.send(b"?") and flow.recv(1) == to)


async def test_the_rest_of_a_further_service_range_is_refused(host: Host) -> None:
    async with running() as cluster:
        with pytest.raises(TimeoutError):
            host.ask("10.97.0.9", 80, timeout=0.05)
        await cluster.client.create(
            SERVICE_CIDRS, {"metadata": {"name": "more"}, "spec": {"cidrs": ["10.97.0.0/24", "fd00:97::/112"]}}
        )
        for address in ("10.97.0.9", "fd00:97::9"):
            await until_answers(host, "refused", address)


async def test_a_node_port_stays_with_the_cluster_that_had_it_first(host: Host) -> None:
    async with running() as first, running("navarch-second") as second:
        for cluster, pod in ((first, "b"), (second, "c")):
            await cluster.expose(service(CLUSTER_IPS[0], type="NodePort", node_port=30080), pod)
            await until_answers(host, "b", NODE_IPS[0], 30080)
        assert "30080/TCP of this machine leads to another cluster" in (await second.event("NodePortInUse"))["message"]
        await until_answers(host, "b", NODE_IPS[0], 30080)
        await first.client.delete(SERVICES, "web", "default")
        await until_answers(host, "c", NODE_IPS[0], 30080)


async def test_a_taken_health_check_port_is_told_and_opened_in_both_families_once_it_is_free(host: Host) -> None:
    def status(address: str) -> bytes:
        with host.socket(address) as client:
            client.settimeout(5)
            client.connect((address, 31000))
            client.send(b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
            return client.recv(100).split()[1]

    async with running() as cluster:
        with socket.create_server(("", 31000)):
            local: Obj = {"type": "LoadBalancer", "externalTrafficPolicy": "Local", "healthCheckNodePort": 31000}
            await cluster.expose(service(CLUSTER_IPS[0], node_port=30080, **local), "b")
            assert (
                "spec.healthCheckNodePort 31000" in (await cluster.event("FailedToStartServiceHealthcheck"))["message"]
            )
        for address in NODE_IPS:
            assert await asyncio.to_thread(wait_for, "an answer", lambda to=address: status(to)) == b"503"


async def test_a_nearly_full_table_of_flows_is_told(
    host: Host, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The limit is the whole machine's and cannot be lowered for a test, so it is read from another place."""
    async with running() as cluster:
        assert sysctls.conntrack_warning() == ""
        (tmp_path / "net/netfilter").mkdir(parents=True)
        (tmp_path / f"{sysctls.CONNTRACK}_max").write_text("10")
        (tmp_path / f"{sysctls.CONNTRACK}_count").symlink_to(sysctl.ROOT / f"{sysctls.CONNTRACK}_count")
        monkeypatch.setattr(sysctl, "ROOT", tmp_path)
        for _ in range(20):
            host.ask(PODS["b"][0], TARGET_PORT, timeout=30)
        told = await cluster.event("ConntrackFull")
        assert told["involvedObject"]["name"] == "a" and "nf_conntrack_max=20" in told["message"]


async def test_the_config_map_is_followed_at_once(host: Host) -> None:
    pod_address = "10.244.0.9"
    host.ip(f"address add {pod_address} dev lo")
    async with running() as cluster:
        await cluster.expose(service(CLUSTER_IPS[0], node_port=30080, type="NodePort"), "b")
        await until_answers(host, "b", pod_address, 30080)

        config_map = kube_proxy.config_map(["10.244.0.0/16"])
        text = config_map["data"][kube_proxy.FIELD].replace("0.0.0.0/0", "primary").replace("All: false", "All: true")
        await cluster.client.create(CONFIG_MAPS, config_map | {"data": {kube_proxy.FIELD: text}}, "kube-system")
        await until_answers(host, "refused", pod_address, 30080)
        await until_answers(host, "b", NODE_IPS[0], 30080)
        assert "saddr != 10.244.0.0/16" not in host.run("nft", "list", "chain", "ip", "navarch", "masquerading").stdout

        await cluster.client.patch(CONFIG_MAPS, "kube-proxy", {"data": {kube_proxy.FIELD: "{"}}, "kube-system")
        assert kube_proxy.FIELD in (await cluster.event("InvalidConfiguration"))["message"]
        await until_answers(host, "refused", pod_address, 30080)

        await cluster.client.delete(CONFIG_MAPS, "kube-proxy", "kube-system")
        await until_answers(host, "b", pod_address, 30080)
        assert "saddr != 10.244.0.0/16" in host.run("nft", "list", "chain", "ip", "navarch", "masquerading").stdout
