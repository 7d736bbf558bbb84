"""Builds a whole kubelet. Each part is made with those that it needs, so the order here says what rests on what."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from navarch.client.counted import RequestCounts, counted
from navarch.client.informer import Informer, InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import NODES, SERVICES
from navarch.controlloop.event_recorder import Recorder
from navarch.http.tls import TlsConfig
from navarch.kubelet.agent import KubeletAgent
from navarch.kubelet.auth import Access
from navarch.kubelet.backoff import Backoff
from navarch.kubelet.certificate_manager import CertificateManager
from navarch.kubelet.cgroups import Cgroups
from navarch.kubelet.configuration import configuration
from navarch.kubelet.context import Context, KubeletConfig, allocatable_of, container_ref
from navarch.kubelet.cpu_manager import CpuManager, online, reserve
from navarch.kubelet.credential_providers import CredentialProviders
from navarch.kubelet.cri import Cri, connect
from navarch.kubelet.csi.registry import CsiRegistry
from navarch.kubelet.csi.volumes import CsiVolumes
from navarch.kubelet.devices.manager import DeviceManager
from navarch.kubelet.dns_config import NodeDns, read_resolv_conf
from navarch.kubelet.dra.manager import ClaimManager
from navarch.kubelet.eviction_manager import Pressure
from navarch.kubelet.garbage_collection import Upkeep
from navarch.kubelet.image_manager import ImageManager
from navarch.kubelet.interfaces import Emit
from navarch.kubelet.kubelet import Kubelet
from navarch.kubelet.lifecycle_hooks import run_hook
from navarch.kubelet.node_shutdown import NodeShutdown
from navarch.kubelet.pod_admission import PodAdmission
from navarch.kubelet.pod_workers import PodWorkers
from navarch.kubelet.podresources import PodResources
from navarch.kubelet.probes import ProbeManager
from navarch.kubelet.pull_records import PullRecords
from navarch.kubelet.referenced_objects import Sources
from navarch.kubelet.registration import Registration
from navarch.kubelet.runtime_cache import RuntimeCache
from navarch.kubelet.server import Extras, KubeletServer
from navarch.kubelet.stats import Stats
from navarch.kubelet.status_writer import StatusWriter
from navarch.kubelet.user_namespaces import UserNamespaces
from navarch.kubelet.volumes.images import ImageVolumes
from navarch.kubelet.volumes.manager import VolumeManager
from navarch.machinery.clock import World
from navarch.machinery.types import Obj


class _Basis(NamedTuple):
    """The things that nearly every part is made with."""

    config: KubeletConfig
    socket: Path
    cri: Cri
    client: Client
    world: World
    emit: Emit
    workers: PodWorkers
    informers: InformerFactory
    node: Informer
    """The node's own Node."""
    status_due: asyncio.Event
    """Set by whoever changes what the node's status tells of."""


def build(
    config: KubeletConfig,
    socket: Path,
    client: Client,
    world: World,
    serving: TlsConfig | None,
    ca_pem: bytes,
    shown: Path | None = None,
    renewed: Sequence[CertificateManager] = (),
    is_revoked: Callable[[bytes], bool] = lambda der: False,
) -> KubeletAgent:
    """Returns a kubelet for the container runtime at `socket`. `serving` None: its own server does not listen. `ca_pem` signs
    the certificates of that server's visitors. `shown` is the certificate that `client` shows, and `renewed` keep both fresh."""
    cri = connect(socket)
    measures = cri.measures
    for kind, file in (("server", serving.certificate if serving else None), ("client", shown)):
        if file is not None:
            measures.certificate(kind, file)
    for manager in renewed:
        measures.metrics.add(manager.failures)
    client = counted(client, RequestCounts(measures.metrics, getattr(client, "address", "")))
    recorder = Recorder(client, world, "kubelet", config.node_name)
    informers = InformerFactory(client, world)
    node = informers.informer(NODES, field_selector=f"metadata.name={config.node_name}")
    workers = PodWorkers()
    basis = _Basis(
        config, socket, cri, client, world, recorder.emit, workers, informers, node, status_due=asyncio.Event()
    )
    claims = ClaimManager(config.root, client, world, config.node_name, workers.wake)
    csi = CsiRegistry(config.root, config.node_name, client, world, {"DRAPlugin": claims})
    attached = CsiVolumes(config.root, config.node_name, client, csi, world, basis.status_due.set, recorder.emit)
    context, extras = _context(basis, claims, attached)
    kubelet = _kubelet(basis, context, attached)
    server = KubeletServer(
        kubelet,
        cri,
        Access(config.node_name, ca_pem, client, world, is_revoked),
        Stats(config.cgroups),
        world,
        config.log_file,
        str(config.root),
        extras,
    )
    return KubeletAgent(
        config=config,
        serving=serving,
        renewed=renewed,
        cri=cri,
        recorder=recorder,
        claims=claims,
        csi=csi,
        kubelet=kubelet,
        resources=PodResources(
            config.root / "pod-resources", workers.active_pods, context.devices, context.cpus, claims
        ),
        server=server,
    )


def _context(basis: _Basis, claims: ClaimManager, attached: CsiVolumes) -> tuple[Context, Extras]:
    """Makes what pods are given: images, volumes, probes, processors and devices. And what is told of these in metrics."""
    config, cri, client, world, emit, workers = (
        basis.config,
        basis.cri,
        basis.client,
        basis.world,
        basis.emit,
        basis.workers,
    )
    sources = Sources(client, world, workers.refresh)
    auths = CredentialProviders(config.credential_providers, world, config.docker_config).auths
    records = PullRecords(config.root / "image-pulls.json")
    images = ImageManager(
        cri, world, emit, config.loaded_images, records, auths, config.parallel_pulls, config.image_makers
    )

    def allocatable() -> Mapping[str, Any]:
        return allocatable_of(basis.node.get("", config.node_name))

    def tell(pod: Obj, container: Obj, kind: str, reason: str, message: str) -> None:
        emit(container_ref(pod, container), kind, reason, message)

    volumes = VolumeManager(
        config.root,
        sources.look,
        client,
        world,
        allocatable,
        ImageVolumes(basis.socket, images, sources.pull_secrets),
        attached,
        emit,
        cri.measures,
        workers.refresh,
    )
    probes = ProbeManager(cri, world, workers.wake, tell)
    cpus = online()
    reserved = reserve(cpus, config.reserved_cpus, config.reserved().get("cpu", 0))
    context = Context(
        config=config,
        world=world,
        cri=cri,
        cache=RuntimeCache(cri),
        volumes=volumes,
        probes=probes,
        run_hook=run_hook,
        container_mounts=volumes.container_mounts,
        images=images,
        crashes=Backoff(last=config.longest_restart),
        cgroups=Cgroups(config.cgroups, pids=config.pod_pids, measures=cri.measures),
        users=UserNamespaces(config.root / "pods", config.max_pods),
        sources=sources,
        services=basis.informers[SERVICES],
        node=basis.node,
        writer=StatusWriter(client, world),
        emit=emit,
        dns=_dns(config),
        starts=asyncio.Semaphore(config.starts_at_once),
        devices=DeviceManager(config.root / "device-plugins", basis.status_due.set, workers.wake),
        cpus=CpuManager(config.root / "cpu_manager_state", config.cpu_policy, config.cpu_options, reserved, cpus),
        claims=claims,
        other_pods=workers.other_pods,
        freed=workers.freed,
    )
    return context, Extras(probes.counts, volumes.claims, lambda: configuration(config, basis.socket), config.stand_ins)


def _dns(config: KubeletConfig) -> NodeDns:
    try:
        text = config.resolv_conf.read_text()
    except OSError:
        text = ""
    return NodeDns(*read_resolv_conf(text), config.cluster_dns, config.cluster_domain)


def _kubelet(basis: _Basis, context: Context, attached: CsiVolumes) -> Kubelet:
    """Makes what decides over pods as a whole: whether they come in, and when they have to go."""
    config, client, world, workers, due = basis.config, basis.client, basis.world, basis.workers, basis.status_due
    shutdown = NodeShutdown(config, world, basis.emit, workers.living, due.set)
    upkeep = Upkeep(context)
    pressure = Pressure(context, workers.living, lambda: upkeep.images(workers.pods(), short=True), due.set)
    admission = PodAdmission(
        config,
        client,
        basis.node,
        context.devices,
        context.cpus,
        shutdown,
        workers,
        lambda: pressure.conditions,
        basis.emit,
    )
    registration = Registration(
        config,
        basis.cri,
        client,
        world,
        basis.emit,
        pressures=lambda: pressure.conditions,
        volumes_in_use=attached.in_use,
        devices=context.devices.amounts,
        shutdown=shutdown,
        due=due,
    )
    return Kubelet(
        context,
        client,
        basis.informers,
        workers,
        admission=admission,
        registration=registration,
        shutdown=shutdown,
        upkeep=upkeep,
        pressure=pressure,
    )
