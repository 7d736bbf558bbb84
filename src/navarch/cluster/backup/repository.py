"""A repository has the backups of one cluster. Source of the idea: restic.

A backup is a manifest, which names chunks and is written after them. A chunk is a run of records, named by its content, so
backups share what has not changed, and none depends on another.
"""

from __future__ import annotations

import re
import secrets
import time
from collections import deque
from collections.abc import Callable, Collection, Generator, Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, NamedTuple, TypeVar
from zlib import crc32

from msgspec import ValidationError, msgpack

from navarch.cluster.backup.sealing import Key, UnreadableError, WrongKeyError
from navarch.cluster.backup.storage import MAX_BYTES, Storage
from navarch.cluster.errors import ClusterError
from navarch.history.log import Span

T = TypeVar("T")
R = TypeVar("R")
Record = tuple[Any, ...]
"""Its first field decides whether a chunk ends with it."""
CHUNK_BYTES = 512 << 10
"""On average; the largest have four times as much, and one record."""
READERS = 4
ID = re.compile(r"\d{8}-\d{6}-\d{6}")
CHUNK = re.compile(r"[0-9a-f]{40}|\.[0-9a-f]{40}\.\w+")
"""Also one that a crash has left half written."""


class Lock(NamedTuple):
    """Any number may write, or sweep, but never both. A holder gives up after half of its time, since clocks differ."""

    name: str
    seconds: int


WRITING, SWEEPING = Lock("writing", 24 * 3600), Lock("sweeping", 600)


@dataclass(frozen=True, slots=True, kw_only=True)
class Manifest:
    time: float
    revision: int
    cluster: str
    """The uid of the namespace kube-system; empty where namespaces are encrypted."""
    data_format: int
    version: str
    files: dict[str, bytes]
    objects: list[str]
    count: int
    size: int
    """The chunks of keys and values, how many those are, and their bytes."""
    history: list[str]
    span: Span | None
    """The chunks of the log of changes, and what it covers."""

    @property
    def id(self) -> str:
        return f"{datetime.fromtimestamp(self.time, UTC):%Y%m%d-%H%M%S-%f}"

    @property
    def chunks(self) -> list[str]:
        return [*self.objects, *self.history]


class Repository:
    """Calls raise OSError and ClusterError."""

    def __init__(self, storage: Storage, key: Key) -> None:
        self.storage, self._key = storage, key
        self.written = 0
        """The bytes of the chunks that were added."""

    # -- reading

    def ids(self) -> list[str]:
        """Returns those of all backups, oldest first."""
        return [name for name in self.storage.names("backups") if ID.fullmatch(name)]

    def manifest(self, id: str) -> Manifest:
        try:
            return msgpack.decode(self._read(f"backups/{id}"), type=Manifest)
        except ValidationError:
            raise UnreadableError(f"backup {id} needs a newer Navarch") from None

    def readable(self) -> list[Manifest]:
        """Returns the manifests that are whole, oldest first. Raises WrongKeyError where the key fits none."""
        found: list[Manifest] = []
        wrong_key = None
        for id in self.ids():
            try:
                found.append(self.manifest(id))
            except WrongKeyError as error:
                wrong_key = error
            except UnreadableError:
                continue
        if wrong_key and not found:
            raise wrong_key
        return found

    def records(self, chunks: Sequence[str]) -> Iterator[list[Record]]:
        """Yields the verified content of each chunk."""
        for data in _overlapped(self._read, (f"chunks/{name}" for name in chunks), READERS):
            yield msgpack.decode(data, type=list[Record])

    def damage(self, id: str, verified: set[str]) -> str:
        """Returns why a backup cannot be read; empty where it is whole. It skips the chunks in `verified`, and adds its own."""
        try:
            chunks = [name for name in self.manifest(id).chunks if name not in verified]
            for name, _ in zip(chunks, self.records(chunks), strict=True):
                verified.add(name)
        except UnreadableError as error:
            return str(error)
        return ""

    def _read(self, name: str) -> bytes:
        try:
            return self._key.unseal(name, self.storage.read(name))
        except FileNotFoundError:
            raise UnreadableError(f"the backup's file {name} is missing") from None

    # -- writing

    def add(self, write_chunks: Callable[[Collection[str]], Manifest]) -> Manifest:
        """Adds a backup. `write_chunks` gets the names of those that are there, which nobody deletes meanwhile."""
        others = {each.cluster for each in self.readable()} - {""}
        with self._holding(WRITING) as deadline:
            if self._is_held(SWEEPING):
                raise ClusterError(f"{self.storage} is being pruned, for ten minutes at most; try again then")
            manifest = write_chunks(set(self.storage.names("chunks")))
            if manifest.cluster and others - {manifest.cluster}:
                raise ClusterError(f"{self.storage} has the backups of another cluster; choose another place")
            if time.time() > deadline:
                raise ClusterError("the backup has taken too long; the next one goes on from what it has written")
            self._write(f"backups/{manifest.id}", msgpack.encode(manifest))
        return manifest

    def write_records(self, records: Iterable[Record], present: Collection[str]) -> list[str]:
        """Returns the names of their chunks."""

        def keep(data: bytes) -> tuple[str, int]:
            name = self._key.name_of(data)
            return name, 0 if name in present else self._write(f"chunks/{name}", data)

        kept = list(_overlapped(keep, _chunks(records), self.storage.writers))
        self.written += sum(size for _, size in kept)
        return [name for name, _ in kept]

    def _write(self, name: str, data: bytes) -> int:
        sealed = self._key.seal(name, data)
        if len(sealed) > MAX_BYTES:
            raise ClusterError(f"{name} would be too large to be read; move large files out of the cluster's folder")
        self.storage.write(name, sealed)
        return len(sealed)

    def forget(self, ids: Iterable[str]) -> bool:
        """Deletes backups, and the chunks that no other needs. Returns False where some of those have to wait for the next time."""
        for id in ids:
            self.storage.delete(f"backups/{id}")
        with self._holding(SWEEPING) as deadline:
            if self._is_held(WRITING):
                return False
            needed = {name for id in self.ids() for name in self.manifest(id).chunks}
            for name in filter(CHUNK.fullmatch, set(self.storage.names("chunks")) - needed):
                if time.time() > deadline:
                    return False
                self.storage.delete(f"chunks/{name}")
        return True

    @contextmanager
    def _holding(self, lock: Lock) -> Generator[float]:
        """Yields the holder's deadline. Each writes its lock before it looks for the other kind, so one of two sees the other."""
        now = int(time.time())
        self.storage.write(name := f"locks/{lock.name}-{now}-{secrets.token_hex(8)}", b"")
        try:
            yield now + lock.seconds / 2
        finally:
            with suppress(OSError, ClusterError):  # it runs out
                self.storage.delete(name)

    def _is_held(self, lock: Lock) -> bool:
        for name in self.storage.names("locks"):
            if found := re.fullmatch(rf"{lock.name}-(\d+)-\w+", name):
                if abs(time.time() - int(found[1])) < lock.seconds:
                    return True
                self.storage.delete(f"locks/{name}")
        return False


def _chunks(records: Iterable[Record]) -> Iterator[bytes]:
    """Cuts where a record says so itself, so that a change moves no cut far from it."""
    run: list[Record] = []
    total = 0
    for record in records:
        run.append(record)
        total += (size := len(msgpack.encode(record)))
        if crc32(msgpack.encode(record[0])) % CHUNK_BYTES < size or total > 4 * CHUNK_BYTES:
            yield msgpack.encode(run)
            run, total = [], 0
    if run:
        yield msgpack.encode(run)


def _overlapped(work: Callable[[T], R], items: Iterable[T], count: int) -> Iterator[R]:
    """Maps in order, with a few items under way at once."""
    with ThreadPoolExecutor(count) as threads:
        under_way: deque[Future[R]] = deque()
        for item in items:
            under_way.append(threads.submit(work, item))
            if len(under_way) > count:
                yield under_way.popleft().result()
        yield from (each.result() for each in under_way)
