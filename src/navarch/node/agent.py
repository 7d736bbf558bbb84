"""A node's process: the kubelet, the pod network, the service proxy and cluster DNS, all with the node's one identity."""

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from navarch.api import built_in
from navarch.api.storage.migration import EBS_DRIVER
from navarch.api.well_known import ENVOY_IMAGE
from navarch.client.http import HttpClient
from navarch.client.informer import InformerFactory
from navarch.client.resources import NODES, PODS
from navarch.cloud.nocloud.announcer import Announcer, AnnouncerConfig
from navarch.controlloop.loop import ControllerLoop
from navarch.dns import box_names
from navarch.dns.server import DnsConfig, DnsServer
from navarch.host import hostname, part_logs
from navarch.host.daemon import Agent, run_agent
from navarch.host.files import WatchedFiles
from navarch.host.parts import Parts
from navarch.host.supervisor import Process
from navarch.http.tls import TlsConfig
from navarch.kubelet import configuration, credential_providers
from navarch.kubelet.build import build
from navarch.kubelet.certificate_manager import CertificateManager
from navarch.kubelet.context import KubeletConfig
from navarch.kubelet.credential_providers import BadConfiguration
from navarch.kubelet.cri import wait_until_ready
from navarch.kubelet.volumes.provisioner import LocalProvisioner
from navarch.machinery.clock import RealWorld, World
from navarch.machinery.errors import StatusError
from navarch.machinery.trees import get
from navarch.netpol.enforcer import Enforcer, EnforcerConfig
from navarch.netpol.rules import Settings
from navarch.network.pod_network import PodNetwork
from navarch.node import ecr, firewall, hardening, preload, renumbering, runtime, shims
from navarch.node.config import STARTED, NodeConfig
from navarch.node.ebs import EbsNode
from navarch.node.gateway import Gateway
from navarch.node.identity import IdentityFiles
from navarch.node.launch import Launch
from navarch.node.layout import MachineLayout
from navarch.node.machine_parts import MachineParts
from navarch.node.membership import MembershipController
from navarch.node.node_paths import CONTAINER_LOGS, KUBELET, POD_LOGS
from navarch.node.part_pods import PartPodController
from navarch.node.part_status import NODE
from navarch.node.registry import OwnRegistry
from navarch.node.restartable import Restartable
from navarch.node.trust import Trust
from navarch.proxy.proxy import Proxy, ProxyConfig

log = logging.getLogger(__name__)

RUNTIME_SECONDS = 600.0
EVICTION_HARD = {"memory.available": "100Mi", "nodefs.available": "5%", "nodefs.inodesFree": "5%"}
"""The machine is somebody's own: its disk may well be fuller than upstream's defaults like it."""
CLUSTERS_OWN = {"cgroupDriver", "cgroupRoot", "clusterDNS", "clusterDomain", "podLogsDir", "port", "staticPodPath"}
"""Fields of a KubeletConfiguration that the rest of a cluster relies on."""
API_RETRY_SECONDS = 0.1
DNS_SECONDS = 2.0
"""How long DNS waits for the API server, before it serves the names that it can without."""
PARTS = part_logs.KUBELET, part_logs.NETWORK, part_logs.PROXY, part_logs.DNS
SHIMS_SECONDS = 30.0
"""How often shims are looked after."""


def kubelet_config(node: NodeConfig, node_ips: tuple[str, ...]) -> KubeletConfig:
    """Raises BadConfiguration where the cluster's kubelet.yaml, or its credential providers, cannot be followed."""
    layout = node.layout
    made = KubeletConfig(
        node_name=node.name,
        node_ips=node_ips,
        root=KUBELET,
        log_root=POD_LOGS,
        log_links=CONTAINER_LOGS,
        cgroups=layout.cgroups,
        cluster_dns=node.spec.dns_ip,
        cluster_domain=node.spec.dns_domain,
        resolv_conf=layout.resolv_conf,
        port=layout.kubelet_port,
        renews_client=True,
        renews_serving=True,
        manifests=layout.state / "manifests",
        loaded_images=LoadedImages(layout),
        sandbox_image=runtime.PAUSE_IMAGE,
        load_sandbox_image=lambda: preload.load_pause(layout),
        image_makers={ENVOY_IMAGE: lambda present: preload.load_envoy(layout, present)},
        docker_config=layout.docker_config,
        eviction_hard=EVICTION_HARD,
        has_cloud=node.spec.aws is not None,
    )
    if layout.kubelet_configuration.exists():
        given = configuration.read(layout.kubelet_configuration)
        if fixed := sorted(given.keys() & CLUSTERS_OWN):
            raise BadConfiguration(f"{fixed[0]} is the cluster's own to say")
        made = configuration.follow(given, made)
    if (providers := layout.credential_providers / "config.yaml").exists():
        made = replace(made, credential_providers=credential_providers.read(providers, layout.credential_providers))
    if node.launch:
        made = _launched(made, node.launch)
    if aws := node.spec.aws:
        made = replace(made, credential_providers=[*made.credential_providers, ecr.credential_provider(aws, layout)])
    return hardening.hardened(made) if node.spec.hardened else made


def _launched(config: KubeletConfig, launch: Launch) -> KubeletConfig:
    return replace(
        config,
        provider_id=launch.provider_id,
        labels={**config.labels, **dict(launch.labels)},
        taints=(*config.taints, *(taint.as_object() for taint in launch.taints)),
        size={"cpus": launch.cpus, "memory": launch.memory} if launch.cpus else {},
    )


class LoadedImages:
    """The names of images loaded by hand; the list is read again when it has changed."""

    def __init__(self, layout: MachineLayout) -> None:
        self._layout = layout
        self._stamp = -1
        self._names: frozenset[str] = frozenset()

    def __call__(self) -> frozenset[str]:
        with suppress(FileNotFoundError):
            stamp = self._layout.loaded_images.stat().st_mtime_ns
            if stamp != self._stamp:
                self._names, self._stamp = frozenset(preload.loaded(self._layout)), stamp
        return self._names


def proxy_config(node: NodeConfig, node_ips: tuple[str, ...]) -> ProxyConfig:
    spec, layout = node.spec, node.layout
    return ProxyConfig(
        node_name=node.name,
        node_ips=node_ips,
        pod_cidrs=spec.pod_cidrs,
        service_cidrs=spec.service_cidrs,
        load_balancer_cidrs=() if spec.aws else spec.load_balancer_cidrs,  # the box listens there
        table=layout.table,
        bridge=layout.bridge,
        health_port=layout.proxy_health_port,
        metrics_port=layout.proxy_metrics_port,
        metrics_address="127.0.0.1" if spec.hardened else "",  # monitoring runs in pods
        follows_config_map=True,
    )


def enforcer_config(node: NodeConfig) -> EnforcerConfig:
    settings = Settings(node.name, node.layout.bridge, node.spec.pod_cidrs, (node.spec.dns_ip,))
    return EnforcerConfig(settings, node.layout.table, node.layout.run / "sandboxes.json")


def dns_config(node: NodeConfig, node_ips: tuple[str, ...]) -> DnsConfig:
    box = node.spec.aws and node.spec.aws.endpoint
    return DnsConfig(
        addresses=node_ips,
        node_name=node.name,
        port=node.layout.dns_port,
        domain=node.spec.dns_domain,
        clients=(*node.spec.cidrs, *node.link_cidrs, "127.0.0.0/8", "::1", *node_ips, *hostname.addresses()),
        resolv_conf=node.layout.resolv_conf,
        metrics_port=node.layout.dns_metrics_port,
        last_good=node.layout.state / "Corefile",
        box_records=box_names.records_file(node.layout.state_root, box) if box else None,
    )


class Node:
    """Runs the parts of a node.

    `start()` returns when everything has been started; readiness follows in the API. `restart` ends the process."""

    def __init__(self, config: NodeConfig, world: World, restart: Callable[[], None]) -> None:
        self._config, self._world, self._restart = config, world, restart
        layout, node_ips, files = config.layout, config.internal_ips(), IdentityFiles(config.layout)
        self._certificate = WatchedFiles(files.client)
        files.write_kubeconfig(config.api_url, files.ca.read_bytes())
        self._client = client = HttpClient.from_kubeconfig(files.kubeconfig, "kubelet")
        self._informers = informers = InformerFactory(client, world)
        self._trust = Trust(files.ca, client, informers)
        renewed = (
            CertificateManager(files.client, config.name, client, world, use=client.identify),
            CertificateManager(files.serving, config.name, client, world, addresses=node_ips),
        )
        policies = Enforcer(enforcer_config(config), client, informers, world)
        self._runs = Parts(layout.run, NODE, PARTS, {"proxy": part_logs.PROXY})
        pods = informers.informer(PODS, field_selector=f"spec.nodeName={config.name}")
        self._shown = shown = MachineParts(layout, pods, planes=config.launch is None)  # EKS shows no control plane
        settings = kubelet_config(config, node_ips)
        labels = {**settings.labels, built_in.NODE_LABEL: "true"}
        settings = replace(settings, secure_sandbox=policies.admit, stand_ins=shown, labels=labels)
        serving = TlsConfig(certificate=files.serving, key=files.serving)
        self.kubelet = build(
            settings,
            layout.containerd_socket,
            client,
            world,
            serving,
            files.ca.read_bytes(),
            files.client,
            renewed,
            self._trust.is_revoked,
        )
        self.kubelet.cri.measures.metrics.include(policies.metrics)
        if config.spec.aws:
            self.kubelet.csi.add_built_in(EBS_DRIVER, EbsNode(lambda: informers[NODES].get("", config.name)))
        self._network = PodNetwork(config.network(node_ips), client, informers, world)
        self._silent = frozenset[str]()
        self._proxy = proxy = Restartable(part_logs.PROXY, lambda: self._new_proxy(node_ips), self._runs)
        self._network.on_silent_nodes(self._set_silent_nodes)
        announcing = AnnouncerConfig(node_name=config.name, pool=config.spec.announced, table=layout.table)
        announcer = Announcer(announcing, client, informers, world)
        self._network.on_silent_nodes(announcer.set_silent_nodes)
        registry = OwnRegistry(config, informers, world)
        self.kubelet.server.guests["v2"] = registry.serve_node
        dns = dns_config(config, node_ips)
        self._dns = Restartable(part_logs.DNS, lambda: DnsServer(dns, client, informers, world), self._runs)
        self._parts: list[Agent] = [
            registry,
            self.kubelet,
            self._network,
            proxy,
            policies,
            announcer,
            self._dns,
            ControllerLoop(LocalProvisioner((config.name,), layout.volumes), client, informers, world, concurrency=2),
            ControllerLoop(
                PartPodController(shown, config.name, node_ips, config.spec, world), client, informers, world
            ),
            *([Gateway(config, node_ips, world)] if config.link_cidrs else []),
        ]
        self._membership = ControllerLoop(
            MembershipController(config, restart), client, informers, world, concurrency=1
        )
        self._node_ips = node_ips
        self._tasks: list[asyncio.Task[None]] = []

    def _new_proxy(self, node_ips: tuple[str, ...]) -> Proxy:
        proxy = Proxy(proxy_config(self._config, node_ips), self._client, self._informers, self._world)
        proxy.set_silent_nodes(self._silent)
        proxy.on_sync = lambda worked: self._runs.set_ready(part_logs.PROXY, ready=worked)
        return proxy

    def _set_silent_nodes(self, names: frozenset[str]) -> None:
        self._silent = names
        self._proxy.now.set_silent_nodes(names)

    async def start(self) -> None:
        layout = self._config.layout
        await self._runs.start()
        await self._shown.start()
        if self._config.spec.hardened:
            hardening.close_files(layout)
        if aws := self._config.spec.aws:
            ecr.lead_to_box(aws, layout)
        await self._network.guard()
        self._tasks.append(asyncio.create_task(self._follow_address()))
        config = self._config
        await asyncio.to_thread(
            firewall.let_cluster_through, layout, config.api_port, config.network(), config.spec.box_port
        )
        api = asyncio.create_task(self._wait_for_api())
        self._tasks.append(api)
        await asyncio.gather(self._start_runtime(), api, self._serve_dns_if_late(api))
        self._tasks.append(asyncio.create_task(self._tidy()))
        self._informers.start()
        await self._trust.wait_synced()
        await asyncio.gather(*(part.start() for part in self._parts))
        await self._membership.start()
        if process := Process.of(os.getpid()):
            process.write(layout.run / STARTED)

    async def stop(self) -> None:
        """Pods, rules and addresses stay as they are."""
        for task in self._tasks:
            task.cancel()
        self._runs.stop()
        for part in (self._membership, *self._parts, self._shown, self._informers):
            await part.stop()
        await self._client.close()

    async def _start_runtime(self) -> None:
        """Waits for the runtime, and gives it the images that no registry has, before any pod asks for them."""
        layout = self._config.layout
        await wait_until_ready(self.kubelet.cri, RUNTIME_SECONDS)
        await asyncio.to_thread(preload.load_pause, layout)
        if layout.is_local_node:
            try:
                await asyncio.to_thread(preload.copy_loaded, replace(layout, number=1), layout)
            except (RuntimeError, OSError) as error:
                log.warning("this node lacks images of the first; `navarch up` tries again: %s", error)

    async def _serve_dns_if_late(self, api: asyncio.Task[None]) -> None:
        await asyncio.wait([api], timeout=DNS_SECONDS)
        if not api.done():
            with part_logs.acting_as(part_logs.DNS):
                await self._dns.now.listen()

    async def _follow_address(self) -> None:
        await renumbering.wait(self._config, self._node_ips, self._world)
        self._restart()

    async def _tidy(self) -> None:
        """Ends what the runtime has forgotten, and sandboxes that nobody can reach."""
        while True:
            await self._world.sleep(SHIMS_SECONDS)
            try:
                sandboxes = await self.kubelet.cri.sandboxes()
                known = [sandbox["id"] for sandbox in sandboxes]
                if ended := await asyncio.to_thread(shims.end_forgotten, self._config.layout, known):
                    log.warning("the runtime had forgotten the shims of %s: they were ended", ", ".join(ended))
                await self._stop_stranded({sandbox["metadata"]["uid"] for sandbox in sandboxes})
            except Exception as error:
                log.warning("sandboxes are not looked after: %s", error)

    async def _stop_stranded(self, uids: set[str]) -> None:
        """Stops the sandboxes of those pods whose addresses are another node's now. The kubelet makes new ones."""
        cidrs = get(self._informers[NODES].get("", self._config.name) or {}, "spec", "podCIDRs") or ()
        for sandbox in (self.kubelet.kubelet.runtime(uid).sandbox for uid in uids):
            if sandbox and renumbering.is_stranded(sandbox.ips, cidrs, self._config.spec.pod_cidrs):
                log.warning("the pod at %s starts anew: this node's range is %s now", sandbox.ips[0], ",".join(cidrs))
                await self.kubelet.cri.stop_sandbox(sandbox.id)

    async def _wait_for_api(self) -> None:
        """A certificate that ran out while the machine was off may be replaced meanwhile, by a control plane beside the node."""
        told = ""
        while True:
            try:
                if await self._client.raw("GET", "/readyz") == "ok":
                    log.info("the API server is ready")  # `up` shows the last line of the log
                    return
            except (StatusError, OSError) as error:
                lines = str(error).split("\n")  # /readyz lists its checks, with [-] before those that fail
                if told != (told := next((line for line in lines if line.startswith("[-]")), lines[0])):
                    log.info("waiting for the API server at %s: %s", self._config.api_url, told)
                if self._certificate.changed():
                    self._restart()
            await self._world.sleep(API_RETRY_SECONDS)


async def run(config: NodeConfig, stop_event: asyncio.Event) -> None:
    """Runs a node until told to stop."""

    async def nothing_more() -> None: ...

    if IdentityFiles(config.layout).kubeconfig.exists():
        await run_agent(stop_event, lambda: (Node(config, RealWorld(), stop_event.set), nothing_more))
    else:
        log.warning("this node was removed from its cluster; `navarch down` clears the machine")
        await stop_event.wait()
