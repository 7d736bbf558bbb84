"""Turns the cluster's own registry on and off. node/registry.py is the registry itself."""

from __future__ import annotations

import time
import urllib.error
from collections.abc import Collection

from navarch.client.resources import CONFIG_MAPS
from navarch.cluster import processes
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.host import config_file, ports
from navarch.machinery.types import Key, Obj
from navarch.node.registry import LOOPBACK, REGISTRY, REGISTRY_FIELD, RegistrySpec, spec_in

USUAL_PORT = 5000
START_SECONDS = 30.0
HOSTING = Key("kube-public", "local-registry-hosting")
"""The ConfigMap in which tools look for a cluster's registry (KEP 1755)."""


def current(api: AdminApi) -> RegistrySpec | None:
    """Reads how the registry is set up; None where it is off. Raises OSError."""
    return spec_in(_ask(api, "GET", REGISTRY))


def turn_on(config: ClusterConfig, port: int | None, users: Collection[int]) -> RegistrySpec:
    """Turns the registry on, and waits until it listens. Users who were let in before stay so.

    Raises ClusterError and OSError."""
    api = AdminApi.of(config)
    before = current(api)
    if before and before.node != config.node_name:
        if before.node in api.nodes():
            raise ClusterError(f"the registry and its images are on node {before.node}; run this there")
        before = None
    port = port or (before.port if before else config.layout.port(USUAL_PORT))
    if not (before and before.port == port) and not ports.is_free(port, LOOPBACK):
        raise ClusterError(f"port {port} is taken by {ports.holder(port)}; choose another: --port PORT")
    spec = RegistrySpec(
        node=config.node_name, port=port, users=tuple(sorted({*users, *(before.users if before else ())}))
    )
    _write(api, REGISTRY, {REGISTRY_FIELD: config_file.encode(spec)})
    _write(api, HOSTING, {"localRegistryHosting.v1": f'host: "{spec.name}"\n'})
    deadline = time.monotonic() + START_SECONDS
    while not ports.answers(port):
        if time.monotonic() > deadline:
            last_words = processes.log_tail(config.layout, processes.NODE, 1)
            raise ClusterError(f"the registry does not start; the node's log ends: {last_words}")
        time.sleep(0.05)
    return spec


def turn_off(config: ClusterConfig) -> None:
    api = AdminApi.of(config)
    if current(api):
        _ask(api, "DELETE", HOSTING)
    _ask(api, "DELETE", REGISTRY)


def _write(api: AdminApi, key: Key, data: Obj) -> None:
    if _ask(api, "PATCH", key, {"data": data}) is None:
        api.request("POST", CONFIG_MAPS.path(key.namespace), {"metadata": key._asdict(), "data": data})


def _ask(api: AdminApi, method: str, key: Key, body: Obj | None = None) -> Obj | None:
    """Sends a request about a ConfigMap; returns None where there is none."""
    try:
        return api.request(method, CONFIG_MAPS.path(*key), body)
    except urllib.error.HTTPError as error:
        if error.code != 404:
            raise
        return None
