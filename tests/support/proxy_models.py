"""Short ways to write the model of a proxy."""

from __future__ import annotations

from typing import Any

from navarch.ingress.model import (
    Action,
    Backend,
    Forward,
    Listener,
    Match,
    PathMatch,
    RouteTable,
    Rule,
    Server,
    Source,
    Stream,
    Upstream,
    VirtualHost,
)
from navarch.machinery.types import Key

SOURCE = Source("HTTPRoute", "shop", "web", "0")


def upstream(name: str, port: int = 80, **fields: Any) -> Upstream:
    return Upstream(service=Key("shop", name), port=port, **fields)


def forward(*upstreams: Upstream | None, **fields: Any) -> Forward:
    return Forward(backends=tuple(Backend(each) for each in upstreams), **fields)


def stream(*backends: Backend) -> Stream:
    return Stream(SOURCE, backends)


def rule(action: Action, path: str | PathMatch = "/", **fields: Any) -> Rule:
    match = Match(path=PathMatch("prefix", path) if isinstance(path, str) else path)
    return Rule(source=SOURCE, match=match, action=action, **fields)


def table(*rules: Rule) -> RouteTable:
    return RouteTable("web", (VirtualHost("*", rules),))


def server(handler: RouteTable | Stream, **fields: Any) -> Server:
    return Server(source=SOURCE, handler=handler, **fields)


def listener(port: int, *servers: Server, **fields: Any) -> Listener:
    return Listener(port=port, servers=servers, **fields)
