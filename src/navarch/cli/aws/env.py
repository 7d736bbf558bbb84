"""navarch aws env"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import cluster_options, existing
from navarch.cluster import state


@click.command("env")
@cluster_options
def command(name: str, state_root: Path, run_root: Path) -> None:
    """Print the variables that lead `aws` and the SDKs to the box.

    \b
    eval "$(navarch aws env)"        for this shell
    eval "$(sudo navarch aws env)"   for an ordinary user's
    """
    from navarch.cluster.aws import box

    config = existing(name, state_root, run_root)
    if not config.has_box and (aws := config.spec.aws):  # a cluster that was made in a box stands for that
        boxes = {
            each.spec.aws.endpoint: each for each in state.all_clusters(config.layout) if each.has_box and each.spec.aws
        }
        config = boxes.get(aws.endpoint, config)
    if not config.has_box:
        raise click.ClickException(
            f"cluster {config.name} has no box; `navarch up --cloud aws-local` makes one that has"
        )
    click.echo(box.shell_text(box.environment(config), box.unproxied(config)))
