"""navarch node"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import access, cluster_options, existing, explained, locked, needs_root
from navarch.cli.parameters import NODE_NAME, Duration
from navarch.cli.verbs import VerbGroup
from navarch.cluster import drain
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.progress import Progress

timeout_option = click.option(
    "--timeout", type=Duration(), default="5m", show_default=True, help="How long pods may take to leave."
)


@click.group("node", cls=VerbGroup)
def command() -> None:
    """Empty a node, or take it out of the cluster. Nodes are added by `navarch up --nodes N` and `navarch join`."""


@command.command("drain", short_help="Move a node's pods to other nodes.")
@cluster_options
@click.argument("node", type=NODE_NAME)
@click.option("--force", is_flag=True, help="Also evict pods that no controller would replace.")
@timeout_option
def drain_(name: str, state_root: Path, run_root: Path, node: str, force: bool, timeout: float) -> None:
    """Close a node to new pods, and evict those that it has, as fast as their disruption budgets allow.

    Pods of DaemonSets stay. What the others have in emptyDir volumes goes with them.
    """
    with explained():
        drain.drain(AdminApi(access(name, state_root, run_root)), node, force, timeout, Progress(click.echo))
    click.echo(f"It takes pods again after: kubectl uncordon {node}")


@command.command("remove", short_help="Drain a node and take it out of the cluster.")
@cluster_options
@click.argument("node", type=NODE_NAME)
@click.option("--force", is_flag=True, help="Also where pods or volumes are lost by it, or the node does not answer.")
@timeout_option
def remove(name: str, state_root: Path, run_root: Path, node: str, force: bool, timeout: float) -> None:
    """Drain a node and take it out of the cluster. One on this machine is gone without a trace."""
    needs_root("`navarch node remove`")
    with explained(), locked(state_root, click.echo):
        config = existing(name, state_root, run_root)
        drain.remove(config, node, force, timeout, Progress(click.echo))
    if all(each.name != node for each in config.nodes):
        click.echo(f"To clear its machine, run on {node}: navarch down")
