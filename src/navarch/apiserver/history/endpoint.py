"""The paths below /navarch/history/, which docs/state/history.md lists. Each authorizes by the objects that it is about."""

from __future__ import annotations

import asyncio
import re
from weakref import WeakValueDictionary

from navarch.api.kind import Kind
from navarch.apiserver.core import Core
from navarch.apiserver.history.past import Past, Target
from navarch.apiserver.history.plan import Planner
from navarch.apiserver.negotiate import dump
from navarch.apiserver.request import Request, Response
from navarch.apiserver.storage.watchcache import ROOT
from navarch.history.config import PATH
from navarch.history.log import SECRETS, UNLOGGED, Change, Filter, NotKeptError
from navarch.history.recorder import Recorder
from navarch.machinery import errors
from navarch.machinery.clock import rfc3339, rfc3339_micro
from navarch.machinery.types import GroupResource, Obj
from navarch.store.interface import PURGE, CompactedError, Write

AT_ONCE = 2
"""Requests that are worked on, one for each user; each may hold many objects."""


class HistoryEndpoint:
    def __init__(self, core: Core, recorder: Recorder) -> None:
        self._core, self._recorder = core, recorder
        self._turns = asyncio.Semaphore(AT_ONCE)
        self._users: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._answers = {
            ("GET", "changes"): _changes,
            ("GET", "object"): _object,
            ("GET", "diff"): _diff,
            ("GET", "undo"): _undo,
            ("DELETE", "values"): self._purge,
        }

    async def handle(self, request: Request) -> Response:
        answer = self._answers.get((request.method, request.path.removeprefix(PATH)))
        if answer is None:
            raise errors.path_not_found()
        if "system:nodes" in request.user.groups:  # a pod could name any Secret that its namespace ever had
            raise errors.StatusError(403, "Forbidden", "nodes may not read history")
        async with self._users.setdefault(request.user.name, asyncio.Lock()), self._turns:
            await self._recorder.flush()
            span, gap = await self._recorder.run(lambda log: (log.span(), log.has_gap()))
            try:
                tree = await answer(Past(self._core, self._recorder, request.user, span), request)
            except NotKeptError as error:
                raise errors.expired(str(error)) from None
            except CompactedError:
                raise errors.service_unavailable("the store has moved on meanwhile; please try again") from None
        since = {"revision": span.first, "time": rfc3339(span.time)}
        return Response(200, dump({"completeSince": since, "gap": gap, **tree}))

    async def _purge(self, past: Past, request: Request) -> Obj:
        """Has every server forget the earlier values of Secrets: the request travels through the store."""
        target = _target(past.core, request)
        if not target.keys.startswith(SECRETS):
            raise errors.bad_request("only Secrets can be purged")
        past.core.authorize(target.attributes(past.user, "delete" if target.name else "deletecollection"))
        await self._recorder.store.commit((Write(PURGE, target.keys.encode()),))
        await self._recorder.flush()
        return {}


async def _changes(past: Past, request: Request) -> Obj:
    if not re.fullmatch("[1-9][0-9]{0,3}", text := request.param("limit") or "50"):
        raise errors.bad_request("the limit is a number from 1 to 9999")
    limit = int(text)
    wanted, namespace = await _selection(past, request)
    found = await past.changes(wanted, namespace, limit + 1, system=request.param("system") == "true")
    items = [_told(change) for change in found[:limit]]
    if request.param("objects") == "true":
        for item, change in zip(items, found, strict=False):
            item |= await _states(past, change.key, change.revision - 1, change.revision)
    return {"items": items, "more": len(found) > limit}


async def _object(past: Past, request: Request) -> Obj:
    target = _target(past.core, request)
    if not target.name:
        raise errors.bad_request("name an object")
    past.core.authorize(target.attributes(past.user, "get"))
    revision = await past.revision(request.param("at") or "now")
    obj = await past.object(target.keys, revision)
    if obj is None:
        where = f" in namespace {target.namespace}" if target.namespace else ""
        message = f'{target.resource} "{target.name}" did not exist{where} at revision {revision}'
        raise errors.StatusError(404, "NotFound", message)
    return {"object": obj}


async def _diff(past: Past, request: Request) -> Obj:
    wanted, namespace = await _selection(past, request)
    if wanted.after < past.span.first:
        raise past.span.too_old()
    keys = sorted({change.key for change in await past.changes(wanted, namespace)})
    return {"items": [Target.of(key).tree() | await _states(past, key, wanted.after, wanted.until) for key in keys]}


async def _undo(past: Past, request: Request) -> Obj:
    wanted, namespace = await _selection(past, request)
    named, since = wanted.keys if request.param("name") else "", request.param("since")
    by_author = bool(wanted.user or wanted.session or request.param("last") == "true")
    planner = Planner(past, named=named, by_author=by_author, force=request.param("force") == "true")
    if since and wanted.after < past.span.first:
        raise past.span.too_old()
    if request.param("last") == "true":
        wanted = await _last_command(past, wanted._replace(user=wanted.user or past.user.name), namespace)
    if moment := request.param("revision"):
        revision = await past.revision(moment)
        changes = await past.changes(wanted._replace(after=revision - 1, until=revision), namespace)
    elif since or wanted.user or wanted.session:
        changes = await past.changes(wanted, namespace, system=False)
    elif named:
        changes = await planner.latest(await past.changes(wanted, system=False))
        if changes:
            _check_is_last(past, changes[0])
    else:
        raise errors.bad_request("say what to undo: an object, a revision, a command, a user or a time")
    if wanted.session and len({(change.user, change.session) for change in changes}) > 1:
        raise errors.bad_request(f"several commands begin with {wanted.session}; give more of the id, or the user")
    return {"items": await planner.steps(changes)}


async def _last_command(past: Past, wanted: Filter, namespace: str) -> Filter:
    """Narrows a filter to its newest command. Raises 400 where the client named none: half a command does harm."""
    found = await past.changes(wanted, namespace, 1)
    if not found:
        return wanted
    last = found[0]
    _check_is_last(past, last)
    if not last.session:
        raise errors.bad_request(
            f"the last change is by {last.manager or 'a client'}, which does not say what belongs to one command; "
            "look at `navarch history`, and give --since or --revision"
        )
    return wanted._replace(session=last.session)


def _check_is_last(past: Past, newest: Change) -> None:
    """Raises NotKeptError where the newest change in the log lies before a gap, which may hide a later one."""
    if newest.revision < past.span.first:
        raise NotKeptError(
            f"this server's history has a gap before {rfc3339(past.span.time)}, so it cannot tell which change was the last; "
            "look at `navarch history`, and give --revision or --command"
        )


def _told(change: Change) -> Obj:
    told = change._asdict() | {"time": rfc3339_micro(change.time)}
    del told["row"]
    return Target.of(told.pop("key")).tree() | told


async def _states(past: Past, key: str, first: int, second: int) -> Obj:
    try:
        return {"before": await past.object(key, first), "after": await past.object(key, second)}
    except NotKeptError as error:
        return {"before": None, "after": None, "unknown": str(error)}


async def _selection(past: Past, request: Request) -> tuple[Filter, str]:
    """Reads which changes a request is about: a filter, and a namespace or ""."""
    keys, namespace = ROOT, request.param("namespace")
    if request.param("kind") or request.param("name"):
        target = _target(past.core, request)
        keys, namespace = target.keys, target.namespace
    after = await past.revision(request.param("since") or "0")
    until = await past.revision(request.param("until") or "now")
    if after > until:
        raise errors.bad_request("the earlier moment comes first")
    return Filter(keys, after, until, request.param("user"), request.param("session")), namespace


def _target(core: Core, request: Request) -> Target:
    """Reads kind, namespace and name. A custom kind that is gone is named as PLURAL.GROUP."""
    word, _, group = request.param("kind").lower().partition(".")
    namespace, name = request.param("namespace"), request.param("name")
    if any(character in word + group + namespace + name for character in "/\0"):
        raise errors.bad_request("a name may not contain '/' or a null character")
    kinds = [kind for kind in core.scheme.kinds if _is_called(kind, word) and group in ("", kind.hub.group)]
    if kinds:
        target = Target(kinds[0].group_resource, namespace if kinds[0].namespaced else "", name)
    elif "." in group:
        target = Target(GroupResource(group, word), namespace, name)
    else:
        raise errors.bad_request(
            f'the server has no kind "{request.param("kind")}"; name a deleted one as PLURAL.GROUP'
        )
    if target.keys.startswith(UNLOGGED):
        raise errors.bad_request(f"no history is kept of {target.resource}")
    return target


def _is_called(kind: Kind, word: str) -> bool:
    names = (kind.plural, kind.singular or kind.plural, kind.kind.lower(), *kind.short_names)
    return not kind.ephemeral and word in names
