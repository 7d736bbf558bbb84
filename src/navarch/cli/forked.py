"""navarch forked: the process of a fork."""

from __future__ import annotations

import asyncio
import gc
from contextlib import suppress
from pathlib import Path

import click

from navarch.api import releases
from navarch.cli.common import cluster_options, existing
from navarch.cluster.forks.lifecycle import Fork
from navarch.host.daemon import run_until_stopped

LOOK_SECONDS = 5.0


@click.command("forked")
@cluster_options
@click.argument("fork_name")
def command(name: str, state_root: Path, run_root: Path, fork_name: str) -> None:
    """Serve a fork, for as long as it has its folder. `navarch fork` starts this."""
    fork = Fork(existing(name, state_root, run_root), fork_name)
    if not (record := fork.record()):
        raise click.ClickException(f"there is no fork {fork_name}")
    releases.serve(record.release)
    run_until_stopped(lambda stop_event: _serve(fork, stop_event))


async def _serve(fork: Fork, stop_event: asyncio.Event) -> None:
    gc.disable()  # until it answers: what a start makes is there to stay
    from navarch.apiserver.server import ApiServer
    from navarch.apiserver.storage.watchcache import ROOT
    from navarch.cluster.forks import endpoints, rehearsal
    from navarch.cluster.forks.origin import of_cluster
    from navarch.testing.inprocess import served
    from navarch.testing.options import Options

    cluster, findings = rehearsal.upgraded(fork.cluster, releases.current())
    origin = await of_cluster(cluster)
    copied = (await origin.store.range(ROOT)).kvs

    def answering(server: ApiServer) -> None:
        endpoints.serve(server, copied, findings)
        gc.freeze()
        gc.enable()
        click.echo("ready")

    async with served(fork.folder, Options(controllers=True, scheduler=True, nodes=1), origin, answering):
        while fork.folder.exists() and not stop_event.is_set():
            with suppress(TimeoutError):
                await asyncio.wait_for(stop_event.wait(), LOOK_SECONDS)
