"""The configuration of one proxy, encoded and ready to be sent. Only what changes is encoded again."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from navarch.ingress.envoy.endpoints import load_assignment
from navarch.ingress.envoy.resources import Translator
from navarch.ingress.model import Proxy, Upstream
from navarch.ingress.xds import wire
from navarch.machinery.types import Key, Obj

CLUSTER = "envoy.config.cluster.v3.Cluster"
ENDPOINTS = "envoy.config.endpoint.v3.ClusterLoadAssignment"
LISTENER = "envoy.config.listener.v3.Listener"
ROUTES = "envoy.config.route.v3.RouteConfiguration"
SECRET = "envoy.extensions.transport_sockets.tls.v3.Secret"
TYPES = CLUSTER, ENDPOINTS, LISTENER, ROUTES, SECRET


class Resource(NamedTuple):
    message: Obj
    version: str
    """A hash of the content, so that it means the same to the next server."""
    encoded: bytes


Snapshot: TypeAlias = Mapping[str, Mapping[str, Resource]]
"""Type -> name -> resource. A snapshot never changes, and shares with the one before each type that is the same."""


class Snapshots:
    """Makes the next snapshot of a proxy, from a new model or new endpoints."""

    def __init__(self, address: str, slices_of: Callable[[Key], Sequence[Obj]]) -> None:
        self.latest: Snapshot = {kind: {} for kind in TYPES}
        self._translator, self._slices_of = Translator(address), slices_of
        self._upstreams: dict[str, Upstream] = {}
        self._clusters: dict[Key, set[str]] = {}
        """The names in `_upstreams`, by their Service."""
        self._messages: dict[str, dict[str, Obj]] = {}
        self._hosts: dict[str, dict[int, bytes]] = {}
        """The encoded virtual hosts of each table, by the ids of their messages, which `latest` keeps alive."""

    def set_model(self, proxy: Proxy) -> None:
        made = self._translator.translate(proxy)
        messages = {CLUSTER: made.clusters, LISTENER: made.listeners, SECRET: made.secrets, ROUTES: made.routes}
        new = {kind: self._resources(kind, each) for kind, each in messages.items() if each != self._messages.get(kind)}
        if CLUSTER in new:
            new[ENDPOINTS] = self._set_upstreams(made.upstreams)
        self.latest = {**self.latest, **new}
        self._messages = messages
        self._hosts = {name: self._hosts[name] for name in made.routes}

    def refresh(self, service: Key) -> bool:
        """Reads the endpoints of a Service again. Returns whether the proxy uses it."""
        fresh = {name: self._endpoints(name, self._upstreams[name]) for name in self._clusters.get(service, ())}
        if fresh:
            self.latest = {**self.latest, ENDPOINTS: {**self.latest[ENDPOINTS], **fresh}}
        return bool(fresh)

    def _set_upstreams(self, upstreams: dict[str, Upstream]) -> dict[str, Resource]:
        """Returns their endpoints."""
        endpoints = dict(self.latest[ENDPOINTS])
        for name in self._upstreams.keys() - upstreams.keys():
            service = self._upstreams[name].service
            self._clusters[service].remove(name)
            if not self._clusters[service]:
                del self._clusters[service]
            del endpoints[name]
        for name in upstreams.keys() - self._upstreams.keys():
            self._clusters.setdefault(upstreams[name].service, set()).add(name)
            endpoints[name] = self._endpoints(name, upstreams[name])
        self._upstreams = upstreams
        return endpoints

    def _endpoints(self, name: str, upstream: Upstream) -> Resource:
        return self._resource(ENDPOINTS, name, load_assignment(name, upstream, self._slices_of(upstream.service)))

    def _resources(self, kind: str, messages: Mapping[str, Obj]) -> dict[str, Resource]:
        known = self.latest[kind]
        return {
            name: old if (old := known.get(name)) and old.message is message else self._resource(kind, name, message)
            for name, message in messages.items()
        }

    def _resource(self, kind: str, name: str, message: Obj) -> Resource:
        payload = self._table(name, message) if kind == ROUTES else wire.encode(kind, message)
        version = hashlib.sha256(payload).hexdigest()[:16]
        resource = {"name": name, "version": version, "resource": wire.packed(kind, payload)}
        return Resource(message, version, wire.encode("envoy.service.discovery.v3.Resource", resource))

    def _table(self, name: str, message: Obj) -> bytes:
        """Encodes a route table. Messages that follow one another are read as one, with their lists joined."""
        known = self._hosts.get(name, {})
        hosts = self._hosts[name] = {
            id(host): known.get(id(host)) or wire.encode(ROUTES, {"virtual_hosts": [host]})
            for host in message.get("virtual_hosts", ())
        }
        return wire.encode(ROUTES, message | {"virtual_hosts": []}) + b"".join(hosts.values())
