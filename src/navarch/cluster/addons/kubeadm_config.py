"""Keeps the ConfigMap kubeadm-config and cluster.json in step.

The file stays what a control plane starts from. Each machine remembers what it last saw in the ConfigMap, and takes over only what
has changed since. So neither an edit nor an option of `navarch up` undoes the other.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from navarch.api import features, releases
from navarch.api.settings import kubeadm
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import CONFIG_MAPS
from navarch.cluster import state
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import FormatError
from navarch.host import config_file
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.go_text import host_port
from navarch.machinery.types import Obj
from navarch.node.layout import MachineLayout

log = logging.getLogger(__name__)
SEEN = "kubeadm-config.json"
FIRST_PAUSE, LAST_PAUSE = 1.0, 300.0


def editable(config: ClusterConfig) -> kubeadm.Editable:
    return kubeadm.Editable(config.api_names, config.feature_gates, config.runtime_config)


def config_map(config: ClusterConfig) -> Obj:
    spec = config.spec
    networking = {
        "dnsDomain": spec.dns_domain,
        "podSubnet": ",".join(spec.pod_cidrs),
        "serviceSubnet": ",".join(spec.service_cidrs),
    }
    fixed = {
        "certificatesDir": str(config.pki),
        "clusterName": config.name,
        "controlPlaneEndpoint": host_port(config.api_address, config.api_port),
        "kubernetesVersion": releases.VERSIONS[config.kubernetes_version],
        "networking": networking,
    }
    return kubeadm.config_map(editable(config), fixed)


class KubeadmConfig:
    """Follows the ConfigMap for one machine. Only the cluster's first machine writes it. `renamed` is called when the
    API server's certificate is to have other names."""

    def __init__(self, layout: MachineLayout, api: Client, world: World, renamed: Callable[[], None]) -> None:
        self._layout, self._api, self._world, self._renamed = layout, api, world, renamed
        self._seen = layout.state / SEEN
        self._due = asyncio.Event()

    def wake(self) -> None:
        """Makes it look again, since the file may have changed."""
        self._due.set()

    async def run(self) -> None:
        informers = InformerFactory(self._api, self._world)
        informer = informers.informer(CONFIG_MAPS, "", f"metadata.name={kubeadm.KEY.name}", kubeadm.KEY.namespace)
        informer.add_handler(lambda old, new: self.wake())
        informers.start()
        try:
            await asyncio.shield(informer.synced)
            pause = FIRST_PAUSE
            while True:
                self._due.clear()
                try:
                    await self._sync()
                    pause = FIRST_PAUSE
                    await self._due.wait()
                except (StatusError, OSError, ValueError, FormatError) as error:
                    log.warning("the ConfigMap kubeadm-config and the cluster's settings may differ: %s", error)
                    await self._world.sleep(pause)
                    pause = min(2 * pause, LAST_PAUSE)
        finally:
            await informers.stop()

    async def _sync(self) -> None:
        found = await self._find()
        config, renamed = await asyncio.to_thread(self._take_edit, found)
        if renamed:
            self._renamed()
        if config is None or config.first_node:
            return
        wanted = config_map(config)
        if found is None:
            await self._api.create(CONFIG_MAPS, wanted, kubeadm.KEY.namespace)
        elif found.get("data") != wanted["data"]:
            await self._api.update(CONFIG_MAPS, {**found, "data": wanted["data"]}, kubeadm.KEY.namespace)
        await asyncio.to_thread(self._remember, editable(config))

    async def _find(self) -> Obj | None:
        """Asks the server, since a cache may be older than the last write from here."""
        try:
            return await self._api.get(CONFIG_MAPS, kubeadm.KEY.name, kubeadm.KEY.namespace)
        except StatusError as error:
            if error.code != 404:
                raise
            return None

    def _take_edit(self, found: Obj | None) -> tuple[ClusterConfig | None, bool]:
        """Writes into the file what was edited. Returns the configuration, and whether its names have changed."""
        config = state.load(self._layout)
        if config is None or found is None:
            return config, False
        try:
            after = kubeadm.read(found, config.kubernetes_version)
            new = editable(config).edited(self._last_seen() or after, after)
            features.parse(new.feature_gates, new.runtime_config, config.kubernetes_version)
        except ValueError as error:
            log.warning("the ConfigMap kubeadm-config is not followed: %s", error)
            return config, False
        edited = replace(
            config, api_names=new.names, feature_gates=new.feature_gates, runtime_config=new.runtime_config
        )
        if edited != config:
            state.save(edited)
            log.info("the ConfigMap kubeadm-config was edited, and the cluster's settings are now %s", new)
        self._remember(after)
        return edited, edited.api_names != config.api_names

    def _last_seen(self) -> kubeadm.Editable | None:
        with suppress(FileNotFoundError, ValueError):
            return config_file.decode(self._seen.read_bytes(), kubeadm.Editable)
        return None

    def _remember(self, settings: kubeadm.Editable) -> None:
        if settings != self._last_seen():
            config_file.write(self._seen, settings)
