"""navarch store"""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path

import click
import orjson

from navarch.cli.common import cluster_options, existing, output_option, printable
from navarch.store import engines
from navarch.store.health import Health
from navarch.store.interface import UnavailableError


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
