"""Runs plans: the one place where a controller's decisions meet the API.

It also knows when the caches have caught up with what it wrote (`settle`), so that no decision is ever made on a cache
older than the controller's own writes. Upstream needs expectations for that; resourceVersions that compare do it for
every resource at once.
"""

from __future__ import annotations

import asyncio
import inspect
import itertools
import logging
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from navarch.client.informer import Informer, revision_of
from navarch.client.interface import Client, Resource
from navarch.client.resources import PODS
from navarch.controlloop.event_recorder import Recorder
from navarch.controlloop.plan import (
    Action,
    Create,
    Delete,
    DeleteCollection,
    EventOnResult,
    Evict,
    Patch,
    Plan,
    RecordEvent,
    Run,
    Update,
    describe,
)
from navarch.host.part_logs import acts
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Key, Obj, key_of

SETTLE_SECONDS = 10.0
"""How long caches may lag behind a write before they are distrusted and listed anew."""
FAILURES_NAMED = 5
"""Of a plan that keeps going, so many failures are named; the rest are counted."""
log = logging.getLogger(__name__)


class Written(NamedTuple):
    """A write that the caches are to show. `gone` is the uid of a deleted object ("" any), None for other writes."""

    resource: Resource
    key: Key
    revision: int
    gone: str | None = None


@dataclass(slots=True)
class Outcome:
    error: Exception | None = None
    failures: list[tuple[Action, Exception]] = field(default_factory=list)
    """The actions that `error` comes from, each with its own."""
    quiet: bool = False
    """The plan ended early and there is no use in trying again."""
    writes: list[Written] = field(default_factory=list)
    gather: float = 0.0
    """The plan's."""
    rebased: dict[tuple[Resource, Key, str], str] = field(default_factory=dict)
    """resourceVersion after our write, by object and the one before: a plan may write one object several times."""

    def explain(self) -> str:
        """Says which actions failed, and why."""
        named = [
            f"{describe(action)}: {str(error) or type(error).__name__}"
            for action, error in self.failures[:FAILURES_NAMED]
        ]
        more = len(self.failures) - len(named)
        return "; ".join([*named, f"and {more} more"] if more else named)


def is_conflict(error: Exception) -> bool:
    return isinstance(error, StatusError) and error.code == 409 and error.reason == "Conflict"


def is_terminating_namespace(error: Exception) -> bool:
    causes = ((isinstance(error, StatusError) and error.details) or {}).get("causes") or ()
    return any(cause.get("reason") == "NamespaceTerminating" for cause in causes)


def _deed(action: Action, name: str) -> str:
    """Says for the log what has come or gone. Mere changes would be too many."""
    match action:
        case Create(resource, obj):
            return f"created {resource.plural} {Key(obj['metadata'].get('namespace', ''), name)}"
        case Delete(resource, key):
            return f"deleted {resource.plural} {key}"
        case Evict(pod):
            return f"evicted pods {key_of(pod)}"
        case _:
            return ""


class Executor:
    def __init__(
        self,
        client: Client,
        world: World,
        recorder: Recorder,
        informers: Mapping[Resource, Informer],
        controller: object = None,
    ) -> None:
        self._client = client
        self._world = world
        self._recorder = recorder
        self._informers = informers
        """Unfiltered caches only: a filtered one need not ever show a write."""
        self._controller = controller
        """Has the methods that actions of type Run name."""

    async def run(self, plan: Plan, failed: Callable[[Exception], Plan] | None = None) -> Outcome:
        """`failed` says what to write about a plan that failed; conflicts are not worth a word."""
        outcome = Outcome(gather=plan.debounce)
        for _, group in itertools.groupby(plan.actions, _kin):
            actions = list(group)
            batches = _slow_start(actions) if plan.parallel else ([action] for action in actions)
            for batch in batches:
                await self._batch(batch, outcome)
                if plan.keep_going:
                    outcome.error = None
                if outcome.error is not None or outcome.quiet:
                    break
            if outcome.error is not None or outcome.quiet:
                break
        if plan.keep_going and outcome.failures:
            outcome.error = ExceptionGroup(outcome.explain(), [error for _, error in outcome.failures])
        if outcome.error is not None and failed is not None and not is_conflict(outcome.error):
            last = await self.run(failed(outcome.error))
            outcome.writes.extend(last.writes)
        return outcome

    async def _batch(self, batch: list[Action], outcome: Outcome) -> None:
        if len(batch) == 1:
            results: list[BaseException | None] = [await self._guarded(batch[0], outcome)]
        else:
            results = await asyncio.gather(*(self._guarded(action, outcome) for action in batch))
        for action, error in zip(batch, results, strict=True):
            if isinstance(error, Exception) and outcome.error is None:
                if is_terminating_namespace(error):
                    outcome.quiet = True
                else:
                    outcome.error = error
                    outcome.failures.append((action, error))

    async def _guarded(self, action: Action, outcome: Outcome) -> Exception | None:
        report = action.report if isinstance(action, Create | Delete) else None
        try:
            name = await self._act(action, outcome)
        except Exception as error:
            if report is not None and not is_terminating_namespace(error):
                self._tell(report, "Warning", report.failed, error=str(error))
            return error
        if name and acts.isEnabledFor(logging.INFO) and (deed := _deed(action, name)):
            acts.info("%s: %s", getattr(self._controller, "name", "controller"), deed)
        if report is not None and name:
            self._tell(report, "Normal", report.done, name=name)
        return None

    def _tell(self, report: EventOnResult, kind: str, event: tuple[str, str], name: str = "", error: str = "") -> None:
        reason, message = event
        if reason:
            message = message.replace("{name}", name).replace("{error}", error)
            self._recorder.emit(report.regarding, kind, reason, message)

    async def _act(self, action: Action, outcome: Outcome) -> str:
        """Does one action; returns the name of the object it touched, "" where it touched none."""
        match action:
            case Create():
                return await self._create(action, outcome)
            case Update(resource, obj, subresource):
                key = key_of(obj)
                body = _rebase(outcome, resource, key, obj)
                written = await self._client.update(resource, body, key.namespace, subresource=subresource)
                self._note(outcome, resource, written, obj)
                return key.name
            case Patch():
                return await self._patch(action, outcome)
            case Delete():
                await self._delete(action)
                outcome.writes.append(Written(action.resource, action.key, 0, action.uid))
                return action.key.name
            case Evict():
                return await self._evict(action, outcome)
            case RecordEvent(regarding, kind, reason, message):
                self._recorder.emit(regarding, kind, reason, message)
                return ""
            case DeleteCollection(resource, namespace):
                try:
                    await self._client.delete_collection(resource, namespace)
                except StatusError as error:
                    if error.code not in (404, 405):  # the resource is not served any more, or cannot do that
                        raise
                return ""
            case Run(name, arguments):
                result = getattr(self._controller, name)(*arguments)
                if inspect.isawaitable(result):
                    await result
                return ""

    async def _create(self, action: Create, outcome: Outcome) -> str:
        meta = action.object["metadata"]
        try:
            made = await self._client.create(action.resource, action.object, meta.get("namespace", ""))
        except StatusError as error:
            if action.exists_ok and error.reason == "AlreadyExists":
                return ""
            raise
        self._note(outcome, action.resource, made)
        return made["metadata"]["name"]

    async def _patch(self, action: Patch, outcome: Outcome) -> str:
        resource, key = action.resource, action.key
        body = _rebase(outcome, resource, key, action.patch)
        try:
            written = await self._client.patch(
                resource, key.name, body, key.namespace, type=action.type, subresource=action.subresource
            )
        except StatusError as error:
            if action.conflict_ok and (error.code == 404 or is_conflict(error)):
                return ""
            raise
        self._note(outcome, resource, written, action.patch)
        return key.name

    async def _delete(self, action: Delete) -> None:
        try:
            await self._client.delete(
                action.resource,
                action.key.name,
                action.key.namespace,
                uid=action.uid,
                resource_version=action.resource_version,
                grace_period_seconds=action.grace_period_seconds,
                propagation=action.propagation,
            )
        except StatusError as error:
            if error.code != 404:
                raise

    async def _evict(self, action: Evict, outcome: Outcome) -> str:
        key, uid = key_of(action.pod), action.pod["metadata"]["uid"]
        eviction = {
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": key._asdict(),
            "deleteOptions": {"preconditions": {"uid": uid}},
        }
        try:
            await self._client.create(PODS, eviction, key.namespace, name=key.name, subresource="eviction")
        except StatusError as error:
            if error.code not in (404, 409, 429):
                raise
            return ""
        outcome.writes.append(Written(PODS, key, 0, uid))
        self._tell(EventOnResult(action.pod), "Normal", action.done)
        return key.name

    def _note(self, outcome: Outcome, resource: Resource, written: Obj, sent: Obj | None = None) -> None:
        key = key_of(written)
        outcome.writes.append(Written(resource, key, revision_of(written)))
        if isinstance(sent, dict) and (version := sent.get("metadata", {}).get("resourceVersion")):
            outcome.rebased[resource, key, version] = written["metadata"]["resourceVersion"]

    def wait_for_caches(self, writes: Iterable[Written], then: Callable[[], None]) -> None:
        """Calls `then` once every cache shows the writes, or after SETTLE_SECONDS (the caches that lag list anew)."""
        waiting: dict[int, Informer] = {}
        numbers = itertools.count()

        def shown(number: int) -> Callable[[], None]:
            def callback() -> None:
                if waiting.pop(number, None) is not None and not waiting:
                    timer.cancel()
                    then()

            return callback

        for write in writes:
            informer = self._informers.get(write.resource)
            if informer is None:
                continue
            number = next(numbers)
            waiting[number] = informer
            if write.gone is None:
                there = informer.when_seen(write.revision, shown(number))
            else:
                there = informer.when_gone(write.key, write.gone, shown(number))
            if there:
                del waiting[number]
        if not waiting:
            then()
            return

        def late() -> None:
            lagging = dict.fromkeys(waiting.values())
            waiting.clear()
            for informer in lagging:
                log.warning("the cache of %s lags behind a write: listing anew", informer.resource.plural)
                informer.relist()
            then()

        timer = self._world.call_later(SETTLE_SECONDS, late)


def _rebase(outcome: Outcome, resource: Resource, key: Key, body: Any) -> Any:
    """Lets a second write of one plan follow the first: between them only we changed the object."""
    meta: Obj = (body.get("metadata") or {}) if isinstance(body, dict) else {}
    newer = outcome.rebased.get((resource, key, meta.get("resourceVersion", "")))
    return body if newer is None else {**body, "metadata": {**meta, "resourceVersion": newer}}


def _kin(action: Action) -> object:
    """Neighbours of one kin may run in parallel."""
    match action:
        case Create(resource) | Delete(resource):
            return type(action), resource
        case Patch(resource=resource, subresource=subresource):
            return Patch, resource, subresource
        case _:
            return id(action)


def _slow_start(actions: list[Action]) -> Iterable[list[Action]]:
    """1, 2, 4, ... at a time, so that many that would all fail alike stop early."""
    start, size = 0, 1
    while start < len(actions):
        yield actions[start : start + size]
        start += size
        size *= 2
