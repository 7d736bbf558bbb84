"""Whether the proxy is well, and which nodes have endpoints: what load balancers and monitors ask a node's proxy.

Served as upstream's kube-proxy does (pkg/proxy/healthcheck): `/healthz` and `/livez` on one port of the node, `/healthz`, `/proxyMode` and
`/metrics` on another, and one port for each Service with a health check node port.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, NamedTuple

import orjson

from navarch.api.objects import has_taint, is_deleting
from navarch.api.well_known import TO_BE_DELETED
from navarch.client.backends import endpoints
from navarch.http.messages import Request, Response
from navarch.http.server import Limits, Server, serve
from navarch.machinery.clock import World, parse_time
from navarch.machinery.metrics import Counter, Histogram, Metrics, add_process
from navarch.machinery.types import Key, Obj
from navarch.proxy.services import is_ours

log = logging.getLogger(__name__)

LATE_SECONDS = 60.0
"""A change that is not in the kernel after this time: the proxy is not well (twice upstream's sync period)."""
NO_SNIFF = ("X-Content-Type-Options", "nosniff")
LIMITS = Limits(connections=100, body_bytes=1024)
PROGRAMMING = [0.25, 0.5, *range(1, 60), *range(60, 305, 5)]
BUCKETS = [0.001 * 2**i for i in range(15)]


class HealthCheck(NamedTuple):
    """A Service's health check node port, and how many ready endpoints it has on this node."""

    port: int
    local: int


def health_check(service: Obj, slices: Iterable[Obj], node: str) -> HealthCheck | None:
    """None: nobody asks for this Service."""
    spec = service["spec"]
    port = spec.get("healthCheckNodePort")
    if (
        not port
        or spec.get("type") != "LoadBalancer"
        or spec.get("externalTrafficPolicy") != "Local"
        or not is_ours(service)
    ):
        return None
    family = (spec.get("ipFamilies") or ["IPv4"])[0]  # a pod with two addresses counts once
    found = (endpoint for piece in slices if piece.get("addressType") == family for endpoint in endpoints(piece))
    return HealthCheck(port, len({e.address for e in found if e.ready and e.node == node}))


class Health:
    """Since when a change waits to get into the kernel, if any does; and what was done."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._pending: float | None = None
        self._updated = world.now()
        self.metrics = Metrics()
        add_process(self.metrics)
        name, words = "kubeproxy_sync_proxy_rules", "of proxy rules"
        self._seconds = self.metrics.add(
            Histogram(f"{name}_duration_seconds", f"SyncProxyRules latency {words}.", BUCKETS)
        )
        self._programming = self.metrics.add(
            Histogram(
                "kubeproxy_network_programming_duration_seconds", "In Cluster Network Programming Latency", PROGRAMMING
            )
        )
        self._failures = self.metrics.add(Counter(f"{name}_nftables_sync_failures_total", f"Failed syncs {words}."))

    def queued(self) -> None:
        if self._pending is None:
            self._pending = self._world.monotonic()

    def updated(self, seconds: float, triggers: Iterable[str] = ()) -> None:
        """The rules are as they should be; setting them took that long. `triggers`: when what they follow happened."""
        for trigger in triggers:
            with suppress(ValueError):
                self._programming.observe(max(0.0, self._world.now() - parse_time(trigger)))
        self._pending, self._updated = None, self._world.now()
        self._seconds.observe(seconds)

    def failed(self) -> None:
        self._failures.add()

    def healthy(self) -> bool:
        return self._pending is None or self._world.monotonic() - self._pending < LATE_SECONDS

    def tell(self, eligible: bool | None = None) -> Response:
        """The answer of /livez; of /healthz, where it matters whether the node takes traffic at all."""
        now = self._world.now()
        well = self.healthy() and eligible is not False
        said: dict[str, Any] = {"lastUpdated": _time(now if well else self._updated), "currentTime": _time(now)}
        said["healthy"] = self.healthy()
        if eligible is not None:
            said["nodeEligible"] = eligible
        return Response(200 if well else 503, orjson.dumps(said), headers=[NO_SNIFF])


def eligible(node: Obj | None) -> bool:
    """Whether load balancers may send to the node: not while it is being deleted."""
    return not (node is None or is_deleting(node) or has_taint(node, TO_BE_DELETED))


class HealthServers:
    """The listening side, on `addresses`."""

    def __init__(self, health: Health, node: Callable[[], Obj | None], addresses: list[str]) -> None:
        self._health, self._node, self._addresses = health, node, addresses
        self._own: list[Server] = []
        self._services: dict[Key, tuple[int, Server]] = {}
        self._checks: Mapping[Key, HealthCheck] = {}

    async def start(self, health_port: int, metrics_port: int, metrics_address: str = "127.0.0.1") -> None:
        """Opens the proxy's own two ports, except one that is 0 or taken."""
        for handler, host, port in (
            (self._healthz, self._addresses, health_port),
            (self._status, metrics_address or self._addresses, metrics_port),
        ):
            try:
                if port:
                    self._own.append(await serve(handler, host, port, limits=LIMITS))
            except OSError as error:
                log.warning("health is not told on port %d: %s", port, error)

    async def sync(self, checks: Mapping[Key, HealthCheck]) -> dict[Key, str]:
        """Serves these checks and no others. Returns why ports could not be had, which the next call tries again."""
        self._checks = checks
        for key, (port, server) in list(self._services.items()):
            if key not in checks or checks[key].port != port:
                del self._services[key]
                await server.close(0)
        failed: dict[Key, str] = {}
        for key in checks.keys() - self._services.keys():
            port = checks[key].port
            try:
                server = await serve(lambda request, key=key: self._service(key), self._addresses, port, limits=LIMITS)
            except OSError as error:
                failed[key] = f"spec.healthCheckNodePort {port} cannot be opened; free it on this node: {error}"
            else:
                self._services[key] = (port, server)
        return failed

    async def stop(self) -> None:
        for server in [*self._own, *(server for _, server in self._services.values())]:
            await server.close(0)

    def _service(self, key: Key) -> Response:
        local, well = self._checks[key].local if key in self._checks else 0, self._health.healthy()
        service = {"namespace": key.namespace, "name": key.name}
        said = {"service": service, "localEndpoints": local, "serviceProxyHealthy": well}
        headers = [NO_SNIFF, ("X-Load-Balancing-Endpoint-Weight", str(local))]
        return Response(200 if local and well else 503, orjson.dumps(said), headers=headers)

    def _healthz(self, request: Request) -> Response:
        if request.path == "/healthz":
            return self._health.tell(eligible(self._node()))
        return self._health.tell() if request.path == "/livez" else _not_found()

    def _status(self, request: Request) -> Response:
        match request.path:
            case "/healthz":
                return _text("ok")
            case "/proxyMode":
                return _text("nftables")
            case "/metrics":
                return Response(body=self._health.metrics.text().encode(), content_type="text/plain; version=0.0.4")
            case _:
                return _not_found()


def _text(body: str) -> Response:
    return Response(body=body.encode(), content_type="text/plain; charset=utf-8", headers=[NO_SNIFF])


def _not_found() -> Response:
    return Response(404, b"404 page not found\n", "text/plain; charset=utf-8", headers=[NO_SNIFF])


def _time(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat().replace("+00:00", "Z")
