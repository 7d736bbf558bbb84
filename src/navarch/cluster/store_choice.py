"""Judges the store that `navarch up --store` names, before a cluster rests on it."""

from __future__ import annotations

import asyncio
import shlex
from contextlib import aclosing
from dataclasses import replace
from pathlib import Path

from navarch.cluster import etcd_members, pki, processes
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.store import engines
from navarch.store.interface import OWN, UnavailableError


def judge_change(config: ClusterConfig, wanted: ClusterConfig) -> None:
    """Refuses a store without objects. The cluster's own etcd is started for that, and stays to be filled. Raises ClusterError."""
    wanted = replace(wanted, control_planes=1)
    if wanted.has_own_etcd:
        start_own_etcd(wanted)
    if is_empty(wanted.store_address):
        copy = shlex.join(["navarch", "store", "copy", str(config.store_address), str(wanted.store_address)])
        raise ClusterError(
            f"--store: that store is empty, so cluster {config.name} would lose all its objects. "
            f"Copy them, and then run this again:\n{copy}"
        )


def start_own_etcd(config: ClusterConfig) -> engines.StoreAddress:
    """Starts the first member alone, and returns its address. The supervisor adopts it later."""
    config = replace(config, control_planes=1)
    pki.ensure_etcd(config)
    etcd_members.resume(config)
    processes.child(config.nodes[0], processes.ETCD).adopt_or_start()
    etcd_members.complete(config)
    return config.store_address


def is_empty(address: engines.StoreAddress) -> bool:
    """Raises ClusterError where the store does not answer."""

    async def has_objects() -> bool:
        async with aclosing(engines.snapshot(address)) as pages:
            async for page in pages:
                if any(not kv.key.startswith(OWN) for kv in page.kvs):
                    return True
        return False

    try:
        return (isinstance(address, Path) and not address.exists()) or not asyncio.run(has_objects())
    except UnavailableError as error:
        raise ClusterError(f"--store: {error}") from None
