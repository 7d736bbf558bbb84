"""navarch fork"""

from __future__ import annotations

import time
from collections.abc import Sequence
from pathlib import Path

import click

from navarch.cli.common import KubernetesVersion, cluster_options, existing, explained, printable
from navarch.cli.parameters import Pattern
from navarch.cli.verbs import VerbGroup
from navarch.cluster import kubeconfig
from navarch.cluster.config import ClusterConfig
from navarch.cluster.forks import lifecycle as forks

NAME = Pattern("FORK", r"[a-z0-9]([-a-z0-9]{0,38}[a-z0-9])?", "up to 40 of a-z, 0-9 and '-', not at the ends")


class CreatingGroup(VerbGroup):
    """Takes `fork NAME` for `fork create NAME`."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if args and args[0] not in ctx.help_option_names and not any(self.get_command(ctx, word) for word in args):
            args = ["create", *args]
        return super().parse_args(ctx, args)


@click.group("fork", cls=CreatingGroup)
def command() -> None:
    """Try things on a copy of the cluster, which has hollow nodes and touches nothing outside itself.

    \b
    navarch fork try
    kubectl --context navarch-fork.try drain NODE
    navarch fork diff try                           what came of it
    navarch fork rm try
    navarch fork next --kubernetes-version 1.37     what an upgrade would break
    """


@command.command("create", short_help="Start a fork; `navarch fork NAME` is short for this.")
@cluster_options
@click.argument("fork_name", metavar="FORK", type=NAME)
@click.option("--kubernetes-version", type=KubernetesVersion(), help="Serve this release, and say what it breaks.")
def create(name: str, state_root: Path, run_root: Path, fork_name: str, kubernetes_version: str | None) -> None:
    """Start a fork, and add its context to your kubeconfig. The current context stays what it is."""
    fork = forks.Fork(_cluster(name, state_root, run_root), fork_name)
    with explained():
        forks.start(fork, kubernetes_version or fork.cluster.kubernetes_version)
        kubeconfig.add_context(fork.access())
        click.echo(f"Fork {fork.name} is ready. Your current context is unchanged; to use the fork:")
        click.echo(f"  kubectl --context {fork.context} get pods -A")
        if kubernetes_version:
            show_findings(fork.findings(), kubernetes_version)


def show_findings(findings: Sequence[forks.Finding], release: str) -> None:
    breaking = [finding for finding in findings if finding.breaks]
    click.echo(f"Kubernetes {release} would break:" if breaking else f"Nothing found that Kubernetes {release} breaks.")
    for what, name, why, breaks in sorted(findings, key=lambda finding: not finding.breaks):
        click.echo(printable(f"{'  ' if breaks else 'Warning: '}{what} {name}: {why}"))


@command.command("ls")
@cluster_options
def ls(name: str, state_root: Path, run_root: Path) -> None:
    """List the forks of a cluster."""
    rows = [("NAME", "STATUS", "KUBERNETES", "CREATED", "CONTEXT")]
    for fork in forks.of(_cluster(name, state_root, run_root)):
        if record := fork.record():
            created = time.strftime("%Y-%m-%d %H:%M", time.localtime(record.created))
            rows.append((fork.name, "running" if fork.process() else "ended", record.release, created, fork.context))
    for row in rows:
        click.echo("{:20} {:8} {:11} {:17} {}".format(*row))


@command.command("diff")
@cluster_options
@click.argument("fork_name", metavar="[FORK]", type=NAME, required=False)
@click.option("--status", is_flag=True, help="Compare the status of objects, too.")
@click.option("--all", "everything", is_flag=True, help="Also Events, Leases, and what follows from its own keys.")
def diff(name: str, state_root: Path, run_root: Path, fork_name: str | None, status: bool, everything: bool) -> None:
    """Show what has changed in a fork since it was made."""
    from navarch.cli.past import show_difference

    with explained():
        changes = _fork(_cluster(name, state_root, run_root), fork_name).changes()
    for change in changes:
        if everything or not change["routine"]:
            show_difference(change["before"], change["after"], status=status)


@command.command("rm")
@cluster_options
@click.argument("fork_name", metavar="FORK", type=NAME)
def rm(name: str, state_root: Path, run_root: Path, fork_name: str) -> None:
    """Remove a fork and its context. `navarch down` removes all of them."""
    forks.remove(_fork(_cluster(name, state_root, run_root), fork_name))
    click.echo(f"Fork {fork_name} is removed.")


def _cluster(name: str, state_root: Path, run_root: Path) -> ClusterConfig:
    current = kubeconfig.current(kubeconfig.merged_files())
    return existing(name or (current.forked_from if current else ""), state_root, run_root)


def _fork(cluster: ClusterConfig, name: str | None) -> forks.Fork:
    """Returns the fork of that name, or the only one. Raises ClickException."""
    there = forks.of(cluster)
    meant = [fork for fork in there if name in (None, fork.name)]
    if len(meant) != 1:
        names = ", ".join(fork.name for fork in there) or "none"
        raise click.ClickException(f"name a fork of cluster {cluster.name}; it has: {names}")
    return meant[0]
