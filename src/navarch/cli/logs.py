"""navarch logs"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Iterable
from pathlib import Path

import click

from navarch.cli.common import cluster_options, nodes_here, printable
from navarch.cli.parameters import Duration
from navarch.cluster.joined_logs import PARTS, JoinedLogs, Line
from navarch.host.part_logs import stamp

FOLLOW_SECONDS = 0.2
GLANCE = 20
"""So many lines are shown when nothing in particular is asked for."""
MORE = f"""\
These are the newest {GLANCE} lines of the cluster's own parts. For more: --tail 100, --since 10m, or a part's name.
For what an application prints, type: kubectl logs POD"""

WITHOUT_ROOT = """\
  Without root, for one of the cluster's own parts: kubectl get pods -n kube-system, then kubectl logs -n kube-system POD
  For what an application prints: kubectl logs POD"""


def _parts(ctx: click.Context, param: click.Parameter, words: tuple[str, ...]) -> tuple[str, ...]:
    """Checks the names of parts. An unknown one probably means an application, so the error names `kubectl logs`."""
    if wrong := [word for word in words if word not in PARTS]:
        raise click.UsageError(
            f"{wrong[0]} is none of the cluster's own parts: {', '.join(PARTS)}.\n"
            "For what an application prints, type: kubectl logs POD"
        )
    return words


def _completed(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    return [part for part in PARTS if part.startswith(incomplete)]


@click.command("logs", epilog=f"\b\nA PART is one of:\n{', '.join(PARTS[:7])},\n{', '.join(PARTS[7:])}")
@cluster_options
@click.option("-f", "--follow", is_flag=True, help="Go on showing new lines, until Ctrl-C.")
@click.option("--since", type=Duration(), help="Only lines that are younger, such as 10m.")
@click.option("--tail", type=click.IntRange(-1), help="Only so many of the newest lines; -1 for all.")
@click.option("--node", help="Only the processes of this node.")
@click.argument("parts", nargs=-1, callback=_parts, shell_complete=_completed, metavar="[PART ...]")
def command(
    name: str,
    state_root: Path,
    run_root: Path,
    follow: bool,
    since: float | None,
    tail: int | None,
    node: str | None,
    parts: tuple[str, ...],
) -> None:
    """Show the logs of a cluster's parts on this machine, joined by time.

    It works while the API server is down. Times are in UTC. Without a PART, --since or --tail, it shows the newest 20
    lines. Of containerd it shows only errors, unless you name it.

    \b
    navarch logs --since 5m
    navarch logs kube-scheduler kubelet -f
    navarch logs control-plane --tail 50
    """
    try:
        nodes = nodes_here(name, state_root, run_root)
    except PermissionError:
        from navarch.cluster.preflight import with_sudo

        raise click.ClickException(f"these logs are root's; run {with_sudo()}\n{WITHOUT_ROOT}") from None
    chosen = [each for each in nodes if node in (None, each.name)]
    if not chosen:
        raise click.ClickException(f"this machine has no node {node}; it has: {', '.join(n.name for n in nodes)}")
    logs = JoinedLogs(chosen, parts, "" if since is None else stamp(max(0.0, time.time() - since)))
    if tail is None and since is None and not parts:
        newest = list(deque(logs.lines(), GLANCE + 1))
        _show(newest[-GLANCE:])
        if len(newest) > GLANCE and not follow:
            click.echo(f"\n{MORE}", err=True)
    else:
        _show(logs.lines() if tail in (None, -1) else deque(logs.lines(), tail))
    while follow:
        time.sleep(FOLLOW_SECONDS)
        _show(logs.lines())


def _show(lines: Iterable[Line]) -> None:
    for line in lines:
        click.echo(printable(f"{line.time:24} {line.source:24} {line.text}"))
