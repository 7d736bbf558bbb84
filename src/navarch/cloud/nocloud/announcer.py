"""The part of a node that answers for load balancers' addresses on its links. It announces only the user's pool."""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from navarch.api import objects
from navarch.client.backends import Backends
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import NODES
from navarch.cloud.balanced import ingress_ips, is_local, wants_load_balancer
from navarch.cloud.nocloud import election
from navarch.cloud.nocloud.election import ANNOUNCES
from navarch.cloud.nocloud.links import Links, remove
from navarch.cloud.nocloud.pool import Pool
from navarch.controlloop.event_recorder import Recorder
from navarch.kernel.nft import NftError
from navarch.machinery.clock import Timer, World
from navarch.machinery.errors import StatusError
from navarch.machinery.names import ip_family
from navarch.machinery.types import Key, Obj, key_of

log = logging.getLogger(__name__)

GATHER_SECONDS = 0.02
RENEW_SECONDS = 10.0
REPEATS, REPEAT_SECONDS = 3, 1.0
"""After a change, announcements are repeated: one may be lost, or the node that gives way may have had the last word."""
REQUEST_SECONDS = 10.0


@dataclass(frozen=True, slots=True, kw_only=True)
class AnnouncerConfig:
    node_name: str
    pool: Pool
    table: str


class Duty(NamedTuple):
    """An address that this node was chosen for."""

    address: str
    services: list[Obj]
    link: int | None
    """None: no node is on its link, and this one is to say so."""
    served: bool = True
    """False: its Services have policy Local, and their endpoints are only on nodes that cannot answer for it."""


class Announcer:
    """Announces the load balancers' addresses that this node is elected for.

    With an empty pool it only takes back what it announced earlier. `stop()` leaves the addresses where they are."""

    def __init__(self, config: AnnouncerConfig, client: Client, informers: InformerFactory, world: World) -> None:
        self._config, self._client, self._informers, self._world = config, client, informers, world
        self._backends, self._nodes = Backends(informers), informers[NODES]
        self._links = Links(config.table, world, self._changed)
        self._recorder = Recorder(client, world, "load-balancer-announcer", config.node_name)
        self._services: dict[Key, Obj] = {}
        """The Services with an address of the pool."""
        self._silent: frozenset[str] = frozenset()
        self._told: set[tuple[str, str]] = set()
        self._running, self._repeats, self._due = False, 0, math.inf
        self._timer: Timer | None = None
        self._publishing: asyncio.Task[None] | None = None

    async def start(self) -> None:
        if not self._config.pool:
            await asyncio.to_thread(remove, self._config.table)
            return
        self._informers.start()
        for informer in (self._nodes, self._backends.services, self._backends.slices):
            await asyncio.shield(informer.synced)
        self._running = True
        self._backends.on_change(self._service_changed)
        self._nodes.add_handler(self._node_changed)
        self._changed()

    async def stop(self) -> None:
        self._running = False
        if self._timer:
            self._timer.cancel()
        if self._publishing:
            self._publishing.cancel()
            await asyncio.wait([self._publishing])
        self._links.close()
        await self._recorder.stop()

    def set_silent_nodes(self, names: frozenset[str]) -> None:
        """Says which nodes do not answer: their addresses go to others."""
        self._silent = names
        self._changed()

    def _service_changed(self, key: Key) -> None:
        old, new = self._services.pop(key, None), self._backends.service(key)
        if new and wants_load_balancer(new) and any(ip in self._config.pool for ip in ingress_ips(new)):
            self._services[key] = new
        if old is not self._services.get(key) or (old and is_local(old)):
            self._changed()

    def _node_changed(self, old: Obj | None, new: Obj | None) -> None:
        if old is None or election.candidate(old) != election.candidate(new):
            self._changed()

    def _changed(self) -> None:
        self._repeats = REPEATS
        self._sync_within(GATHER_SECONDS)

    def _sync_within(self, seconds: float) -> None:
        if self._running and (due := self._world.monotonic() + seconds) < self._due:
            if self._timer:
                self._timer.cancel()
            self._due, self._timer = due, self._world.call_later(seconds, self._sync)

    def _sync(self) -> None:
        self._due = math.inf
        self._sync_within(REPEAT_SECONDS if self._repeats else RENEW_SECONDS)
        self._repeats = max(self._repeats - 1, 0)
        try:
            subnets = self._links.subnets()
            self._publish(self._config.pool & Pool(tuple(each for subnet, _ in subnets for each in subnet.ranges)))
            duties = list(self._duties(subnets))
            held = self._links.hold({duty.address: duty.link for duty in duties if duty.link})
        except (OSError, NftError) as error:
            log.warning("the addresses of load balancers cannot be announced: %s", error)
            return
        self._tell(duties, held)

    def _duties(self, subnets: list[tuple[Pool, int]]) -> Iterator[Duty]:
        alive = [each for each in map(election.candidate, self._nodes.list()) if each and each.name not in self._silent]
        for address, services in self._by_address().items():
            slices = [self._backends.slices_of(key_of(service)) for service in services if is_local(service)]
            on_link = {each.name for each in alive if address in each.announces}
            gateways = {each.name: each.gateway for each in alive if each.gateway and each.name not in on_link}
            local = [election.serving(each, ip_family(address), gateways) for each in slices]
            chosen = election.holder(address, on_link or [each.name for each in alive], local)
            if chosen == self._config.node_name:
                link = next((link for subnet, link in subnets if address in subnet), None)
                yield Duty(address, services, link, all(chosen in each.answering for each in local if each.answering))

    def _by_address(self) -> Mapping[str, list[Obj]]:
        found: dict[str, list[Obj]] = {}
        for service in self._services.values():
            for address in ingress_ips(service):
                if address in self._config.pool:
                    found.setdefault(address, []).append(service)
        return found

    def _tell(self, duties: list[Duty], held: set[str]) -> None:
        """Writes an event for each Service of which there is something new to say."""
        before, self._told = self._told, set()
        for duty in duties:
            kind, reason, message = _event(duty, duty.address in held, self._config.node_name)
            for service in duty.services:
                self._told.add(said := (objects.uid_of(service), message))
                if said not in before:
                    self._recorder.emit(service, kind, reason, message)

    def _publish(self, announces: Pool) -> None:
        """Lets the other nodes know what this one can answer for. What fails is done again by the next sync."""
        node, text = self._nodes.get("", self._config.node_name), str(announces)
        idle = self._publishing is None or self._publishing.done()
        if idle and node and objects.annotations_of(node).get(ANNOUNCES) != text:
            self._publishing = asyncio.create_task(self._annotate(text))

    async def _annotate(self, text: str) -> None:
        try:
            async with asyncio.timeout(REQUEST_SECONDS):
                await self._client.patch(
                    NODES, self._config.node_name, {"metadata": {"annotations": {ANNOUNCES: text}}}
                )
        except (StatusError, OSError) as error:
            log.warning("the annotation %s cannot be written: %s", ANNOUNCES, error)


def _event(duty: Duty, held: bool, node: str) -> tuple[str, str, str]:
    address = duty.address
    if duty.link is None:
        message = (
            f"No ready node is in the subnet of {address}; route it to a node, or choose a pool of the nodes' subnet"
        )
        return "Warning", "NotAnnounced", message
    if not held:
        return "Warning", "NotAnnounced", f"Node {node} has {address} for another purpose; take it out of the pool"
    if not duty.served:
        message = (
            f"No node that can answer for {address} has an endpoint; move a pod, or use externalTrafficPolicy Cluster"
        )
        return "Warning", "NoLocalEndpoints", message
    return "Normal", "Announced", f"Node {node} answers for {address}"
