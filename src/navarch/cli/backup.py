"""navarch backup"""

from __future__ import annotations

import os
import sys
from collections.abc import Generator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import click

from navarch.cli import past
from navarch.cli.common import F, cluster_options, command_for, existing, explained, judge_machine, locked, place_of
from navarch.cli.parameters import ClusterStore, Duration
from navarch.cli.verbs import VerbGroup
from navarch.cluster import data_format, state
from navarch.cluster.config import EMBEDDED, OWN_ETCD
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.machinery.clock import rfc3339
from navarch.machinery.errors import StatusError
from navarch.store.etcd.address import EtcdAddress

if TYPE_CHECKING:
    from navarch.cluster.backup.repository import Manifest, Repository


class Moment(click.ParamType[int | datetime]):
    name = "MOMENT"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> int | datetime:
        with suppress(ValueError):
            return int(value) if value.isdigit() else datetime.fromisoformat(past.Moment().convert(value, param, ctx))
        with suppress(click.BadParameter, OverflowError):
            return datetime.now(UTC) - timedelta(seconds=Duration().convert(value, param, ctx))
        raise click.BadParameter(
            "give a revision (4711), an age (10m) or a time (14:30, 2026-01-31T14:30Z)", ctx, param
        )


def repository_options(function: F) -> F:
    key = click.option(
        "--key-file",
        type=click.Path(dir_okay=False, path_type=Path),
        required=True,
        envvar="NAVARCH_BACKUP_KEY_FILE",
        show_envvar=True,
        help="The key of the backups. The first backup makes it.",
    )
    return click.argument("where")(key(function))


def data_dir_option(function: F) -> F:
    text = "The data folder of `navarch apiserver`, in place of a cluster."
    return click.option("--data-dir", type=click.Path(file_okay=False, path_type=Path), help=text)(function)


def restored_cluster_options(function: F) -> F:
    return cluster_options(function, "the name that it had")


@click.group("backup", cls=VerbGroup)
def command() -> None:
    """Back a cluster up while it runs, and restore it here or on another machine.

    \b
    navarch backup create /mnt/backups --key-file backup.key --keep 48
    navarch backup restore /mnt/backups --key-file backup.key --old-cluster-is-gone

    WHERE is a folder, or s3://BUCKET/PREFIX. A backup has the objects, their history, and the cluster's keys and settings,
    all encrypted. It has neither images nor what is in volumes, nor the data of AWS in a box.
    """


@command.command("create")
@repository_options
@cluster_options
@data_dir_option
@click.option("--store", type=ClusterStore(), help="With --data-dir: the etcd that has its objects.")
@click.option("--keep", type=click.IntRange(1), help="Afterwards, delete all but so many of the newest whole backups.")
@click.option("--full", is_flag=True, help="Write everything again, in place of files that are damaged.")
def create(
    where: str,
    key_file: Path,
    name: str,
    state_root: Path,
    run_root: Path,
    data_dir: Path | None,
    store: str | None,
    keep: int | None,
    full: bool,
) -> None:
    """Make a backup. Only what has changed is written."""
    from navarch.cluster.backup import create, sealing, storage

    if data_dir:
        if not store:
            _refuse_unknown_store(data_dir)
        folder, address = data_dir, _etcd(store) or data_dir / data_format.DATABASE
    elif store:
        raise click.UsageError("--store goes with --data-dir; a cluster knows its store")
    else:
        config = existing(name, state_root, run_root)
        folder, address = config.layout.state, config.store_address
    if any(key_file.resolve().is_relative_to(each.resolve()) for each in (Path(where), folder)):
        raise click.UsageError("--key-file: keep the key apart from both the backups and the cluster's data")
    if "://" not in where and Path(where).resolve().is_relative_to(folder.resolve()):
        raise click.UsageError(f"backups inside {folder} would be lost with it; choose another place")
    os.nice(10)  # the API server comes first
    with _explained():
        if not key_file.exists() and not storage.at(where).names("backups"):
            sealing.make_key(key_file)
            _warn(f"{key_file} is a new key. Keep a copy on another machine: without it no backup can be read")
        repository = _open(where, key_file)
        made = create.create(repository, folder, address, _warn, full)
        click.echo(
            f"Backup {made.id}: {made.count} objects at revision {made.revision}, {_size(made.size)}; "
            f"{_size(repository.written)} written."
        )
        if keep and not repository.forget(_surplus(repository, made, keep)):
            _warn("some space is freed later: another backup may be under way")


def _surplus(repository: Repository, made: Manifest, keep: int) -> list[str]:
    """Returns the backups before the newest `keep` whole ones. None after `made` counts: two runs must not delete each other's."""
    verified: set[str] = set()
    if damage := repository.damage(made.id, verified):
        raise ClusterError(f"{damage}. The new backup needs that file, so none was deleted; make one with --full")
    older, whole = [id for id in repository.ids() if id < made.id], 1
    while older and whole < keep:
        if damage := repository.damage(id := older.pop(), verified):
            _warn(f"backup {id} does not count: {damage}")
        else:
            whole += 1
    return older


@command.command("ls")
@repository_options
def list_(where: str, key_file: Path) -> None:
    """List the backups, and the moments that each has."""
    with _explained():
        repository = _open(where, key_file)
        ids, whole = _ids(repository, None), {each.id: each for each in repository.readable()}
    line = "{:24}{:22}{:22}{:9}{:11}{}".format
    click.echo(line("ID", "MADE", "REACHES BACK TO", "OBJECTS", "SIZE", "REVISIONS"))
    for id in ids:
        if each := whole.get(id):
            first, since = each.span[:2] if each.span else (each.revision, each.time)
            click.echo(
                line(
                    id,
                    rfc3339(each.time),
                    rfc3339(since),
                    str(each.count),
                    _size(each.size),
                    f"{first}-{each.revision}",
                )
            )
        else:
            click.echo(f"{id}  cannot be read")


@command.command("verify")
@repository_options
@click.argument("id", required=False)
def verify(where: str, key_file: Path, id: str | None) -> None:
    """Read all backups, or one, and say which are whole."""
    verified: set[str] = set()
    failed = False
    with _explained():
        repository = _open(where, key_file)
        for each in _ids(repository, id):
            damage = repository.damage(each, verified)
            click.echo(f"{each}  {damage or 'whole'}")
            failed |= bool(damage)
    sys.exit(int(failed))


@command.command("restore")
@repository_options
@click.argument("id", required=False)
@restored_cluster_options
@data_dir_option
@click.option("--at", type=Moment(), help="An earlier moment: a revision (4711), an age (10m) or a time (14:30).")
@click.option(
    "--store", type=ClusterStore(), help="`embedded`, `etcd`, or an empty etcd of yours. [default: as it was]"
)
@click.option("--replace", is_flag=True, help="Stop the cluster that is here, and put its data aside.")
@click.option("--old-cluster-is-gone", is_flag=True, help="Take its place at once, without isolation.")
def restore(
    where: str,
    key_file: Path,
    id: str | None,
    name: str,
    state_root: Path,
    run_root: Path,
    data_dir: Path | None,
    at: int | datetime | None,
    store: str | None,
    replace: bool,
    old_cluster_is_gone: bool,
) -> None:
    """Restore the newest backup, or another, and bring it up.

    Nothing that is here is touched before the backup is verified. Until you say that the old cluster is gone, the copy is
    isolated: you can read and change its objects, but it runs nothing, calls nobody, and has credentials of its own.
    """
    from navarch.cluster.backup import restore

    with _explained():
        repository = _open(where, key_file)
        backup = _chosen(repository, id, at)
        asked = restore.Restore(
            repository=repository,
            backup=backup,
            moment=at,
            isolated=not old_cluster_is_gone,
            replaces=replace,
            say=click.echo,
        )
        if data_dir:
            _refuse_cluster_folder(data_dir)
            restore.into_folder(asked, data_dir, _etcd(store))
            click.echo(
                f"Backup {backup.id} is restored. Start `navarch apiserver --data-dir {data_dir}` with its options."
            )
            activation = f"navarch backup activate --data-dir {data_dir}"
        else:
            from navarch.cluster.backup import machine

            place = place_of(name or machine.config_in(backup).name, state_root, run_root)
            judge_machine(place, quiet=False)
            with locked(state_root, click.echo):
                machine.restore_cluster(asked, place, store, Progress(click.echo))
            click.echo(f"Cluster {place.name} is restored from backup {backup.id}.")
            activation = command_for("backup activate", place.name)
    if asked.isolated:
        click.echo(f"It is isolated: only its API server runs. Once the old cluster is gone: {activation}")


@command.command("activate", short_help="End a restored copy's isolation: the old cluster is gone.")
@cluster_options
@data_dir_option
def activate(name: str, state_root: Path, run_root: Path, data_dir: Path | None) -> None:
    """Say that the old cluster is gone. Its restored copy takes over its credentials, its nodes and its work."""
    from navarch.cluster.backup import restore

    folder = data_dir or existing(name, state_root, run_root).layout.state
    with _explained():
        if not data_format.is_isolated(folder):
            raise ClusterError(f"there is no isolated copy in {folder}")
        if data_dir:
            _refuse_cluster_folder(data_dir)
            restore.end_isolation(data_dir)
        else:
            from navarch.cluster.backup import machine

            with locked(state_root, click.echo):
                machine.activate(existing(name, state_root, run_root), Progress(click.echo))
    click.echo("The copy has taken the old cluster's place.")


def _open(where: str, key_file: Path) -> Repository:
    from navarch.cluster.backup import repository, sealing, storage

    if not key_file.exists():
        raise ClusterError(f"there is no file {key_file}; backups in {where} need the key that the first was made with")
    return repository.Repository(storage.at(where), sealing.Key(key_file))


def _ids(repository: Repository, wanted: str | None) -> list[str]:
    if found := [id for id in repository.ids() if wanted in (None, id)]:
        return found
    raise ClusterError(f"{repository.storage} has no backup {wanted or 'yet'}")


def _chosen(repository: Repository, id: str | None, at: int | datetime | None) -> Manifest:
    from navarch.cluster.backup import moments

    newest = _ids(repository, id)[-1]
    if at is None:
        backup = repository.manifest(newest)
    else:
        backup = moments.having([repository.manifest(id)] if id else repository.readable(), at)
    if backup.data_format > data_format.CURRENT:
        raise ClusterError(f"backup {backup.id} needs {data_format.newer_navarch(backup.version)}; nothing was changed")
    return backup


def _etcd(store: str | None) -> EtcdAddress | None:
    if store == OWN_ETCD:
        raise click.UsageError("--store: with --data-dir no etcd is started; give the address of one")
    return EtcdAddress.parse(store) if store and store != EMBEDDED else None


def _refuse_unknown_store(folder: Path) -> None:
    """Refuses a folder whose embedded store may be left over from before a move."""
    if (folder / state.FILE).exists():
        raise click.UsageError(f"{folder} belongs to a cluster of `navarch up`; use --name, or add --store")
    if (folder / data_format.STORE_ELSEWHERE).exists():
        raise click.UsageError(f"the server of {folder} was last started on another store; name it with --store")


def _refuse_cluster_folder(folder: Path) -> None:
    if (folder / state.FILE).exists():
        raise ClusterError(f"--data-dir: {folder} belongs to a cluster of `navarch up`; use --name")


@contextmanager
def _explained() -> Generator[None]:
    from navarch.store.fill import NotEmptyError
    from navarch.store.interface import ClosedError, ConflictError, UnavailableError

    with explained():
        try:
            yield
        except UnavailableError as error:
            raise ClusterError(error.why) from None
        except ClosedError as error:
            raise ClusterError(f"{error}; stop that first") from None
        except ConflictError:
            raise ClusterError("another restore or copy has taken over that etcd") from None
        except (NotEmptyError, StatusError) as error:
            raise ClusterError(str(error)) from None


def _warn(text: str) -> None:
    click.echo(f"Warning: {text}.", err=True)


def _size(count: int) -> str:
    return f"{count / 1e6:.1f} MB"
