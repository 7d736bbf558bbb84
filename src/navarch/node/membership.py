"""Keeps a node in step with its cluster: it follows the published spec, says that it has started, and leaves when it is removed."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from navarch import __version__
from navarch.client.resources import CONFIG_MAPS, NODES
from navarch.controlloop.plan import Caches, Patch, Plan, RecordEvent, Run, Watch
from navarch.host import config_file
from navarch.machinery.types import Key, Obj
from navarch.node.config import INDEX, REMOVED, VERSION, NodeConfig, save
from navarch.node.identity import IdentityFiles
from navarch.node.spec import CONFIG_MAP, CONFIG_MAP_FIELD, ClusterSpec

log = logging.getLogger(__name__)


def published_spec(config_map: Obj) -> ClusterSpec:
    """Raises ValueError."""
    return config_file.decode((config_map.get("data") or {}).get(CONFIG_MAP_FIELD, ""), ClusterSpec)


@dataclass(frozen=True, slots=True)
class Observed:
    node: Obj
    config_map: Obj | None


class MembershipController:
    """Follows the cluster's spec and the node's own Node.

    `restart` ends the node's process, which the supervisor then starts with what its files say."""

    name = "navarch-node"

    def __init__(self, config: NodeConfig, restart: Callable[[], None]) -> None:
        self._config, self._restart = config, restart
        self._key = key = Key("", config.name)
        self.watches: Sequence[Watch] = (
            Watch(NODES, lambda old, new, caches: [key] if new and new["metadata"]["name"] == key.name else ()),
            Watch(
                CONFIG_MAPS,
                lambda old, new, caches: [key],
                namespace=CONFIG_MAP.namespace,
                field_selector=f"metadata.name={CONFIG_MAP.name}",
            ),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        node = caches[NODES].get(*key)
        return Observed(node, caches[CONFIG_MAPS].get(*CONFIG_MAP)) if node else None

    def reconcile(self, observed: Observed, now: float) -> Plan:
        annotations = observed.node["metadata"].get("annotations") or {}
        if REMOVED in annotations:
            return Plan([self._index(None), Run("leave")], reasons=["the node is being removed"])
        index = str(self._config.layout.index)
        if annotations.get(INDEX) != index or annotations.get(VERSION) != __version__:
            return Plan([self._index(index)], reasons=["all parts have started"])
        own = self._config.spec
        try:
            spec = published_spec(observed.config_map) if observed.config_map else own
            if spec.cidrs != own.cidrs:
                raise ValueError("the ranges of a cluster cannot change")
        except ValueError as error:
            why = f"ConfigMap {CONFIG_MAP.namespace}/{CONFIG_MAP.name} is not followed: {error}"
            return Plan([RecordEvent(observed.node, "Warning", "InvalidClusterSpec", why)], reasons=[why])
        if spec != own:
            return Plan([Run("follow", (spec,))], reasons=["the cluster's spec has changed"])
        return Plan(reasons=["the node is as the cluster wants it"])

    def _index(self, value: str | None) -> Patch:
        return Patch(NODES, self._key, {"metadata": {"annotations": {INDEX: value, VERSION: __version__}}})

    async def follow(self, spec: ClusterSpec) -> None:
        log.info("the cluster's spec has changed: the node's process starts anew")
        await asyncio.to_thread(save, replace(self._config, spec=spec))
        self._restart()

    def leave(self) -> None:
        IdentityFiles(self._config.layout).remove()
        self._restart()
