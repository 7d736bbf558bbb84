"""navarch balancer"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import cluster_options, nodes_here
from navarch.cluster import state
from navarch.cluster.upgrade import stamp


@click.command("balancer")
@cluster_options
def command(name: str, state_root: Path, run_root: Path) -> None:
    """Pass connections on to the control planes that are ready (used by `up` and `join`)."""
    from navarch.cluster.balancer import Balancer
    from navarch.host.daemon import run_until_stopped

    node = nodes_here(name, state_root, run_root)[0]
    stamp.write(node.layout, "balancer")
    run_until_stopped(Balancer(node, state.load(node.layout)).run, "balancer")
