"""The matches of HTTPRoutes and GRPCRoutes, each with its rank: of those that fit a request, the lowest wins."""

from __future__ import annotations

import re
from urllib.parse import unquote

from navarch.ingress.gateway.fields import check, listed, one_of, text
from navarch.ingress.model import Match, PathMatch, ValueMatch
from navarch.ingress.validation import header_problem, path_problem, regex_problem
from navarch.machinery.types import Obj

METHODS = ("GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH")
_PATH_ORDER = ("exact", "regex", "prefix")
Rank = tuple[int, int, int, int, int]


def http_match(match: Obj) -> tuple[Rank, Match]:
    path = _path(match.get("path") or {})
    method = one_of(match["method"], *METHODS) if "method" in match else ""
    headers = _values(listed(match, "headers"), fold=True)
    query = _values(listed(match, "queryParams"), fold=False)
    rank = (_PATH_ORDER.index(path.type), -len(unquote(path.value)), -bool(method), -len(headers), -len(query))
    return rank, Match(path=path, method=method, headers=headers, query=query)


def grpc_match(match: Obj) -> tuple[Rank, Match]:
    """Beside the rules of HTTPRoutes, a service ranks as the prefix that it is."""
    call = match.get("method") or {}
    service, method = text(call.get("service", "")), text(call.get("method", ""))
    if _is_regex(call):
        path = {"type": "RegularExpression", "value": f"/{_segment(service)}/{_segment(method)}"}
    elif service and method:
        path = {"type": "Exact", "value": f"/{service}/{method}"}
    elif method:
        path = {"type": "RegularExpression", "value": f"/[^/]+/{re.escape(method)}"}
    else:
        path = {"type": "PathPrefix", "value": f"/{service}"}
    headers = _values(listed(match, "headers"), fold=True)
    rank = (_PATH_ORDER.index("prefix"), -len(f"/{service}"), -len(method), -len(headers), 0)
    return rank, Match(path=_path(path), headers=headers)


def _segment(pattern: str) -> str:
    return f"(?:{pattern.removeprefix('^').removesuffix('$')})" if pattern else "[^/]+"


def _path(path: Obj) -> PathMatch:
    kind = one_of(path.get("type", "PathPrefix"), "Exact", "PathPrefix", "RegularExpression")
    value = path.get("value", "/")
    if kind == "RegularExpression":
        check(regex_problem(value))
        return PathMatch("regex", value)
    check(path_problem(value))
    return PathMatch("exact", value) if kind == "Exact" else PathMatch("prefix", value.rstrip("/") or "/")


def _values(matches: list[Obj], *, fold: bool) -> tuple[ValueMatch, ...]:
    """Reads matches of headers or query parameters. Of several for one name, only the first counts."""
    found: dict[str, ValueMatch] = {}
    for match in matches:
        name, value = match["name"].lower() if fold else match["name"], match["value"]
        check(header_problem(name, value, matching=True))
        if regex := _is_regex(match):
            check(regex_problem(value))
        found.setdefault(name, ValueMatch(name, value, regex))
    return tuple(found.values())


def _is_regex(match: Obj) -> bool:
    return one_of(match.get("type", "Exact"), "Exact", "RegularExpression") != "Exact"
