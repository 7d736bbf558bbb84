"""The core that every part of the API server may have: the objects that it serves, and who may do what with them.

Parts get a Core, and a client where they write; none of them knows the server that is made of them (server.py).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal, Protocol

from navarch.api.features import Features
from navarch.api.kind import Kind
from navarch.apiserver.admission.chain import Chain
from navarch.apiserver.auth.interface import Attributes, Authorizer, Decision
from navarch.apiserver.auth.rbac import RbacAuthorizer
from navarch.apiserver.auth.refusal import denied
from navarch.apiserver.config import ApiServerConfig
from navarch.apiserver.field_manager import FieldManager
from navarch.apiserver.scheme import Scheme
from navarch.apiserver.storage.watchcache import CacheSet, ResourceCache
from navarch.client.backends import service_name
from navarch.machinery.clock import World
from navarch.machinery.types import GroupResource, Obj
from navarch.store.health import Alarm
from navarch.store.interface import Store

SLICES = GroupResource("discovery.k8s.io", "endpointslices")
Step = Literal["caches", "bootstrap", "custom", "aggregation", "fairness"]
"""A step of a server's start."""


@dataclass(slots=True)
class Progress:
    """The state of a server's start or end, and what else of the control plane runs in its process."""

    started: bool = False
    stopping: bool = False
    steps: set[Step] = field(default_factory=set[Step])
    """The steps of its start that are done."""
    components: set[str] = field(default_factory=set[str])
    """`controller-manager`, `scheduler`."""
    alarms: list[Alarm] = field(default_factory=list[Alarm])
    """Those of the store."""


class StoredResource(Protocol):
    """A stored resource, as every part may see it. Its registry, which also writes it, is one (registry/generic.py)."""

    @property
    def kind(self) -> Kind: ...

    @property
    def cache(self) -> ResourceCache: ...

    @property
    def converting(self) -> bool:
        """Whether its reads and writes may raise NotConverted (conversion.py)."""
        ...


@dataclass(frozen=True, slots=True)
class Core:
    """The objects of one server, their registries, and its authorizer."""

    world: World
    config: ApiServerConfig
    store: Store
    scheme: Scheme
    caches: CacheSet
    rbac: RbacAuthorizer
    authorizer: Authorizer
    admission: Chain
    field_manager: FieldManager
    registries: Mapping[GroupResource, StoredResource]
    """By resource; those of custom kinds come and go."""
    progress: Progress = field(default_factory=Progress)

    @property
    def features(self) -> Features:
        return self.config.features

    def lookup(self, resource: GroupResource, namespace: str, name: str) -> Obj | None:
        """An object as it is now; None where there is none."""
        registry = self.registries.get(resource)
        entry = registry.cache.get(namespace, name) if registry is not None else None
        return entry.obj if entry is not None else None

    def slices_of(self, namespace: str, service: str) -> list[Obj]:
        """A service's EndpointSlices."""
        return [e.obj for e in self.caches[SLICES].range(namespace) if service_name(e.labels) == service]

    def decide(self, attributes: Attributes) -> Decision:
        """Whether the user may."""
        return self.authorizer.authorize(attributes)

    def authorize(self, attributes: Attributes) -> None:
        """Raises 403 unless the user may."""
        decision = self.decide(attributes)
        if not decision.allowed:
            raise denied(attributes, decision.reason)
