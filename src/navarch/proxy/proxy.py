"""The service proxy: watches Services, EndpointSlices and the node's pods, and keeps a table of each family as they say."""

from __future__ import annotations

import asyncio
import logging
import time
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import NamedTuple, TypeVar

from navarch.api.settings import kube_proxy
from navarch.api.well_known import TRIGGER_TIME, ZONE
from navarch.client import resources
from navarch.client.backends import Backends, gateway_of, service_of
from navarch.client.counted import RequestCounts, counted
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.controlloop.event_recorder import Recorder
from navarch.host.part_logs import acts
from navarch.kernel.canary import Canary
from navarch.machinery.clock import World
from navarch.machinery.names import parse_cidr
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of
from navarch.proxy import conntrack, sysctls
from navarch.proxy.health import Health, HealthCheck, HealthServers, health_check
from navarch.proxy.rules import Settings
from navarch.proxy.ruleset import Owner
from navarch.proxy.services import Family, Frontend, NodeView, family_of, host_ports, service_ports
from navarch.proxy.table import Table

log = logging.getLogger(__name__)
T = TypeVar("T")

MAX_TRIGGERS = 10_000
RETRY_SECONDS = 1.0
CHECK_SECONDS = 10.0
"""How often ports that somebody else has are tried again, and the table of flows is looked at."""
SETTINGS_SECONDS = 5.0
"""How long a start waits for the ConfigMap, which an older control plane lets no node read."""
FORGET_SECONDS = 0.2
"""The least time between two searches for stale flows, for each of which the kernel goes through all flows."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyConfig:
    node_name: str
    node_ips: tuple[str, ...]
    pod_cidrs: tuple[str, ...]
    """The cluster's. The proxy serves their families."""
    service_cidrs: tuple[str, ...] = ()
    """Refused where they lead nowhere, as the ranges of ServiceCIDR objects are."""
    load_balancer_cidrs: tuple[str, ...] = ()
    """Ranges that only load balancers have, refused likewise."""
    table: str
    bridge: str
    host_ports: bool = True
    """Whether the proxy leads host ports to pods. With kube-proxy the pod network does."""
    health_port: int = 0
    """Where /healthz is told to load balancers; 0: nowhere."""
    metrics_port: int = 0
    metrics_address: str = "127.0.0.1"
    """Empty: all of the node's."""
    follows_config_map: bool = False
    """Whether the ConfigMap kube-proxy is this proxy's, and not some other program's."""


class Observed(NamedTuple):
    """A Service or a pod that has changed, as the caches have it."""

    owner: Owner
    obj: Obj | None
    slices: Sequence[Obj]


def _with(settings: Settings, asked: kube_proxy.ProxySettings) -> Settings:
    """Returns a table's settings with what the ConfigMap asks of its family."""
    given = (settings.node_ip if each == kube_proxy.PRIMARY else each for each in asked.node_port_addresses)
    ranges = tuple(each for each in given if each and family_of(each) == settings.family)
    return settings._replace(masquerade_all=asked.masquerade_all, node_port_ranges=ranges)


def _named(observed: Sequence[Observed]) -> str:
    names = ", ".join(f"{each.owner.kind} {each.owner.key}" for each in observed[:3])
    return names + (f" and {len(observed) - 3} more" if len(observed) > 3 else "")


class Proxy:
    """A node's service proxy. `start()` returns once the first complete rules are in the kernel."""

    def __init__(self, config: ProxyConfig, client: Client, informers: InformerFactory, world: World) -> None:
        self._config, self._informers, self._world = config, informers, world
        self.health = Health(world)
        client = counted(client, RequestCounts(self.health.metrics, getattr(client, "address", "")))
        self._recorder = Recorder(client, world, "kube-proxy", config.node_name)
        self._backends = Backends(informers)
        self._nodes, self._service_cidrs = informers[resources.NODES], informers[resources.SERVICE_CIDRS]
        self._owners = {"Service": self._backends.services}
        if config.host_ports:
            self._owners["Pod"] = informers.informer(resources.PODS, field_selector=f"spec.nodeName={config.node_name}")
        self._node = NodeView(config.node_name, config.node_ips)
        self._families = [family_of(cidr) for cidr in config.pod_cidrs]
        self._tables: list[Table] = []
        self._canaries: list[Canary] = []
        self._thread = ThreadPoolExecutor(1, "proxy")
        """The only one that changes the tables."""
        self._dirty: set[Owner] = set()
        self._stale: dict[Table, set[Frontend]] = {}
        self._changed, self._has_stale = asyncio.Event(), asyncio.Event()
        self._triggers: deque[str] = deque(maxlen=MAX_TRIGGERS)
        """When what led to the changes that are not in the kernel yet happened."""
        self._has_host_ports = False
        self._checks: dict[Key, HealthCheck] = {}
        addresses = [family.unspecified for family in self._families]
        self._servers = HealthServers(self.health, lambda: self._nodes.get("", config.node_name), addresses)
        self._tasks: list[asyncio.Task[None]] = []
        self._settings = kube_proxy.ProxySettings()
        self._config_maps = InformerFactory(client, world)
        self._unsubscribe: list[Callable[[], None]] = []
        self.on_sync: Callable[[bool], None] = lambda worked: None
        """Is told after each try whether the kernel has the rules."""

    async def start(self) -> None:
        config = self._config
        self._informers.start()
        watched = [*self._owners.values(), self._backends.slices, self._nodes, self._service_cidrs]
        await asyncio.gather(*(asyncio.shield(informer.synced) for informer in watched))
        if config.follows_config_map:
            await self._follow_config_map()
        for cidr in config.pod_cidrs:
            self._add_table(cidr)
        self._unsubscribe = [
            self._nodes.add_handler(self._node_changed),
            self._service_cidrs.add_handler(lambda old, new: self._wake()),
            *self._backends.on_change(self._service_changed),
            self._backends.slices.add_handler(self._slice_changed),
        ]
        self._triggers.clear()
        if config.host_ports:
            self._unsubscribe.append(self._owners["Pod"].add_handler(self._pod_changed))
        acts.info("keeps the rules of Services in the nftables table %s", config.table)
        await self._sync()
        sysctls.tune_conntrack(self._settings.conntrack)  # the rules have made the kernel follow connections
        asked = self._settings.metrics_address
        metrics_address = config.metrics_address if asked is None else asked
        await self._servers.start(config.health_port, config.metrics_port, metrics_address)
        for canary in self._canaries:
            canary.start()
        self._tasks = [asyncio.create_task(run()) for run in (self._follow, self._forget_flows, self._check)]
        self._tell_node("Normal", "Starting", "The service proxy has started")

    async def stop(self) -> None:
        """Stops following changes. The rules stay, so that Services go on while the node's process restarts."""
        await self._config_maps.stop()
        for remove in self._unsubscribe:
            remove()
        for canary in self._canaries:
            canary.stop()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await asyncio.to_thread(self._thread.shutdown)
        for table in self._tables:
            table.close()
        await self._servers.stop()
        await self._recorder.stop()

    def set_silent_nodes(self, names: frozenset[str]) -> None:
        """Leads traffic away from the nodes that do not answer, and back to those that do again."""
        changed, self._node = names ^ self._node.silent, self._node._replace(silent=names)
        for piece in self._backends.slices.list() if changed else ():
            if any(e.get("nodeName") in changed for e in piece.get("endpoints") or ()) and (key := service_of(piece)):
                self._service_changed(key)

    def _add_table(self, pod_cidr: str) -> None:
        def lost() -> None:
            self._thread.submit(lambda: canary.is_alive() or table.close())  # a repair may have been under way
            self._wake()

        config, family = self._config, family_of(pod_cidr)
        node_ip = next((ip for ip in config.node_ips if family_of(ip) == family), "")
        settings = Settings(config.table, family, pod_cidr, config.bridge, sysctls.bridge_netfilter(family), node_ip)
        if not settings.bridge_netfilter:
            log.warning("no br_netfilter in this kernel: pods of one node reach each other's Services masqueraded")
        canary = Canary(settings.table, self._world, lost)
        table = Table(settings, canary.commands)
        self._canaries.append(canary)
        self._tables.append(table)

    async def _follow_config_map(self) -> None:
        namespace, name = kube_proxy.KEY
        informer = self._config_maps.informer(resources.CONFIG_MAPS, "", f"metadata.name={name}", namespace)
        informer.add_handler(self._settings_changed)
        self._config_maps.start()
        await asyncio.wait([informer.synced], timeout=SETTINGS_SECONDS)

    # -- what has changed

    def _settings_changed(self, old: Obj | None, new: Obj | None) -> None:
        before = self._settings
        try:
            self._settings = kube_proxy.read(new)
        except ValueError as error:
            regarding = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": (new or {})["metadata"]}
            self._recorder.emit(regarding, "Warning", "InvalidConfiguration", f"{kube_proxy.FIELD} is ignored: {error}")
        if self._settings != before:
            log.info("the ConfigMap kube-proxy now says %s", self._settings)
            sysctls.tune_conntrack(self._settings.conntrack)
            self._wake()

    def _wake(self) -> None:
        self.health.queued()
        self._changed.set()

    def _service_changed(self, key: Key) -> None:
        self._dirty.add(Owner("Service", key))
        self._wake()

    def _slice_changed(self, old: Obj | None, new: Obj | None) -> None:
        before, trigger = (get(piece or {}, "metadata", "annotations", TRIGGER_TIME) for piece in (old, new))
        if trigger and trigger != before:
            self._triggers.append(trigger)

    def _node_changed(self, old: Obj | None, new: Obj | None) -> None:
        """Follows the node's zone, which decides what endpoints are near, and the nodes behind it."""
        zone = get(self._nodes.get("", self._node.name) or {}, "metadata", "labels", ZONE, default="")
        changed = {key_of(node).name for node in (old, new) if node}
        behind = self._node.behind | changed if gateway_of(new) == self._node.name else self._node.behind - changed
        if (zone, behind) != (self._node.zone, self._node.behind):
            self._node = self._node._replace(zone=zone, behind=behind)
            for service in self._backends.services.list():
                self._service_changed(key_of(service))

    def _pod_changed(self, old: Obj | None, new: Obj | None) -> None:
        for pod in (old, new):
            if pod and any(host_ports(pod, family) for family in self._families):
                self._dirty.add(Owner("Pod", key_of(pod)))
                self._wake()

    # -- bringing it into the kernel

    async def _follow(self) -> None:
        """Syncs at once after a change. What changes meanwhile becomes one transaction."""
        while await self._changed.wait():
            try:
                await self._sync()
                self.on_sync(True)
            except Exception:
                self.on_sync(False)
                log.exception("the rules could not be changed; all are written anew")
                self.health.failed()
                await self._world.sleep(RETRY_SECONDS)
                self._wake()

    async def _sync(self) -> None:
        self._changed.clear()
        started, triggers = time.monotonic(), list(self._triggers)
        self._triggers.clear()
        observed, self._dirty = [self._observe(owner) for owner in self._dirty], set()
        await self._in_thread(self._claim_all, observed, self._node)
        for table in self._tables:
            if (settings := _with(table.settings, self._settings)) != table.settings:
                await self._in_thread(table.change_settings, settings)
            if stale := await self._in_thread(table.sync, self._ranges(table.settings.family)):
                self._stale.setdefault(table, set()).update(stale)
                self._has_stale.set()
            while table.conflicts:
                owner, message = table.conflicts.pop()
                self._warn(owner, "NodePortInUse" if owner.kind == "Service" else "HostPortInUse", message)
        if self._has_host_ports:
            sysctls.route_localnet(self._config.bridge)
        self.health.updated(time.monotonic() - started, triggers)
        if observed:
            acts.info("the rules follow %s (%.0f ms)", _named(observed), (time.monotonic() - started) * 1000)
        for key, message in (await self._servers.sync(dict(self._checks))).items():
            self._warn(Owner("Service", key), "FailedToStartServiceHealthcheck", message)

    def _in_thread(self, function: Callable[..., T], *arguments: object) -> asyncio.Future[T]:
        return asyncio.get_running_loop().run_in_executor(self._thread, function, *arguments)

    def _observe(self, owner: Owner) -> Observed:
        slices = self._backends.slices_of(owner.key) if owner.kind == "Service" else ()
        return Observed(owner, self._owners[owner.kind].get(*owner.key), slices)

    def _claim_all(self, observed: list[Observed], node: NodeView) -> None:
        for owner, obj, slices in observed:
            try:
                self._claim(owner, obj, slices, node)
            except Exception:
                log.exception("the ports of the %s %s stay as they were", *owner)

    def _claim(self, owner: Owner, obj: Obj | None, slices: Sequence[Obj], node: NodeView) -> None:
        if owner.kind == "Pod":
            self._has_host_ports = True
            for table in self._tables:
                table.claim(owner, host_ports(obj, table.settings.family) if obj else ())
            return
        for table in self._tables:
            table.claim(owner, service_ports(obj, slices, node, table.settings.family) if obj else ())
        self._checks.pop(owner.key, None)
        if obj and (check := health_check(obj, slices, node.name)):
            self._checks[owner.key] = check

    def _ranges(self, family: Family) -> list[str]:
        further = (cidr for obj in self._service_cidrs.list() for cidr in obj["spec"].get("cidrs") or ())
        texts = {*self._config.service_cidrs, *self._config.load_balancer_cidrs, *further}
        return sorted(str(cidr) for text in texts if family_of(text) == family and (cidr := parse_cidr(text)))

    async def _forget_flows(self) -> None:
        """Deletes stale flows beside the syncs, which need not wait for it. Flows are judged by the newest ports."""
        while await self._has_stale.wait():
            self._has_stale.clear()
            stale, self._stale = self._stale, {}
            for table, fronts in stale.items():
                try:
                    await asyncio.to_thread(
                        conntrack.forget, table.settings.family, fronts, table.ports, self._node.ips
                    )
                except OSError as error:
                    log.warning("flows to endpoints that are gone stay: %s", error)
            await self._world.sleep(FORGET_SECONDS)

    async def _check(self) -> None:
        while True:
            await self._world.sleep(CHECK_SECONDS)
            self._wake()
            if message := sysctls.conntrack_warning():
                log.warning("%s", message)  # the event needs a connection
                self._tell_node("Warning", "ConntrackFull", message)

    # -- events

    def _warn(self, owner: Owner, reason: str, message: str) -> None:
        if obj := self._owners[owner.kind].get(*owner.key):
            regarding = {"apiVersion": "v1", "kind": owner.kind, "metadata": obj["metadata"]}
            self._recorder.emit(regarding, "Warning", reason, message)

    def _tell_node(self, kind: str, reason: str, message: str) -> None:
        node = {"kind": "Node", "metadata": {"name": self._node.name, "uid": self._node.name}}
        self._recorder.emit(node, kind, reason, message)
