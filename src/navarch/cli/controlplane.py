"""navarch controlplane"""

from __future__ import annotations

import gc
from pathlib import Path

import click

from navarch.cli.common import cluster_options, existing
from navarch.cluster.upgrade import stamp


@click.command("controlplane")
@cluster_options
@click.option("--plane", default=1, help="Which of this machine's control planes it is.")
def command(name: str, state_root: Path, run_root: Path, plane: int) -> None:
    """Run API server, controllers and scheduler of a cluster in one process (used by `up`)."""
    gc.disable()  # until `run_until_stopped`: what is imported is there to stay
    from navarch.api import releases
    from navarch.cluster import data_format, processes
    from navarch.cluster.apiserver_files import BadFile
    from navarch.cluster.controlplane_process import ControlPlaneProcess
    from navarch.host.daemon import run_until_stopped
    from navarch.host.part_logs import API_SERVER

    config = existing(name, state_root, run_root)
    stamp.write(config.layout, processes.PLANES[plane - 1])
    releases.serve(config.kubernetes_version)
    data_format.prepare(config.layout.state)
    try:
        process = ControlPlaneProcess(config, plane)
    except BadFile as error:
        raise click.ClickException(str(error)) from None
    run_until_stopped(process.run, API_SERVER)
