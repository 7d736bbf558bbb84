"""Clusters on the running event loop: what `Cluster` puts into a thread or a process, and what asyncio tests can use as is."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from navarch.api.well_known import NOT_READY
from navarch.apiserver.admission.settings import Settings
from navarch.apiserver.auth.configuration import Authentication
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.server import ApiServer
from navarch.client.resources import STORAGE_CLASSES
from navarch.cluster.addons.objects import STANDARD
from navarch.cluster.certificates import Authority, new_key_pem
from navarch.cluster.controlplane import ApiProcess, ControlPlane, ServingConfig
from navarch.machinery.clock import RealWorld, World
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource
from navarch.node.spec import ClusterSpec
from navarch.store.interface import Store
from navarch.store.memory import MemoryStore
from navarch.testing.files import keep_pair, write, write_kubeconfig
from navarch.testing.options import Options

if TYPE_CHECKING:
    from navarch.cluster.forks.origin import Origin
    from navarch.sim.hollow_nodes import HollowNodes

HOST = "127.0.0.1"
NAMES = ("localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc")
NODES, ACCOUNTS = GroupResource("", "nodes"), GroupResource("", "serviceaccounts")
PODS = GroupResource("", "pods")
ZONES = ("a", "b")
"""Of hollow nodes, in turn."""
JOB_SECONDS = 0.1
"""A Job's containers run so long for users' tests: who waits for it (Helm's hooks, say) need not tell them to end."""
MANY_NODES, MANY_NODES_CIDR = 256, "10.128.0.0/9"
"""More nodes than this have a range of pods' addresses each only in a larger one."""


class _Ranges(NamedTuple):
    """The ranges that addresses come from."""

    pod_cidrs: tuple[str, ...]


@asynccontextmanager
async def api_server(
    *, store: Store | None = None, world: World | None = None, config: ApiServerConfig | None = None
) -> AsyncGenerator[ApiServer]:
    """A started server, on the memory store and the real clock unless told otherwise; no sockets. Its `system` is a client
    that may do everything."""
    server = ApiServer(store or MemoryStore(), world or RealWorld(seed=1), config or ApiServerConfig())
    await server.start()
    try:
        yield server
    finally:
        await server.stop()


@asynccontextmanager
async def control_plane(
    server: ApiServer,
    options: Options,
    root_ca: str = "",
    signing: tuple[bytes, bytes] | None = None,
    origin: Origin | None = None,
) -> AsyncGenerator[HollowNodes | None]:
    """Controllers (each with its own rights), scheduler and hollow nodes on a server of this process. With controllers,
    pods can be made in `default` from the start, and nodes have lost the taint that they begin with. `signing` is the
    certificate and the key that sign certificate requests. A fork, which has an `origin`, keeps the nodes that it has."""
    plane = ControlPlane(server)
    hollow = hollow_nodes(server, options.nodes, options.job_seconds, forked=bool(origin)) if options.nodes else None
    try:
        config = _Ranges((MANY_NODES_CIDR,) if options.nodes > MANY_NODES else ClusterSpec().pod_cidrs)
        if origin and origin.pod_cidrs:
            config = _Ranges(origin.pod_cidrs)
        await plane.start(
            config, root_ca, controllers=options.controllers, scheduler=options.scheduler, signing=signing
        )
        if hollow:
            await hollow.start()
        if options.controllers and not origin:
            await until("pods can be made, and all nodes take them", _Ready(server), 0.002, 12 + options.nodes / 20)
        yield hollow
    finally:
        if hollow:
            await hollow.stop()
        await plane.stop()


def hollow_nodes(
    server: ApiServer, count: int, job_seconds: float = JOB_SECONDS, *, forked: bool = False
) -> HollowNodes:
    """Hollow nodes, not yet started, whose use of CPU and memory the server's metrics API tells.

    `forked`: they take the place of the server's nodes, however many those are."""
    from navarch.sim.hollow_nodes import HollowNodes, Shape, Takeover, take_over

    shape, taken, caches = Shape(zones=ZONES, job_seconds=job_seconds), Takeover(), server.core.caches
    if forked:
        taken = take_over((e.peek() for e in caches[NODES].range()), (e.peek() for e in caches[PODS].range()))
    nodes = HollowNodes(server.system, server.world, 0 if forked else count, shape=shape, taken=taken)
    server.usage.source = nodes.use.sample
    return nodes


class _Ready:
    """Whether pods can be made in `default`, and no node has the taint that it begins with. A node that has lost it is not
    looked at again: with thousands of them, looking would take longer than getting ready."""

    def __init__(self, server: ApiServer) -> None:
        self._server = server
        self._taken: set[str] = set()

    def __call__(self) -> bool:
        if self._server.core.lookup(ACCOUNTS, "default", "default") is None:
            return False
        for entry in self._server.core.registries[NODES].cache.range():
            if entry.name not in self._taken:
                if any(taint["key"] == NOT_READY for taint in entry.peek()["spec"].get("taints") or ()):
                    return False
                self._taken.add(entry.name)
        return True


@asynccontextmanager
async def cluster(nodes: int) -> AsyncGenerator[tuple[ApiServer, HollowNodes]]:
    """A whole cluster without sockets: API server, controllers, scheduler, and at least one hollow node."""
    options = Options(controllers=True, scheduler=True, nodes=nodes)
    async with api_server() as server, control_plane(server, options) as hollow:
        assert hollow
        yield server, hollow


@asynccontextmanager
async def served(
    directory: Path,
    options: Options,
    origin: Origin | None = None,
    answering: Callable[[ApiServer], None] | None = None,
    *,
    authority: Authority | None = None,
    port: int = 0,
) -> AsyncGenerator[ApiServer]:
    """A cluster that listens on loopback, by default with a new authority; `directory` has the authority's files and the
    administrator's kubeconfig once it is ready. With an `origin` it is a fork. `answering` is called before controllers start."""
    authority = authority or Authority.new("navarch-testing")
    serving = keep_pair(directory, "server", authority.server("kube-apiserver", NAMES, [HOST, "10.96.0.1"]))
    admin = authority.client("kubernetes-admin", "system:masters")
    keep_pair(directory, "admin", admin)
    keep_pair(directory, "ca", (authority.pem, authority.key_pem))
    proxies = Authority.new("front-proxy-ca")
    config = ApiServerConfig(
        client_ca_pem=authority.pem,
        token_key_pem=new_key_pem(),
        authentication=Authentication(front_proxy_ca_pem=proxies.pem),
        proxy_client=keep_pair(directory, "front-proxy-client", proxies.client("front-proxy-client")),
        # Without controllers nobody makes service accounts: pods are taken without one, as in envtest.
        admission=Settings() if options.controllers else Settings(disabled=frozenset({"ServiceAccount"})),
    )
    if origin:
        config = replace(origin.config, client_ca_pem=config.client_ca_pem, token_key_pem=config.token_key_pem)
    serving_config = ServingConfig(host=HOST, port=port, certificate=serving[0], key=serving[1])
    api = await ApiProcess.start(serving_config, config, origin.store if origin else MemoryStore(), RealWorld())
    try:
        url = f"https://{HOST}:{api.port}"
        write(directory / "url", url.encode())
        write_kubeconfig(directory / "kubeconfig", url, authority.pem, admin)
        if not origin:
            await api.server.system.create(STORAGE_CLASSES, STANDARD)
        if answering:
            answering(api.server)
        signing = authority.pem, authority.key_pem
        options = replace(options, job_seconds=JOB_SECONDS)
        async with control_plane(api.server, options, authority.pem.decode(), signing, origin):
            yield api.server
    finally:
        await api.stop()


async def until(what: str, holds: Callable[[], Any], pause: float = 0.02, seconds: float = 30.0) -> Any:
    """The first true answer, looked for again and again; it may be awaited. What is not found is no answer yet."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            found = holds()
            if isinstance(found, Awaitable):
                found = await cast("Awaitable[Any]", found)
        except StatusError as error:
            if error.code != 404:
                raise
            found = None
        if found:
            return found
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds:.0f} s: {what}")
        await asyncio.sleep(pause)
