"""The HTTP connection manager, set up for clients that nobody trusts."""

from __future__ import annotations

from navarch.ingress.envoy.filters import http_filters, websocket_filters
from navarch.ingress.envoy.logs import request_log
from navarch.ingress.envoy.messages import ADS, HTTP2_WINDOWS, extension, set_header
from navarch.ingress.envoy.routes import table_name
from navarch.ingress.model import Listener, RouteTable
from navarch.machinery.types import Obj

_FORWARDING_HEADERS = extension(
    "envoy.http.early_header_mutation.header_mutation",
    "http.early_header_mutation.header_mutation.v3.HeaderMutation",
    mutations=[
        {"remove_on_match": {"key_matcher": {"prefix": "x-forwarded-"}}},
        {"remove_on_match": {"key_matcher": {"prefix": "x-envoy-"}}},
        {"remove": "forwarded"},
        {"remove": "proxy"},  # CGI would make HTTP_PROXY of it.
        {"append": set_header("x-forwarded-host", "%REQ(:AUTHORITY)%")},
        {"append": set_header("x-real-ip", "%DOWNSTREAM_DIRECT_REMOTE_ADDRESS_WITHOUT_PORT%")},
    ],
)

_IS_500 = {"status_code_filter": {"comparison": {"value": {"default_value": 500}}}}
_IS_GRPC = {"header_filter": {"header": {"name": "content-type", "string_match": {"prefix": "application/grpc"}}}}
_GRPC_UNAVAILABLE: Obj = {"filter": {"and_filter": {"filters": [_IS_500, _IS_GRPC]}}, "status_code": 503}
"""Where the proxy itself answers 500, a gRPC client is to get UNAVAILABLE."""

_SETTINGS: Obj = {
    # What a client says about itself is dropped.
    "use_remote_address": True,
    "append_x_forwarded_port": True,
    "early_header_mutation_extensions": [_FORWARDING_HEADERS],
    # A backend sees the path that was matched, and cannot read it in another way.
    "normalize_path": True,
    "merge_slashes": True,
    "strip_trailing_host_dot": True,
    # Slow and greedy clients are cut off.
    "request_headers_timeout": "10s",
    "stream_idle_timeout": "300s",
    "max_request_headers_kb": 60,
    "common_http_protocol_options": {
        "idle_timeout": "300s",
        "max_headers_count": 100,
        "headers_with_underscores_action": "DROP_HEADER",
    },
    "http2_protocol_options": {"max_concurrent_streams": 100, **HTTP2_WINDOWS},
    # The rest is what a proxy is expected to do.
    "http_protocol_options": {"accept_http_10": True, "ignore_http_11_upgrade": [{"prefix": "TLS/"}]},
    "server_header_transformation": "PASS_THROUGH",
    "upgrade_configs": [{"upgrade_type": "websocket", "filters": websocket_filters()}],
    "local_reply_config": {"mappers": [_GRPC_UNAVAILABLE]},
    "http_filters": http_filters(),
    "access_log": request_log(),
}


def connection_manager(listener: Listener, table: RouteTable, scheme: str, *, quic: bool = False) -> Obj:
    return extension(
        "envoy.filters.network.http_connection_manager",
        "filters.network.http_connection_manager.v3.HttpConnectionManager",
        stat_prefix=f"ingress_{scheme}",
        codec_type="HTTP3" if quic else "AUTO",
        rds={"route_config_name": table_name(listener.port, table), "config_source": ADS},
        scheme_header_transformation={"scheme_to_overwrite": scheme},
        path_with_escaped_slashes_action="KEEP_UNCHANGED" if listener.keep_escaped_slashes else "UNESCAPE_AND_REDIRECT",
        **_SETTINGS,
    )
