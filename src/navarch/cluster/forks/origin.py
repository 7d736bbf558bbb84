"""The origin of a fork: a cluster's objects without its tokens, and the settings that decide how they are treated."""

from __future__ import annotations

from dataclasses import dataclass

import orjson

from navarch.apiserver.auth.bootstraptokens import SECRETS
from navarch.apiserver.auth.bootstraptokens import TYPE as BOOTSTRAP_TOKEN
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.core import Core
from navarch.apiserver.field_manager import LAST_APPLIED
from navarch.apiserver.storage.watchcache import MALFORMED, ROOT, WarmStore, resource_prefix, tree_of
from navarch.cluster import pki
from navarch.cluster.config import ClusterConfig
from navarch.store import engines
from navarch.store.encryption.store import EncryptedStore
from navarch.store.interface import Page, Write
from navarch.store.memory import MemoryStore

ACCOUNT_TOKEN = "kubernetes.io/service-account-token"


@dataclass(frozen=True, slots=True)
class Origin:
    store: WarmStore
    """The fork's own from now on."""
    config: ApiServerConfig
    pod_cidrs: tuple[str, ...] = ()
    """Empty: those of a test's cluster."""


async def of_server(core: Core) -> Origin:
    """Copies a server of this process that has the memory store. No object is copied or decoded for that."""
    assert isinstance(core.store, MemoryStore)
    store = WarmStore()
    store.copy_from(core.store)
    store.entries = {c.prefix: c.range() for c in core.caches if not (c.kind.is_custom or c.corrupt)}
    await _remove_tokens(store)
    return Origin(store, _inherited(core.config))


async def of_cluster(cluster: ClusterConfig) -> Origin:
    """Reads the store of a cluster, which may be running. Raises BadFile."""
    from navarch.cluster.controlplane_process import server_config

    config = server_config(cluster, pki.paths(cluster))
    pages = [page async for page in engines.snapshot(cluster.store_address)]
    sealed, store = MemoryStore(), WarmStore()
    sealed.load(Page(pages[0].revision, [kv for page in pages for kv in page.kvs], 0))
    opened = EncryptedStore(sealed, config.encryption)
    try:
        store.load(await opened.range(ROOT))
    finally:
        await opened.close()
    await _remove_tokens(store)
    return Origin(store, _inherited(config), cluster.spec.pod_cidrs)


def _inherited(config: ApiServerConfig) -> ApiServerConfig:
    """Names what is taken over, so that no key or file of the cluster comes along with a setting that is added later."""
    return ApiServerConfig(
        isolated=True,
        service_cidrs=config.service_cidrs,
        node_port_range=config.node_port_range,
        free_node_ports=config.free_node_ports,
        advertise_address=config.advertise_address,
        advertise_port=config.advertise_port,
        admission=config.admission,
        features=config.features,
    )


async def _remove_tokens(store: WarmStore) -> None:
    """Takes out the tokens that would let a reader of the fork into the cluster. A controller fills in new ones of accounts."""
    prefix, writes = resource_prefix(SECRETS), list[Write]()
    for kv in (await store.range(prefix)).kvs:
        try:
            secret = tree_of(kv.value)
        except MALFORMED:
            continue  # nobody can read it in the fork either
        if secret.get("type") == BOOTSTRAP_TOKEN:
            writes.append(Write(kv.key, None))
        elif secret.get("type") == ACCOUNT_TOKEN:
            secret.get("data", {}).pop("token", None)
            secret["metadata"].get("annotations", {}).pop(LAST_APPLIED, None)
            writes.append(Write(kv.key, orjson.dumps(secret)))
    if writes:
        await store.compact((await store.commit(writes)).revision)  # or a read of the past would show them
        store.entries.pop(prefix, None)
