"""A node's process: the kubelet, the service proxy and cluster DNS, each with an identity of its own."""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from dataclasses import replace

from navarch.client.http import HttpClient
from navarch.client.informer import InformerFactory
from navarch.cluster import firewall, pki, preload, runtime, shims, storage
from navarch.cluster.addons import Addons
from navarch.cluster.config import ClusterConfig
from navarch.cluster.node_paths import CONTAINER_LOGS, KUBELET, POD_LOGS
from navarch.dns.server import DnsConfig, DnsServer
from navarch.host import hostname
from navarch.host.daemon import run_agent
from navarch.http.tls import TlsConfig
from navarch.kubelet import configuration, credential_providers
from navarch.kubelet.build import build
from navarch.kubelet.context import KubeletConfig
from navarch.kubelet.credential_providers import BadConfiguration
from navarch.kubelet.cri import wait_until_ready
from navarch.machinery.clock import RealWorld, World
from navarch.machinery.errors import StatusError
from navarch.proxy import routes
from navarch.proxy.proxy import Proxy, ProxyConfig

log = logging.getLogger(__name__)

RUNTIME_SECONDS = 600.0
EVICTION_HARD = {"memory.available": "100Mi", "nodefs.available": "5%", "nodefs.inodesFree": "5%"}
"""The machine is somebody's own: its disk may well be fuller than upstream's defaults like it."""
CLUSTERS_OWN = {"cgroupDriver", "cgroupRoot", "clusterDNS", "clusterDomain", "podLogsDir", "port", "staticPodPath"}
"""Fields of a KubeletConfiguration that the rest of a cluster relies on."""
API_RETRY_SECONDS = 0.1
SHIMS_SECONDS = 30.0
"""How often shims are looked after."""


def client(config: ClusterConfig, pair: pki.Pair, agent: str) -> HttpClient:
    """The API with the identity of a certificate's holder."""
    server = f"https://127.0.0.1:{config.api_port}"
    return HttpClient(server, ca=pki.paths(config).ca_cert, certificate=(pair.cert, pair.key), user_agent=agent)


def kubelet_config(config: ClusterConfig, node_ip: str) -> KubeletConfig:
    """Raises BadConfiguration where the cluster's kubelet.yaml, or its credential providers, cannot be followed."""
    made = KubeletConfig(
        node_name=hostname.node_name(),
        node_ips=(node_ip,),
        root=KUBELET,
        log_root=POD_LOGS,
        log_links=CONTAINER_LOGS,
        cgroups=config.cgroups,
        cluster_dns=config.dns_ip,
        cluster_domain=config.dns_domain,
        resolv_conf=config.resolv_conf,
        port=config.kubelet_port,
        manifests=config.state / "manifests",
        loaded_images=LoadedImages(config),
        sandbox_image=runtime.PAUSE_IMAGE,
        load_sandbox_image=lambda: preload.load_pause(config),
        eviction_hard=EVICTION_HARD,
        pod_cidr_known=lambda cidr: runtime.write_cni(config, cidr),
    )
    if config.kubelet_configuration.exists():
        given = configuration.read(config.kubelet_configuration)
        if fixed := sorted(given.keys() & CLUSTERS_OWN):
            raise BadConfiguration(f"{fixed[0]} is the cluster's own to say")
        made = configuration.follow(given, made)
    if (providers := config.credential_providers / "config.yaml").exists():
        made = replace(made, credential_providers=credential_providers.read(providers, config.credential_providers))
    return made


class LoadedImages:
    """The names of images loaded by hand; the list is read again when it has changed."""

    def __init__(self, config: ClusterConfig) -> None:
        self._config = config
        self._stamp = -1
        self._names: frozenset[str] = frozenset()

    def __call__(self) -> frozenset[str]:
        with suppress(FileNotFoundError):
            stamp = self._config.loaded_images.stat().st_mtime_ns
            if stamp != self._stamp:
                self._names, self._stamp = frozenset(preload.loaded(self._config)), stamp
        return self._names


def proxy_config(config: ClusterConfig, node_ip: str) -> ProxyConfig:
    return ProxyConfig(
        node_name=hostname.node_name(),
        node_ips=(node_ip,),
        pod_cidrs=(config.pod_cidr,),
        service_cidrs=(config.service_cidr,),
        table=config.table,
        bridge=config.bridge,
        health_port=config.proxy_health_port,
        metrics_port=config.proxy_metrics_port,
        metrics_address="",  # monitoring runs in pods
    )


def dns_config(config: ClusterConfig, node_ip: str) -> DnsConfig:
    own = [f"{address}/32" for address in hostname.addresses()]
    return DnsConfig(
        addresses=(node_ip,),
        port=config.dns_port,
        domain=config.dns_domain,
        clients=(config.pod_cidr, config.service_cidr, "127.0.0.0/8", f"{node_ip}/32", *own),
        resolv_conf=config.resolv_conf,
        metrics_port=config.dns_metrics_port,
    )


def serving(config: ClusterConfig) -> TlsConfig:
    """Returns what the kubelet proves itself with."""
    pair = pki.paths(config).kubelet
    return TlsConfig(certificate=pair.cert, key=pair.key)


class Node:
    """All of a node. `start()` returns when everything has been started; readiness follows in the API."""

    def __init__(self, config: ClusterConfig, world: World) -> None:
        self._config, self._world = config, world
        self._node_ip = hostname.node_ip()
        identities = pki.paths(config)
        self._client = client(config, identities.node, "kubelet")
        self._proxy_client = client(config, identities.proxy, "kube-proxy")
        self._admin = client(config, identities.admin, "navarch")
        self._volumes_client = client(config, identities.volumes, "local-volumes")
        settings = kubelet_config(config, self._node_ip)
        authority = identities.ca_cert.read_bytes()
        own, shown = serving(config), identities.node.cert
        self.agent = build(settings, config.containerd_socket, self._client, world, own, authority, shown)
        self._informers = InformerFactory(self._admin, world)
        self.proxy = Proxy(proxy_config(config, self._node_ip), self._proxy_client, self._informers, world)
        self.dns = DnsServer(dns_config(config, self._node_ip), self._admin, self._informers, world)
        self._addons = Addons(config, self._node_ip, self._admin, world)
        self.volumes = storage.LocalVolumes(hostname.node_name(), config.volumes, self._volumes_client, world)
        self._tidying: asyncio.Task[None] | None = None

    async def start(self) -> None:
        routes.guard(self._config.pod_cidr, self._config.service_cidr, self._node_ip, self._config.table)
        await asyncio.to_thread(firewall.let_pods_through, self._config)
        await asyncio.gather(self._start_runtime(), self._wait_for_api())
        self._tidying = asyncio.get_running_loop().create_task(self._tidy())
        await asyncio.gather(self.agent.start(), self.proxy.start(), self.dns.start(), self._publish())

    async def stop(self) -> None:
        """Pods, rules and addresses stay as they are."""
        if self._tidying:
            self._tidying.cancel()
        await self.agent.stop()
        await self.volumes.stop()
        await self._addons.stop()
        await self.dns.stop()
        await self._informers.stop()
        await self.proxy.stop()
        for each in (self._client, self._proxy_client, self._admin, self._volumes_client):
            await each.close()

    async def _start_runtime(self) -> None:
        await wait_until_ready(self.agent.cri, RUNTIME_SECONDS)
        await asyncio.to_thread(preload.load_pause, self._config)

    async def _tidy(self) -> None:
        """Ends what the runtime has forgotten."""
        while True:
            await self._world.sleep(SHIMS_SECONDS)
            try:
                known = [sandbox["id"] for sandbox in await self.agent.cri.sandboxes()]
                if ended := await asyncio.to_thread(shims.end_forgotten, self._config, known):
                    log.warning("the runtime had forgotten the shims of %s: they were ended", ", ".join(ended))
            except Exception as error:
                log.warning("shims are not looked after: %s", error)

    async def _wait_for_api(self) -> None:
        while True:
            try:
                if await self._client.raw("GET", "/readyz") == "ok":
                    return
            except (StatusError, ConnectionError, OSError):
                pass
            await self._world.sleep(API_RETRY_SECONDS)

    async def _publish(self) -> None:
        """Makes known what this node serves; its volumes wait for the right to make them."""
        await self._addons.start()
        while True:
            try:
                await storage.publish(self._admin)
            except (StatusError, ConnectionError, OSError) as error:
                log.warning("storage is not published yet: %s", error)
                await self._world.sleep(1.0)
            else:
                break
        await self.volumes.start()


async def run(config: ClusterConfig, stop_event: asyncio.Event) -> None:
    """Runs a node until told to stop."""

    async def nothing_more() -> None: ...

    await run_agent(stop_event, lambda: (Node(config, RealWorld()), nothing_more))
