"""Cluster DNS as a part of a node: it follows the Corefile in its ConfigMap, and serves DNS and metrics."""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import orjson

from navarch.client.informer import Informer, InformerFactory
from navarch.client.interface import Client
from navarch.client.resources import CONFIG_MAPS
from navarch.controlloop.event_recorder import Recorder
from navarch.dns import corefile
from navarch.dns.corefile import Corefile, CorefileError, NameServer
from navarch.dns.listeners import Listeners
from navarch.dns.metrics import Measures
from navarch.dns.objects import WatchedObjects
from navarch.dns.resolver import Resolver
from navarch.dns.upstream import ResolvConf, Upstream
from navarch.host.files import WatchedFiles, write_atomically
from navarch.host.part_logs import acts
from navarch.http.messages import Request, Response
from navarch.http.server import Limits, Server, serve
from navarch.machinery.clock import Timer, World
from navarch.machinery.metrics import CONTENT_TYPE
from navarch.machinery.types import Obj

COREFILE_SECONDS = 2.0
"""How long the start waits for the ConfigMap. Without the right to read it, names are served all the same."""
BOX_RECORDS_SECONDS = 1.0
METRICS_LIMITS = Limits(connections=20, body_bytes=1024)
log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class DnsConfig:
    addresses: tuple[str, ...]
    port: int
    domain: str
    clients: tuple[str, ...]
    """Networks that are answered; others are ignored (no open resolver)."""
    resolv_conf: Path
    """What /etc/resolv.conf in a Corefile stands for."""
    upstream_port: int = 53
    metrics_port: int = 0
    """Where /metrics is; 0: nowhere."""
    node_name: str = ""
    """The source of events."""
    last_good: Path | None = None
    """Where the Corefile in force is kept, for a start while the ConfigMap has a broken one."""
    box_records: Path | None = None
    """Where AWS in a box has its records of Route 53."""


class DnsServer:
    """One node's cluster DNS. `start()` returns when the zone is complete and the sockets listen."""

    def __init__(self, config: DnsConfig, client: Client, informers: InformerFactory, world: World) -> None:
        self.port = config.port
        self._config, self._informers, self._world = config, informers, world
        self._config_maps = Informer(
            client, CONFIG_MAPS, world, namespace=corefile.NAMESPACE, field_selector=f"metadata.name={corefile.NAME}"
        )
        self._recorder = Recorder(client, world, "cluster-dns", config.node_name)
        self._objects = WatchedObjects(informers)
        self._measures = Measures(lambda kind: self._resolver.upstream.cache.count(kind))
        self._text = corefile.default_text(config.domain)
        self._resolver = self._resolver_for(corefile.parse(self._text))
        self._objects.on_change(lambda: self._resolver.forget())
        self._listeners = Listeners(config.clients, lambda: self._resolver, self._measures, world)
        self._metrics: Server | None = None
        self._listening = False
        self._box_timer: Timer | None = None
        if config.last_good:
            with suppress(OSError, UnicodeError, CorefileError):
                self._follow(config.last_good.read_text())

    async def start(self) -> None:
        if self._config.last_good and all(informer.synced.done() for informer in self._objects.informers):
            await self.listen()  # a restart leaves no gap
        self._config_maps.add_handler(lambda old, new: self._reload(new))
        self._config_maps.start()
        self._informers.start()
        listed, _ = await asyncio.wait([self._config_maps.synced], timeout=COREFILE_SECONDS)
        if listed and not self._config_maps:
            self._reload(None)
        await asyncio.wait([informer.synced for informer in self._objects.informers])
        await self.listen()

    async def listen(self) -> None:
        """Opens the sockets, unless they are open. Before `start()`, names of the cluster get SERVFAIL."""
        if self._listening:
            return
        self._listening = True
        config = self._config
        if config.box_records:
            self._follow_box(config.box_records, WatchedFiles(config.box_records), first=True)
        self.port = await self._listeners.listen(config.addresses, config.port)
        acts.info("answers for %s at %s, port %d", config.domain, ", ".join(config.addresses), self.port)
        if config.metrics_port:
            self._metrics = await serve(self._told, list(config.addresses), config.metrics_port, limits=METRICS_LIMITS)

    async def stop(self) -> None:
        if self._box_timer:
            self._box_timer.cancel()
        await self._config_maps.stop()
        await self._listeners.close()
        self._objects.close()
        self._resolver.upstream.close()
        if self._metrics:
            await self._metrics.close(0)
        await self._recorder.stop()

    def _follow_box(self, path: Path, file: WatchedFiles, first: bool = False) -> None:
        self._box_timer = self._world.call_later(BOX_RECORDS_SECONDS, lambda: self._follow_box(path, file))
        if first or file.changed():
            with suppress(OSError, ValueError):
                self._resolver.box_records = orjson.loads(path.read_bytes())
                self._resolver.forget()

    def _told(self, request: Request) -> Response:
        if request.path != "/metrics":
            return Response(404, b"404 page not found\n", "text/plain; charset=utf-8")
        return Response(body=self._measures.text().encode(), content_type=CONTENT_TYPE)

    def _reload(self, config_map: Obj | None) -> None:
        text = corefile.text_of(config_map, self._config.domain)
        if text == self._text:
            return
        try:
            ignored = self._follow(text).ignored
        except CorefileError as error:
            self._measures.reload_failed()
            self._warn("InvalidCorefile", f"data.Corefile: {error}. The last good Corefile stays in force")
            return
        acts.info("the Corefile of ConfigMap %s/%s is in force", corefile.NAMESPACE, corefile.NAME)
        if ignored:
            more = f"; and {len(ignored) - 8} more" if len(ignored) > 8 else ""
            lines = "; ".join(map(str, ignored[:8])) + more
            self._warn("IgnoredDirectives", f"data.Corefile is in force, but the built-in DNS server ignores {lines}")
        if self._config.last_good:
            write_atomically(self._config.last_good, text)

    def _follow(self, text: str) -> Corefile:
        """Puts a Corefile in force. Raises CorefileError."""
        parsed = corefile.parse(text)
        resolver = self._resolver_for(parsed)
        resolver.box_records = self._resolver.box_records
        self._text, self._resolver = text, resolver
        return parsed

    def _resolver_for(self, parsed: Corefile) -> Resolver:
        if any(block.kubernetes and block.kubernetes.pods == "verified" for block in parsed.blocks.values()):
            self._objects.watch_pods()
        resolv_conf = ResolvConf(self._config.resolv_conf, self._config.upstream_port)
        upstream = Upstream(resolv_conf, self._measures, self._world, self._looped)
        return Resolver(parsed, self._objects, upstream, self._world)

    def _looped(self, server: NameServer) -> None:
        remedy = f"name another one after `forward` in data.Corefile, or in the node's {self._config.resolv_conf}"
        self._warn("ForwardingLoop", f"The name server {server[0]} sends questions back to cluster DNS: {remedy}")

    def _warn(self, reason: str, message: str) -> None:
        log.warning("ConfigMap %s/%s: %s", corefile.NAMESPACE, corefile.NAME, message)
        if config_map := self._config_maps.get(corefile.NAMESPACE, corefile.NAME):
            self._recorder.emit(config_map, "Warning", reason, message)
