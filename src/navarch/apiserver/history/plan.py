"""Gathers what the decision of an undo needs, and makes a plan of it. The client carries the plan out with its own rights."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from navarch.api.core.secret import TOKEN
from navarch.api.kind import Kind
from navarch.api.well_known import ACCOUNT_NAME, ACCOUNT_UID
from navarch.apiserver.admission.certificates import CONFIG_MAPS, REQUESTS
from navarch.apiserver.history.past import NAMESPACES, Past, Target
from navarch.apiserver.history.volumes import reserved_volume, unbound_claim
from navarch.apiserver.storage.watchcache import ROOT, resource_prefix
from navarch.history.diff import content
from navarch.history.log import Change, Filter, NotKeptError
from navarch.history.undo import Edit, follows, is_system, undo
from navarch.machinery import trees
from navarch.machinery.deny_list import DENY_LIST
from navarch.machinery.types import GroupResource, Obj

DEFINITIONS = GroupResource("apiextensions.k8s.io", "customresourcedefinitions")
SECRETS = GroupResource("", "secrets")
ACCOUNTS = GroupResource("", "serviceaccounts")
CLAIMS = GroupResource("", "persistentvolumeclaims")
VOLUMES = GroupResource("", "persistentvolumes")
CONTAINERS = (NAMESPACES, DEFINITIONS)
"""Their objects hold others, which are deleted with them."""
REVOCATIONS = Target(CONFIG_MAPS, *DENY_LIST).keys
NEEDED_FIRST = (
    *(container.resource for container in CONTAINERS),
    "priorityclasses",
    "runtimeclasses",
    "storageclasses",
    "limitranges",
    "networkpolicies",
    "serviceaccounts",
    "secrets",
    "configmaps",
    "persistentvolumes",
    "persistentvolumeclaims",
    "clusterroles",
    "roles",
    "clusterrolebindings",
    "rolebindings",
    "services",
)
"""In this order they are written before all others: a StatefulSet, for one, makes a new claim where it finds none."""
GATES = (
    "resourcequotas",
    "mutatingwebhookconfigurations",
    "validatingwebhookconfigurations",
    "mutatingadmissionpolicybindings",
    "validatingadmissionpolicybindings",
)
"""They can refuse other writes, as a webhook does whose server is not back yet."""


class Planner:
    """Plans one undo. `named` is the key of an object that the user asked for, which counts even if it has a controller.

    With `by_author` so does all that the changes created: anybody can claim a controller for their object."""

    def __init__(self, past: Past, *, named: str, by_author: bool, force: bool) -> None:
        self._past, self._named, self._by_author, self._force = past, named, by_author, force
        self._kinds: dict[GroupResource, Kind] = {kind.group_resource: kind for kind in past.core.scheme.kinds}

    async def latest(self, changes: Sequence[Change]) -> list[Change]:
        """Picks the newest change that was to more than status, and not the mere end of a deletion."""
        for change in changes:
            before, after = await self._edit(change)
            if before != after and not trees.get(before, "metadata", "deletionTimestamp"):
                return [change]
        return []

    async def steps(self, changes: Sequence[Change]) -> list[Obj]:
        """Returns a step for each object that is to change or has conflicts, in the order in which to write them."""
        chosen = set(changes)
        for change in changes:
            if Target.of(change.key).resource in CONTAINERS:
                with suppress(NotKeptError):  # its own step says so
                    chosen.update(await self._deleted_with(change))
        by_key: dict[str, list[Change]] = {}
        for change in sorted(chosen, reverse=True):
            by_key.setdefault(change.key, []).append(change)
        steps: list[Obj] = []
        for key, own in by_key.items():
            try:
                step = await self._step(key, own, chosen)
            except NotKeptError as error:
                step = _refusal(str(error))
            if step and (step["conflicts"] or step["before"] != step["after"]):
                steps.append(Target.of(key).tree() | step)
        return sorted(steps, key=_rank)

    async def _step(self, key: str, changes: list[Change], chosen: set[Change]) -> Obj | None:
        edits = [await self._edit(change) for change in changes]
        edits = [edit for edit in edits if edit.before != edit.after and self._counts(key, edit)]
        if not edits:
            return None
        if key == REVOCATIONS and key != self._named:
            return _refusal("revocations are taken back only if you name this object")
        stored = await self._past.object(key, self._past.span.last)
        current, kind = self._content(key, stored), self._kinds.get(Target.of(key).resource)
        api_version = trees.get(stored or edits[0].before, "apiVersion")
        schema = next((v.schema for v in kind.versions if v.api_version == api_version), None) if kind else None
        created = next((change for change in changes if change.action == "create"), None)
        in_use = bool(stored and created and await self._in_use(created, chosen))
        wanted, conflicts = await asyncio.to_thread(undo, edits, current, schema, in_use=in_use, force=self._force)
        if wanted and not stored and Target.of(key).resource == REQUESTS:
            return _refusal("it would ask for a certificate in your name")
        identity = {name: stored["metadata"][name] for name in ("uid", "resourceVersion")} if stored else {}
        step: Obj = {"before": current, "after": wanted, "conflicts": conflicts, "preconditions": identity}
        if wanted and not stored:
            step |= await self._detached(Target.of(key).resource, wanted)
            step["managedFields"] = _managers(await self._past.object(key, changes[-1].revision - 1))
        return step

    async def _detached(self, resource: GroupResource, obj: Obj) -> Obj:
        """Returns what differs in the step of a claim, a volume or a token that comes back: each was bound to a uid."""
        annotations: Obj = obj["metadata"].get("annotations", {})
        if resource == SECRETS and obj.get("type") == TOKEN and ACCOUNT_UID in annotations:
            key = Target(ACCOUNTS, obj["metadata"]["namespace"], annotations[ACCOUNT_NAME]).keys
            account = await self._past.object(key, self._past.span.last)
            if trees.get(account, "metadata", "uid") != annotations[ACCOUNT_UID]:
                return {"after": _without_token(obj), "warning": "its service account was deleted; it gets a new token"}
        if resource == VOLUMES:
            return {"after": reserved_volume(obj)}
        if resource == CLAIMS and (name := obj["spec"].get("volumeName")):
            volume = await self._past.object(Target(VOLUMES, "", name).keys, self._past.span.last)
            claim, warning = unbound_claim(obj, volume)
            return {"after": claim, "warning": warning}
        return {}

    def _counts(self, key: str, edit: Edit) -> bool:
        return key == self._named or (self._by_author and edit.before is None) or not follows(edit)

    async def _edit(self, change: Change) -> Edit:
        key, revision = change.key, change.revision
        before = None if change.action == "create" else await self._past.object(key, revision - 1)
        after = None if change.action == "delete" else await self._past.object(key, revision)
        return Edit(self._content(key, before), self._content(key, after))

    def _content(self, key: str, obj: Obj | None) -> Obj | None:
        kind = self._kinds.get(Target.of(key).resource)
        return content(obj, status=kind is None or not kind.has_subresource("status")) if obj else None

    async def _deleted_with(self, change: Change) -> list[Change]:
        """Returns what the cluster did to the content of a namespace or definition because a change deleted that."""
        if not (await self._edit(change)).deletes:
            return []
        ends = await self._past.logged(Filter(change.key, change.revision - 1), lambda each: each.action == "delete")
        gone = ends[-1].revision if ends else 0
        keys, namespace = _inside(Target.of(change.key))
        found = await self._past.changes(Filter(keys, change.revision, gone), namespace)
        return [each for each in found if is_system(each.user)]

    async def _in_use(self, created: Change, chosen: set[Change]) -> bool:
        """Whether changes that stay have left something in an object since its creation. Raises NotKeptError."""
        past, target = self._past, Target.of(created.key)
        if created.revision <= past.span.first:
            raise past.span.too_old()

        async def staying(keys: str) -> list[Change]:
            later = Filter(keys, created.revision)
            return await past.logged(later, lambda change: change not in chosen and not is_system(change.user))

        if await self.latest(await staying(created.key)):
            return True
        if target.resource not in CONTAINERS:
            return False
        keys, namespace = _inside(target)
        for key in {change.key for change in await staying(keys)}:
            if namespace in ("", Target.of(key).namespace) and await past.object(key, past.span.last):
                return True
        return False


def _refusal(why: str) -> Obj:
    return {"before": None, "after": None, "conflicts": [why]}


def _without_token(secret: Obj) -> Obj:
    """Returns a service account's Secret for the controller to fill. It would delete one that names an account's old uid."""
    secret = trees.copy(secret)
    del secret["metadata"]["annotations"][ACCOUNT_UID]
    secret.get("data", {}).pop("token", None)
    return secret


def _managers(obj: Obj | None) -> list[Obj]:
    """Returns who had an object's fields, if it was applied on the server's side: the next apply would conflict with undo."""
    entries: list[Obj] = trees.get(obj, "metadata", "managedFields", default=[])
    applied = any(entry["operation"] == "Apply" for entry in entries)
    return [entry for entry in entries if entry.get("subresource") != "status"] if applied else []


def _inside(container: Target) -> tuple[str, str]:
    """Returns the prefix and the namespace of what a namespace or a definition holds."""
    if container.resource == NAMESPACES:
        return ROOT, container.name
    plural, _, group = container.name.partition(".")
    return resource_prefix(GroupResource(group, plural)), ""


def _rank(step: Obj) -> tuple[int, int]:
    """Sorts what others need before them, and deletions after that and the other way round.

    A gate comes back last of all, and is changed or removed first."""
    resource = step["resource"]
    if resource in GATES:
        return (3 if step["before"] is None else 0), 0
    rank = NEEDED_FIRST.index(resource) if resource in NEEDED_FIRST else len(NEEDED_FIRST)
    return (2, -rank) if step["after"] is None else (1, rank)
