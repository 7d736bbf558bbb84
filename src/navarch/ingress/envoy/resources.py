"""A proxy as Envoy's resources. What has not changed is not translated again, and stays the same object."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

from navarch.ingress.envoy import listeners, retries, routes, tls
from navarch.ingress.envoy.clusters import cluster, cluster_name
from navarch.ingress.envoy.routes import Frontend
from navarch.ingress.model import (
    Backend,
    Forward,
    Listener,
    Mirror,
    Proxy,
    RouteTable,
    Rule,
    Server,
    Stream,
    Upstream,
    VirtualHost,
)
from navarch.machinery.types import Obj


@dataclass(frozen=True, slots=True)
class Resources:
    """Resources by their names, in protobuf's JSON form."""

    listeners: dict[str, Obj] = field(default_factory=dict)
    routes: dict[str, Obj] = field(default_factory=dict)
    clusters: dict[str, Obj] = field(default_factory=dict)
    secrets: dict[str, Obj] = field(default_factory=dict, repr=False)
    upstreams: dict[str, Upstream] = field(default_factory=dict)
    """Those whose endpoints Envoy will ask for, by the name that it asks with."""


class _Route(NamedTuple):
    rule: Rule
    message: Obj
    upstreams: dict[str, Upstream]


class _Host(NamedTuple):
    model: VirtualHost
    message: Obj
    upstreams: dict[str, Upstream]
    routes: dict[int, _Route]
    """By the id of the rule, since hashing a rule costs nearly as much as translating it."""
    passwords: bool


class _Chains(NamedTuple):
    tcp: Obj
    quic: Obj | None
    secrets: list[Obj]


class Translator:
    """Translates one proxy again and again. The address `::` is for both families, and needs a kernel with IPv6."""

    def __init__(self, address: str = "::") -> None:
        self._last = _Translation(address)

    def translate(self, proxy: Proxy) -> Resources:
        translation = _Translation(self._last.address)
        udp_ports = {each.port for each in proxy.listeners if each.transport == "udp"}
        for listener in proxy.listeners:
            if listener.transport == "udp":
                translation.add_udp(listener, self._last)
            elif listener.servers:
                translation.add_tcp(listener, self._last, http3=listener.http3 and listener.port not in udp_ports)
        translation.add_clusters(self._last)
        self._last = translation
        return translation.resources


class _Translation:
    """The resources of one version of a proxy, and the parts of them that the next version may use again."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.resources = Resources()
        self._upstreams: dict[str, Upstream] = {}
        self._hosts: dict[tuple[str, Frontend], dict[str, _Host]] = {}
        self._chains: dict[object, _Chains] = {}

    def add_udp(self, listener: Listener, last: _Translation) -> None:
        if listener.servers and isinstance(stream := listener.servers[0].handler, Stream):
            self._upstreams |= _upstreams_of(stream.backends)
            self._add_listener(listeners.udp_listener(self.address, listener.port, stream), last)

    def add_tcp(self, listener: Listener, last: _Translation, *, http3: bool) -> None:
        chains = [self._add_server(listener, server, last, http3=http3) for server in listener.servers]
        self._add_listener(listeners.tcp_listener(self.address, listener, [each.tcp for each in chains]), last)
        if quic := [each.quic for each in chains if each.quic]:
            self._add_listener(listeners.quic_listener(self.address, listener.port, quic), last)

    def add_clusters(self, last: _Translation) -> None:
        for name, upstream in self._upstreams.items():
            # The name stands for everything that is in a cluster.
            self.resources.clusters[name] = last.resources.clusters.get(name) or cluster(upstream)
            if upstream.tls:
                self._add_secrets(tls.backend_secrets(name, upstream.tls), last)
            if not upstream.external_name:
                self.resources.upstreams[name] = upstream

    def _add_server(self, listener: Listener, server: Server, last: _Translation, *, http3: bool) -> _Chains:
        handler = server.handler
        target = handler.name if isinstance(handler, RouteTable) else handler
        key = (
            listener.port,
            listener.transport,
            listener.keep_escaped_slashes,
            http3,
            server.server_name,
            server.tls,
            target,
        )
        chains = self._chains[key] = last._chains.get(key) or _chains(listener, server, http3=http3)
        self._add_secrets(chains.secrets, last)
        if isinstance(handler, Stream):
            self._upstreams |= _upstreams_of(handler.backends)
        elif routes.table_name(listener.port, handler) not in self.resources.routes:
            frontend = Frontend("https" if server.tls else "http", listener.port)
            self._add_table(handler, frontend, last, http3=chains.quic is not None)
        return chains

    def _add_table(self, table: RouteTable, frontend: Frontend, last: _Translation, *, http3: bool) -> None:
        known = last._hosts.get((table.name, frontend), {})
        hosts = {each.hostname: _host(each, frontend, known.get(each.hostname)) for each in table.hosts}
        self._hosts[table.name, frontend] = hosts
        for host in hosts.values():
            self._upstreams |= host.upstreams
        message = routes.route_configuration(
            routes.table_name(frontend.port, table),
            [host.message for host in hosts.values()],
            http3_port=frontend.port if http3 else None,
            passwords=any(host.passwords for host in hosts.values()),
        )
        _put(message, self.resources.routes, last.resources.routes)

    def _add_listener(self, message: Obj, last: _Translation) -> None:
        _put(message, self.resources.listeners, last.resources.listeners)

    def _add_secrets(self, secrets: list[Obj], last: _Translation) -> None:
        for secret in secrets:
            _put(secret, self.resources.secrets, last.resources.secrets)


def _put(message: Obj, resources: dict[str, Obj], last: dict[str, Obj]) -> None:
    """Adds a resource, or the last one of its name if that is equal."""
    old = last.get(message["name"], message)
    resources[message["name"]] = old if old == message else message


def _chains(listener: Listener, server: Server, *, http3: bool) -> _Chains:
    return _Chains(
        listeners.tcp_chain(listener, server),
        listeners.quic_chain(listener, server) if http3 else None,
        tls.frontend_secrets(listeners.chain_name(listener.port, server), server.tls) if server.tls else [],
    )


def _host(host: VirtualHost, frontend: Frontend, last: _Host | None) -> _Host:
    if last and (last.model is host or last.model == host):
        return last
    known = last.routes if last else {}
    made = {id(rule): known.get(id(rule)) or _route(rule, frontend) for rule in host.rules}
    return _Host(
        host,
        routes.virtual_host(host.hostname, [each.message for each in made.values()]),
        {name: upstream for each in made.values() for name, upstream in each.upstreams.items()},
        made,
        passwords=any(rule.access and rule.access.basic_auth for rule in host.rules),
    )


def _route(rule: Rule, frontend: Frontend) -> _Route:
    action = rule.action
    targets = (*retries.route_backends(action), *action.mirrors) if isinstance(action, Forward) else ()
    return _Route(rule, routes.route(rule, frontend), _upstreams_of(targets))


def _upstreams_of(targets: Iterable[Backend | Mirror]) -> dict[str, Upstream]:
    return {cluster_name(each.upstream): each.upstream for each in targets if each.upstream}
