"""How an Envoy starts: where it finds the xDS server, and where it tells of its readiness and its metrics.

Its pod runs as the ServiceAccount that has the proxy's name, with one projected volume at `Bootstrap.credentials`: `ca.crt`
of kube-root-ca.crt, and a `token` for `AUDIENCE`. Envoy writes no file. It ends at once on SIGTERM, so the pod needs a
`preStop` hook, in which it leaves its Service and finishes its requests (`drain.py`).
"""

from __future__ import annotations

from dataclasses import dataclass

import orjson

from navarch.ingress.envoy.endpoints import assignment
from navarch.ingress.envoy.messages import extension, socket_address, typed
from navarch.ingress.envoy.routes import RUNTIME
from navarch.machinery.types import Obj

AUDIENCE = "navarch.io/xds"
"""The audience of a proxy's token, which the API server therefore does not take."""
SERVER_NAME = "kubernetes.default.svc"
READY_PATH, METRICS_PATH = "/ready", "/stats/prometheus"
MAX_CONNECTIONS = 50_000
OPTIONS = (
    "--disable-hot-restart",
    "--ignore-unknown-dynamic-fields",  # looking for them doubles the time that a large route table takes
    *("--file-flush-interval-msec", "200"),
    *("--log-level", "warn"),
)
_SHOW_TOKEN = """
function envoy_on_request(request)
  local file = assert(io.open("%s"))
  request:headers():replace("authorization", "Bearer " .. file:read("*l"))
  file:close()
end
"""
"""The token is read for each stream, since the kubelet replaces it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Bootstrap:
    xds_host: str
    xds_port: int
    address: str
    """What the proxy listens at."""
    status_port: int = 19001
    credentials: str = "/var/run/secrets/xds"
    """A folder with `ca.crt`, and a `token` for `AUDIENCE`."""
    admin_socket: str = "@admin"


def arguments(settings: Bootstrap) -> list[str]:
    """Returns Envoy's command line."""
    return [*OPTIONS, "--config-yaml", orjson.dumps(_bootstrap(settings)).decode()]


def _bootstrap(settings: Bootstrap) -> Obj:
    admin = {"pipe": {"path": settings.admin_socket}}
    admin_endpoints = {"cluster_name": "admin", "endpoints": [{"lb_endpoints": [{"endpoint": {"address": admin}}]}]}
    awaited = {"ads": {}, "initial_fetch_timeout": "0s"}  # without its configuration a proxy never gets ready
    retries = {"retry_back_off": {"base_interval": "0.1s", "max_interval": "2s"}}
    ads = {
        "api_type": "DELTA_GRPC",
        "set_node_on_first_message_only": True,
        "grpc_services": [{"envoy_grpc": {"cluster_name": "xds", "retry_policy": retries}}],
    }
    connections = extension(
        "envoy.resource_monitors.global_downstream_max_connections",
        "resource_monitors.downstream_connections.v3.DownstreamConnectionsConfig",
        max_active_downstream_connections=MAX_CONNECTIONS,
    )
    return {
        "node": {"id": "proxy", "cluster": "navarch"},
        "admin": {"address": admin, "ignore_global_conn_limit": True},
        "dynamic_resources": {"ads_config": ads, "cds_config": awaited, "lds_config": awaited},
        "static_resources": {
            "listeners": [_status_listener(settings)],
            "clusters": [_xds_cluster(settings), {"name": "admin", "load_assignment": admin_endpoints}],
        },
        # A cluster gets its counters, and its part in each worker, with its first request.
        "deferred_stat_options": {"enable_deferred_creation_stats": True},
        "cluster_manager": {"enable_deferred_cluster_creation": True},
        "layered_runtime": {"layers": [{"name": "static", "static_layer": RUNTIME}]},
        "overload_manager": {"resource_monitors": [connections]},
    }


def _xds_cluster(settings: Bootstrap) -> Obj:
    script = {"inline_string": _SHOW_TOKEN % f"{settings.credentials}/token"}
    options = typed(
        "upstreams.http.v3.HttpProtocolOptions",
        explicit_http_config={
            "http2_protocol_options": {"connection_keepalive": {"interval": "10s", "timeout": "10s"}}
        },
        http_filters=[
            extension("envoy.filters.http.lua", "filters.http.lua.v3.Lua", default_source_code=script),
            extension("envoy.filters.http.upstream_codec", "filters.http.upstream_codec.v3.UpstreamCodec"),
        ],
    )
    trust = {
        "trusted_ca": {"filename": f"{settings.credentials}/ca.crt"},
        "match_typed_subject_alt_names": [{"san_type": "DNS", "matcher": {"exact": SERVER_NAME}}],
    }
    return {
        "name": "xds",
        "load_assignment": assignment("xds", [(settings.xds_host, settings.xds_port)]),
        "typed_extension_protocol_options": {"envoy.extensions.upstreams.http.v3.HttpProtocolOptions": options},
        "transport_socket": extension(
            "envoy.transport_sockets.tls",
            "transport_sockets.tls.v3.UpstreamTlsContext",
            common_tls_context={"alpn_protocols": ["h2"], "validation_context": trust},
        ),
    }


def _status_listener(settings: Bootstrap) -> Obj:
    """Passes two paths on to the admin interface, and nothing else."""
    routes = [{"match": {"path": path}, "route": {"cluster": "admin"}} for path in (READY_PATH, METRICS_PATH)]
    manager = extension(
        "envoy.filters.network.http_connection_manager",
        "filters.network.http_connection_manager.v3.HttpConnectionManager",
        stat_prefix="status",
        route_config={"virtual_hosts": [{"name": "status", "domains": ["*"], "routes": routes}]},
        http_filters=[extension("envoy.filters.http.router", "filters.http.router.v3.Router")],
    )
    return {
        "name": "status",
        "address": socket_address(settings.address, settings.status_port, ipv4_compat=settings.address == "::"),
        "ignore_global_conn_limit": True,
        "filter_chains": [{"filters": [manager]}],
    }
