"""navarch down"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import command_for, named_cluster_options, needs_root, quiet_option
from navarch.cluster import state
from navarch.cluster.config import DEFAULT_NAME


@click.command("down")
@named_cluster_options
@click.option("--keep-data", is_flag=True, help="Keep the cluster's state: the next `up` resumes it.")
@quiet_option
def command(name: str, state_root: Path, run_root: Path, keep_data: bool, quiet: bool) -> None:
    """Take a cluster off this machine.

    \b
    navarch down                     the cluster `navarch`
    navarch down --name two          another one
    navarch down --keep-data         `navarch up` brings it back with all its objects

    Ends its processes and containers and removes its network, cgroups, mounts and files (with --keep-data, all but its
    data). Nothing of it stays behind, and the context that was current before it is current again. A cluster that is not
    there is down already.
    """
    from navarch.cluster import lifecycle
    from navarch.cluster.progress import Progress

    needs_root("`navarch down`")
    say = (lambda _: None) if quiet else click.echo
    name = name or DEFAULT_NAME
    with state.locked(state_root, lambda: say("Another `navarch up` or `down` is under way: waiting for it")):
        config = state.load(name, state_root, run_root) or state.bereft(name, state_root, run_root)
        if config is not None:
            lifecycle.down(config, Progress(say), keep_data)
        others = [] if config else [other.name for other in state.all_clusters(state_root, run_root)]
    say(f"Cluster {name} is down." if config else f"There is no cluster {name}.")
    if config and keep_data:
        say(f"Its data is kept: {command_for('up', name)} brings it back.")
    if others:
        say(f"There is: {', '.join(others)} ({command_for('down', others[0])})")
