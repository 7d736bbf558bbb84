"""The proxy's edge: watches Services, EndpointSlices and the node's pods, and keeps nftables as `rules` says."""

from __future__ import annotations

import asyncio
import logging
import time
from dataclasses import dataclass

from navarch.api.well_known import ZONE
from navarch.client import resources
from navarch.client.backends import Backends
from navarch.client.counted import RequestCounts, counted
from navarch.client.informer import Informer, InformerFactory
from navarch.client.interface import Client
from navarch.controlloop.event_recorder import Recorder
from navarch.kernel import nft
from navarch.machinery.clock import Timer, World
from navarch.machinery.types import Key, Obj, key_of
from navarch.proxy import conntrack, port_claims, routes, rules
from navarch.proxy.health import Health, HealthCheck, HealthServers, health_check
from navarch.proxy.services import (
    Frontend,
    NodeLocation,
    Port,
    host_ports,
    is_ours,
    service_ports,
)

log = logging.getLogger(__name__)

TRIGGER = "endpoints.kubernetes.io/last-change-trigger-time"
GATHER_SECONDS = 0.01
"""Changes within this time of the first become one transaction."""
RETRY_SECONDS = 5.0
NEIGHBOUR_SECONDS = 10.0
"""Until ports that another cluster on this machine has are looked at again."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyConfig:
    node_name: str
    node_ip: str
    settings: rules.Settings
    health_port: int = 0
    """Where /healthz is told to load balancers; 0: nowhere."""
    metrics_port: int = 0
    metrics_address: str = "127.0.0.1"


class Proxy:
    """`start()` returns once the first complete rules are in the kernel.

    `pods` is asked for the node's pods and their host ports: the proxy's own identity may not read pods. Without it host
    ports are somebody else's: the pod network's, as with upstream's kube-proxy."""

    def __init__(self, config: ProxyConfig, client: Client, world: World, pods: Client | None = None) -> None:
        self._config = config
        self._settings = config.settings
        self._world = world
        self.health = Health(world)
        client = counted(client, RequestCounts(self.health.metrics, getattr(client, "address", "")))
        self._informers = InformerFactory(client, world)
        self._backends = Backends(self._informers)
        selector = f"spec.nodeName={config.node_name}"
        self._pods = Informer(pods, resources.PODS, world, field_selector=selector) if pods else None
        self._nodes = Informer(client, resources.NODES, world, field_selector=f"metadata.name={config.node_name}")
        self._place = NodeLocation(config.node_name)
        self._ports: dict[Key, list[Port]] = {}
        self._checks: dict[Key, HealthCheck] = {}
        self._host_ports: list[Port] = []
        self._dirty: set[Key] = set()
        self._triggers: list[str] = []
        """When what led to the changes that are not in the kernel yet happened."""
        self._applied = rules.Ruleset()
        self._node_ports: set[Frontend] = set()
        """Those that were wanted when other clusters' were last looked at."""
        self._lost: set[tuple[Key, Frontend]] = set()
        """Services' node ports that other clusters have."""
        self._recorder = Recorder(client, world, "kube-proxy", config.node_name)
        self._serving: conntrack.Serving = {}
        """The UDP fronts as they were when flows were last looked at."""
        self._loopback = False
        """Whether host ports answer on the loopback address: the bridge comes with the first pod."""
        self._timer: Timer | None = None
        self._looking: Timer | None = None
        self._applying = False
        self._again = False
        self._servers = HealthServers(self.health, lambda: next(iter(self._nodes.list()), None))
        self.transactions = 0
        """How many were applied: a measure of churn."""

    async def start(self) -> None:
        config, settings = self._config, self._config.settings
        routes.guard(settings.pod_cidr, settings.service_cidr, config.node_ip)
        routes.forwarding()
        settings = self._settings = settings._replace(bridge_netfilter=routes.bridge_netfilter())
        if not settings.bridge_netfilter:
            log.warning("no br_netfilter in this kernel: replies between pods of one node are masqueraded")
        self._informers.start()
        single = [informer for informer in (self._pods, self._nodes) if informer is not None]
        for informer in single:
            informer.start()
        await asyncio.gather(self._informers.wait_synced(), *(asyncio.shield(i.synced) for i in single))
        self._applying = True  # changes that come meanwhile wait: they are told from what is set now
        self._nodes.add_handler(self._node_changed)
        self._backends.slices.add_handler(self._slice_changed)
        self._backends.on_change(self._mark)
        if self._pods is not None:
            self._pods.add_handler(self._pod_changed)
            self._host_ports = host_ports(self._pods.list())
        target, serving = await self._target()
        text = rules.base(settings) + rules.change(settings, rules.Ruleset(), target)
        await asyncio.to_thread(nft.apply, text)
        routes.timeouts()  # the rules have made the kernel follow connections
        self._applied = target
        await self._servers.start(config.health_port, config.metrics_port, config.metrics_address)
        await self._follow_up(serving)
        self._applying = False
        if self._again:
            self._again = False
            self._schedule()

    async def stop(self) -> None:
        """Stops following changes; the rules stay, so that services go on while the node agent restarts."""
        for timer in (self._timer, self._looking):
            if timer:
                timer.cancel()
        await self._servers.stop()
        await self._recorder.stop()
        await asyncio.gather(self._informers.stop(), self._nodes.stop())
        if self._pods is not None:
            await self._pods.stop()

    def _slice_changed(self, old: Obj | None, new: Obj | None) -> None:
        before, trigger = (
            ((p or {}).get("metadata", {}).get("annotations") or {}).get(TRIGGER, "") for p in (old, new)
        )
        if trigger and trigger != before:
            self._triggers.append(trigger)

    def _node_changed(self, old: Obj | None, new: Obj | None) -> None:
        """The node's zone decides which endpoints are near."""
        labels = ((new or {}).get("metadata") or {}).get("labels") or {}
        place = NodeLocation(self._config.node_name, labels.get(ZONE, ""))
        if place != self._place:
            self._place = place
            self._dirty.update(key_of(service) for service in self._backends.services.list())
            self._schedule()

    def _pod_changed(self, old: Obj | None, new: Obj | None) -> None:
        before, after = (host_ports([pod]) if pod else [] for pod in (old, new))
        if before != after and self._pods is not None:
            self._host_ports = host_ports(self._pods.list())
            self._schedule()

    def _mark(self, key: Key) -> None:
        self._dirty.add(key)
        self._schedule()

    def _schedule(self, delay: float = GATHER_SECONDS) -> None:
        self.health.queued()
        if self._applying:
            self._again = True
        elif self._timer is None:
            self._timer = self._world.call_later(delay, self._fire)

    def _fire(self) -> None:
        self._timer = None
        self._applying = True
        asyncio.get_running_loop().create_task(self._apply())

    async def _apply(self) -> None:
        failed, started = False, time.monotonic()
        triggers, self._triggers = self._triggers, []
        try:
            target, serving = await self._target()
            transaction = rules.change(self._settings, self._applied, target)
            if transaction:
                await asyncio.to_thread(nft.apply, transaction)
                self.transactions += 1
            self._applied = target
            await self._follow_up(serving)
        except nft.NftError as error:
            self.health.failed()
            log.error("nftables refused the change; all rules are set anew: %s", error)
            failed = not await self._reset()
        finally:
            self._applying = False
        if not failed:
            self.health.updated(time.monotonic() - started, triggers)
        if failed or self._again:
            self._again = False
            self._schedule(RETRY_SECONDS if failed else GATHER_SECONDS)

    async def _reset(self) -> bool:
        """Someone else changed the table: replace it as a whole."""
        target, serving = await self._target()
        settings = self._settings
        try:
            text = rules.base(settings) + rules.change(settings, rules.Ruleset(), target)
            await asyncio.to_thread(nft.apply, text)
        except nft.NftError as error:
            log.error("nftables refused the whole table: %s", error)
            return False
        self._applied = target
        await self._follow_up(serving)
        return True

    async def _follow_up(self, serving: conntrack.Serving) -> None:
        """Does what the kernel needs after the rules. A flow that is forgotten is translated anew by its next packet."""
        if self._host_ports and not self._loopback:
            self._loopback = routes.loopback(self._settings.bridge)
        await self._servers.sync(self._checks)
        changed, self._serving = conntrack.changed_frontends(self._serving, serving), serving
        if changed:
            try:
                await asyncio.to_thread(conntrack.forget, changed, self._config.node_ip)
            except OSError as error:
                log.warning("UDP flows to endpoints that are gone stay: %s", error)

    async def _target(self) -> tuple[rules.Ruleset, conntrack.Serving]:
        """The rules as they should be now, and where UDP flows may lead; recomputes only services that changed."""
        dirty, self._dirty = self._dirty, set()
        for key in dirty:
            service = self._backends.service(key)
            self._ports.pop(key, None)
            self._checks.pop(key, None)
            if service and is_ours(service):
                slices = self._backends.slices_of(key)
                self._ports[key] = service_ports(service, slices, self._place)
                if check := health_check(service, slices, self._place.node):
                    self._checks[key] = check
        ports = [*(port for found in self._ports.values() for port in found), *self._host_ports]
        ports = await self._without_neighbours(ports)
        return rules.ruleset(ports), conntrack.serving(ports)

    async def _without_neighbours(self, ports: list[Port]) -> list[Port]:
        """Leaves out the node ports that another cluster on this machine has, and says so."""
        wanted = {port.front for port in ports if not port.front.address}
        if wanted == self._node_ports and not self._lost:
            return ports
        self._node_ports = wanted
        try:
            taken = await asyncio.to_thread(port_claims.taken, self._settings.table) if wanted else {}
        except nft.NftError as error:
            log.warning("node ports of other clusters are not known: %s", error)
            return ports
        ours = [port for port in ports if port.front not in taken]
        lost = {(key, port.front) for key, found in self._ports.items() for port in found if port.front in taken}
        for key, front in lost - self._lost:
            if service := self._backends.service(key):
                what = f"Node port {front.port}/{front.protocol.upper()} of this machine leads to another cluster"
                self._recorder.emit(service, "Warning", "NodePortInUse", f"{what} (nftables table {taken[front]})")
        self._lost = lost
        if lost:
            self._looking = self._world.call_later(NEIGHBOUR_SECONDS, self._schedule)
        return ours
