"""Elects the one that runs the controllers and the scheduler, among control planes that share a store.

A Lease elects it, as upstream. A fence in the store makes sure: a leader that was frozen, and wakes up after another has taken
over, can write nothing more.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager, suppress

from navarch.apiserver.server import ApiServer
from navarch.client.resources import LEASES
from navarch.controlloop.leader_election import Election, Elector
from navarch.machinery.errors import StatusError
from navarch.store.interface import OWN, ConflictError, Store
from navarch.store.shared import SharedStore

log = logging.getLogger(__name__)
LEASE = "kube-controller-manager"
RELEASE_SECONDS = 2.0


class LostError(ConnectionError):
    """The process has lost its store or its lead, and must start anew."""


@contextmanager
def loss_ungrouped() -> Generator[None]:
    """Takes a LostError out of a task group's exceptions, so that the process ends with one line."""
    try:
        yield
    except ExceptionGroup as group:
        if all(isinstance(error, LostError) for error in group.exceptions):
            raise group.exceptions[0] from None
        raise


async def lead(
    server: ApiServer, store: Store, work: Callable[[], Awaitable[None]], lease: str = LEASE, identity: str = ""
) -> None:
    """Awaits `work()` once this server leads, and keeps the lead until it is cancelled. Raises LostError.

    With a store of its own it leads at once. With the `identity` that it had before a crash it need not wait for its own Lease."""
    if not isinstance(store, SharedStore):
        await work()
        return await until_lost(store)
    identity = identity or f"{socket.gethostname()}_{os.getpid()}"
    election = Election(name=lease, identity=identity, lease_seconds=10, renew_seconds=8, retry_seconds=1)
    elector = Elector(server.system, server.world, election)

    async def fenced() -> None:
        await _take_fence(server, store, election)
        log.info("this control plane leads")
        await work()
        await store.lost.wait()

    tasks = asyncio.create_task(elector.run(fenced)), asyncio.create_task(store.lost.wait())
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        if tasks[0].done():
            tasks[0].result()
        raise LostError(store.failure or "this control plane could not renew its lead")
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        with suppress(TimeoutError):
            await asyncio.wait_for(elector.release(), RELEASE_SECONDS)


async def until_lost(store: Store) -> None:
    """Waits for ever, or raises LostError."""
    await (store.lost if isinstance(store, SharedStore) else asyncio.Event()).wait()
    raise LostError(store.failure)


async def _take_fence(server: ApiServer, store: SharedStore, election: Election) -> None:
    """Reads the fence before the Lease: whoever loses the Lease in between cannot take the fence from the successor."""
    key = f"{OWN}leaders/{election.name}"
    while True:
        with suppress(ConflictError, StatusError):
            fence = await store.get(key)
            lease = await server.system.get(LEASES, election.name, election.namespace)
            if lease["spec"].get("holderIdentity") == election.identity:
                return await store.take_fence(key, election.identity.encode(), fence.mod_revision if fence else 0)
        await server.world.sleep(election.retry_seconds)
