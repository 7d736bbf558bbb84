"""A node's view of the cluster's policies, and of whom they select. Pods are watched only while there is a policy."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable
from typing import TypeVar

from navarch.client.informer import Handler, Informer, InformerFactory, revision_of
from navarch.client.interface import Client
from navarch.client.resources import CLUSTER_NETWORK_POLICIES, NAMESPACES, NETWORK_POLICIES, NODES, PODS
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj
from navarch.netpol.inventory import Inventory, Node, Pod, node_of, pod_of
from navarch.netpol.policies import Policy, PolicyName, parse

log = logging.getLogger(__name__)

LIST_SECONDS = 10.0
T = TypeVar("T")


class View:
    """Keeps policies, pods and nodes by uid, and calls `changed` when something that matters to policies differs."""

    def __init__(self, client: Client, informers: InformerFactory, world: World, changed: Callable[[], None]) -> None:
        self.policies: dict[str, Policy] = {}
        self.pods: dict[str, Pod] = {}
        self._nodes: dict[str, Node] = {}
        self._client, self._shared, self._world, self._changed = client, informers, world, changed
        self._own: InformerFactory | None = None
        self._unsubscribe: list[Callable[[], None]] = []

    def start(self) -> None:
        self._unsubscribe = [
            self._shared[NETWORK_POLICIES].add_handler(self._keeping(self.policies, parse)),
            self._shared[CLUSTER_NETWORK_POLICIES].add_handler(self._keeping(self.policies, parse)),
            self._shared[NODES].add_handler(self._keeping(self._nodes, node_of)),
        ]
        self._shared.start()

    async def stop(self) -> None:
        for unsubscribe in self._unsubscribe:
            unsubscribe()
        await self._forget_pods()

    async def catch_up(self, namespace: str = "") -> bool:
        """Waits until the watches have the policies that a namespace, or any, is under. False where the API does not say."""
        try:
            await self._catch_up(self._shared[NETWORK_POLICIES], namespace)
            await self._catch_up(self._shared[CLUSTER_NETWORK_POLICIES])
            if self._own and namespace:
                await self._catch_up(self._own[NAMESPACES], fields=f"metadata.name={namespace}")
        except (StatusError, OSError) as error:
            log.warning("network policies cannot be listed: %s", error)
            return False
        return True

    async def follow_policies(self) -> None:
        """Starts or ends the watch of pods and namespaces. When it returns, they are known if there is a policy."""
        if not self.policies:
            await self._forget_pods()
        if self.policies and not self._own:
            self._own = InformerFactory(self._client, self._world)
            self._own[PODS].add_handler(self._keeping(self.pods, pod_of))
            self._own[NAMESPACES].add_handler(lambda old, new: self._changed())
            self._own.start()
            await self._own.wait_synced()
            await asyncio.shield(self._shared[NODES].synced)

    def inventory(self, certain: Iterable[Pod]) -> Inventory:
        namespaces = self._own[NAMESPACES].list() if self._own else ()
        return Inventory(self.pods.values(), namespaces, self._nodes.values(), certain)

    def object_of(self, policy: PolicyName) -> Obj | None:
        resource = NETWORK_POLICIES if policy.namespace else CLUSTER_NETWORK_POLICIES
        return self._shared[resource].get(policy.namespace, policy.name)

    async def _catch_up(self, informer: Informer, namespace: str = "", fields: str = "") -> None:
        try:
            async with asyncio.timeout(LIST_SECONDS):
                listed = await self._client.list(informer.resource, namespace, field_selector=fields)
        except StatusError as error:
            if error.code == 404:  # somebody has deleted the definition, and its policies with it
                return
            raise
        seen = asyncio.Event()
        if not informer.when_seen(max(map(revision_of, listed.items), default=0), seen.set):
            await seen.wait()

    async def _forget_pods(self) -> None:
        own, self._own = self._own, None
        if own:
            await own.stop()
            self.pods.clear()

    def _keeping(self, kept: dict[str, T], read: Callable[[Obj], T]) -> Handler:
        def handler(old: Obj | None, new: Obj | None) -> None:
            before, after = kept.pop(old["metadata"]["uid"], None) if old else None, None
            if new:
                after = kept[new["metadata"]["uid"]] = read(new)
            if before != after:
                self._changed()

        return handler
