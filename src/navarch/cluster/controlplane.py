"""The control plane put together: store, API server behind TLS, controllers and scheduler, in one process.

The API server answers as soon as its caches are loaded; controllers and scheduler are imported and started behind it, so
that nobody waits for numpy.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.filters.responses import wire_error
from navarch.apiserver.inprocess.transport import InProcessTransport
from navarch.apiserver.request import Handler, Request, Response, User
from navarch.apiserver.server import ApiServer
from navarch.apiserver.trace.follower import Deciders
from navarch.client.http import HttpClient
from navarch.client.interface import Client
from navarch.cluster import pki, store_monitor, workqueue_metrics
from navarch.cluster.component_server import Component, ComponentServer, Serving
from navarch.cluster.errors import ClusterError
from navarch.cluster.leadership import lead, until_lost
from navarch.cluster.own_store import open_own
from navarch.dashboard import with_dashboard
from navarch.host import part_logs
from navarch.host.files import write_atomically
from navarch.http.server import Limits, Server, serve
from navarch.http.tls import TlsConfig
from navarch.machinery.clock import RealWorld, World
from navarch.machinery.types import Key
from navarch.store.engines import StoreAddress
from navarch.store.interface import Store
from navarch.store.memory import MemoryStore
from navarch.why import endpoint as explanations
from navarch.why import pod_endpoint

if TYPE_CHECKING:
    from navarch.cluster.siblings.first import Siblings
    from navarch.controllers.registry import Entry, Running
    from navarch.scheduler.scheduler import Scheduler

log = logging.getLogger(__name__)

SCHEDULER = "system:kube-scheduler"
HEALTH = ("/livez", "/readyz", "/healthz")


@dataclass(frozen=True, slots=True, kw_only=True)
class ServingConfig:
    """The address of an API server, and its certificate."""

    host: str | list[str]
    port: int
    """0 picks one."""
    certificate: Path
    key: Path
    processes: int = 1
    etcd_socket: Path | None = None
    """Where the embedded store speaks etcd's API."""


class ApiProcess:
    """An API server over its store, listening."""

    def __init__(self, server: ApiServer, store: Store, listener: Server) -> None:
        self.server = server
        self.store = store
        self.listener = listener
        self.on_look: Callable[[bool], None] = lambda well: None
        """Is told after each look at the store whether it is free of alarms."""
        self._monitor = asyncio.create_task(store_monitor.monitor(server, store, lambda well: self.on_look(well)))
        self._extras = contextlib.AsyncExitStack()

    @property
    def port(self) -> int:
        return self.listener.port

    @staticmethod
    async def start(
        serving: ServingConfig,
        config: ApiServerConfig,
        store: Store,
        world: World,
        prepare: Callable[[ApiServer], Awaitable[None]] | None = None,
    ) -> ApiProcess:
        """Returns when it is ready, and closes the store when it stops. `prepare` is called before the first request is answered."""
        server = ApiServer(store, world, config)
        explanations.serve(server)
        tls = TlsConfig(
            certificate=serving.certificate,
            key=serving.key,
            authorities=config.client_ca_pem + config.authentication.front_proxy_ca_pem,
        )
        siblings = _siblings(server, store, tls, serving.processes)
        # Listening first: a client that comes early waits until the caches are loaded instead of being refused.
        ready = asyncio.Event()
        listener = await serve(
            _held_until(ready, server.handle),
            serving.host,
            serving.port,
            tls,
            limits=Limits(),
            request_type=Request,
            error=wire_error,
        )
        await server.start()
        if prepare:
            await prepare(server)
        listener.handler = with_dashboard(server.handle)
        ready.set()
        api = ApiProcess(server, store, listener)
        if serving.etcd_socket:
            await api._serve_etcd(serving.etcd_socket)
        if siblings:
            siblings.start(listener)
            api._extras.push_async_callback(siblings.stop)
        return api

    async def _serve_etcd(self, path: Path) -> None:
        from navarch.store.etcd.server.listener import serve_etcd

        try:
            await self._extras.enter_async_context(serve_etcd(self.store, self.server.world, path))
        except OSError as error:
            await self.stop()
            raise ClusterError(f"--etcd-socket: {error}") from None

    async def stop(self) -> None:
        self.server.core.progress.stopping = True
        self._monitor.cancel()
        await asyncio.wait([self._monitor])
        await asyncio.gather(self.listener.close(), self._extras.aclose())
        await self.server.stop()
        await self.store.close()


def _siblings(server: ApiServer, store: Store, tls: TlsConfig, processes: int) -> Siblings | None:
    if processes == 1:
        return None
    if any(transformer.asks for _, transformer in server.core.config.encryption):
        log.warning("only one API process runs: with a KMS provider, each would write with a key that the others lack")
        return None
    from navarch.cluster.siblings.first import Siblings

    return Siblings(server, store, tls, processes)


def _held_until(ready: asyncio.Event, handler: Handler) -> Handler:
    """Requests wait: empty caches would answer that nothing exists. Only health is told at once."""

    def handle(request: Request) -> Response | Awaitable[Response]:
        return handler(request) if request.path.startswith(HEALTH) else later(request)

    async def later(request: Request) -> Response:
        await ready.wait()
        answer = handler(request)
        return answer if isinstance(answer, Response) else await answer

    return handle


CONTROLLERS = "kube-controller-manager"
"""Whose fields are those that controllers write."""


class ControlPlane:
    """Controllers and scheduler on a server in the same process. Each acts as upstream's user for its part."""

    def __init__(self, server: ApiServer) -> None:
        self._server = server
        self.controllers: Running | None = None
        self.scheduler: Scheduler | None = None
        host = f"127.0.0.1:{server.core.config.advertise_port}"
        self._manager, self._scheduling = Component(CONTROLLERS, host), Component("kube-scheduler", host)
        self._servers: list[ComponentServer] = []

    async def serve(self, manager: Serving, scheduler: Serving, client_ca: bytes) -> None:
        """Lets both be asked for their health and metrics, as if they were processes of their own. `client_ca` (PEM) signs
        visitors' certificates."""
        for component, serving in ((self._manager, manager), (self._scheduling, scheduler)):
            user = User(f"system:{component.name}", groups=("system:authenticated",))
            reviewer = HttpClient("", transport=InProcessTransport(self._server.handle_as, user))
            self._servers.append(
                ComponentServer(component, reviewer, self._server.world, client_ca, self._server.is_revoked)
            )
            await self._servers[-1].start(serving)

    def client_for(self, user: str) -> Client:
        groups, manager = ["system:authenticated"], ""
        if user.startswith("system:serviceaccount:"):
            namespace = user.split(":")[2]
            groups = ["system:serviceaccounts", f"system:serviceaccounts:{namespace}", *groups]
            manager = CONTROLLERS  # whichever of them writes: they are one program
        component = self._scheduling if user == SCHEDULER else self._manager
        return component.counted(self._server.client(User(user, groups=tuple(groups)), manager))

    async def start(
        self,
        config: Any,
        root_ca: str,
        *,
        controllers: bool = True,
        scheduler: bool = True,
        signing: tuple[bytes, bytes] | None = None,
        more: Sequence[Entry] = (),
    ) -> None:
        """Starts the controllers and the scheduler.

        `config` has the cluster's `pod_cidrs`; `signing` is the certificate and the key that sign others; `more` are
        controllers besides upstream's."""
        pod_endpoint.serve(self._server, self)
        self._server.tracer.deciders = Deciders(self._reasons, self._choice)
        async with (
            asyncio.TaskGroup() as group
        ):  # what holds up the one (a list that cannot be read) is not the other's
            if controllers:
                with part_logs.acting_as(part_logs.CONTROLLERS):
                    group.create_task(self._start_controllers(config, root_ca, signing, more))
            if scheduler:
                with part_logs.acting_as(part_logs.SCHEDULER):
                    group.create_task(self._start_scheduler())

    def _reasons(self, account: str, key: Key) -> Sequence[str]:
        """Returns the last reasons of the controller that is named as its service account is, but for hyphens."""
        loops = self.controllers.loops.values() if self.controllers else ()
        why = next((loop.why(key) for loop in loops if loop.name.replace("-", "") == account.replace("-", "")), None)
        return why.reasons if why else ()

    def _choice(self, pod: Key) -> tuple[int, int]:
        decision = self.scheduler and self.scheduler.decision(pod)
        return (decision.feasible, decision.total) if decision else (0, 0)

    async def _start_controllers(
        self, config: Any, root_ca: str, signing: tuple[bytes, bytes] | None, more: Sequence[Entry]
    ) -> None:
        from navarch.controllers import registry

        server = self._server
        self.controllers = await registry.run(
            self.client_for,
            server.world,
            config,
            root_ca=root_ca,
            sign=server.tokens.issue_legacy,
            signing=signing,
            more=more,
            features=server.core.features,
            isolated=server.core.config.isolated,
        )
        server.core.progress.components.add("controller-manager")
        running = self.controllers
        part_logs.acts.info("%d controllers run: %s", len(running.loops), ", ".join(sorted(running.loops)))
        for metrics in (server.metrics, self._manager.metrics):
            workqueue_metrics.add(metrics, running.metrics, running.waited, running.worked)

    async def _start_scheduler(self) -> None:
        from navarch.scheduler.scheduler import Scheduler

        self.scheduler = Scheduler(self.client_for(SCHEDULER), self._server.world, features=self._server.core.features)
        await self.scheduler.start()
        self._scheduling.metrics.include(self.scheduler.measures.metrics)
        self._server.core.progress.components.add("scheduler")
        part_logs.acts.info("has read the nodes and pods, and finds a node for each pod that has none")

    async def restart_scheduler(self) -> None:
        """Does nothing in a control plane that does not lead."""
        if self.scheduler is not None:
            self._server.core.progress.components.discard("scheduler")
            self._scheduling.metrics.exclude(self.scheduler.measures.metrics)
            await self.scheduler.stop()
            await self._start_scheduler()

    async def stop(self) -> None:
        self._server.core.progress.components.clear()
        for server in self._servers:
            await server.stop()
        if self.scheduler is not None:
            await self.scheduler.stop()
        if self.controllers is not None:
            await self.controllers.stop()


class Nodes(Protocol):
    """Nodes that live in the API server's process."""

    async def start(self) -> None: ...

    async def stop(self) -> None: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Standalone:
    """An API server that belongs to no cluster."""

    store: StoreAddress | None
    """None: in memory."""
    pki: pki.Paths
    kubeconfig: Path
    controllers: bool
    scheduler: bool
    nodes: Callable[[ApiServer], Nodes] | None = None
    """Makes nodes that need no machine."""
    pod_cidrs: tuple[str, ...] = ("10.244.0.0/16",)


async def serve_standalone(
    stop_event: asyncio.Event,
    serving: ServingConfig,
    config: ApiServerConfig,
    alone: Standalone,
    say: Callable[[str], None],
) -> None:
    """Writes the administrator's kubeconfig once the server is ready, and serves until told to stop."""
    import yaml  # lazily: a cluster's control plane never writes one

    world = RealWorld()
    store = (
        await open_own(alone.store, alone.pki.ca_cert.read_bytes(), world, config.isolated)
        if alone.store
        else MemoryStore()
    )
    api = await ApiProcess.start(serving, config, store, world)
    plane = ControlPlane(api.server)
    nodes = alone.nodes(api.server) if alone.nodes else None

    async def work() -> None:
        root_ca, signing = alone.pki.ca_cert.read_text(), alone.pki.authority()
        await plane.start(alone, root_ca, controllers=alone.controllers, scheduler=alone.scheduler, signing=signing)
        if nodes:
            await nodes.start()

    try:
        host = serving.host if isinstance(serving.host, str) else serving.host[0]
        address = f"https://{'127.0.0.1' if host in ('0.0.0.0', '::') else host}:{api.port}"
        content = pki.kubeconfig_of(alone.pki.ca_cert, alone.pki.admin, address)
        write_atomically(alone.kubeconfig, yaml.safe_dump(content, sort_keys=False))
        say(f"API server ready at {address}; administrator: KUBECONFIG={alone.kubeconfig}")
        if config.isolated:
            say("No node or controller of this isolated copy runs before `navarch backup activate`.")
            await done_before(stop_event, until_lost(store))
        elif alone.controllers or alone.scheduler:
            lease = CONTROLLERS if alone.controllers else "kube-scheduler"
            await done_before(stop_event, lead(api.server, store, work, lease))
        elif await done_before(stop_event, work()):
            await done_before(stop_event, until_lost(store))
    finally:
        if nodes:
            await nodes.stop()
        await plane.stop()
        await api.stop()


async def done_before(stop_event: asyncio.Event, work: Coroutine[Any, Any, None]) -> bool:
    """Whether `work` is done before the event is set; it is cancelled where it is not."""
    working, stopping = asyncio.create_task(work), asyncio.create_task(stop_event.wait())
    try:
        await asyncio.wait({working, stopping}, return_when=asyncio.FIRST_COMPLETED)
        if working.done():
            await working
            return True
        working.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await working
        return False
    finally:
        stopping.cancel()
