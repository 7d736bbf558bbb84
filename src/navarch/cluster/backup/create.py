"""Makes a backup of a data folder and its store. It only reads them, so the servers may run, or not."""

from __future__ import annotations

import asyncio
import sqlite3
import time
from collections.abc import Callable, Collection, Generator, Iterator
from contextlib import closing, suppress
from pathlib import Path

import orjson

from navarch import __version__
from navarch.cluster import data_format
from navarch.cluster.backup.repository import Manifest, Record, Repository
from navarch.cluster.errors import ClusterError
from navarch.history import config as history
from navarch.history.log import Log, Span
from navarch.host.files import exclusively
from navarch.store import engines
from navarch.store.interface import OWN, CompactedError, Page

SETTINGS = ("cluster.json", data_format.FILE, "*.yaml", "*.crt", "tokens.csv", "token-webhook.kubeconfig")
FOLDERS = ("pki", "registries")
"""What a backup has of a data folder's files."""
ENCRYPTION = "encryption.yaml"
KUBE_SYSTEM = "/registry/core/namespaces/kube-system"
HISTORY_SECONDS = 10.0
"""How long the log of changes gets to catch up with the snapshot."""


def create(
    repository: Repository, folder: Path, store: engines.StoreAddress, warn: Callable[[str], None], full: bool = False
) -> Manifest:
    """`full` also writes the chunks that are there. Raises ClusterError, OSError and UnavailableError."""
    data_format.refuse_half_restored(folder)
    if not (folder / "pki").is_dir():
        raise ClusterError(f"{folder} is not the data folder of an API server")
    if isinstance(store, Path) and not store.exists():
        raise ClusterError(f"there is no {store}; where the objects are in an etcd, name it with --store")
    if data_format.is_isolated(folder):
        raise ClusterError(
            "this is an isolated copy, which must not pass for its cluster; first: navarch backup activate"
        )
    number = data_format.check(folder)

    def write_chunks(present: Collection[str]) -> Manifest:
        present = () if full else present
        began, files, snapshot = time.time(), _files(folder), _Snapshot()
        with closing(_pages(store)) as pages:
            objects = repository.write_records(snapshot.records(pages), present)
        if snapshot.cluster is None:
            raise ClusterError(f"the store {store} has no cluster in it")
        if ENCRYPTION not in files:
            warn(f"{folder} has no {ENCRYPTION}: keep the file with the keys of Secrets yourself")
        elif files[ENCRYPTION] != (folder / ENCRYPTION).read_bytes():
            raise ClusterError("the keys of Secrets have changed during the backup; run it again")
        if (folder / data_format.BOX).is_dir():
            warn(
                f"this backup has nothing of AWS in a box, such as buckets and volumes: that is in {folder / data_format.BOX}"
            )
        logs = [*folder.glob(history.FILE), *sorted(folder.glob(f"planes/*/{history.FILE}"))]
        changes, span = _write_history(repository, logs, snapshot.revision, present)
        if logs and not span:
            warn("history is damaged or does not reach the present, so this backup has no earlier moments")
        return Manifest(
            time=began,
            revision=snapshot.revision,
            cluster=snapshot.cluster,
            data_format=number,
            version=__version__,
            files=files,
            objects=objects,
            count=snapshot.count,
            size=snapshot.size,
            history=changes,
            span=span,
        )

    return repository.add(write_chunks)


def _files(folder: Path) -> dict[str, bytes]:
    patterns = (*SETTINGS, *(f"{name}/**/*" for name in FOLDERS))
    with exclusively(folder / "pki"):
        paths = [path for pattern in patterns for path in folder.glob(pattern) if path.is_file()]
        return {str(path.relative_to(folder)): path.read_bytes() for path in paths}


class _Snapshot:
    """Reads a store, and notes what the manifest says of it."""

    def __init__(self) -> None:
        self.revision = self.count = self.size = 0
        self.cluster: str | None = None

    def records(self, pages: Iterator[Page]) -> Iterator[Record]:
        for page in pages:
            self.revision = page.revision
            for key, value, _, _ in page.kvs:
                if key == KUBE_SYSTEM:
                    self.cluster = orjson.loads(value)["metadata"]["uid"] if value.startswith(b"{") else ""
                if not key.startswith(OWN):
                    self.count += 1
                    self.size += len(value)
                    yield key, value


def _pages(store: engines.StoreAddress) -> Generator[Page]:
    with asyncio.Runner() as runner:
        pages = engines.snapshot(store)

        async def following() -> Page | None:
            return await anext(pages, None)

        try:
            while page := runner.get_loop().run_until_complete(following()):
                yield page
        except CompactedError:
            raise ClusterError("etcd was compacted during the backup; the next one has less to write") from None


def _write_history(
    repository: Repository, logs: list[Path], revision: int, present: Collection[str]
) -> tuple[list[str], Span | None]:
    """Takes the first log that reaches the revision."""
    deadline = time.monotonic() + HISTORY_SECONDS
    while logs and time.monotonic() < deadline:
        for file in logs:
            with suppress(sqlite3.Error), closing(Log(file)) as log:
                if (span := log.span()).first <= revision <= span.last:
                    span = span._replace(last=revision)
                    return repository.write_records(log.rows(span), present), span
        time.sleep(0.1)
    return [], None
