"""Finds the server and the rule that take a request: the model's meaning, written plainly.

`navarch why url` asks it, and the tests compare it with what a real Envoy does.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from navarch.ingress.model import ANY_HOST, Listener, Match, PathMatch, RouteTable, Rule, Server, ValueMatch
from navarch.ingress.paths import needs_pattern, normalized, pattern_of
from navarch.machinery.patterns import compiled


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    host: str
    """In lower case, and without a port."""
    path: str = "/"
    method: str = "GET"
    headers: Mapping[str, str] = field(default_factory=dict)
    query: Mapping[str, str] = field(default_factory=dict)


def covers(pattern: str, host: str) -> bool:
    """Whether every name that `host` stands for is one of `pattern`'s."""
    return pattern in (ANY_HOST, host) or (pattern.startswith("*.") and host.endswith(pattern[1:]))


def specificity(pattern: str) -> tuple[bool, int]:
    """Sorts host names: an exact one is the greatest, then come the wildcards by their length."""
    return not pattern.startswith("*"), len(pattern)


def most_specific(patterns: Iterable[str], host: str) -> str | None:
    return max((pattern for pattern in patterns if covers(pattern, host)), key=specificity, default=None)


def find_server(listener: Listener, server_name: str) -> Server | None:
    servers = {server.server_name: server for server in listener.servers}
    return servers.get(most_specific(servers, server_name) or "")


def find_rule(table: RouteTable, request: Request) -> Rule | None:
    hosts = {host.hostname: host.rules for host in table.hosts}
    rules = hosts.get(most_specific(hosts, request.host) or "", ())
    return next((rule for rule in rules if matches(rule.match, request)), None)


def matches(match: Match, request: Request) -> bool:
    headers = {**request.headers, "host": request.host}
    return (
        _path_matches(match.path, normalized(request.path))
        and match.method in ("", request.method)
        and all(_value_matches(each, headers.get(each.name)) for each in match.headers)
        and all(_value_matches(each, request.query.get(each.name)) for each in match.query)
    )


def _path_matches(match: PathMatch, path: str) -> bool:
    if needs_pattern(match):
        return compiled(pattern_of(match)).expression.fullmatch(path) is not None
    return path == match.value or (match.type == "prefix" and path.startswith(match.value.rstrip("/") + "/"))


def _value_matches(match: ValueMatch, value: str | None) -> bool:
    if value is None:
        return False
    return compiled(match.value).expression.fullmatch(value) is not None if match.regex else value == match.value
