"""Upstreams as clusters (CDS)."""

from __future__ import annotations

import hashlib
from dataclasses import replace
from functools import lru_cache

from navarch.ingress.envoy.endpoints import assignment
from navarch.ingress.envoy.messages import ADS, BUFFER_BYTES, HTTP2_WINDOWS, cidr_range, duration, extension, typed
from navarch.ingress.envoy.retries import SAFE_POLICY
from navarch.ingress.envoy.tls import backend_socket
from navarch.ingress.model import Upstream
from navarch.machinery.types import Obj

NO_CLUSTER = "invalid-backend"
"""No cluster has this name, so what is sent there fails."""

_HTTP_OPTIONS = "upstreams.http.v3.HttpProtocolOptions"
_ALPN = {"http": ["http/1.1"], "http2": ["h2"]}
_LOCAL_RANGES = ("127.0.0.0/8", "0.0.0.0/8", "169.254.0.0/16", "::/127", "::ffff:0:0/96", "fe80::/10")
_LIMITS = dict.fromkeys(("max_connections", "max_pending_requests", "max_requests", "max_retries"), 16384)
"""Envoy's own are 1,024 connections and three retries at a time: too few when a busy pod goes away."""


def cluster_name(upstream: Upstream | None) -> str:
    """Names the port of the Service and the way to talk to it. A renewed client certificate leaves the name as it is."""
    if upstream is None:
        return NO_CLUSTER
    if (tls := upstream.tls) and tls.authorities:
        upstream = replace(upstream, tls=replace(tls, authorities=_digest(tls.authorities)))
    return f"{upstream.service}/{upstream.port}/{hashlib.sha256(repr(upstream).encode()).hexdigest()[:16]}"


@lru_cache(maxsize=64)
def _digest(authorities: str) -> str:
    """Stands for a bundle, which is too long to be hashed again for each rule."""
    return hashlib.sha256(authorities.encode()).hexdigest()


def cluster(upstream: Upstream) -> Obj:
    name = cluster_name(upstream)
    result: Obj = {
        "name": name,
        "alt_stat_name": f"{upstream.service.namespace}_{upstream.service.name}_{upstream.port}",
        "connect_timeout": duration(max(upstream.connect_timeout, 0.001)),
        "per_connection_buffer_limit_bytes": BUFFER_BYTES,
        "circuit_breakers": {"thresholds": [_LIMITS]},
        **_discovery(name, upstream),
    }
    if upstream.protocol in _ALPN:
        result["typed_extension_protocol_options"] = {f"envoy.extensions.{_HTTP_OPTIONS}": _http_options(upstream)}
    if upstream.tls:
        result["transport_socket"] = backend_socket(name, upstream.tls, _ALPN.get(upstream.protocol, []))
    return result


def _discovery(name: str, upstream: Upstream) -> Obj:
    if not upstream.external_name:
        return {"type": "EDS", "eds_cluster_config": {"eds_config": ADS}}
    return {
        "cluster_type": extension("envoy.cluster.dns", "clusters.dns.v3.DnsCluster", dns_lookup_family="V4_PREFERRED"),
        "load_assignment": assignment(name, [(upstream.external_name, upstream.port)]),
        "wait_for_warm_on_init": False,  # A name server that does not answer would hold up all other clusters.
    }


def _http_options(upstream: Upstream) -> Obj:
    http2 = upstream.protocol == "http2"
    options = typed(
        _HTTP_OPTIONS,
        explicit_http_config={"http2_protocol_options": HTTP2_WINDOWS} if http2 else {"http_protocol_options": {}},
        common_http_protocol_options={"idle_timeout": "60s"},
    )
    if upstream.default_retries:
        options["retry_policy"] = SAFE_POLICY
    if upstream.external_name:
        codec = extension("envoy.filters.http.upstream_codec", "filters.http.upstream_codec.v3.UpstreamCodec")
        options["http_filters"] = [_refuse_local_addresses(), codec]
    return options


def _refuse_local_addresses() -> Obj:
    """Returns a filter against local addresses: a name's owner can point it at the proxy, or a metadata service."""
    name, message = "envoy.rbac.matchers.upstream_ip_port", "rbac.matchers.upstream_ip_port.v3.UpstreamIpPortMatcher"
    local = [{"matcher": extension(name, message, upstream_ip=cidr_range(each))} for each in _LOCAL_RANGES]
    rules = {"action": "DENY", "policies": {"local": {"permissions": local, "principals": [{"any": True}]}}}
    return extension("envoy.filters.http.upstream_rbac", "filters.http.rbac.v3.RBAC", rules=rules)
