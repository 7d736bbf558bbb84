"""The admission chain: plugins in upstream's order, asked only when they care."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Generic, NamedTuple, TypeVar
from weakref import ref

import orjson

from navarch.api.kind import Kind
from navarch.apiserver.admission.interface import AdmissionRequest, Plugin
from navarch.machinery import errors
from navarch.machinery.errors import StatusError
from navarch.machinery.types import GroupResource

REMEMBERED = 50_000
Observer = Callable[[AdmissionRequest, Sequence[str], Sequence[str] | None], None]
"""Is told of a phase that has passed: the plugins that were asked, and in the mutating one those that changed the object."""


class BasePlugin:
    """A plugin that lets everything pass; subclasses override the phase they have."""

    name = ""

    def attach(self, changed: Callable[[], None]) -> None:
        return None

    def matches(self, request: AdmissionRequest) -> bool:
        return True

    def handles(self, request: AdmissionRequest) -> bool:
        return True

    async def admit(self, request: AdmissionRequest) -> None:
        return None

    async def validate(self, request: AdmissionRequest) -> None:
        return None


T = TypeVar("T")


class Memo(Generic[T]):
    """Remembers what was found out about requests of one kind, subresource and operation. It does not keep kinds that are served no more."""

    def __init__(self, make: Callable[[AdmissionRequest], T]) -> None:
        self._make = make
        self._known: dict[tuple[GroupResource, str, str, str], tuple[ref[Kind], T]] = {}
        self.clear = self._known.clear

    def get(self, request: AdmissionRequest) -> T:
        key = (request.resource, request.version.version, request.subresource, request.operation)
        known = self._known.get(key)
        if known is None or known[0]() is not request.kind:
            if len(self._known) >= REMEMBERED:
                self._known.clear()
            known = self._known[key] = (ref(request.kind), self._make(request))
        return known[1]


class _Plan(NamedTuple):
    """The plugins that are asked about one kind of request."""

    admit: tuple[Plugin, ...]
    validate: tuple[Plugin, ...]


class Chain:
    """Runs the plugins in order; the first that refuses ends the request."""

    def __init__(self) -> None:
        self.plugins: tuple[Plugin, ...] = ()
        self.observers: Mapping[str, Observer] = {}
        """By the name of the user whose requests they follow. Observing is slow, and nobody else is to pay for it."""
        self._plans = Memo(self._plan)

    def install(self, plugins: Sequence[Plugin]) -> None:
        """Sets the plugins, once what they are made of is there."""
        self.plugins = tuple(plugins)
        for plugin in self.plugins:
            plugin.attach(self._plans.clear)

    async def admit(self, request: AdmissionRequest) -> None:
        """The mutating phase; a second round where the first leaves the object unsettled."""
        plugins = self._plans.get(request).admit
        observer = self.observers.get(request.user.name)
        asked: list[str] = []
        changers: list[str] = []
        for second in (False, True):
            for plugin in plugins:
                if plugin.handles(request):
                    before = observer and orjson.dumps(request.object)
                    await plugin.admit(request)
                    asked.append(plugin.name)
                    if before and before != orjson.dumps(request.object):
                        changers.append(plugin.name)
            if second or not request.needs_reinvocation:
                break
            request.is_reinvocation = True
        if observer:
            observer(request, asked, changers)

    async def validate(self, request: AdmissionRequest) -> None:
        asked: list[str] = []
        for plugin in self._plans.get(request).validate:
            if plugin.handles(request):
                await plugin.validate(request)
                asked.append(plugin.name)
        if observer := self.observers.get(request.user.name):
            observer(request, asked, None)

    async def review(self, request: AdmissionRequest) -> None:
        """Both phases, for requests whose object is not stored."""
        await self.admit(request)
        await self.validate(request)

    def _plan(self, request: AdmissionRequest) -> _Plan:
        concerned = [plugin for plugin in self.plugins if plugin.matches(request)]
        return _Plan(
            tuple(p for p in concerned if getattr(type(p), "admit", None) is not BasePlugin.admit),
            tuple(p for p in concerned if getattr(type(p), "validate", None) is not BasePlugin.validate),
        )


def refuse(request: AdmissionRequest, why: str) -> StatusError:
    """The 403 of a plugin that says no (admission.NewForbidden)."""
    name = request.name
    if not name and request.object is not None:
        metadata = request.object.get("metadata") or {}
        name = metadata.get("name") or metadata.get("generateName", "")
    return errors.forbidden(request.resource, name or "Unknown", why)


def aggregated(texts: Iterable[str]) -> str:
    """Several messages as one; each is said once (utilerrors.Aggregate)."""
    found = list(dict.fromkeys(texts))
    return found[0] if len(found) == 1 else f"[{', '.join(found)}]"


PODS = GroupResource("", "pods")


def creates_pod(request: AdmissionRequest) -> bool:
    return request.resource == PODS and request.operation == "CREATE" and not request.subresource
