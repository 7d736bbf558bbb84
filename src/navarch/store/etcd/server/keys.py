"""etcd's keys, ranges and headers in the store's terms."""

from __future__ import annotations

from os.path import commonprefix
from typing import NamedTuple

import grpc

from navarch.machinery.types import Obj
from navarch.store.etcd.messages import EVERYTHING
from navarch.store.interface import KV, Page, Store

MEMBER = 1
"""The id of the only member, and of its cluster."""


class RefusedError(Exception):
    """A request is refused. Clients know etcd's errors by their code and their exact words."""

    def __init__(self, words: str, code: grpc.StatusCode = grpc.StatusCode.INVALID_ARGUMENT) -> None:
        super().__init__(f"etcdserver: {words}")
        self.code = code


def unsupported(what: str) -> RefusedError:
    return RefusedError(f"the embedded store does not support {what}", grpc.StatusCode.UNIMPLEMENTED)


def header(revision: int) -> Obj:
    return {"cluster_id": MEMBER, "member_id": MEMBER, "revision": revision, "raft_term": 1}


def key_of(request: Obj) -> str:
    try:
        return request["key"].decode()
    except KeyError:
        raise RefusedError("key is not provided") from None
    except UnicodeDecodeError:
        raise unsupported("keys that are not UTF-8") from None


def key_value(kv: KV, keys_only: bool = False) -> Obj:
    """Returns a KeyValue message. The store does not count a key's changes: `version` starts at 1 and grows in larger steps."""
    return {
        "key": kv.key.encode(),
        "value": b"" if keys_only else bytes(kv.value),
        "create_revision": kv.create_revision,
        "mod_revision": kv.mod_revision,
        "version": kv.mod_revision - kv.create_revision + 1 if kv.create_revision else 0,
    }


class KeyRange(NamedTuple):
    """The keys from `first` to before `end`; without an end, `first` alone."""

    first: str
    end: bytes

    @staticmethod
    def of(request: Obj) -> KeyRange:
        return KeyRange(key_of(request), request.get("range_end", b""))

    def has(self, key: str) -> bool:
        if not self.end:
            return key == self.first
        return key >= self.first and (self.end == EVERYTHING or key.encode() < self.end)

    def prefix(self) -> tuple[str, bool]:
        """Returns what all keys of the range begin with, and whether the range goes on to the last such key."""
        if not self.end:
            return self.first, False
        if self.end == EVERYTHING:
            return "", True
        stem = self.first.encode()[: len(self.end)]
        if stem.isascii() and stem[:-1] + bytes([stem[-1] + 1]) == self.end:
            return stem.decode(), True
        return commonprefix([self.first, self.end.decode(errors="surrogateescape")]), False  # noqa: RUF071 - keys are no paths

    async def read(self, store: Store, revision: int, limit: int = 0) -> Page:
        if not self.end:
            found = await store.get(self.first, revision)
            return Page(revision, [found] if found else [], 0)
        prefix, whole = self.prefix()
        page = await store.range(prefix, start=self.first, limit=limit if whole else 0, revision=revision)
        if whole:
            return page
        inside = [kv for kv in page.kvs if self.has(kv.key)]
        kvs = inside[: limit or None]
        return Page(revision, kvs, len(inside) - len(kvs))
