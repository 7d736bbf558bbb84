"""Restores a data folder. The backup is unpacked beside what is there, which verifies it; only then do the two change places."""

from __future__ import annotations

import asyncio
import shutil
import sqlite3
import tempfile
import time
from collections.abc import AsyncGenerator, Callable, Generator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from itertools import chain
from pathlib import Path

from navarch.cluster import data_format, planes
from navarch.cluster.backup import moments, revocations
from navarch.cluster.backup.create import ENCRYPTION, FOLDERS, SETTINGS
from navarch.cluster.backup.repository import Manifest, Repository
from navarch.cluster.data_format import DATABASE, ETCD_VOTERS, RESTORING, WITHHELD
from navarch.cluster.errors import ClusterError
from navarch.history import config as history
from navarch.history.log import Log, rollback
from navarch.host.files import exclusively, private_folder, sync_folder, write_atomically
from navarch.store import engines, sqlitefile
from navarch.store.encryption import configuration as encryption
from navarch.store.encryption.transformers import SEALED, DecryptionError
from navarch.store.fill import fill
from navarch.store.interface import KV

IDENTITIES = ("identity", "nodes/*/identity", "admin.kubeconfig")
"""What is signed by the authority and lies outside its folder. A start makes it anew."""
STORES = (DATABASE, f"{DATABASE}-*", f"{history.FILE}*", "etcd", ETCD_VOTERS, "planes", data_format.STORE_ELSEWHERE)
OLD_PLANES = "/registry/core/configmaps/{}/{}".format(*planes.CONFIG_MAP)
"""Left out, or balancers would lead to the old control planes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Restore:
    """A request to restore a backup. Carrying it out raises ClusterError, OSError, and what `fill` raises."""

    repository: Repository
    backup: Manifest
    moment: moments.Moment | None
    isolated: bool
    replaces: bool
    say: Callable[[str], None]


def into_folder(asked: Restore, folder: Path, store: engines.StoreAddress | None) -> None:
    """Restores the data folder of `navarch apiserver`."""
    private_folder(folder)
    with sqlitefile.exclusive(folder / DATABASE), unpacked(asked, folder) as (stage, above):
        (stage / "cluster.json").unlink(missing_ok=True)
        if store and store != folder.absolute() / DATABASE:
            move_objects(stage / DATABASE, store, above)
        with swapped(stage, folder, asked.say):
            pass


@contextmanager
def unpacked(asked: Restore, folder: Path) -> Generator[tuple[Path, int]]:
    """Yields a new data folder inside the old one, and the revision above which its objects are."""
    backup, stage = asked.backup, folder / ".restore-draft"
    if _replaceable(folder) and not asked.replaces and not (folder / RESTORING).exists():
        raise ClusterError(f"{folder} has a cluster's data; --replace puts that aside, once the backup is verified")
    above = moments.revision_ahead(backup, _highest_revision(asked.repository, folder), time.time())
    private_folder(folder)
    with exclusively(folder):
        shutil.rmtree(stage, ignore_errors=True)
        try:
            _write_files(asked, stage)
            changes = _changes_back(asked, stage / history.FILE) | {OLD_PLANES: None}
            asyncio.run(
                fill(stage / DATABASE, _with_revocations(asked, _objects(asked, changes), folder, stage), above)
            )
            data_format.prepare(stage)
            if asked.isolated:
                (stage / "pki").rename(stage / WITHHELD)
            yield stage, above
        finally:
            shutil.rmtree(stage, ignore_errors=True)


def _highest_revision(repository: Repository, folder: Path) -> int:
    seen = [each.revision for each in repository.readable()]
    with suppress(sqlite3.Error), closing(Log(folder / history.FILE)) as log:
        seen.append(log.span().last)
    return max(seen, default=0)


def _write_files(asked: Restore, stage: Path) -> None:
    for name, data in asked.backup.files.items():
        if not (stage / name).resolve().is_relative_to(stage.resolve()):
            raise ClusterError(f"the backup has a file outside its data folder: {name}")
        write_atomically(stage / name, data)
    for each in stage.glob("**/"):
        sync_folder(each)
    if asked.isolated and any(transformer.asks for _, transformer in _keys(asked.backup)):
        raise ClusterError("this cluster needs its KMS, which an isolated copy may not call; see --old-cluster-is-gone")


def _keys(backup: Manifest) -> encryption.Rules:
    """Returns no rules where the keys are kept elsewhere, or cannot be used: the server says what is wrong with them."""
    with suppress(KeyError, encryption.BadEncryption):
        return encryption.parse(backup.files[ENCRYPTION])
    return ()


def _opens(keys: encryption.Rules, kv: KV) -> bool:
    """Whether the restored server can read a value, as far as that is known without asking a KMS."""
    if keys and not kv.value.startswith(SEALED + b"kms:"):
        try:
            encryption.transformer_of(keys, kv.key).decrypt(kv.value, kv.key.encode())
        except DecryptionError:
            return False
    return True


def _changes_back(asked: Restore, file: Path) -> dict[str, KV | None]:
    """Returns what takes the backup's objects to the moment. `file` is room for its log."""
    backup, moment = asked.backup, asked.moment
    if moment is None or backup.span is None:
        return {}
    with sqlitefile.explained(file):
        with closing(Log(file, writable=True)) as log:
            log.load(backup.span, chain.from_iterable(asked.repository.records(backup.history)))
            revision = moment if isinstance(moment, int) else log.revision_at(moment.timestamp())
        found = rollback(file, backup.revision, revision)
    for each in list(file.parent.glob(f"{file.name}*")):
        each.unlink()
    keys, lost = _keys(backup), dict.fromkeys(found.purged, "was purged")
    lost |= {key: "needs a key that was removed" for key, kv in found.values.items() if kv and not _opens(keys, kv)}
    for key, why in lost.items():
        asked.say(f"The past of {key.removeprefix('/registry/')} {why}: it is as when the backup was made.")
    return {key: kv for key, kv in found.values.items() if key not in lost}


async def _objects(asked: Restore, changes: dict[str, KV | None]) -> AsyncGenerator[Sequence[KV]]:
    for records in asked.repository.records(asked.backup.objects):
        yield [KV(key, value, 0, 0) for key, value in records if key not in changes]
        await asyncio.sleep(0)  # lets Ctrl-C through
    yield [kv for kv in changes.values() if kv]


async def _with_revocations(
    asked: Restore, objects: AsyncGenerator[Sequence[KV]], folder: Path, stage: Path
) -> AsyncGenerator[Sequence[KV]]:
    """Passes the objects on, and last the deny-list, with what was revoked later."""
    restored = None
    async for kvs in objects:
        restored = next((kv.value for kv in kvs if kv.key == revocations.KEY), restored)
        yield [kv for kv in kvs if kv.key != revocations.KEY]
    later = revocations.later_lists(asked.repository, asked.backup, folder / DATABASE)
    if value := revocations.carry_over(restored, later, stage / "pki", asked.say):
        yield [KV(revocations.KEY, value, 0, 0)]


def move_objects(file: Path, store: engines.StoreAddress, above: int) -> None:
    asyncio.run(fill(store, (page.kvs async for page in engines.snapshot(file)), above))
    for each in [file, *file.parent.glob(f"{file.name}-*")]:
        each.unlink()


def _replaceable(folder: Path) -> list[Path]:
    return [path for pattern in (*SETTINGS, *FOLDERS, *STORES, *IDENTITIES, WITHHELD) for path in folder.glob(pattern)]


@contextmanager
def swapped(stage: Path, folder: Path, say: Callable[[str], None]) -> Generator[None]:
    """Puts the old data aside, and the new in its place. No server starts on the folder until the block has ended well."""
    (folder / RESTORING).touch()
    sync_folder(folder)
    if _replaceable(folder):
        aside = Path(tempfile.mkdtemp(dir=folder, prefix=time.strftime("replaced-%Y%m%d-%H%M%S-", time.gmtime())))
        _move(folder, aside)
        say(f"What was there is in {aside}; remove it when you need it no more.")
    _move(stage, folder)
    yield
    (folder / RESTORING).unlink()
    sync_folder(folder)


def _move(source: Path, target: Path) -> None:
    for path in _replaceable(source):
        moved = target / path.relative_to(source)
        moved.parent.mkdir(parents=True, exist_ok=True)
        path.rename(moved)
    sync_folder(target)


def end_isolation(folder: Path) -> None:
    """Gives a stopped copy the authorities of its cluster. The last step alone decides, so after a crash it can run again."""
    with sqlitefile.exclusive(folder / DATABASE):
        for path in [path for pattern in (*IDENTITIES, "pki") for path in folder.glob(pattern)]:
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink()
        (folder / WITHHELD).rename(folder / "pki")
        sync_folder(folder)
