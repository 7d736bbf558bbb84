"""The pod network of one node: follows the Nodes, keeps the kernel in step, and tells what it finds."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress

from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import NODES, SERVICE_CIDRS
from navarch.controlloop.event_recorder import Recorder
from navarch.host import config_file
from navarch.kernel.canary import Canary
from navarch.kernel.echo import Echo
from navarch.kernel.nft import NftError
from navarch.kernel.route_monitor import RouteMonitor
from navarch.machinery.clock import World, rfc3339
from navarch.machinery.errors import StatusError
from navarch.machinery.trees import get
from navarch.machinery.types import Obj
from navarch.network import cni, routes
from navarch.network.config import NetworkConfig
from navarch.network.datapath import Applied, Datapath
from navarch.network.liveness import Liveness
from navarch.network.peers import ANNOTATION, published, read_attachment

log = logging.getLogger(__name__)

ROUND_SECONDS = 0.5
"""How often other nodes are asked for an echo, and the kernel's news is read."""
RETRY_SECONDS = 2.0
RESYNC_SECONDS = 300.0
"""For damage of which the kernel sends no news, such as a changed setting."""
HEARD = "heard-nodes.json"
"""The file by which the next process misses a node that it has never heard itself."""


class PodNetwork:
    """Keeps a node's links, routes and CNI file as the cluster's Nodes say.

    `start()` does not wait for the Node to be registered. `stop()` leaves the kernel as it is, and traffic goes on."""

    def __init__(self, config: NetworkConfig, client: Client, informers: InformerFactory, world: World) -> None:
        self._config, self._client, self._informers, self._world = config, client, informers, world
        self._nodes, self._service_cidrs = informers.informer(NODES), informers.informer(SERVICE_CIDRS)
        self._recorder = Recorder(client, world, "pod-network", config.node_name)
        self._sync_due, self._report_due = asyncio.Event(), asyncio.Event()
        self._canary = Canary(config.nft_table, world, self._sync_due.set)
        self._datapath = Datapath(config, self._canary)
        self._heard: dict[str, str] = {}
        with suppress(OSError):
            self._heard = config_file.read(config.run_dir / HEARD, dict[str, str]) or {}
        self._liveness = Liveness(self._heard)
        self._applied: Applied | None = None
        self._failure = ""
        self._filtered = False
        self._warned: set[str] = set()
        self._silent: frozenset[str] = frozenset()
        self._handlers: list[Callable[[frozenset[str]], None]] = []
        self._tasks: list[asyncio.Task[None]] = []
        self._syncing = asyncio.Lock()
        self._cleanup = ExitStack()

    def on_silent_nodes(self, handler: Callable[[frozenset[str]], None]) -> None:
        """Calls `handler` with the names of all nodes that do not answer, whenever those change."""
        self._handlers.append(handler)

    async def guard(self) -> None:
        """Sets the guard routes, without the API. It comes before anything else of a node. Raises OSError."""
        await asyncio.to_thread(self._datapath.guard)

    async def start(self) -> None:
        monitor = self._cleanup.enter_context(closing(RouteMonitor(routes.PROTOCOL)))
        token = self._world.random().getrandbits(32)
        echo = self._cleanup.enter_context(closing(Echo(self._config.versions[0], token)))
        self._informers.start()
        await asyncio.gather(asyncio.shield(self._nodes.synced), asyncio.shield(self._service_cidrs.synced))
        if (node := self._own_node()) and self._config.tunnel in self._datapath.links:
            with suppress(ValueError):  # what was found out about the link holds until the machine boots
                self._filtered = read_attachment(published(node).annotation).filtered
        self._cleanup.callback(self._nodes.add_handler(self._node_changed))
        self._cleanup.callback(self._service_cidrs.add_handler(lambda old, new: self._sync_due.set()))
        self._cleanup.callback(self._canary.stop)
        work = (self._keep_synced(), self._keep_reported(), self._keep_watch(monitor, echo))
        self._tasks = [asyncio.create_task(each) for each in work]

    async def stop(self) -> None:
        async with self._syncing:  # a thread cannot be cancelled
            for task in self._tasks:
                task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._cleanup.close()
        await self._recorder.stop()

    def _own_node(self) -> Obj | None:
        return self._nodes.get("", self._config.node_name)

    def _node_changed(self, old: Obj | None, new: Obj | None) -> None:
        before, after = (published(node) if node else None for node in (old, new))
        if after and after.name == self._config.node_name:
            self._report_due.set()
            if not before or before.cidrs != after.cidrs:
                self._sync_due.set()
        elif before != after and any(each and each.annotation for each in (before, after)):
            self._sync_due.set()

    # -- the kernel

    async def _keep_synced(self) -> None:
        while True:
            self._sync_due.clear()
            async with self._syncing:
                complete = await self._sync()
            self._report_due.set()
            timer = self._world.call_later(RESYNC_SECONDS if complete else RETRY_SECONDS, self._sync_due.set)
            try:
                await self._sync_due.wait()
            finally:
                timer.cancel()

    async def _sync(self) -> bool:
        """Returns False where another try is needed."""
        if not (node := self._own_node()) or not (own := published(node)).cidrs:
            return True
        nodes = map(published, self._nodes.list())
        cidrs = [cidr for each in self._service_cidrs.list() for cidr in get(each, "spec", "cidrs") or ()]
        try:
            applied = await asyncio.to_thread(self._datapath.apply, own, nodes, cidrs, self._filtered)
        except Exception as error:
            if not isinstance(error, OSError | NftError | ValueError):
                log.exception("the pod network was not set up")
            self._failure = f"The pod network cannot be set up: {error}"
            self._warn({self._failure})
            return False
        self._applied, self._failure = applied, ""
        self._canary.start()
        self._liveness.follow(applied.me, applied.paths)
        problems = {f"No route to node {name}: {why}" for name, why in applied.problems.items()}
        self._warn(problems | {applied.refused} if applied.refused else problems)
        return not applied.refused

    async def _keep_watch(self, monitor: RouteMonitor, echo: Echo) -> None:
        file = self._config.cni_dir / cni.FILE
        while True:
            await self._world.sleep(ROUND_SECONDS)
            links = self._datapath.links
            tunnel = [link.number for name, link in links.items() if name == self._config.tunnel]
            changed = monitor.changed({link.number: link.mtu for link in links.values() if link.addresses}, tunnel)
            if not self._failure and (changed or not file.exists()):
                self._sync_due.set()
            for address in self._liveness.next_round(echo.answered()):
                echo.ask(address)
            if self._liveness.link_is_filtered and not self._filtered:
                self._filtered = True
                self._sync_due.set()
                self._emit("Normal", "LinkFiltered", "The link to other nodes drops addresses of pods; VXLAN is used")
            if (silent := self._liveness.silent) != self._silent:
                self._tell_silent(silent)
            if (heard := self._liveness.heard) != self._heard:
                with suppress(OSError):  # the next round tries again
                    config_file.write(self._config.run_dir / HEARD, heard)
                    self._heard = heard

    # -- what others learn

    def _tell_silent(self, silent: frozenset[str]) -> None:
        for name in sorted(silent ^ self._silent):
            if name in silent:
                self._emit("Warning", "PeerSilent", f"Node {name} does not answer over the pod network")
            elif self._nodes.get("", name):
                self._emit("Normal", "PeerAnswers", f"Node {name} answers again")
        self._silent = silent
        for handler in self._handlers:
            asyncio.get_running_loop().call_soon(handler, silent)

    def _warn(self, problems: set[str]) -> None:
        for message in sorted(problems - self._warned):
            self._emit("Warning", "FailedToCreateRoute", message)
        self._warned = problems

    def _emit(self, kind: str, reason: str, message: str) -> None:
        log.log(logging.WARNING if kind == "Warning" else logging.INFO, "%s", message)
        name = self._config.node_name
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "uid": name}}
        self._recorder.emit(node, kind, reason, message)

    async def _keep_reported(self) -> None:
        """Keeps the Node's annotation and condition. It is a task of its own, so that no repair waits for the API."""
        while True:
            await self._report_due.wait()
            self._report_due.clear()
            node = self._own_node()
            if node and (patch := node_patch(node, self._applied, self._failure, self._world.now())):
                try:
                    await self._client.patch(
                        NODES, self._config.node_name, patch, type="strategic", subresource="status"
                    )
                except (StatusError, OSError) as error:
                    log.warning("the state of the pod network was not written to the Node: %s", error)
                    self._report_due.set()
                await self._world.sleep(ROUND_SECONDS)


def node_patch(node: Obj, applied: Applied | None, failure: str, now: float) -> Obj:
    """Returns what the Node lacks of its annotation and of the condition NetworkUnavailable."""
    patch: dict[str, Obj] = {}
    if applied and (annotation := applied.me.attachment.encoded()) != published(node).annotation:
        patch["metadata"] = {"annotations": {ANNOTATION: annotation}}
    condition = {
        "type": "NetworkUnavailable",
        "status": str(bool(failure)),
        "reason": "NoRouteCreated" if failure else "RouteCreated",
        "message": failure or "The pod network is set up",
    }
    known = any(condition.items() <= each.items() for each in get(node, "status", "conditions") or ())
    if (applied or failure) and not known:
        times = dict.fromkeys(("lastHeartbeatTime", "lastTransitionTime"), rfc3339(now))
        patch["status"] = {"conditions": [condition | times]}
    return patch
