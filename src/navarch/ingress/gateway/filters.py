"""Reads what a rule of an HTTPRoute or a GRPCRoute does with a request: its filters, backends, timeouts and retries."""

from __future__ import annotations

import re
from collections.abc import Sequence

from navarch.ingress.gateway.backends import Resolver, weight_of
from navarch.ingress.gateway.fields import Problem, Refused, check, hostname, listed, number, one_of, port_number
from navarch.ingress.model import (
    Action,
    Backend,
    Cors,
    Forward,
    HeaderChanges,
    Match,
    Mirror,
    PathRewrite,
    Redirect,
    Respond,
    Retry,
    Rule,
    Source,
)
from navarch.ingress.validation import header_problem, path_problem
from navarch.machinery import durations
from navarch.machinery.types import Obj

_BACKEND_FILTERS = {
    "RequestHeaderModifier": "requestHeaderModifier",
    "ResponseHeaderModifier": "responseHeaderModifier",
    "ExtensionRef": "extensionRef",
}
_RULE_FILTERS = _BACKEND_FILTERS | {
    "RequestMirror": "requestMirror",
    "RequestRedirect": "requestRedirect",
    "URLRewrite": "urlRewrite",
    "CORS": "cors",
}
_NO_EXTENSIONS = Problem("InvalidKind", "filters of type ExtensionRef are not supported")
_ORIGIN = re.compile(r"\*|https?://(\*|(\*\.)?[A-Za-z0-9.-]{1,253})(:[0-9]{1,5})?")
_DURATION = re.compile(r"([0-9]{1,5}(h|m|s|ms)){1,4}")
_MAX_INT32 = 2**31 - 1


def read_rule(rule: Obj, source: Source, matches: Sequence[Match], resolver: Resolver) -> Rule:
    """Returns the rule without its match."""
    filters = _by_type(rule, _RULE_FILTERS)
    action = _action(rule, filters, resolver)
    rewrite = None if isinstance(action, Respond) else action.path
    if rewrite and rewrite.type == "prefix" and any(each.path.type != "prefix" for each in matches):
        raise ValueError("ReplacePrefixMatch needs a match of type PathPrefix")
    return Rule(
        source=source,
        action=action,
        request_headers=_headers(filters.get("RequestHeaderModifier")),
        response_headers=_headers(filters.get("ResponseHeaderModifier")),
        cors=_cors(filters["CORS"]) if "CORS" in filters else None,
    )


def failure(kind: str, reason: str) -> Respond:
    """Returns the answer of a rule that cannot be followed. Clients of gRPC see 503 as UNAVAILABLE."""
    return Respond(503 if kind == "GRPCRoute" else 500, reason)


def _by_type(owner: Obj, supported: dict[str, str]) -> dict[str, Obj]:
    found: dict[str, Obj] = {}
    for each in listed(owner, "filters", 16):
        kind = one_of(each["type"], *supported)
        if kind in found and kind not in ("RequestMirror", "ExtensionRef"):
            raise Refused("IncompatibleFilters", f"the filter {kind} cannot be repeated")
        found[kind] = each[supported[kind]]
    if "RequestRedirect" in found and "URLRewrite" in found:
        raise Refused("IncompatibleFilters", "RequestRedirect and URLRewrite cannot be used together")
    return found


def _action(rule: Obj, filters: dict[str, Obj], resolver: Resolver) -> Action:
    if "ExtensionRef" in filters:
        resolver.problems.append(_NO_EXTENSIONS)
        return failure(resolver.route.kind, _NO_EXTENSIONS.message)
    if "RequestRedirect" in filters:
        return _redirect(filters["RequestRedirect"])
    backends = [_backend(each, resolver) for each in listed(rule, "backendRefs", 16)]
    if not any(each.upstream and each.weight for each in backends):
        return failure(resolver.route.kind, "the rule has no valid backend")
    mirrors = [each["requestMirror"] for each in listed(rule, "filters") if each["type"] == "RequestMirror"]
    rewrite, timeouts = filters.get("URLRewrite", {}), rule.get("timeouts") or {}
    return Forward(
        backends=tuple(each for each in backends if each.weight),
        host=hostname(rewrite["hostname"]) if "hostname" in rewrite else "",
        path=_path(rewrite.get("path")),
        mirrors=tuple(filter(None, (_mirror(each, resolver) for each in mirrors))),
        request_timeout=_seconds(timeouts.get("request", "0s")),
        backend_timeout=_seconds(timeouts.get("backendRequest", "0s")),
        retry=_retry(rule["retry"]) if "retry" in rule else None,
    )


def _backend(reference: Obj, resolver: Resolver) -> Backend:
    filters = _by_type(reference, _BACKEND_FILTERS)
    if "ExtensionRef" in filters:
        resolver.problems.append(_NO_EXTENSIONS)
        return Backend(None, weight_of(reference))
    return Backend(
        resolver.resolve(reference),
        weight_of(reference),
        _headers(filters.get("RequestHeaderModifier")),
        _headers(filters.get("ResponseHeaderModifier")),
    )


def _headers(modifier: Obj | None) -> HeaderChanges | None:
    if not modifier:
        return None
    removed = tuple(listed(modifier, "remove"))
    for name in removed:
        check(header_problem(name))
    return HeaderChanges(set=_pairs(listed(modifier, "set")), add=_pairs(listed(modifier, "add")), remove=removed)


def _pairs(headers: list[Obj]) -> tuple[tuple[str, str], ...]:
    found: dict[str, str] = {}
    for header in headers:
        check(header_problem(header["name"], header["value"]))
        found.setdefault(header["name"].lower(), header["value"])
    return tuple(found.items())


def _redirect(redirect: Obj) -> Redirect:
    return Redirect(
        status=one_of(redirect.get("statusCode", 302), 301, 302, 303, 307, 308),
        scheme=one_of(redirect["scheme"], "http", "https") if "scheme" in redirect else "",
        host=hostname(redirect["hostname"]) if "hostname" in redirect else "",
        port=port_number(redirect["port"]) if "port" in redirect else 0,
        path=_path(redirect.get("path")),
    )


def _path(modifier: Obj | None) -> PathRewrite | None:
    if modifier is None:
        return None
    full = one_of(modifier["type"], "ReplaceFullPath", "ReplacePrefixMatch") == "ReplaceFullPath"
    value = modifier["replaceFullPath" if full else "replacePrefixMatch"] or "/"
    check(path_problem(value))
    return PathRewrite("full" if full else "prefix", value)


def _mirror(mirror: Obj, resolver: Resolver) -> Mirror | None:
    fraction = mirror.get("fraction") or {"numerator": mirror.get("percent", 100)}
    whole = number(fraction.get("denominator", 100), "a denominator", 1, _MAX_INT32)
    share = number(fraction["numerator"], "a mirror's share", 0, whole) / whole
    upstream = resolver.resolve(mirror["backendRef"])
    return Mirror(upstream, share) if upstream and share else None


def _cors(cors: Obj) -> Cors:
    origins = tuple(listed(cors, "allowOrigins"))
    for origin in origins:
        if not _ORIGIN.fullmatch(origin):
            raise ValueError(f"{origin!r} is not an origin")
    return Cors(
        origins=tuple(each.lower().removesuffix(":443" if each.startswith("https") else ":80") for each in origins),
        methods=_tokens(listed(cors, "allowMethods")),
        headers=_tokens(listed(cors, "allowHeaders")),
        exposed_headers=_tokens(listed(cors, "exposeHeaders")),
        credentials=cors.get("allowCredentials") is True,
        max_age=number(cors.get("maxAge", 5), "maxAge", 1, _MAX_INT32),
    )


def _tokens(names: list[str]) -> tuple[str, ...]:
    for name in names:
        check(header_problem(name, matching=True))
    return tuple(names)


def _retry(retry: Obj) -> Retry:
    return Retry(
        attempts=number(retry.get("attempts", 1), "attempts", 0, _MAX_INT32),
        codes=tuple(number(code, "a status code", 400, 599) for code in listed(retry, "codes", 200)),
        backoff=_seconds(retry.get("backoff", "0s")),
    )


def _seconds(duration: str) -> float | None:
    if not _DURATION.fullmatch(duration):
        raise ValueError(f"{duration!r} is not a duration")
    return durations.parse(duration) or None
