"""navarch node"""

from __future__ import annotations

import gc
from pathlib import Path

import click

from navarch.cli.common import cluster_options, existing


@click.command("node")
@cluster_options
def command(name: str, state_root: Path, run_root: Path) -> None:
    """Run kubelet, proxy and DNS in one process (used by `up`)."""
    gc.disable()  # until `run_until_stopped`: what is imported is there to stay
    from navarch.cluster.node import run
    from navarch.host.daemon import run_until_stopped
    from navarch.kubelet.credential_providers import BadConfiguration

    config = existing(name, state_root, run_root)
    try:
        run_until_stopped(lambda stop_event: run(config, stop_event))
    except BadConfiguration as error:
        raise click.ClickException(str(error)) from None
