"""The past as one user may see it. Who may get an object may read its past; finding objects takes the right to list them."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import NamedTuple

import orjson

from navarch.apiserver.auth.interface import Attributes
from navarch.apiserver.core import Core
from navarch.apiserver.request import User
from navarch.apiserver.storage.watchcache import ROOT, resource_prefix
from navarch.history.log import NEWEST, Change, Filter, Log, NotKeptError, Span
from navarch.history.recorder import Recorder
from navarch.history.undo import is_system
from navarch.machinery import durations, errors
from navarch.machinery.clock import parse_time
from navarch.machinery.types import GroupResource, Obj
from navarch.store.encryption.store import EncryptedStore
from navarch.store.encryption.transformers import DecryptionError
from navarch.store.interface import KV

NAMESPACES = GroupResource("", "namespaces")
PAGE = 1000
MAX_CHANGES = 50_000
MAX_BYTES = 64 << 20
"""What one request may select of changes, and read of values."""
TOO_MUCH = "that is too much history at once; name a kind, a user or a shorter time"


class Target(NamedTuple):
    """An object, or with an empty name all of a resource."""

    resource: GroupResource
    namespace: str
    name: str

    @staticmethod
    def of(key: str) -> Target:
        group, _, rest = key.removeprefix(ROOT).partition("/")
        plural, _, rest = rest.partition("/")
        namespace, _, name = rest.rpartition("/")
        return Target(GroupResource("" if group == "core" else group, plural), namespace, name)

    @property
    def keys(self) -> str:
        return resource_prefix(self.resource) + (f"{self.namespace}/" if self.namespace else "") + self.name

    @property
    def scope(self) -> str:
        """The namespace that it is in, or is."""
        return self.name if self.resource == NAMESPACES else self.namespace

    def attributes(self, user: User, verb: str) -> Attributes:
        group, plural = self.resource
        return Attributes(user, verb, True, group=group, resource=plural, namespace=self.scope, name=self.name)

    def tree(self) -> Obj:
        group, plural = self.resource
        return {"group": group, "resource": plural, "namespace": self.namespace, "name": self.name}


class Past:
    """The log and the store up to the end of a span, for one request."""

    def __init__(self, core: Core, recorder: Recorder, user: User, span: Span) -> None:
        self.core, self.user, self.span = core, user, span
        self._recorder = recorder
        self._bytes = 0
        self._listable: dict[Target, bool] = {}
        self._horizons: dict[tuple[GroupResource, str], int] = {}

    async def revision(self, moment: str) -> int:
        """Reads a moment: a revision, an age such as `10m`, a time, `start` or `now`. Raises 400 and NotKeptError."""
        if moment in ("start", "now"):
            return self.span.first if moment == "start" else self.span.last
        if re.fullmatch("[0-9]{1,18}", moment):
            if int(moment) > self.span.last:
                raise errors.bad_request(f"revision {moment} is still to come; the newest is {self.span.last}")
            return int(moment)
        time = _time(moment, self.core.world.now())
        return min(await self._recorder.run(lambda log: log.revision_at(time)), self.span.last)

    async def logged(self, wanted: Filter, keep: Callable[[Change], bool], limit: int = 0) -> list[Change]:
        """Returns the newest changes that `keep` accepts, within the user's horizon. The caller authorizes. Raises 400 for too many."""
        wanted = wanted._replace(until=min(wanted.until, self.span.last))
        found: list[Change] = []
        row = NEWEST
        while page := await self._recorder.run(partial(Log.changes, wanted=wanted, limit=PAGE, before_row=row)):
            found += [each for each in page if keep(each) and each.revision >= await self._horizon(each.key)]
            if len(found) > MAX_CHANGES:
                raise errors.bad_request(TOO_MUCH)
            if len(page) < PAGE or 0 < limit <= len(found):
                break
            row = page[-1].row
        return found[: limit or None]

    async def changes(
        self, wanted: Filter, namespace: str = "", limit: int = 0, *, system: bool = True
    ) -> list[Change]:
        """Returns those of the logged changes that the user may see. Raises 403 for a single object that they may not.

        Without `system` it leaves out what the cluster's own parts did, unless the filter names a user or a command."""
        single, anybody = not wanted.keys.endswith("/"), system or wanted.user or wanted.session
        if single:
            self.core.authorize(Target.of(wanted.keys).attributes(self.user, "get"))

        def keep(change: Change) -> bool:
            if not anybody and is_system(change.user):
                return False
            target = Target.of(change.key)
            return single or (namespace in ("", target.scope) and self._may_list(target._replace(name="")))

        return await self.logged(wanted, keep, limit)

    def _may_list(self, target: Target) -> bool:
        if target not in self._listable:
            # A custom kind may be gone by now; its group has a dot.
            has_objects = target.resource in self.core.registries or "." in target.resource.group
            self._listable[target] = has_objects and self.core.decide(target.attributes(self.user, "list")).allowed
        return self._listable[target]

    async def _horizon(self, key: str) -> int:
        """Returns the revision at which a key's past begins for the user.

        Rights in a namespace reach back to its creation: an earlier one of that name may have been somebody else's."""
        target = Target.of(key)
        place = target.resource, target.scope
        if place not in self._horizons:
            everywhere = (Target(target.resource, "", "").attributes(self.user, verb) for verb in ("get", "list"))
            if not target.scope or any(self.core.decide(each).allowed for each in everywhere):
                self._horizons[place] = 0
            else:
                namespace = await self._recorder.store.get(Target(NAMESPACES, "", target.scope).keys)
                self._horizons[place] = namespace.create_revision if namespace else NEWEST
        return self._horizons[place]

    async def object(self, key: str, revision: int) -> Obj | None:
        """Returns an object as it was stored at a revision, or None. The caller authorizes. Raises NotKeptError."""
        kv = await self._stored(key, revision) if revision >= await self._horizon(key) else None
        if kv is None:
            return None
        self._bytes += len(kv.value)
        if self._bytes > MAX_BYTES:
            raise errors.bad_request(TOO_MUCH)
        try:
            if isinstance(self.core.store, EncryptedStore):
                kv = await self.core.store.unseal(kv)
            obj = orjson.loads(kv.value)
            obj["metadata"]["resourceVersion"] = str(kv.mod_revision)
        except (DecryptionError, ValueError, LookupError, TypeError):
            raise NotKeptError("its value is damaged, or sealed with a key that this server no longer has") from None
        return obj

    async def _stored(self, key: str, revision: int) -> KV | None:
        old, span = await self._recorder.run(lambda log: (log.replaced(key, revision), log.span()))
        if old is None:
            kv = await self._recorder.store.get(key, self.span.last)
        elif old.value is not None:
            kv = KV(key, old.value, old.created, old.modified)
        elif old.modified:
            raise NotKeptError("its value was purged from history")
        else:
            kv = None
        # A value proves by its own revision that it was there. That nothing was, only a complete log can tell.
        if revision < (kv.mod_revision if kv else span.first):
            raise span.too_old()
        return kv


def _time(moment: str, now: float) -> float:
    with suppress(ValueError):
        return now - abs(durations.parse(moment))
    with suppress(ValueError, OverflowError):
        return parse_time(moment)
    raise errors.bad_request(f"{moment!r} is no revision, no age like 10m, and no time like 2026-01-31T14:30:00Z")
