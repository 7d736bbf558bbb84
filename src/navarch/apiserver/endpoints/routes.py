"""Paths that are no resources: the index, /version, health, discovery, OpenAPI, metrics, the keys of tokens."""

from __future__ import annotations

from collections.abc import Awaitable, Sequence

import orjson

from navarch import __version__
from navarch.apiserver.aggregation.aggregator import Aggregator
from navarch.apiserver.auth.tokens import ServiceAccountTokens
from navarch.apiserver.core import Core
from navarch.apiserver.endpoints import health, server_metrics
from navarch.apiserver.endpoints.discovery import Discovery, index, not_found, version_info
from navarch.apiserver.endpoints.openapi.handler import OpenApi
from navarch.apiserver.negotiate import JSON, dump
from navarch.apiserver.request import Handler, Request, Response
from navarch.machinery import errors, metrics
from navarch.machinery.go_text import host_port
from navarch.machinery.metrics import Metrics

Answer = Response | Awaitable[Response]
FIXED = (
    "/api",
    "/api/v1",
    "/apis",
    "/healthz",
    "/livez",
    "/readyz",
    "/version",
    "/metrics",
    "/metrics/slis",
    "/openapi/v2",
)
TOKEN_PATHS = ("/openid/v1/jwks", "/.well-known/openid-configuration")


class Routes:
    """The handlers of everything below / but resources. Each path is read only."""

    def __init__(self, core: Core, aggregator: Aggregator, tokens: ServiceAccountTokens, registry: Metrics) -> None:
        config = core.config
        address = host_port(config.advertise_address, config.advertise_port)
        self._tokens = tokens
        self._metrics = registry
        self._discovery = Discovery(core.scheme, address, aggregator)
        self._address = address
        self.openapi = OpenApi(core.scheme, aggregator)
        self.checks = health.checks(core)
        self.extra: dict[str, Handler] = {}
        """Further paths, by their exact path; authorized as a nonResourceURL before they are called."""
        self.below: dict[str, Handler] = {}
        """The same, for all paths that begin so."""

    def handle(self, request: Request) -> Answer:
        """Raises StatusError, at once or when awaited."""
        if handler := self.extra.get(request.path):
            return handler(request)
        for prefix, handler in self.below.items():
            if request.path.startswith(prefix):
                return handler(request)
        parts = request.segments()
        answer = self._answer(request, parts)
        if (
            request.method != "GET"
            and _is_read_only(parts)
            and not (isinstance(answer, Response) and answer.status == 404)
        ):
            raise errors.method_not_allowed()
        return answer

    def _answer(self, request: Request, parts: list[str]) -> Answer:
        match parts:
            case []:
                return Response(200, dump(index(self.paths()), pretty=True))
            case ["version"]:
                return Response(200, dump(version_info(__version__), pretty=True))
            case ["livez" | "readyz" | "healthz", *_]:
                return health.answer(request, parts, self.checks)
            case ["api" | "apis", *_] if len(parts) <= 3:
                if answer := self._discovery.handle(request, parts):
                    return answer
                if parts[0] == "api" or (parts[1:2] and parts[1] in self._discovery.groups()):
                    raise errors.path_not_found()
                return not_found()
            case ["openapi", "v2" | "v3", *_]:
                return self.openapi.handle(request, parts)
            case ["metrics"]:
                return Response(200, self._metrics.text().encode(), metrics.CONTENT_TYPE)
            case ["metrics", "slis"]:
                return Response(200, server_metrics.health(self.checks).encode(), metrics.CONTENT_TYPE)
            case ["openid", "v1", "jwks"]:
                return _public(self._tokens.key_set(), "application/jwk-set+json")
            case [".well-known", "openid-configuration"]:
                return _public(self._tokens.configuration(self._address), JSON)
            case _:
                return not_found()

    def paths(self) -> list[str]:
        """Returns what the index lists."""
        paths = [*FIXED, *TOKEN_PATHS, "/openapi/v3", *self.extra]
        for root in server_metrics.ROOTS:
            paths.extend(f"/{root}/{name}" for name in health.of_root(root, self.checks))
        for group in self._discovery.groups():
            if versions := self._discovery.told(group):
                paths.append(f"/apis/{group}")
                paths.extend(f"/apis/{group}/{version}" for version in versions)
        return paths


def _is_read_only(parts: Sequence[str]) -> bool:
    """Whether a path takes GET alone; upstream's others answer every method alike."""
    match parts:
        case ["version"] | ["api"] | ["api", _] | ["apis", _, _] | ["openid", *_] | [".well-known", *_]:
            return True
        case _:
            return False


def _public(tree: object, media: str) -> Response:
    return Response(200, orjson.dumps(tree), media, [("Cache-Control", "public, max-age=3600")])
