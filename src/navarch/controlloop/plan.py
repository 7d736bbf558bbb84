"""The decisions of controllers: a Plan of Actions, with its reasons.

A controller has three steps. `observe` reads the caches, by key; `fetch`, where there is one, asks the API for what no
cache has; `reconcile` decides. It is pure: the same observation and time give the same plan, and a plan is data, which
can be printed and compared. The executor (`controlloop/executor.py`) is the one place where actions are done: it waits
until the caches have seen its own writes before the key is observed again, and what fails is tried again later.
Level-triggered always: a plan never depends on which event woke it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, Generic, Literal, Protocol, TypeAlias, TypeVar

from navarch.client.interface import PatchType, Resource
from navarch.machinery.types import Key, Obj, key_of


@dataclass(frozen=True, slots=True)
class EventOnResult:
    """Events about how an action went, each (reason, message). `{name}` stands for the object's name as the server
    made it, `{error}` for what failed; an empty reason says nothing."""

    regarding: Obj
    done: tuple[str, str] = ("", "")
    failed: tuple[str, str] = ("", "")


@dataclass(frozen=True, slots=True)
class Create:
    resource: Resource
    object: Obj
    exists_ok: bool = False
    """AlreadyExists is success (the name says all: a token, a default service account)."""
    report: EventOnResult | None = None


@dataclass(frozen=True, slots=True)
class Update:
    """A PUT; `object` carries the resourceVersion it was decided on. A conflict re-observes the key."""

    resource: Resource
    object: Obj
    subresource: str = ""


@dataclass(frozen=True, slots=True)
class Patch:
    resource: Resource
    key: Key
    patch: Any
    type: PatchType = "merge"
    subresource: str = ""
    conflict_ok: bool = False
    """Conflict and NotFound are success: whoever changed or deleted the object did what the patch is for."""


@dataclass(frozen=True, slots=True)
class Delete:
    """NotFound is success. `uid` is a precondition."""

    resource: Resource
    key: Key
    uid: str = ""
    resource_version: str = ""
    grace_period_seconds: int | None = None
    propagation: Literal["", "Background", "Foreground", "Orphan"] = ""
    report: EventOnResult | None = None


@dataclass(frozen=True, slots=True)
class Evict:
    """Asks for a pod to go. That it is gone, or that its disruption budget says no for now, is success."""

    pod: Obj
    done: tuple[str, str] = ("", "")
    """The reason and the message of an event about the pod, if it goes."""


@dataclass(frozen=True, slots=True)
class RecordEvent:
    """An Event about `regarding`; equal ones are counted, not repeated (client-go's correlator)."""

    regarding: Obj
    type: Literal["Normal", "Warning"]
    reason: str
    message: str


@dataclass(frozen=True, slots=True)
class DeleteCollection:
    """Deletes all objects that a resource has in a namespace."""

    resource: Resource
    namespace: str


@dataclass(frozen=True, slots=True)
class Run:
    """Calls the controller's method `name` (plain or async): for what is no request to the API, such as removing a
    folder, and for what the controller is to remember. The method does what it is told, and decides nothing."""

    name: str
    arguments: tuple[Any, ...] = ()


Action: TypeAlias = "Create | Update | Patch | Delete | DeleteCollection | Evict | RecordEvent | Run"


def describe(action: Action) -> str:
    """Names an action for a log. It leaves out bodies and arguments, which may hold secrets."""
    match action:
        case Create(resource, obj) | Update(resource, obj):
            meta: Obj = obj.get("metadata") or {}
            key = Key(meta.get("namespace", ""), meta.get("name") or meta.get("generateName", ""))
            return f"{type(action).__name__.lower()} {resource.plural} {key}"
        case Patch(resource, key) | Delete(resource, key):
            return f"{type(action).__name__.lower()} {resource.plural} {key}"
        case DeleteCollection(resource, namespace):
            return f"delete all {resource.plural} in {namespace}"
        case Evict(pod):
            return f"evict {key_of(pod)}"
        case RecordEvent(reason=reason):
            return f"record the event {reason}"
        case Run(name):
            return name


@dataclass(slots=True)
class Plan:
    """Actions run in order; the first that fails ends the plan and the key is retried with back-off (actions before it
    stand). `parallel` lets neighbouring actions of one type on one resource run in slow-start batches (1, 2, 4 ...), as
    upstream's controllers create pods. A Create refused because its namespace is terminating ends the plan quietly."""

    actions: list[Action] = field(default_factory=list)
    requeue_after: float | None = None
    """Seconds until the key is to be looked at again though nothing changed."""
    again: bool = False
    """The key is to be looked at again at once; after pauses that grow, where one plan after another says so."""
    reasons: list[str] = field(default_factory=list)
    """Why this, and nothing else, is done: sentences for `navarch why`, also when actions is empty."""
    parallel: bool = False
    keep_going: bool = False
    """Every action is tried, whatever becomes of the others. The plan's error is then an ExceptionGroup of all."""
    debounce: float = 0.0
    """Seconds for which what happens is gathered before the key is looked at again: of a key with many pods every round
    is long, and each of its pods brings events."""


T = TypeVar("T")


class Lister(Protocol):
    """A cache of one resource, kept by an informer. Objects are shared: never change them."""

    def get(self, namespace: str, name: str) -> Obj | None: ...

    def list(self, namespace: str = "") -> Iterable[Obj]:
        """All, or those of a namespace."""
        ...

    def by_index(self, index: str, value: str) -> Sequence[Obj]: ...


class Caches(Protocol):
    def __getitem__(self, resource: Resource, /) -> Lister: ...


@dataclass(frozen=True, slots=True)
class Watch:
    """A resource the controller reads. `keys` maps a changed object (old and new states; None when there is none) to
    the keys to reconcile, which are queued in their order, or sorted if they are a set. `indexes` name further look-ups:
    index name -> function from object to values."""

    resource: Resource
    keys: Callable[[Obj | None, Obj | None, Caches], Iterable[Key]]
    indexes: dict[str, Callable[[Obj], Iterable[str]]] = field(default_factory=dict)
    label_selector: str = ""
    field_selector: str = ""
    namespace: str = ""
    optional: bool = False
    """The resource need not be served: it has no objects then."""


class Controller(Protocol, Generic[T]):
    """One controller: what it watches, what it observes, and its pure decision. It may have four more methods:

    `async fetch(observed, client, now) -> observed` asks for what the decision needs and no cache has, and returns the
    observation with the answers in it. It reads only.

    `failed(observed, plan, error, now) -> Plan` is what is to be written about a plan of which an action failed (a
    condition, say) before the key is retried. Pure, like `reconcile`. Conflicts are not told of.

    `forget(key)` drops what the controller remembers of a key for which there is nothing to decide any more.

    `on_change(wake)` is given a function that queues a key, for a decision that rests on what another controller remembers.

    What a controller remembers changes there, in methods that its plans name (`Run`), and in `Watch.keys`, which may note
    when something happened. `observe` and `reconcile` change nothing."""

    name: str
    """`deployment-controller`: its identity, user agent and metrics label, and its events' source unless `event_source`
    says otherwise."""
    watches: Sequence[Watch]

    def observe(self, key: Key, caches: Caches) -> T | None:
        """Returns what the decision for `key` reads; None where there is nothing to decide."""
        ...

    def reconcile(self, observed: T, now: float) -> Plan: ...
