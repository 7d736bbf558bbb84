"""`navarch backup` with the data folder of a server that runs."""

from __future__ import annotations

import asyncio
import importlib
import os
import shutil
import time
from collections.abc import Collection, Generator
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
from click.testing import CliRunner
from tests.support.processes import Processes

from navarch.cli.main import cli
from navarch.cluster import data_format, rotation
from navarch.cluster.backup import moments
from navarch.cluster.backup.repository import Manifest, Repository
from navarch.cluster.backup.revocations import later_lists
from navarch.cluster.backup.sealing import Key
from navarch.cluster.backup.storage import Folder
from navarch.cluster.errors import ClusterError, FormatError
from navarch.history.config import HistoryConfig
from navarch.history.recorder import Recorder
from navarch.machinery.clock import RealWorld
from navarch.machinery.deny_list import DENY_LIST
from navarch.store import sqlitefile
from navarch.store.encryption import configuration
from navarch.store.encryption.store import EncryptedStore
from navarch.store.interface import Write
from navarch.store.sqlite import SqliteStore

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


@dataclass(frozen=True)
class Backups:
    server: Processes
    where: str
    key: Path
    early_revision: str
    early_time: str
    """When there was the ConfigMap `early`, and not yet `late`."""

    def run(self, verb: str, *more: object, status: int = 0) -> str:
        words = [] if verb == "activate" else [self.where, "--key-file", self.key]
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(os, "nice", abs)  # it would slow all later tests
            done = CliRunner().invoke(cli, ["backup", verb, *map(str, (*words, *more))], catch_exceptions=False)
        assert done.exit_code == status, done.output
        return done.output

    def create(self, *more: object, status: int = 0) -> str:
        return self.run("create", "--data-dir", self.server.directory, *more, status=status)

    def repository(self) -> Repository:
        return Repository(Folder(Path(self.where)), Key(self.key))


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Generator[Backups]:
    server, folder = Processes(tmp_path_factory.mktemp("original")), tmp_path_factory.mktemp("kept")
    try:
        server.api_server()
        server.kubectl("create", "secret", "generic", "password", "--from-literal=a=b")
        revision = server.kubectl("create", "configmap", "early", "-o=jsonpath={.metadata.resourceVersion}")
        made = Backups(server, str(folder / "backups"), folder / "key", revision, datetime.now(UTC).isoformat())
        server.kubectl("delete", "configmap", "early")
        server.kubectl("create", "configmap", "late")
        assert "is a new key" in made.create()
        yield made
    finally:
        server.stop()


@pytest.fixture
def backups(original: Backups, tmp_path: Path) -> Backups:
    return replace(original, where=str(shutil.copytree(original.where, tmp_path / "backups")))


@pytest.fixture
def copy(tmp_path: Path) -> Generator[Processes]:
    yield (made := Processes(tmp_path / "copy"))
    made.stop()


def config_maps(folder: Path) -> list[str]:
    keys = sqlitefile.summary(folder / "store.db").heads
    return [key.rpartition("/")[2] for key in keys if "/configmaps/default/" in key]


def content(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_a_copy_is_isolated_until_it_takes_over_and_old_revisions_are_gone(backups: Backups, copy: Processes) -> None:
    def asked_by_old_admin() -> str:
        server = copy.kubectl("config", "view", "-o=jsonpath={.clusters[0].cluster.server}")
        old = "--kubeconfig", str(backups.server.kubeconfig), "--server", server, "--insecure-skip-tls-verify"
        return copy.kubectl("get", "--raw", f"{CONFIG_MAPS}/late", *old, check=False)

    seen = backups.server.kubectl("create", "namespace", "lost", "-o=jsonpath={.metadata.resourceVersion}")
    backups.run("restore", "--data-dir", copy.directory)
    copy.api_server()
    assert copy.get("secret", "password")["data"] == {"a": "Yg=="}
    assert "ConfigMap" not in asked_by_old_admin()
    assert "isolated copy" in backups.run("create", "--data-dir", copy.directory, status=1)
    assert "stop that first" in backups.run("activate", "--data-dir", copy.directory, status=1)
    copy.stop()
    backups.run("activate", "--data-dir", copy.directory)
    copy.api_server()
    assert "ConfigMap" in asked_by_old_admin()
    assert '"code":410' in copy.kubectl("get", "--raw", f"{CONFIG_MAPS}?watch=1&resourceVersion={seen}")


def test_a_backup_says_that_it_has_nothing_of_the_box(backups: Backups) -> None:
    assert "AWS in a box" not in backups.create()
    (box := backups.server.directory / data_format.BOX).mkdir()
    try:
        assert "Warning: this backup has nothing of AWS in a box" in backups.create()
    finally:
        box.rmdir()


def test_each_restore_is_of_its_moment_and_ahead_of_the_last(backups: Backups, tmp_path: Path) -> None:
    last = 0
    for at, names in ((backups.early_revision, ["early"]), ("", ["late"]), (backups.early_time, ["early"])):
        backups.run("restore", "--data-dir", folder := tmp_path / str(last), *(["--at", at] if at else []))
        found = sqlitefile.summary(folder / "store.db")
        assert config_maps(folder) == names and min(head.revision for head in found.heads.values()) > last
        last = found.revision
    assert "no backup has that moment" in backups.run("restore", "--data-dir", tmp_path, "--at", "48h", status=1)


def test_a_wrong_clock_takes_no_revision_back(backups: Backups) -> None:
    (backup,) = backups.repository().readable()
    seen = moments.revision_ahead(backup, 0, backup.time + 3600)
    assert moments.revision_ahead(backup, seen, backup.time + 60) > seen
    with pytest.raises(ClusterError, match="clock"):
        moments.revision_ahead(backup, 0, 0)


def test_damage_to_any_file_is_refused_and_what_is_there_stays(backups: Backups, copy: Processes) -> None:
    restore = "--data-dir", copy.directory, "--at", backups.early_revision, *backups.repository().ids()
    backups.run("restore", *restore)
    before, files = content(copy.directory), content(Path(backups.where))
    assert "--replace" in backups.run("restore", *restore, status=1)
    for path, data in files.items():
        another = next(each for each in files.values() if each != data)
        for damaged in (b"", data[:-1], data[:50] + bytes([data[50] ^ 1]) + data[51:], another):
            path.write_bytes(damaged)
            assert "damaged or cut short" in backups.run("verify", status=1)
            assert "damaged or cut short" in backups.run("restore", *restore, "--replace", status=1)
        path.write_bytes(data)
    next(Path(backups.where).glob("chunks/*")).unlink()
    assert "is missing" in backups.run("restore", *restore, "--replace", status=1)
    assert content(copy.directory) == before


def test_another_key_cluster_or_format_is_refused(backups: Backups, tmp_path: Path) -> None:
    wrong = replace(backups, key=tmp_path / "wrong")
    wrong.key.write_text("0" * 64)
    for said in (wrong.create(status=1), *(wrong.run(verb, status=1) for verb in ("ls", "verify", "restore"))):
        assert "is not the key" in said
    repository = backups.repository()
    later = replace(repository.readable()[0], time=time.time(), data_format=99, version="9.0")
    with pytest.raises(ClusterError, match="another cluster"):
        repository.add(lambda _: replace(later, cluster="another"))
    repository.add(lambda _: later)
    assert "needs Navarch 9.0" in backups.run("restore", "--data-dir", tmp_path / "new", status=1)


def test_no_server_starts_on_a_restore_that_broke_off(backups: Backups, copy: Processes) -> None:
    folder, rename = copy.directory, Path.rename

    def failing(path: Path, target: Path) -> Path:
        if target == folder / "store.db":
            raise OSError("the disk fails")
        return rename(path, target)

    backups.run("restore", "--data-dir", folder, "--at", backups.early_revision)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Path, "rename", failing)
        with pytest.raises(OSError, match="the disk fails"):
            backups.run("restore", "--data-dir", folder, "--replace")
    with pytest.raises(FormatError, match="has not ended"):
        data_format.prepare(folder)
    with pytest.raises(FormatError, match="has not ended"):
        backups.run("create", "--data-dir", folder)
    backups.run("restore", "--data-dir", folder)
    data_format.prepare(folder)
    (aside,) = folder.glob("replaced-*/store.db")
    assert (config_maps(aside.parent), config_maps(folder)) == (["early"], ["late"])


def test_little_is_written_again_and_pruning_spares_a_backup_under_way(backups: Backups) -> None:
    repository = backups.repository()
    (first,) = repository.readable()
    records = [(f"/registry/{number}", bytes(10_000)) for number in range(1000)]
    unused = repository.write_records(records, ())

    def write_chunks(present: Collection[str]) -> Manifest:
        assert not repository.forget([first.id])
        return replace(first, time=time.time(), objects=repository.write_records(records[1:], present))

    whole = repository.written
    second = repository.add(write_chunks)
    assert repository.written - whole < whole / 3 and unused[0] not in second.chunks
    assert repository.forget([]) and repository.storage.names("chunks") == sorted(second.chunks)
    assert backups.run("verify") == f"{second.id}  whole\n"


def test_backups_lie_in_s3(original: Backups, tmp_path: Path) -> None:
    moto, boto3 = map(importlib.import_module, ("moto", "boto3"))
    backups = replace(original, where="s3://bucket/of/ours")
    with moto.mock_aws():
        assert "bucket does not exist" in backups.create(status=1)
        boto3.client("s3", region_name="us-east-1").create_bucket(Bucket="bucket")
        ids = [backups.create("--keep", 2).split()[1].rstrip(":") for _ in range(3)]
        assert [line.split()[0] for line in backups.run("ls").splitlines()[1:]] == ids[1:]
        backups.run("verify")
        backups.run("restore", "--data-dir", tmp_path)
    assert config_maps(tmp_path) == ["late"]


def test_pruning_spares_a_backup_that_began_later(backups: Backups) -> None:
    """Else two runs at once would delete each other's, and leave none."""
    repository = backups.repository()
    (first,) = repository.readable()
    later = repository.add(lambda _: replace(first, time=time.time() + 3600))
    backups.create("--keep", 1)
    assert repository.ids()[1:] == [later.id] and first.id not in repository.ids()


def test_no_backup_is_made_that_could_not_be_read(backups: Backups, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("navarch.cluster.backup.repository.MAX_BYTES", 1000)
    assert "too large" in backups.create(status=1)
    assert len(backups.repository().ids()) == 1


def test_damaged_backups_do_not_count_as_kept(backups: Backups) -> None:
    repository = backups.repository()
    (first,) = repository.readable()
    repository.add(lambda _: replace(first, time=time.time(), objects=["0" * 40]))
    assert "does not count" in backups.create("--keep", 2)
    assert first.id in repository.ids()


def test_a_store_that_was_left_behind_is_not_backed_up(backups: Backups, copy: Processes, tmp_path: Path) -> None:
    backups.run("restore", "--data-dir", copy.directory, "--old-cluster-is-gone")
    copy.api_server("--store", str(tmp_path / "another.db"))
    assert "name it with --store" in backups.run("create", "--data-dir", copy.directory, status=2)


def test_revocations_outlast_a_restore_and_lock_no_administrator_out(backups: Backups, copy: Processes) -> None:
    restore = "restore", *backups.repository().ids(), "--data-dir", copy.directory, "--old-cluster-is-gone", "--replace"
    backups.run(*restore)
    copy.api_server()
    deny_list = "configmap", DENY_LIST.name, "-n", DENY_LIST.namespace
    copy.kubectl("create", *deny_list, "--from-literal=serial.1=stolen")
    backups.run("create", "--data-dir", copy.directory)
    admin = f"serial.{rotation.read(copy.directory / 'pki/admin.crt').serial_number:x}"
    copy.kubectl("patch", *deny_list, "-p", f'{{"data": {{"serial.1": null, "{admin}": ""}}}}', check=False)
    copy.stop()
    assert "store.db: 2." in backups.run(*restore)
    copy.api_server()
    assert copy.get(*deny_list)["data"].keys() == {"serial.1", admin}
    backups.run("create", "--data-dir", copy.directory)
    left_behind, repository = next(copy.directory.glob("replaced-*/store.db")), backups.repository()
    assert str(left_behind) not in later_lists(repository, repository.readable()[0], left_behind)


def test_a_secret_whose_old_key_is_gone_is_restored_as_in_the_backup(backups: Backups, tmp_path: Path) -> None:
    folder, key = tmp_path / "rotated", "/registry/core/secrets/default/password"
    backups.run("restore", "--data-dir", folder, "--old-cluster-is-gone")
    shutil.rmtree(backups.where)
    (folder / "encryption.yaml").unlink()
    rules = configuration.ensure(folder / "encryption.yaml")

    async def rotate() -> int:
        store, world = await SqliteStore.open(folder / "store.db", RealWorld()), RealWorld()
        recorder, before = Recorder(store, world, HistoryConfig(folder / "history.db")), store.revision
        await recorder.start()
        await EncryptedStore(store, rules).commit([Write(key, b"{}")])
        await recorder.stop()
        await store.close()
        return before

    moment = asyncio.run(rotate())
    backups.run("create", "--data-dir", folder)
    said = backups.run("restore", "--data-dir", tmp_path / "earlier", "--at", moment)
    assert "secrets/default/password needs a key that was removed" in said
    (kv,) = (
        kv for page in sqlitefile.snapshot(tmp_path / "earlier" / "store.db", 500) for kv in page.kvs if kv.key == key
    )
    assert rules[0][1].decrypt(kv.value, key.encode()).value == b"{}"
