"""Describes a proxy's work, in words that belong to neither Ingress, Gateway API nor Envoy.

Ingresses and Gateways are translated into it (`ingresses/`, `gateway/`), and it into Envoy's configuration (`envoy/`).
`matching.py` says what it means. All of it is frozen, and valid: a translator leaves out what a proxy would refuse.
Times are seconds. Host names are in lower case. Regular expressions are RE2's, and match the whole text.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal, NamedTuple, Protocol, TypeAlias

from navarch.api.well_known import INGRESS_CLASS, INGRESS_CONTROLLER
from navarch.machinery.types import Key

CONTROLLER = INGRESS_CONTROLLER
"""The controller's name, in an IngressClass and in a GatewayClass."""
CLASS = INGRESS_CLASS
ANY_HOST = "*"
"""Host names are this, `*.example.com` (one label or more), or exact."""


class Source(NamedTuple):
    """The object that something was made from, and its part: a listener's name, or a rule's name or number."""

    kind: str
    namespace: str
    name: str
    section: str = ""


# -- TLS


@dataclass(frozen=True, slots=True)
class Certificate:
    """Its key is RSA of 2,048 bits or more, or ECDSA on P-256, P-384 or P-521. Another can cost a whole listener."""

    secret: Key
    chain: str = field(repr=False)
    private_key: str = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class FrontendTls:
    certificates: tuple[Certificate, ...]
    client_authorities: str = ""
    """PEM. Where there are any, clients are asked for a certificate."""
    client_optional: bool = False
    """Whether a client gets in without a valid one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackendTls:
    server_name: str = ""
    trust: Literal["authorities", "system", "anybody"] = "authorities"
    authorities: str = ""
    dns_names: tuple[str, ...] = ()
    uris: tuple[str, ...] = ()
    """The backend's certificate must have one of these, or of `dns_names`."""
    client_certificate: Certificate | None = None


# -- where traffic goes


@dataclass(frozen=True, slots=True, kw_only=True)
class Upstream:
    """A port of a Service. Its endpoints are no part of the model: they go to the proxy as they change."""

    service: Key
    port: int
    port_name: str = ""
    protocol: Literal["http", "http2", "tcp", "udp"] = "http"
    tls: BackendTls | None = None
    external_name: str = ""
    """The name to look up, for a Service of type ExternalName."""
    connect_timeout: float = 5.0
    default_retries: bool = True
    """Whether a request that reached no endpoint goes to another. `envoy/` turns it off where a rule has its own."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HeaderChanges:
    """Values are plain text, whatever they look like."""

    set: tuple[tuple[str, str], ...] = ()
    add: tuple[tuple[str, str], ...] = ()
    remove: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Backend:
    upstream: Upstream | None
    """None where the reference is not valid: its share of requests gets 500, and of connections is closed."""
    weight: int = 1
    request_headers: HeaderChanges | None = None
    response_headers: HeaderChanges | None = None


# -- which requests


@dataclass(frozen=True, slots=True)
class PathMatch:
    type: Literal["exact", "prefix", "regex"] = "prefix"
    """A prefix is one of whole segments, and has no slash at its end unless it is the root."""
    value: str = "/"
    """An exact path or a prefix with a percent-escape takes all its spellings (`paths.py`)."""


@dataclass(frozen=True, slots=True)
class ValueMatch:
    name: str
    value: str
    regex: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Match:
    path: PathMatch = PathMatch()
    method: str = ""
    headers: tuple[ValueMatch, ...] = ()
    """Names are in lower case. `host` is the request's host, perhaps with a port."""
    query: tuple[ValueMatch, ...] = ()


# -- what is done with them


@dataclass(frozen=True, slots=True)
class PathRewrite:
    type: Literal["full", "prefix", "regex"]
    r"""`prefix` replaces the matched prefix. `regex` replaces the whole path, with `\1` for a group of the match."""
    value: str


@dataclass(frozen=True, slots=True)
class Mirror:
    upstream: Upstream
    share: float = 1.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Retry:
    attempts: int = 1
    codes: tuple[int, ...] = ()
    backoff: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class StickyCookie:
    name: str
    path: str = "/"
    max_age: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Forward:
    backends: tuple[Backend, ...]
    """At least one, each with a weight above 0."""
    host: str = ""
    path: PathRewrite | None = None
    mirrors: tuple[Mirror, ...] = ()
    request_timeout: float | None = None
    backend_timeout: float | None = None
    idle_timeout: float | None = None
    retry: Retry | None = None
    sticky: StickyCookie | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Redirect:
    """An answer that sends the client elsewhere. A part that is empty stays as the request has it."""

    status: int = 302
    scheme: str = ""
    host: str = ""
    port: int = 0
    """0: the usual one of `scheme` where that is given, else the listener's."""
    path: PathRewrite | None = None


@dataclass(frozen=True, slots=True)
class Respond:
    status: int
    reason: str = ""
    """For `navarch why`; the client is not told."""


Action: TypeAlias = Forward | Redirect | Respond


@dataclass(frozen=True, slots=True, kw_only=True)
class Cors:
    origins: tuple[str, ...] = ()
    """`*`, `https://*.example.com`, or exact."""
    methods: tuple[str, ...] = ()
    headers: tuple[str, ...] = ()
    exposed_headers: tuple[str, ...] = ()
    credentials: bool = False
    max_age: int = 5


@dataclass(frozen=True, slots=True)
class BasicAuth:
    realm: str
    users: tuple[tuple[str, str], ...] = field(repr=False)
    """Names and hashes, as htpasswd writes them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RateLimit:
    """For each client address, at each proxy."""

    requests: int
    period: float
    burst: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Access:
    """The checks that a request must pass before anything is done with it."""

    allowed_cidrs: tuple[str, ...] = ()
    denied_cidrs: tuple[str, ...] = ()
    basic_auth: BasicAuth | None = None
    rate_limit: RateLimit | None = None
    max_body_bytes: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Rule:
    source: Source
    match: Match = Match()
    action: Action
    request_headers: HeaderChanges | None = None
    response_headers: HeaderChanges | None = None
    cors: Cors | None = None
    access: Access | None = None


@dataclass(frozen=True, slots=True)
class VirtualHost:
    """A request goes to the most specific host only. There the first rule that matches counts, and with none it gets 404."""

    hostname: str
    rules: tuple[Rule, ...]


# -- listeners


@dataclass(frozen=True, slots=True)
class RouteTable:
    name: str
    """Servers of one proxy whose tables have the same name have the same table."""
    hosts: tuple[VirtualHost, ...]


@dataclass(frozen=True, slots=True)
class Stream:
    """Passes connections or datagrams on as they are; without backends, they are refused."""

    source: Source
    backends: tuple[Backend, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Server:
    source: Source
    server_name: str = ANY_HOST
    tls: FrontendTls | None = None
    """On a listener of TLS, None passes the connection through."""
    handler: RouteTable | Stream


@dataclass(frozen=True, slots=True, kw_only=True)
class Listener:
    """A port. With TLS, the server with the most specific name for the client's SNI takes a connection; else there is one."""

    port: int
    transport: Literal["tcp", "tls", "udp"] = "tcp"
    servers: tuple[Server, ...]
    http3: bool = False
    keep_escaped_slashes: bool = False
    """Whether `%2F` and `%5C` in a path are ordinary text. Otherwise the client is redirected to real slashes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Proxy:
    """The proxy of one Gateway, or of the Ingresses of one class."""

    key: Key
    """The namespace and name of its DaemonSet and its Service."""
    listeners: tuple[Listener, ...]


class Proxies(Protocol):
    """Takes models to the running proxies. What has not changed should be the same object as before: that is fastest."""

    def publish(self, proxy: Proxy) -> None: ...

    def withdraw(self, key: Key) -> None: ...
