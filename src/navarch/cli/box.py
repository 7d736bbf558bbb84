"""navarch box"""

from __future__ import annotations

from functools import partial
from pathlib import Path

import click

from navarch.cli.common import cluster_options, place_of
from navarch.cluster import processes, state
from navarch.cluster.upgrade import stamp


@click.command("box")
@cluster_options
@click.option("--remove", is_flag=True, help="Take off the machine what a box that has ended has left there.")
@click.option("--keep-data", is_flag=True, help="With --remove: but for its data.")
def command(name: str, state_root: Path, run_root: Path, remove: bool, keep_data: bool) -> None:
    """Run AWS in a box (used by `up --cloud aws-local` and `down`)."""
    from navarch.awslocal import process
    from navarch.host.daemon import run_until_stopped

    place = place_of(name, state_root, run_root)
    config = state.load(place) or state.bereft(place)
    if not (config and config.has_box):
        raise click.ClickException(f"cluster {place.name} has no box")
    if not remove:
        stamp.write(config.layout, processes.BOX)
        run_until_stopped(partial(process.run, config), "box")
    elif failures := process.box_of(config).remove(keep_data):
        raise click.ClickException("; ".join(failures))
