"""The xDS server. A proxy shows the token of its service account, and gets the configuration of that name only."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import grpc
import grpc.aio

from navarch.client.backends import Backends
from navarch.client.interface import Client
from navarch.client.resources import TOKEN_REVIEWS
from navarch.controlloop.event_recorder import Recorder
from navarch.host.files import WatchedFiles
from navarch.ingress.envoy.bootstrap import AUDIENCE
from navarch.ingress.model import Proxy
from navarch.ingress.xds import wire
from navarch.ingress.xds.snapshot import Snapshots
from navarch.ingress.xds.stream import DeltaStream, Response
from navarch.machinery.errors import StatusError
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj

log = logging.getLogger(__name__)

SERVICE, METHOD = "envoy.service.discovery.v3.AggregatedDiscoveryService", "DeltaAggregatedResources"
STREAM_SECONDS = 3600.0
"""Then a proxy has to show a valid token again."""
MAX_STREAMS = 256
"""For each proxy, which has a pod or two on each node."""
OPTIONS = {
    "grpc.so_reuseport": 0,
    "grpc.max_concurrent_streams": 4,
    "grpc.max_allowed_incoming_connections": 4096,
    "grpc.server_handshake_timeout_ms": 10_000,
    "grpc.max_connection_idle_ms": 10_000,
    "grpc.keepalive_time_ms": 30_000,
    "grpc.http2.min_ping_interval_without_data_ms": 1000,
}


class XdsConfig(NamedTuple):
    address: str
    """Host and port."""
    certificate: Path
    key: Path
    proxy_address: str
    """What proxies listen at."""


class _Published(NamedTuple):
    snapshots: Snapshots
    streams: dict[DeltaStream, asyncio.Event]

    def wake(self) -> None:
        for due in self.streams.values():
            due.set()


class XdsServer:
    """A proxy whose model is not published is turned away, and goes on with what it has."""

    def __init__(self, config: XdsConfig, client: Client, backends: Backends, recorder: Recorder) -> None:
        self._config, self._client, self._backends, self._recorder = config, client, backends, recorder
        self._published: dict[Key, _Published] = {}
        self._server: Any = None
        backends.on_change(self._service_changed)

    async def start(self) -> int:
        """Returns the port. Raises OSError."""
        methods = {METHOD: grpc.stream_stream_rpc_method_handler(self._serve, wire.decode_request, _encode)}
        server = grpc.aio.server(
            None, [grpc.method_handlers_generic_handler(SERVICE, methods)], None, [*OPTIONS.items()]
        )
        try:
            port = server.add_secure_port(self._config.address, _credentials(self._config))
        except RuntimeError:
            raise OSError(f"{self._config.address} cannot be listened at; is the port taken?") from None
        self._server = server
        await server.start()
        return port

    async def stop(self) -> None:
        if self._server:
            await self._server.stop(None)

    def publish(self, proxy: Proxy) -> None:
        published = self._published.get(proxy.key)
        published = published or _Published(Snapshots(self._config.proxy_address, self._backends.slices_of), {})
        published.snapshots.set_model(proxy)
        self._published[proxy.key] = published
        published.wake()

    def withdraw(self, key: Key) -> None:
        if published := self._published.pop(key, None):
            published.wake()

    def is_current(self, key: Key) -> bool:
        """Whether a pod of the proxy is connected, and all that are have accepted its latest configuration."""
        published = self._published.get(key)
        if published is None or not published.streams:
            return False
        return all(stream.has(published.snapshots.latest) for stream in published.streams)

    def _service_changed(self, service: Key) -> None:
        for published in self._published.values():
            if published.snapshots.refresh(service):
                published.wake()

    async def _serve(self, requests: AsyncIterator[Obj], context: Any) -> None:
        key = await self._authenticate(dict(context.invocation_metadata()).get("authorization", ""))
        if key is None:
            return await context.abort(grpc.StatusCode.UNAUTHENTICATED, "the token is not a proxy's")
        published = self._published.get(key)
        if published is None or len(published.streams) >= MAX_STREAMS:
            return await context.abort(grpc.StatusCode.UNAVAILABLE, f"nothing is served to {key} now")
        stream, due = DeltaStream(), asyncio.Event()
        reading = asyncio.create_task(self._read(key, requests, stream, due.set))
        reading.add_done_callback(lambda _: due.set())
        published.streams[stream] = due
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(STREAM_SECONDS):
                    while not reading.done() and self._published.get(key) is published:
                        due.clear()
                        for response in [*stream.respond(published.snapshots.latest)]:
                            await context.write(response)
                        await due.wait()
        finally:
            del published.streams[stream]
            reading.cancel()
        return None

    async def _read(
        self, key: Key, requests: AsyncIterator[Obj], stream: DeltaStream, wake: Callable[[], None]
    ) -> None:
        try:
            async for request in requests:
                if refusal := stream.receive(request):
                    log.error("proxy %s: %s", key, refusal)
                    if service := self._backends.service(key):
                        self._recorder.emit(service, "Warning", "ConfigurationRefused", refusal)
                wake()
        except ValueError as error:
            log.warning("proxy %s has sent a bad request: %s", key, error)

    async def _authenticate(self, header: str) -> Key | None:
        """Returns the service account whose token this is."""
        review = {"spec": {"token": header.removeprefix("Bearer "), "audiences": [AUDIENCE]}}
        try:
            status = (await self._client.create(TOKEN_REVIEWS, review))["status"]
        except StatusError:
            return None
        match get(status, "user", "username", default="").split(":"):
            case ["system", "serviceaccount", namespace, name] if AUDIENCE in status.get("audiences", ()):
                return Key(namespace, name)
            case _:
                return None


def _encode(response: Response) -> bytes:
    message = {
        "type_url": wire.TYPE_PREFIX + response.type,
        "resources": [each.encoded for each in response.resources.values()],
        "removed_resources": response.removed,
        "nonce": response.nonce,
    }
    return wire.encode("envoy.service.discovery.v3.DeltaDiscoveryResponse", message)


def _credentials(config: XdsConfig) -> Any:
    """Returns TLS credentials that follow their files."""
    files = WatchedFiles(config.certificate, config.key)

    def read() -> Any:
        return grpc.ssl_server_certificate_configuration([(config.key.read_bytes(), config.certificate.read_bytes())])

    def renewed() -> Any:
        return read() if files.changed() else None

    return grpc.dynamic_ssl_server_credentials(read(), renewed)
