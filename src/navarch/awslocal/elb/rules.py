"""Decides how a listener treats a request: which rule, which group, which certificate, which headers. Pure functions.

Source: the user guides of AWS's Application and Network Load Balancers."""

from __future__ import annotations

import re
import struct
from collections.abc import Sequence
from ipaddress import IPv4Address, ip_address
from typing import NamedTuple
from urllib.parse import parse_qsl

from navarch.awslocal.elb.model import Certificate, Listener, weights
from navarch.machinery import patterns
from navarch.machinery.names import parse_cidr
from navarch.machinery.types import Obj

Headers = list[tuple[str, str]]
Peer = tuple[str, int]
HOP_BY_HOP = frozenset(("connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade", "expect"))
PROXY_V2 = b"\r\n\r\n\x00\r\nQUIT\n\x21"
"""The signature, the version, and the command PROXY."""


class Asked(NamedTuple):
    """A request's head, and how it came."""

    method: str
    url: str
    headers: Headers
    client: Peer
    scheme: str
    port: int

    @property
    def host(self) -> str:
        return re.sub(r":\d*$", "", next(iter(values(self.headers, "host")), ""))

    @property
    def path(self) -> str:
        return self.url.partition("?")[0]

    @property
    def query(self) -> str:
        return self.url.partition("?")[2]


def values(headers: Headers, name: str) -> list[str]:
    return [value for key, value in headers if key.lower() == name]


def action_for(listener: Listener, asked: Asked) -> Obj:
    return next(rule.action for rule in listener.rules if all(holds(each, asked) for each in rule.conditions))


def holds(condition: Obj, asked: Asked) -> bool:
    """Whether any of a condition's values fits. Only paths and methods mind the case."""
    match condition.get("Field"):
        case "host-header":
            return any(_like(each, asked.host) for each in _values(condition, "HostHeaderConfig"))
        case "path-pattern":
            return any(_like(each, asked.path, "") for each in _values(condition, "PathPatternConfig"))
        case "http-header":
            sent = values(asked.headers, condition["HttpHeaderConfig"]["HttpHeaderName"].lower())
            return any(_like(each, value) for each in _values(condition, "HttpHeaderConfig") for value in sent)
        case "http-request-method":
            return asked.method in _values(condition, "HttpRequestMethodConfig")
        case "query-string":
            pairs = parse_qsl(asked.query, keep_blank_values=True)
            return any(
                _like(each.get("Key") or "*", key) and _like(each["Value"], value)
                for each in condition["QueryStringConfig"]["Values"]
                for key, value in pairs
            )
        case "source-ip":
            ranges = map(parse_cidr, _values(condition, "SourceIpConfig"))
            return any(each and ip_address(asked.client[0]) in each for each in ranges)
        case _:
            return False


def _values(condition: Obj, config: str) -> list[str]:
    return (condition.get(config) or condition).get("Values") or []


def _like(pattern: str, text: str, flags: str = "i") -> bool:
    """Whether a text fits a pattern with `*` and `?`."""
    parts = ({"*": ".*", "?": "."}.get(each) or f"\\x{{{ord(each):x}}}" for each in pattern)
    search = patterns.compiled(f"(?s{flags})^{''.join(parts)}$").search
    return bool(search and search(text))


def group_for(action: Obj, draw: float) -> str:
    """Returns the group on which a random number from 0 up to 1 falls; "" where none has any weight."""
    groups = weights(action)
    left = draw * sum(groups.values())
    for group, weight in groups.items():
        if (left := left - weight) < 0:
            return group
    return ""


def location(config: Obj, asked: Asked) -> str:
    """Returns where a redirect leads. What it does not name stays as it was."""
    was = {"protocol": asked.scheme, "host": asked.host, "port": str(asked.port)}
    was |= {"path": asked.path[1:], "query": asked.query}

    def part(name: str, default: str) -> str:
        text = re.sub("[^!-~]", "", config.get(name, default))
        return re.sub(r"#\{(\w+)\}", lambda found: was.get(found[1], found[0]), text)

    origin = f"{part('Protocol', '#{protocol}').lower()}://{part('Host', '#{host}')}:{part('Port', '#{port}')}"
    query = part("Query", "#{query}")
    return origin + part("Path", "/#{path}") + (f"?{query}" if query else "")


def forwarded(listener: Listener, asked: Asked, trace: str) -> Headers:
    """Returns the headers that a target gets, without those that concern one connection."""
    settings, (client, port) = listener.attributes, asked.client
    chain = values(asked.headers, "x-forwarded-for")
    match settings.get("routing.http.xff_header_processing.mode", "append"):
        case "append":
            chain.append(
                f"{client}:{port}" if settings.get("routing.http.xff_client_port.enabled") == "true" else client
            )
        case "remove":
            chain = []
        case _:
            pass
    own = {
        "X-Forwarded-For": ", ".join(chain),
        "X-Forwarded-Proto": asked.scheme,
        "X-Forwarded-Port": str(asked.port),
        "X-Amzn-Trace-Id": next(iter(values(asked.headers, "x-amzn-trace-id")), f"Root={trace}"),
    }
    if not asked.host:
        own["Host"] = listener.name
    dropped = HOP_BY_HOP | {name.lower() for name in own}
    return [*(each for each in asked.headers if each[0].lower() not in dropped), *(e for e in own.items() if e[1])]


def certificate_for(certificates: Sequence[Certificate], name: str) -> Certificate:
    """Returns the one that has the name, else one with a wildcard for it, else the default."""
    wanted = name.lower(), f"*.{name.lower().partition('.')[2]}"
    return next((each for one in wanted for each in certificates if one in each.names), certificates[0])


def proxy_header(version: int, client: Peer, server: Peer, transport: str = "tcp") -> bytes:
    """Returns what the proxy protocol sends first; nothing for version 0."""
    if version == 1:
        return f"PROXY TCP4 {client[0]} {server[0]} {client[1]} {server[1]}\r\n".encode()
    if version == 2:
        ends = IPv4Address(client[0]).packed, IPv4Address(server[0]).packed, client[1], server[1]
        return PROXY_V2 + struct.pack("!BH4s4sHH", 0x11 if transport == "tcp" else 0x12, 12, *ends)
    return b""
