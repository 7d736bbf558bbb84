"""Judges the store that `navarch up --store` names, before a cluster rests on it, and moves a cluster there."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Generator
from contextlib import aclosing, contextmanager
from dataclasses import replace
from pathlib import Path

from navarch.cluster import etcd_members, pki, processes, state
from navarch.cluster.config import EMBEDDED, OWN_ETCD, ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.host.files import sync_folder
from navarch.host.supervisor import Process
from navarch.store import engines
from navarch.store.interface import OWN, UnavailableError


def move(config: ClusterConfig, wanted: ClusterConfig, old_is_gone: bool) -> None:
    """Copies the objects while no control plane runs, and saves `wanted`. Until then the old store counts. Raises ClusterError."""
    from navarch.cluster.moving import copying  # lazily: it needs gRPC

    source, destination = (start_own_etcd(c) if c.has_own_etcd else c.store_address for c in (config, wanted))
    is_ours = wanted.store in (EMBEDDED, OWN_ETCD)
    if not is_ours and not _has_objects(source) and _has_objects(destination):
        if old_is_gone:
            return
        raise ClusterError(
            f"--store: {source} does not answer or is empty, and the objects in {destination} may be out of date; "
            "nothing was changed. To go on with them as they are, add --old-store-is-gone"
        )
    if _has_objects(destination) and asyncio.run(copying.is_same_etcd(source, destination)):
        return
    if config.peer_address:
        raise ClusterError(
            "--store: control planes on other machines would go on writing to the old store. "
            "Stop them all, run `navarch store copy`, stop the old etcd, and then run this on each machine, "
            "with --old-store-is-gone"
        )
    if is_empty(source):
        raise ClusterError(f"--store: {source} has no objects to move; `navarch backup restore` brings them back")
    if not is_ours:
        is_empty(destination)  # a wrong address fails here, while the API still serves
    with _control_planes_stopped(config):
        copied = asyncio.run(copying.copy(source, destination, overwrite=is_ours, headroom=copying.HEADROOM_IF_STOPPED))
        if asyncio.run(copying.revision_of(source)) != copied:
            raise ClusterError(f"--store: something else writes to {source}, so the cluster stays there")
        state.save(wanted)
        sync_folder(wanted.layout.state)  # or a power cut could lead back to the old store
        if config.has_own_etcd:
            processes.etcd_file(config.layout, processes.ETCD).unlink(missing_ok=True)
            processes.restart(config.layout, processes.ETCD)


@contextmanager
def _control_planes_stopped(config: ClusterConfig) -> Generator[None]:
    layout, mover = config.layout, Process.of(os.getpid())
    assert mover is not None
    layout.run.mkdir(parents=True, exist_ok=True)
    mark = layout.run / f"{processes.MOVER}.pid"
    mover.write(mark)
    try:
        for plane in processes.PLANES:
            processes.restart(layout, plane)
        yield
    finally:
        mark.unlink()
        processes.wake_supervisor(layout)


def _has_objects(address: engines.StoreAddress) -> bool:
    try:
        return not is_empty(address)
    except ClusterError:
        return False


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
        raise ClusterError(f"--store: {error.why}") from None
