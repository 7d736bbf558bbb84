"""The control plane process of a real cluster: `controlplane.py` with the cluster's files and add-ons.

Once an hour, at SIGHUP, and when the machine gets another address, it reads cluster.json again, renews certificates that are
due, and listens where the file says.
"""

from __future__ import annotations

import asyncio
import contextlib
import gc
import logging
import signal
from dataclasses import replace
from typing import TYPE_CHECKING

from navarch import __version__
from navarch.api import features
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.outbound.reverse_proxy import KubeletAccess
from navarch.apiserver.server import ApiServer
from navarch.cluster import (
    hardening,
    kubeconfig_copies,
    listen_address,
    pki,
    planes,
    processes,
    rotation,
    state,
    twin,
)
from navarch.cluster.addons import classes, objects
from navarch.cluster.addons.kubeadm_config import KubeadmConfig
from navarch.cluster.apiserver_files import AccessFiles, with_front_proxy
from navarch.cluster.component_server import Serving
from navarch.cluster.config import EMBEDDED, NODE_PORT_RANGE, ClusterConfig
from navarch.cluster.controlplane import ApiProcess, ControlPlane, ServingConfig, done_before
from navarch.cluster.leadership import LEASE, lead, loss_ungrouped, until_lost
from navarch.cluster.own_store import open_own
from navarch.history import config as history
from navarch.host.files import exclusively
from navarch.host.part_logs import API_SERVER, CLOUD, CONTROLLERS, SCHEDULER, STORE, acting_as, acts
from navarch.host.parts import Parts
from navarch.http.tls import TlsConfig
from navarch.machinery.clock import RealWorld
from navarch.node import renumbering
from navarch.node.layout import XDS_PORT

if TYPE_CHECKING:
    from navarch.controllers.registry import Entry

log = logging.getLogger(__name__)
REFRESH_SECONDS = 3600.0


def server_config(config: ClusterConfig, paths: pki.Paths, number: int = 1) -> ApiServerConfig:
    """Raises BadFile."""
    elder = config.plane_folder(1) if number > 1 else None
    server = ApiServerConfig(
        flags={
            "advertise-address": config.api_address,
            "bind-address": config.bind_address,
            "secure-port": str(config.api_port),
            "service-cluster-ip-range": ",".join(config.spec.service_cidrs),
            "service-node-port-range": "-".join(map(str, NODE_PORT_RANGE)),
        },
        features=features.parse(config.feature_gates, config.runtime_config, config.kubernetes_version),
        service_cidrs=config.spec.service_cidrs,
        has_settings=True,
        isolated=config.is_isolated,
        node_port_range=NODE_PORT_RANGE,
        advertise_address=config.api_address,
        free_node_ports=config.free_node_ports,
        advertise_port=config.api_port,
        client_ca_pem=paths.ca_cert.read_bytes(),
        authority_files=(paths.ca_cert, paths.front_proxy_ca.cert),
        kubelets=KubeletAccess(certificate=paths.kubelet_client.cert, key=paths.kubelet_client.key, ca=paths.ca_cert),
        history=history.in_folder(config.plane_folder(number), config.history_seconds, config.history_megabytes, elder),
        token_key_pem=paths.sa_key.read_bytes(),
    )
    files = AccessFiles.at(config.layout.state, config.plane_folder(number) / "logs")
    server = with_front_proxy(files.applied(server), paths)
    if config.spec.aws:
        from navarch.cluster.aws.identity.server import with_identity

        server = with_identity(server, config.spec.aws, config.layout.state)
    return hardening.hardened(server, files) if config.spec.hardened else server


async def rotate(config: ClusterConfig, server: ApiServer, plane: ControlPlane) -> None:
    """Renews the certificates that are due. Servers follow the files; controllers are told. Raises OSError and ValueError."""
    await asyncio.to_thread(rotation.renew, config, pki.Renewal(now=server.world.now()))
    server.publish_authorities()
    if plane.controllers:
        plane.controllers.use_authority(pki.paths(config).ca_cert.read_text())


class ControlPlaneProcess:
    def __init__(self, config: ClusterConfig, number: int = 1) -> None:
        """Raises BadFile."""
        self._config, self._world = config, RealWorld()
        self._number, self._ports = number, config.ports_of(number)
        self._paths = pki.ensure(config)
        self._names = pki.names_in(self._paths.apiserver.cert)
        with exclusively(config.pki):  # the first to come makes the key of Secrets
            self._server_config = server_config(config, self._paths, number)
        self._hangup = asyncio.Event()
        self._parts: Parts

    async def run(self, stop_event: asyncio.Event) -> None:
        """Serves until the event is set."""
        config, pair = self._config, self._paths.apiserver
        asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, self._hangup.set)
        names = API_SERVER, CONTROLLERS, SCHEDULER, CLOUD, *([STORE] if config.store == EMBEDDED else [])
        self._parts = parts = Parts(config.layout.run, processes.PLANES[self._number - 1], names, {"store-": STORE})
        await parts.start()
        acts.info("Navarch %s starts, and serves Kubernetes %s", __version__, config.kubernetes_version)
        listen_address.hold_address(config.spec)
        serving = ServingConfig(
            host=listen_address.addresses(config),
            port=self._ports.api,
            certificate=pair.cert,
            key=pair.key,
            processes=config.api_processes,
            etcd_socket=config.etcd_socket_path,
        )
        address = config.own_etcd(self._number) if config.has_own_etcd else config.store_address
        store = await open_own(address, self._paths.ca_cert.read_bytes(), self._world, config.is_isolated)
        if config.store == EMBEDDED:
            with acting_as(STORE):
                acts.info(
                    "the store is SQLite, with etcd's model: %s is sound, at revision %d", address, store.revision
                )
        api = await ApiProcess.start(serving, self._server_config, store, self._world, self._publish)
        log.info("API server ready at port %d", api.port)
        parts.set_ready(API_SERVER, STORE)
        api.on_look = lambda well: parts.set_ready(STORE, ready=well)
        plane = ControlPlane(api.server)
        try:
            with loss_ungrouped():
                await done_before(stop_event, self._serve(api, plane))
        finally:
            parts.stop()
            await plane.stop()
            await api.stop()

    async def _publish(self, server: ApiServer) -> None:
        await objects.publish(server.system, self._config.spec)
        await classes.give_ingress_class(server.system)
        if self._config.is_balanced:
            await twin.publish(server, self._config, self._names)

    async def _serve(self, api: ApiProcess, plane: ControlPlane) -> None:
        config, number = self._config, self._number
        async with asyncio.TaskGroup() as tasks:
            settings = KubeadmConfig(config.layout, api.server.system, self._world, self._hangup.set)
            tasks.create_task(self._keep_fresh(api, plane, settings))
            if number == 1 and not self._server_config.isolated and not config.launch(1):  # EKS has no kubeadm
                tasks.create_task(settings.run())
            if config.is_balanced:
                tasks.create_task(twin.run(api, config, number))
            if self._server_config.isolated:  # controllers would evict the pods of nodes that cannot come
                await until_lost(api.store)
            else:
                if config.store != EMBEDDED:
                    self._stand_by()
                await lead(api.server, api.store, lambda: self._lead(api, plane), identity=config.plane_name(number))

    def _stand_by(self) -> None:
        """Marks the parts that wait for the lead as ready, as upstream's are."""
        for part in (CONTROLLERS, SCHEDULER, CLOUD):
            with acting_as(part):
                acts.info("waits until this control plane holds the Lease kube-system/%s", LEASE)
        self._parts.set_ready(CONTROLLERS, SCHEDULER, CLOUD)

    async def _serve_components(self, plane: ControlPlane) -> None:
        paths, ports = self._paths, self._ports
        tls = TlsConfig(certificate=paths.apiserver.cert, key=paths.apiserver.key)
        hosts = listen_address.of_components(self._config.spec)
        manager, scheduler = Serving(hosts, ports.controller_manager, tls), Serving(hosts, ports.scheduler, tls)
        await plane.serve(manager, scheduler, paths.ca_cert.read_bytes())

    async def _lead(self, api: ApiProcess, plane: ControlPlane) -> None:
        spec, paths = self._config.spec, self._paths
        await self._serve_components(plane)
        await plane.start(
            spec, paths.ca_cert.read_text(), signing=paths.authority(), more=self._own_controllers(api.server)
        )
        if spec.aws is None:
            with acting_as(CLOUD):
                await self._start_cloud(plane)
        self._parts.set_ready(CONTROLLERS, SCHEDULER, CLOUD)
        self._parts.alone[SCHEDULER] = plane.restart_scheduler
        gc.collect()
        gc.freeze()
        log.info("controllers and scheduler run")
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(classes.give_gateway_class(api.server.system, self._world))
            with acting_as(CONTROLLERS):
                tasks.create_task(self._run_ingress(plane))
            if spec.aws:
                tasks.create_task(classes.give_alb_classes(api.server.system, self._world))
                with acting_as(CLOUD):
                    tasks.create_task(self._run_aws(api, plane))

    async def _keep_fresh(self, api: ApiProcess, plane: ControlPlane, settings: KubeadmConfig) -> None:
        node = self._config.nodes[0]
        with contextlib.suppress(OSError, ValueError):  # the start may have renewed it; the next round says what fails
            await asyncio.to_thread(kubeconfig_copies.renew, self._config, pki.admin_kubeconfig(self._config))
        while True:
            renumbered = renumbering.wait(node, await asyncio.to_thread(node.addresses), self._world)
            with contextlib.suppress(TimeoutError):
                await done_before(self._hangup, asyncio.wait_for(renumbered, REFRESH_SECONDS))
            self._hangup.clear()
            settings.wake()
            try:
                await self._refresh(api, plane)
            except (OSError, ValueError) as error:
                log.error("certificates and addresses stay as they are: %s", error)

    def _own_controllers(self, server: ApiServer) -> list[Entry]:
        """Returns the controllers that only a real cluster has. They are imported while the API server answers already."""
        from navarch.cluster.addons.daemon_sets import AddonDaemonSetController
        from navarch.cluster.addons.definitions import DefinitionController, built_in
        from navarch.cluster.addons.services import AddonServiceController
        from navarch.controllers.certificates.serving_approver import Reserved, ServingApprovingController
        from navarch.controllers.registry import Entry

        spec, first = self._config.spec, self._config.node_name

        def reserved() -> Reserved:
            return Reserved(first, self._names, spec.cidrs, planes.names_elsewhere(twin.entries(server), first))

        return [
            Entry(DefinitionController(built_in(on_aws=bool(spec.aws)), self._world), objects.ADDON_MANAGER, 1),
            Entry(AddonServiceController(spec, first, self._world), objects.ADDON_MANAGER),
            Entry(AddonDaemonSetController(self._world), objects.ADDON_MANAGER, 1),
            Entry(ServingApprovingController(reserved), objects.ADDON_MANAGER, 1),
        ]

    async def _start_cloud(self, plane: ControlPlane) -> None:
        """Starts the cloud's controllers on the caches of the others, with which they also stop."""
        from navarch.cloud import manager
        from navarch.cluster import load_balancers

        running, config, world = plane.controllers, self._config, self._world
        assert running
        provider = load_balancers.provider(config, running.informers, world)
        for loop in manager.loops(provider, config.spec.pod_cidrs, plane.client_for, running.informers, world):
            running.loops[loop.name] = loop
            await loop.start()
        acts.info("there is no cloud: load balancers get their addresses from the cluster's own ranges")

    async def _run_aws(self, api: ApiProcess, plane: ControlPlane) -> None:
        from navarch.cluster.aws import wiring

        assert plane.controllers
        await wiring.run(self._config, plane.controllers, plane.client_for, self._world, api.server.metrics)

    async def _run_ingress(self, plane: ControlPlane) -> None:
        from navarch.cluster.certificates import Authority
        from navarch.ingress.manager import IngressConfig, Manager

        running, config = plane.controllers, self._config
        assert running
        settings = IngressConfig(
            xds_host=config.api_address,
            xds_port=config.layout.xds_port,
            certificate=self._paths.apiserver.cert,
            key=self._paths.apiserver.key,
            proxy_address=listen_address.EVERYWHERE[max(config.spec.families)],
            authorities=Authority,
        )
        if config.is_balanced:
            settings = replace(settings, xds_port=XDS_PORT, xds_listen=(settings.proxy_address, self._ports.xds))
        client = plane.client_for(objects.INGRESS_USER)
        try:
            await Manager(settings, client, running.informers, running.loops, self._world).run()
        except Exception:  # the API server must stay, or nobody could take away the cause
            log.exception("Ingresses and Gateways are not served")

    async def _refresh(self, api: ApiProcess, plane: ControlPlane) -> None:
        kept = state.load(self._config.layout)
        if kept is None:
            return
        config = replace(self._config, bind_address=kept.bind_address, api_names=kept.api_names)
        await rotate(kept, api.server, plane)
        self._names = pki.names_in(self._paths.apiserver.cert)
        if config.bind_address != self._config.bind_address:
            await api.listener.move(listen_address.addresses(config))
        self._config = config
        await self._publish(api.server)
