"""The KV service. A transaction is optimistic: it is judged at one revision, and committed if what it read is unchanged."""

from __future__ import annotations

import operator
from collections.abc import Sequence
from contextlib import suppress

from navarch.machinery.types import Obj
from navarch.store.etcd.backend import NOTE
from navarch.store.etcd.server.keys import KeyRange, RefusedError, header, key_of, key_value, unsupported
from navarch.store.etcd.server.leases import Leases
from navarch.store.interface import KV, ConflictError, Store, UnavailableError, Write

ATTEMPTS = 100
RELATIONS = dict(enumerate((operator.eq, operator.gt, operator.lt, operator.ne)))
TARGETS = dict(enumerate(("version", "create_revision", "mod_revision", "value")))
DESCENDING = 2
UNSUPPORTED = frozenset(
    ("sort_target", "min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision")
) | {"ignore_value", "ignore_lease"}


class KvService:
    def __init__(self, store: Store, leases: Leases) -> None:
        self._store, self._leases = store, leases

    async def range(self, request: Obj) -> Obj:
        return await self._alone("range", request)

    async def put(self, request: Obj) -> Obj:
        return await self._alone("put", request)

    async def delete_range(self, request: Obj) -> Obj:
        return await self._alone("delete_range", request)

    async def _alone(self, verb: str, request: Obj) -> Obj:
        return (await self.txn({"success": [{verb: request}]}))["responses"][0][verb]

    async def compact(self, request: Obj) -> Obj:
        await self._store.compact(request.get("revision", 0))
        return {"header": header(self._store.revision)}

    async def txn(self, request: Obj) -> Obj:
        for branch in ("success", "failure"):
            _check(request.get(branch, ()))
        for _ in range(ATTEMPTS):
            with suppress(ConflictError):
                return await self._attempt(request)
        raise UnavailableError("others keep changing the keys of this transaction")

    async def _attempt(self, request: Obj) -> Obj:
        before = after = self._store.revision
        compares = request.get("compare", ())
        compared = {key: await self._store.get(key, before) for key in map(key_of, compares)}
        succeeded = all(_holds(compare, compared[key_of(compare)]) for compare in compares)
        operations: Sequence[Obj] = request.get("success" if succeeded else "failure", ())
        doomed = [await self._doomed(operation, before) for operation in operations]
        puts = [operation["put"] for operation in operations if "put" in operation]
        if puts or any(doomed):
            after = await self._commit(puts, {kv.key: kv for kvs in doomed for kv in kvs}, compared)
            before = after - 1
        responses: list[Obj] = []
        seen = before
        for operation, deleted in zip(operations, doomed, strict=True):
            ((verb, asked),) = operation.items()
            if verb == "range":
                answer = await self._read(asked, seen)
            else:
                answer, seen = await self._written(verb, asked, deleted, before), after
            responses.append({verb: {"header": header(after), **answer}})
        return {"header": header(after), "succeeded": succeeded, "responses": responses}

    async def _doomed(self, operation: Obj, revision: int) -> Sequence[KV]:
        """Returns what an operation deletes."""
        if "delete_range" not in operation:
            return ()
        return (await KeyRange.of(operation["delete_range"]).read(self._store, revision)).kvs

    async def _commit(self, puts: Sequence[Obj], doomed: dict[str, KV], compared: dict[str, KV | None]) -> int:
        changes: list[tuple[str, bytes | None]] = [(key, None) for key in doomed]
        changes += [(key_of(put), put.get("value", b"")) for put in puts]
        changes += [(self._leases.attachment(put["lease"], key_of(put)), b"") for put in puts if "lease" in put]
        values = dict(changes)
        if len(values) < len(changes):
            raise RefusedError("duplicate key given in txn request")
        expected = {key: kv.mod_revision if kv else 0 for key, kv in (compared | doomed).items()}
        writes = [Write(key, value, expected.get(key)) for key, value in changes]
        writes += [Write(key, None, expected[key], only_checks=True) for key in expected.keys() - values]
        return (await self._store.commit(writes, values.get(NOTE) or b"")).revision

    async def _read(self, asked: Obj, now: int) -> Obj:
        limit = 1 if asked.get("count_only") else max(asked.get("limit", 0), 0)
        page = await KeyRange.of(asked).read(self._store, max(asked.get("revision", 0), 0) or now, limit)
        count = len(page.kvs) + page.remaining
        if asked.get("count_only"):
            return {"count": count}
        kvs = [key_value(kv, asked.get("keys_only", False)) for kv in page.kvs]
        return {"count": count, "kvs": kvs, "more": page.remaining > 0}

    async def _written(self, verb: str, asked: Obj, deleted: Sequence[KV], before: int) -> Obj:
        if verb == "delete_range":
            return {"deleted": len(deleted), "prev_kvs": [key_value(kv) for kv in deleted if asked.get("prev_kv")]}
        previous = await self._store.get(key_of(asked), before) if asked.get("prev_kv") else None
        return {"prev_kv": key_value(previous)} if previous else {}


def _check(operations: Sequence[Obj]) -> None:
    """Refuses what would get a wrong answer, before anything is written."""
    writing = [number for number, operation in enumerate(operations) if "range" not in operation]
    if writing and writing[-1] - writing[0] >= len(writing):
        raise unsupported("a read between two writes of a transaction")
    for operation in operations:
        if len(operation) != 1:
            raise unsupported("nested transactions")
        (asked,) = operation.values()
        key_of(asked)
        if options := UNSUPPORTED.intersection(asked):
            raise unsupported(min(options))
        if asked.get("sort_order") == DESCENDING:
            raise unsupported("descending order")
        if writing and "revision" in asked:
            raise unsupported("a read of the past in a transaction that writes")


def _holds(compare: Obj, kv: KV | None) -> bool:
    target, relation = TARGETS.get(compare.get("target", 0)), RELATIONS.get(compare.get("result", 0))
    if target is None or relation is None or "range_end" in compare:
        raise unsupported("comparing leases or ranges")
    if target == "value":
        return kv is not None and relation(kv.value, compare.get(target, b""))
    return relation(key_value(kv)[target] if kv else 0, compare.get(target, 0))
