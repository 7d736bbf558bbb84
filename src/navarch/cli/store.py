"""navarch store"""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path

import click
import orjson

from navarch.api import releases
from navarch.cli.common import cluster_options, existing, output_option, printable
from navarch.cluster.errors import ClusterError
from navarch.store import engines
from navarch.store.health import Health
from navarch.store.interface import UnavailableError

KEYS = click.Path(exists=True, dir_okay=False, path_type=Path)


@click.group("store")
def command() -> None:
    """Look after the store in which a cluster keeps its objects."""


@command.command("check", short_help="Verify all data of a store.")
@click.argument("store", default="")
@cluster_options
@output_option
def check(store: str, name: str, state_root: Path, run_root: Path, output: str) -> None:
    """Verify all data of a store, which may be in use. Exits with 1 where there is an alarm, and says what to do.

    \b
    navarch store check                           the cluster of your current context
    navarch store check data/store.db             a file: its checksums, indexes and free space
    navarch store check etcd://127.0.0.1:2379     an etcd: its members' status, alarms and hashes
    """
    health = asyncio.run(engines.check(_address(store, name, state_root, run_root)))
    if output == "json":
        click.echo(orjson.dumps(health, option=orjson.OPT_INDENT_2))
    else:
        _tell(health)
    if health.alarms:
        sys.exit(1)


@command.command("defragment", short_help="Give back the unused space of an etcd.")
@click.argument("store", default="")
@cluster_options
def defragment(store: str, name: str, state_root: Path, run_root: Path) -> None:
    """Give back the unused space of an etcd now, one member at a time. A cluster also does so by itself.

    \b
    navarch store defragment
    navarch store defragment etcd://127.0.0.1:2379

    An etcd that is full also forgets its old revisions, and then takes writes again.
    """
    from navarch.store.etcd.maintenance import EtcdMaintenance

    address = _address(store, name, state_root, run_root)
    if isinstance(address, Path):
        raise click.ClickException("this is for etcd; the embedded store gives its space back by itself")
    try:
        asyncio.run(EtcdMaintenance(address).defragment_all(click.echo))
    except UnavailableError as error:
        raise click.ClickException(printable(error.why)) from None


@command.command("copy", short_help="Copy a store into an empty one.")
@click.argument("source", type=engines.parse)
@click.argument("destination", type=engines.parse)
@click.option("--for-kube-apiserver", is_flag=True, help="Write keys and values as a kube-apiserver reads them.")
@click.option("--source-keys", type=KEYS, help="The source's EncryptionConfiguration, from or for a kube-apiserver.")
@click.option("--destination-keys", type=KEYS, help="The destination's, if it is another.")
@click.option("--skip-unknown", is_flag=True, help="Leave out and name the keys of resources that are not served.")
@click.option(
    "--kubernetes-version",
    type=releases.named,
    default=releases.DEFAULT,
    metavar="VERSION",
    help="The release that Navarch serves.",
)
def copy(
    *,
    source: engines.StoreAddress,
    destination: engines.StoreAddress,
    for_kube_apiserver: bool,
    source_keys: Path | None,
    destination_keys: Path | None,
    skip_unknown: bool,
    kubernetes_version: str,
) -> None:
    """Copy one moment of a store, which may be in use, into an empty one, and verify it. The source may be a kube-apiserver's.

    \b
    navarch store copy data/store.db etcd://127.0.0.1:2379
    navarch store copy etcd://127.0.0.1:2379 data/store.db

    Later writes are not copied: `navarch up --store` moves a running cluster without losing any.
    """
    releases.serve(kubernetes_version)
    from navarch.cluster.moving import copying
    from navarch.cluster.moving.translation import Translation
    from navarch.store.encryption import configuration

    def skip(key: str) -> None:
        click.echo(printable(f"Left out: {key}"))

    if isinstance(source, Path) and not source.is_file():
        raise click.ClickException(f"there is no file {source}")
    try:
        from_upstream, translation = asyncio.run(copying.is_upstreams(source)), None
        if from_upstream and for_kube_apiserver:
            raise click.UsageError("the source is a kube-apiserver's already; `etcdctl snapshot` copies it as it is")
        if from_upstream or for_kube_apiserver:
            reading = configuration.parse(source_keys.read_bytes()) if source_keys else ()
            writing = configuration.parse(destination_keys.read_bytes()) if destination_keys else reading
            translation = Translation(for_kube_apiserver, reading, writing, skip if skip_unknown else None)
        elif source_keys or destination_keys:
            raise click.UsageError("neither store is a kube-apiserver's, so values stay as they are and need no keys")
        revision = asyncio.run(copying.copy(source, destination, translation))
    except (ClusterError, configuration.BadEncryption) as error:
        raise click.ClickException(printable(str(error))) from None
    whose = "a kube-apiserver's store" if from_upstream else "the store"
    click.echo(f"Revision {revision} of {whose} is copied and verified.")
    if for_kube_apiserver:
        click.echo(
            "A kube-apiserver shows etcd's own revisions, which may be lower. Restart all clients, or first restore a "
            f"snapshot of this etcd with `--bump-revision {revision + copying.HEADROOM} --mark-compacted`."
        )


def _address(store: str, name: str, state_root: Path, run_root: Path) -> engines.StoreAddress:
    try:
        address = engines.parse(store) if store else existing(name, state_root, run_root).store_address
    except ValueError as error:
        raise click.BadParameter(str(error), param_hint="STORE") from None
    if isinstance(address, Path) and not address.is_file():
        raise click.ClickException(f"there is no file {address}")
    return address


def _tell(health: Health) -> None:
    for replica in health.replicas:
        sizes = f"{replica.size / 2**20:.1f} MiB on disk, {replica.used / 2**20:.1f} MiB used"
        click.echo(f"{replica.name}{' (leader)' if replica.leader else ''}: revision {replica.revision}, {sizes}")
    for alarm in health.alarms:
        click.echo(printable(f"{alarm.name}: {alarm.message}"))
    if not health.alarms:
        click.echo("Nothing is wrong.")
