"""Puts back the objects that no cluster can do without, when somebody deletes or breaks them while the server runs.

Upstream looks every ten seconds or every minute (controlplane's kubernetesservice, systemnamespaces, defaultservicecidr,
clusterauthenticationtrust, registry/flowcontrol); here a change of one of them is what wakes the keeper. Roles and bindings,
priority classes and APIServices are looked at when a server starts, as upstream does it.
"""

from __future__ import annotations

import asyncio
import logging

from navarch.apiserver.bootstrap import client_ca, flowcontrol, system_objects
from navarch.apiserver.core import Core
from navarch.apiserver.storage.watchcache import Entry
from navarch.client.interface import Client, Resource
from navarch.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, ENDPOINTS, NAMESPACES, SERVICE_CIDRS, SERVICES
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource

log = logging.getLogger(__name__)
PAUSE_SECONDS = 0.2
"""Between a change and the look at all: who deletes many objects, or replaces one, is not raced."""
RETRY_SECONDS = 5.0
KEPT: tuple[tuple[Resource, str, tuple[str, ...]], ...] = (
    (NAMESPACES, "", system_objects.SYSTEM_NAMESPACES),
    (SERVICES, "default", (system_objects.KUBERNETES,)),
    (ENDPOINTS, "default", (system_objects.KUBERNETES,)),
    (ENDPOINT_SLICES, "default", (system_objects.KUBERNETES,)),
    (SERVICE_CIDRS, "", (system_objects.KUBERNETES,)),
    (CONFIG_MAPS, client_ca.NAMESPACE, (client_ca.NAME, system_objects.TRACKING)),
    *((resource, "", tuple(specs)) for resource, specs, _ in flowcontrol.OBJECTS),
)
"""Resource, namespace, names."""


class SystemObjectKeeper:
    """Wakes at a change of what is kept, and has everything made that is missing."""

    def __init__(self, core: Core, client: Client) -> None:
        self._core = core
        self._client = client
        self._due = asyncio.Event()
        self._task: asyncio.Task[None] | None = None
        self._keys: set[str] = set()
        """The store's keys of what is kept."""
        for resource in {resource for resource, _, _ in KEPT}:
            if (cache := core.caches.get(GroupResource(resource.group, resource.plural))) is not None:
                self._keys |= {cache.key(space, name) for r, space, names in KEPT if r == resource for name in names}
                cache.on_change(self._changed)

    def start(self) -> None:
        self._task = asyncio.create_task(self._run())

    def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()

    def wake(self) -> None:
        self._due.set()

    def _changed(self, entry: Entry | None, previous: Entry | None) -> None:
        if previous is not None and previous.key in self._keys:
            self._due.set()

    async def _run(self) -> None:
        while True:
            await self._due.wait()
            await self._core.world.sleep(PAUSE_SECONDS)
            self._due.clear()
            try:
                await system_objects.keep(self._core, self._client)
            except (StatusError, OSError) as error:
                if not isinstance(error, StatusError) or error.code != 409:  # else another server was first
                    log.warning("objects of the system are not all there: %s", error)
                    await self._core.world.sleep(RETRY_SECONDS)
                self._due.set()
