"""Serves health and metrics of a controller manager or scheduler, on upstream's ports and paths."""

from __future__ import annotations

import atexit
import logging
import shutil
import tempfile
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from pathlib import Path

from navarch import __version__
from navarch.apiserver.endpoints.discovery import version_info
from navarch.apiserver.filters.responses import error_response
from navarch.client.counted import RequestCounts, counted
from navarch.client.interface import Client
from navarch.cluster.certificates import Authority
from navarch.http.messages import Request, Response
from navarch.http.server import Limits, Server, serve
from navarch.http.tls import TlsConfig
from navarch.kubelet.auth import Access
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.metrics import CONTENT_TYPE, Gauge, Metrics, add_process, health_text

log = logging.getLogger(__name__)
LIMITS = Limits(connections=50, body_bytes=1024)
OPEN = ("/healthz", "/livez", "/readyz")
"""Paths that anybody may ask for."""
TEXT = "text/plain; charset=utf-8"


@dataclass(frozen=True, slots=True)
class Serving:
    """The address of a component's server, and its certificate."""

    host: str | list[str]
    port: int
    tls: TlsConfig


def own_serving(host: str, port: int) -> Serving:
    """Serves with a certificate that it makes itself, as upstream's components do where none is given."""
    made = Authority.new("navarch").server("localhost", ["localhost"], ["127.0.0.1"])
    folder = Path(tempfile.mkdtemp(prefix="navarch-"))
    pair = folder / "server.crt", folder / "server.key"
    for path, content in zip(pair, made, strict=True):
        path.write_bytes(content)
    try:
        return Serving(host, port, TlsConfig(certificate=pair[0], key=pair[1]))
    finally:
        atexit.register(shutil.rmtree, folder, True)


@dataclass(slots=True)
class Component:
    """A component's metrics, and its requests in them."""

    name: str
    host: str
    """Where its API server is, as a label."""
    metrics: Metrics = field(default_factory=Metrics)
    counts: RequestCounts = field(init=False)

    def __post_init__(self) -> None:
        add_process(self.metrics)
        add_build(self.metrics)
        self.counts = RequestCounts(self.metrics, self.host)

    def counted(self, client: Client) -> Client:
        """The client, with its requests counted."""
        return counted(client, self.counts)


def add_build(metrics: Metrics) -> None:
    """kubernetes_build_info."""
    version = version_info(__version__)
    labels = {"git_version": "gitVersion", "major": "major", "minor": "minor", "platform": "platform"}
    gauge = Gauge("kubernetes_build_info", "What this component was built of.", tuple(labels))
    metrics.add(gauge).set(1, tuple(version[name] for name in labels.values()))


class ComponentServer:
    """Serves a component's health to anybody, and its metrics to whom the API server lets read them."""

    def __init__(
        self,
        component: Component,
        client: Client,
        world: World,
        client_ca: bytes,
        is_revoked: Callable[[bytes], bool] = lambda der: False,
    ) -> None:
        """`client` reviews visitors."""
        self._component = component
        self._access = Access("", client_ca, client, world, is_revoked)
        self._server: Server | None = None

    async def start(self, serving: Serving) -> None:
        """A port that cannot be had is logged: the component works without it."""
        try:
            self._server = await serve(self._handle, serving.host, serving.port, serving.tls, limits=LIMITS)
        except OSError as error:
            log.warning("%s serves no metrics on port %d: %s", self._component.name, serving.port, error)

    async def stop(self) -> None:
        if self._server is not None:
            await self._server.close(0)

    def _handle(self, request: Request) -> Response | Awaitable[Response]:
        return Response(200, b"ok", TEXT) if request.path in OPEN else self._told(request)

    async def _told(self, request: Request) -> Response:
        try:
            await self._access.check_path(request)
        except StatusError as error:
            return error_response(error)
        pages: dict[str, Callable[[], str]] = {
            "/metrics": self._component.metrics.text,
            "/metrics/slis": lambda: health_text([(("ping", "healthz"), 1)]),
        }
        if request.path not in pages:
            return Response(404, b"404 page not found\n", TEXT)
        return Response(200, pages[request.path]().encode(), CONTENT_TYPE)
