"""navarch supervise"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import cluster_options, needs_root, number_option, place_of
from navarch.cluster import processes, state
from navarch.cluster.upgrade import stamp


@click.command("supervise")
@cluster_options
@number_option
@click.option("--enter", is_flag=True, hidden=True, expose_value=False)  # units of format 1 have it
def command(name: str, state_root: Path, run_root: Path, number: int) -> None:
    """Keep a node's processes running, in a mount namespace of their own (used by `up` and `join`)."""
    needs_root("a cluster's supervisor")
    place = place_of(name, state_root, run_root)
    node = next((each for each in state.nodes(place) if each.layout.number == number), None)
    if node is None:
        raise click.ClickException(f"there is no node {number} of cluster {place.name} on this machine")
    if not (
        node.layout.run / processes.CONFIGURED
    ).exists():  # the machine has been restarted, perhaps with a newer Navarch
        from navarch.cluster import lifecycle

        lifecycle.resume(node, state.load(place))
    stamp.write(node.layout, processes.SUPERVISOR)
    processes.run_supervisor(node)
