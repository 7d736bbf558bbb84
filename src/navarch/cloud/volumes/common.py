"""Helpers of the controllers of volumes, for finalizers and for a cloud that may not answer."""

from __future__ import annotations

from collections.abc import Awaitable, Iterable, Sequence
from typing import Generic, NamedTuple, TypeVar

from navarch.api.storage import migration
from navarch.client.interface import Resource
from navarch.controlloop.plan import Action, Caches, Patch
from navarch.machinery.quantity import Quantity
from navarch.machinery.types import Key, Obj, key_of

POLL_SECONDS = 1.0
"""How often the cloud is asked about something that takes it seconds."""
MESSAGE_LETTERS = 250
"""So many fit into the 1024 bytes that an error in a status may have."""
T = TypeVar("T")


class Answer(NamedTuple, Generic[T]):
    """The cloud's answer about a disk or a snapshot. Only without an `error` does None mean that there is none."""

    found: T | None = None
    error: str = ""


async def ask(question: Awaitable[T | None]) -> Answer[T]:
    """A failure is an answer too, so that a plan can tell of it."""
    try:
        return Answer(await question)
    except OSError as error:
        return Answer(None, str(error) or type(error).__name__)


def handle_of(volume: Obj, driver: str) -> str:
    """Returns the ID of a persistent volume's disk; "" where it is not this driver's."""
    source = migration.as_csi(volume)["spec"].get("csi") or {}
    return source.get("volumeHandle", "") if source.get("driver") == driver else ""


def quantity(size: int) -> str:
    return str(Quantity(size * 10**9, "BinarySI"))


def has_finalizer(obj: Obj, name: str) -> bool:
    return name in (obj["metadata"].get("finalizers") or ())


def patch(resource: Resource, obj: Obj, changes: Obj, subresource: str = "") -> Patch:
    """Changes an object, if it is still as it was read."""
    metadata = {**changes.get("metadata", {}), "resourceVersion": obj["metadata"]["resourceVersion"]}
    return Patch(resource, key_of(obj), {**changes, "metadata": metadata}, subresource=subresource)


def finalizers(resource: Resource, obj: Obj, *, add: Sequence[str] = (), remove: Sequence[str] = ()) -> list[Action]:
    """Returns the write that changes an object's finalizers; none where they are so already."""
    before: list[str] = obj["metadata"].get("finalizers") or []
    after = [name for name in dict.fromkeys([*before, *add]) if name not in remove]
    return [] if after == before else [patch(resource, obj, {"metadata": {"finalizers": after}})]


def unwatched(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    """For what is only read: whoever lacks it tries again."""
    return ()


def unless_status(old: Obj | None, new: Obj | None, caches: Caches) -> Iterable[Key]:
    """Names an object unless only its status has changed: an error that is written there must not cut the back-off short."""

    def asked(obj: Obj) -> object:
        metadata = obj["metadata"]
        return obj["spec"], metadata["uid"], metadata.get("deletionTimestamp"), metadata.get("finalizers")

    return () if new is None or (old and asked(old) == asked(new)) else [key_of(new)]
