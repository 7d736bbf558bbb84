"""The interface of a cloud provider: load balancers, instances, routes and volumes. Source: cloud-provider's cloud.go; CSI.

Every method may be called again with the same arguments, also after a crash in the middle of it. One that fails raises
OSError, and is tried again with back-off.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Protocol, runtime_checkable

from navarch.machinery.types import Key, Obj


class LoadBalancer(NamedTuple):
    ingress: Sequence[Obj] = ()
    """The Service's `status.loadBalancer.ingress`."""
    pending: str = ""
    """Why it has none, and what would help."""
    recheck_after: float | None = None
    """Seconds until the provider is to be asked again, though nothing has changed."""
    warnings: Sequence[tuple[str, str]] = ()
    """Reasons and messages of events."""


class LoadBalancers(Protocol):
    async def ensure(self, service: Obj, nodes: Sequence[Obj]) -> LoadBalancer:
        """Creates or changes the Service's load balancer, so that it leads to these nodes."""
        ...

    async def delete(self, service: Obj) -> None:
        """Deletes whatever there is of the Service's load balancer."""
        ...


@runtime_checkable
class WatchfulLoadBalancers(Protocol):
    """Load balancers that depend on more than their Services and the nodes."""

    classes: Sequence[str]
    """The values of `loadBalancerClass` that are served too."""

    def on_stale(self, tell: Callable[[Key], None]) -> None:
        """Is given a function that has a Service ensured again."""
        ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Instance:
    """The machine of a node."""

    provider_id: str
    type: str = ""
    zone: str = ""
    region: str = ""
    addresses: Sequence[Obj] = ()
    """As a Node's status has them."""
    labels: Mapping[str, str] = field(default_factory=dict[str, str])
    shut_down: bool = False


class Instances(Protocol):
    async def get(self, node: Obj) -> Instance | None:
        """Finds a node's machine, by provider ID or by name. None says that it is gone for certain: the Node is deleted."""
        ...


class Route(NamedTuple):
    destination: str
    """A range of pods."""
    node: str
    """Empty where the route's machine is gone."""


class Routes(Protocol):
    async def list(self) -> Sequence[Route] | None:
        """None says that the network has no place for routes."""
        ...

    async def create(self, destination: str, node: Obj) -> None: ...

    async def delete(self, route: Route) -> None: ...


class RefusedError(OSError):
    """The request itself is wrong: asking again will not help."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DiskRequest:
    name: str
    """That of the persistent volume. There is at most one disk of a name."""
    claim: Key
    zone: str
    size: int
    """Bytes, at least."""
    parameters: Mapping[str, str] = field(default_factory=dict[str, str])
    """The StorageClass's."""
    snapshot: str = ""
    """The ID of the snapshot whose data it starts with."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Disk:
    id: str
    zone: str
    size: int
    ready: bool = True
    attachments: Mapping[str, bool] = field(default_factory=dict[str, bool])
    """Machine -> whether it can use the disk. It cannot while the disk is being attached or detached."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Snapshot:
    id: str
    size: int
    taken_at: float
    ready: bool = True
    error: str = ""


class Volumes(Protocol):
    """The controller service of a CSI driver. Methods that change something only begin it: `get` shows when it is done.

    A machine is named as the driver names it in the CSINode. Deleting what is gone is no error."""

    @property
    def driver(self) -> str: ...

    async def find(self, name: str) -> Disk | None: ...

    async def get(self, disk: str) -> Disk | None: ...

    async def create(self, request: DiskRequest) -> None: ...

    async def delete(self, disk: str) -> None: ...

    async def attach(self, disk: str, machine: str) -> None: ...

    async def detach(self, disk: str, machine: str) -> None: ...

    async def resize(self, disk: str, size: int) -> None: ...

    async def find_snapshot(self, name: str) -> Snapshot | None: ...

    async def get_snapshot(self, snapshot: str) -> Snapshot | None: ...

    async def create_snapshot(self, name: str, disk: str, parameters: Mapping[str, str]) -> None: ...

    async def delete_snapshot(self, snapshot: str) -> None: ...


class Provider(Protocol):
    """A cloud. A part that it does not have is None."""

    @property
    def name(self) -> str: ...

    @property
    def load_balancers(self) -> LoadBalancers | None: ...

    @property
    def instances(self) -> Instances | None: ...

    @property
    def routes(self) -> Routes | None: ...

    @property
    def volumes(self) -> Volumes | None: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeGroup:
    """Machines that are alike, of which the cloud keeps as many as it is told."""

    name: str
    least: int
    most: int
    size: int
    """How many it is to have."""
    machines: Sequence[str] = ()
    """Their provider IDs, without those that are being ended."""
    template: Obj | None = None
    """The labels, taints and allocatable resources that a new node would have, as a Node; None where that is not known."""
    failure: str = ""
    """Why the machines that were last asked for do not come."""
    idle_seconds: float = 600.0
    idle_share: float = 0.5
    """A node goes when for `idle_seconds` less than this share of it was requested."""


class NodeGroups(Protocol):
    async def list(self) -> Sequence[NodeGroup]: ...

    async def resize(self, group: str, size: int) -> None: ...

    async def remove(self, group: str, machine: str) -> None:
        """Ends a machine, and makes its group smaller by one."""
        ...
