"""Keeps a node's kernel in step with the cluster's network policies, and holds new pods back until it is."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.controlloop.event_recorder import Recorder
from navarch.kernel import sysctl
from navarch.kernel.nft import NftError
from navarch.machinery.clock import World
from navarch.machinery.types import Obj
from navarch.netpol import sandboxes
from navarch.netpol.inventory import dns_pod, numbers_of, pod_of
from navarch.netpol.policies import Policy
from navarch.netpol.reports import Reports
from navarch.netpol.rules import Ruleset, Settings, compile_rules
from navarch.netpol.sandboxes import Sandbox
from navarch.netpol.table import Table
from navarch.netpol.view import View

log = logging.getLogger(__name__)

ADMIT_SECONDS = 30.0
RETRY_SECONDS = 1.0
DROPS_SECONDS = 5.0
"""How often the kernel's counters are read."""
NO_BRIDGE_NETFILTER = (
    "the kernel does not filter between pods of one node, so pods under a policy are not started: "
    "run `modprobe br_netfilter` there"
)
NO_SOURCE_GUARD = (
    "the kernel has no nftables for bridges, so a pod can send as another pod of the node: "
    "drop the capability NET_RAW of pods, or use a kernel with CONFIG_NF_TABLES_BRIDGE"
)
OVERSIZED = (
    "the policies of a namespace are too large together, so pods that this one selects are cut off: "
    "use fewer rules, peers and ports, or ranges"
)


class EnforcerConfig(NamedTuple):
    settings: Settings
    table: str
    """The cluster's name for nftables tables."""
    checkpoint: Path
    """Where sandboxes are remembered over a restart of the process."""


class Enforcer:
    def __init__(self, config: EnforcerConfig, client: Client, informers: InformerFactory, world: World) -> None:
        self._settings, self._checkpoint, self._world = config.settings, config.checkpoint, world
        self._due, self._next_sync = asyncio.Event(), asyncio.Event()
        self._view = View(client, informers, world, self._due.set)
        self._filter = Table(f"inet {config.table}.policy", world, self._due.set)
        self._guard = Table(f"bridge {config.table}.policy", world, self._due.set)
        self._recorder = Recorder(client, world, "network-policy", config.settings.node_name)
        self._reports = Reports(config.settings.node_name, self._recorder, self._view.object_of)
        self.metrics = self._reports.metrics
        self._sandboxes: list[Sandbox] = []
        self._saved: list[Sandbox] = []
        self._ruleset = Ruleset()
        self._unprotected: set[int] = set()
        self._tasks: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        """Returns at once. The rules of an earlier process stay until everything is known that replaces them."""
        self._sandboxes = sandboxes.load(self._checkpoint)
        self._view.start()
        self._tasks = [asyncio.create_task(self._run()), asyncio.create_task(self._count_drops())]

    async def stop(self) -> None:
        """Leaves the rules in force."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._filter.stop()
        self._guard.stop()
        await self._view.stop()
        await self._recorder.stop()

    async def admit(self, pod: Obj, ips: Sequence[str], network: str) -> None:
        """Returns once the policies of a pod hold for its sandbox, whose network namespace is at `network`. Raises OSError."""
        uid = pod["metadata"]["uid"]
        known = any((each.uid, each.ips) == (uid, tuple(ips)) for each in sandboxes.alive(self._sandboxes))
        try:
            async with asyncio.timeout(ADMIT_SECONDS):
                if not known:
                    await self._view.catch_up(pod["metadata"]["namespace"])
                    if port := await asyncio.to_thread(sandboxes.find_port, network):
                        self._sandboxes.append(Sandbox(uid, pod_of(pod)._replace(addresses=()), tuple(ips), *port))
                self._due.set()
                await self._next_sync.wait()
        except TimeoutError:
            raise OSError(f"no rules within {ADMIT_SECONDS:.0f} s; the node's log says why") from None
        if self._unprotected.intersection(numbers_of(ips)):
            raise OSError(NO_BRIDGE_NETFILTER)

    async def _run(self) -> None:
        while not await self._view.catch_up():
            await self._world.sleep(RETRY_SECONDS)
        while True:
            await self._view.follow_policies()
            self._due.clear()
            started, done, self._next_sync = self._world.monotonic(), self._next_sync, asyncio.Event()
            while not await self._try_sync():
                await self._world.sleep(RETRY_SECONDS)
                await self._view.follow_policies()
            done.set()
            # Changes gather meanwhile, so that a storm of them leaves time to the node's other parts.
            await self._world.sleep(min(self._world.monotonic() - started, RETRY_SECONDS))
            await self._due.wait()

    async def _try_sync(self) -> bool:
        try:
            await self._sync(list(self._view.policies.values()), self._present_sandboxes())
        except Exception:
            log.exception("network policies cannot be written; the earlier rules stay")
            return False
        return True

    async def _sync(self, policies: list[Policy], present: list[Sandbox]) -> None:
        settings, ruleset, lacks = self._settings, Ruleset(), list[str]()
        if policies:
            certain = dns_pod(settings.dns_ips), *(sandbox.as_pod(settings.node_name) for sandbox in present)
            ruleset = await asyncio.to_thread(
                compile_rules, settings, policies, self._view.inventory(certain), self._ruleset
            )
            if not _filter_bridges(settings.pod_cidrs):
                lacks.append(NO_BRIDGE_NETFILTER)
        self._ruleset = ruleset
        self._unprotected = ruleset.selected if lacks else set()
        await self._filter.write(ruleset)
        try:
            await self._guard.write(sandboxes.source_guard(present if policies else ()))
        except NftError as error:
            log.debug("no source guard: %s", error)
            lacks.append(NO_SOURCE_GUARD)
        if present != self._saved:
            await asyncio.to_thread(sandboxes.save, self._checkpoint, present)
            self._saved = present
        problems = {(policy.name, text) for policy in policies for text in (*policy.problems, *lacks)}
        self._reports.problems(problems | {(name, OVERSIZED) for name in ruleset.oversized})

    def _present_sandboxes(self) -> list[Sandbox]:
        """Forgets the sandboxes that are gone, and returns the others with the labels that their pods have now."""
        self._sandboxes = [
            each._replace(pod=self._view.pods.get(each.uid, each.pod)._replace(addresses=()))
            for each in sandboxes.alive(self._sandboxes)
        ]
        return list(self._sandboxes)

    async def _count_drops(self) -> None:
        while True:
            await self._world.sleep(DROPS_SECONDS)
            with suppress(OSError):  # the counters keep what was not taken
                self._reports.dropped(self._filter.take_drops())


def _filter_bridges(pod_cidrs: Sequence[str]) -> bool:
    """Makes packets within a bridge pass the rules, and returns whether they do."""
    try:
        for cidr in pod_cidrs:
            sysctl.write(f"net/bridge/bridge-nf-call-{'ip6' if ':' in cidr else 'ip'}tables", "1")
    except OSError:
        return False
    return True
