"""navarch down"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import command_for, locked, named_cluster_options, needs_root, place_of, quiet_option
from navarch.cluster import state
from navarch.node.identity import IdentityFiles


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
    place = place_of(name, state_root, run_root)
    with locked(state_root, say):
        node = state.joined(place)
        is_member = IdentityFiles(place).kubeconfig.exists()
        found = lifecycle.down(place, Progress(say), keep_data)
    if not found:
        say(f"There is no cluster {place.name}.")
        if others := [other.name for other in state.places(place)]:
            say(f"There is: {', '.join(others)} ({command_for('down', others[0])})")
        return
    say(f"Node {node.name} is down." if node else f"Cluster {place.name} is down.")
    if keep_data:
        say(f"Its data is kept: {command_for('up', place.name)} brings it back.")
    elif node and is_member:
        say(f"The cluster at {node.server} lists it until you run there: kubectl delete node {node.name}")
