"""The HTTP filters. Every listener has all of them, turned off, and a route turns on those that it needs."""

from __future__ import annotations

import re

from navarch.ingress.envoy import basic_auth
from navarch.ingress.envoy.messages import cidr_range, duration, extension, fraction, present, safe_regex, typed, uint32
from navarch.ingress.model import Access, Cors, Forward, RateLimit, Rule, StickyCookie
from navarch.machinery.types import Obj

_ADDRESSES = "envoy.filters.http.rbac"
_RATE_LIMIT = "envoy.filters.http.local_ratelimit"
_CORS = "envoy.filters.http.cors"
_BODY_SIZE = "envoy.filters.http.filter_chain"
_SESSION = "envoy.filters.http.stateful_session"
_SHORTEST_PERIOD = 0.05
_REMEMBERED_CLIENTS = 10_000


def http_filters() -> list[Obj]:
    """Returns the filters in order. CORS comes before the password, since a browser sends none with a preflight."""
    optional = [
        extension(_ADDRESSES, "filters.http.rbac.v3.RBAC"),
        extension(_RATE_LIMIT, "filters.http.local_ratelimit.v3.LocalRateLimit", stat_prefix="ingress"),
        extension(_CORS, "filters.http.cors.v3.Cors"),
        extension(basic_auth.FILTER, "filters.http.lua.v3.Lua", clear_route_cache=False),
        extension(_BODY_SIZE, "filters.http.filter_chain.v3.FilterChainConfig"),
        extension(_SESSION, "filters.http.stateful_session.v3.StatefulSession"),
    ]
    router = extension("envoy.filters.http.router", "filters.http.router.v3.Router")
    return [*({**each, "disabled": True} for each in optional), router]


def websocket_filters() -> list[Obj]:
    """Returns the filters for WebSockets, whose messages must not count as one long body."""
    return [each for each in http_filters() if each["name"] != _BODY_SIZE]


def route_filters(rule: Rule) -> Obj:
    """Returns the settings of the filters that a rule needs, by their names."""
    access = rule.access or Access()
    filters: Obj = {}
    if access.allowed_cidrs or access.denied_cidrs:
        filters[_ADDRESSES] = _addresses(access)
    if access.rate_limit:
        filters[_RATE_LIMIT] = _rate_limit(access.rate_limit)
    if rule.cors:
        filters[_CORS] = _cors(rule.cors)
    if access.max_body_bytes:
        filters[_BODY_SIZE] = _body_size(access.max_body_bytes)
    if isinstance(rule.action, Forward) and rule.action.sticky:
        filters[_SESSION] = _session(rule.action.sticky)
    return filters


def _addresses(access: Access) -> Obj:
    conditions = [_client_in(access.allowed_cidrs)] if access.allowed_cidrs else []
    if access.denied_cidrs:
        conditions.append({"not_id": _client_in(access.denied_cidrs)})
    policy = {"permissions": [{"any": True}], "principals": [{"and_ids": {"ids": conditions}}]}
    return typed("filters.http.rbac.v3.RBACPerRoute", rbac={"rules": {"policies": {"addresses": policy}}})


def _client_in(cidrs: tuple[str, ...]) -> Obj:
    return {"or_ids": {"ids": [{"direct_remote_ip": cidr_range(each)} for each in cidrs]}}


def _rate_limit(limit: RateLimit) -> Obj:
    bucket = {
        "max_tokens": uint32(max(limit.burst, 1)),
        "tokens_per_fill": uint32(max(limit.requests, 1)),
        "fill_interval": duration(max(limit.period, _SHORTEST_PERIOD)),
    }
    return typed(
        "filters.http.local_ratelimit.v3.LocalRateLimit",
        stat_prefix="ingress",
        filter_enabled=fraction(1),
        filter_enforced=fraction(1),
        token_bucket=bucket,
        always_consume_default_token_bucket=False,
        rate_limits=[{"actions": [{"remote_address": {}}]}],
        descriptors=[{"entries": [{"key": "remote_address"}], "token_bucket": bucket}],
        max_dynamic_descriptors=_REMEMBERED_CLIENTS,
    )


def _cors(cors: Cors) -> Obj:
    policy = present(
        allow_origin_string_match=[_origin(origin) for origin in cors.origins],
        allow_methods=_allowed(cors.methods),
        allow_headers=_allowed(cors.headers),
        expose_headers=", ".join(cors.exposed_headers),
        allow_credentials=cors.credentials,
        max_age=str(cors.max_age),
    )
    return typed("filters.http.cors.v3.CorsPolicy", forward_not_matching_preflights=False, **policy)


def _allowed(names: tuple[str, ...]) -> str:
    """Lists methods or headers. For a star alone, Envoy answers with those that were asked for."""
    return "*" if "*" in names else ", ".join(names)


def _origin(origin: str) -> Obj:
    before, star, after = origin.partition("*")
    if origin == "*" or not star:
        return {"exact": origin}
    return safe_regex(f"{re.escape(before)}[A-Za-z0-9_.-]+{re.escape(after)}")


def _body_size(limit: int) -> Obj:
    """Counts a body as it streams by. That filter has no settings for routes, so the route gets a chain of its own."""
    counter = extension(
        "envoy.filters.http.body_size_limit",
        "filters.http.body_size_limit.v3.BodySizeLimit",
        max_request_bytes=min(limit, 2**53),
    )
    return typed("filters.http.filter_chain.v3.FilterChainConfigPerRoute", filter_chain={"filters": [counter]})


def _session(sticky: StickyCookie) -> Obj:
    state = extension(
        "envoy.http.stateful_session.cookie",
        "http.stateful_session.cookie.v3.CookieBasedSessionState",
        cookie={"name": sticky.name, "path": sticky.path, "ttl": duration(sticky.max_age or 0)},
    )
    return typed("filters.http.stateful_session.v3.StatefulSessionPerRoute", stateful_session={"session_state": state})
