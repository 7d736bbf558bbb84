"""navarch upgrade"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import KubernetesVersion, cluster_options, explained, locked, needs_root, nodes_here
from navarch.cli.fork import show_findings
from navarch.cli.node import timeout_option
from navarch.cluster.forks.lifecycle import rehearse
from navarch.cluster.progress import Progress
from navarch.cluster.upgrade import plan, procedure
from navarch.cluster.upgrade.machine import Machine
from navarch.cluster.upgrade.nodes import Draining

release_option = click.option("--kubernetes-version", "release", type=KubernetesVersion(), help="Move to this release.")
force_option = click.option(
    "--force", is_flag=True, help="Go on although something would break, or a pod would not be replaced."
)


@click.group("upgrade")
def command() -> None:
    """Bring a running cluster to the Navarch that is installed, or to another release of Kubernetes."""


@command.command("plan")
@cluster_options
@release_option
def plan_(name: str, state_root: Path, run_root: Path, release: str | None) -> None:
    """Say what an upgrade would do, and what it would break."""
    needs_root("`navarch upgrade`")
    with explained():
        machine = Machine(nodes_here(name, state_root, run_root)[0].layout, Progress())
        release = release or procedure.release_of(machine)
        observed = procedure.judged(machine, release)
        steps = plan.steps(observed, release)
        lines = [f"{number}. {step}" for number, step in enumerate(steps, 1)]
        click.echo("\n".join([*lines, procedure.left_to_others(observed, release)]).strip() or "Nothing to upgrade.")
        _rehearse(machine, release, force=False)
        machine.foresee(steps)


@command.command("apply", short_help="Upgrade control planes, then nodes, one at a time.")
@cluster_options
@release_option
@force_option
@click.option("--no-drain", is_flag=True, help="Leave pods running where they are while their node restarts.")
@timeout_option
def apply(
    name: str, state_root: Path, run_root: Path, release: str | None, force: bool, no_drain: bool, timeout: float
) -> None:
    """Upgrade control planes, then nodes, one at a time. If it is interrupted, run it again."""
    needs_root("`navarch upgrade`")
    with explained(), locked(state_root, click.echo):
        draining = Draining(not no_drain, force, timeout)
        machine = Machine(nodes_here(name, state_root, run_root)[0].layout, Progress(click.echo), draining)
        release = release or procedure.release_of(machine)
        _rehearse(machine, release, force)
        procedure.apply(machine, release)


@command.command("rollback", short_help="Take the last upgrade back.")
@cluster_options
@force_option
@click.option("--data-format", type=click.IntRange(1), help="Go back to this format, which an older Navarch asks for.")
def rollback(name: str, state_root: Path, run_root: Path, force: bool, data_format: int | None) -> None:
    """Take the last upgrade back, and keep what was written since.

    If it changed the data's format, this stops the cluster with its pods, and leaves it for the older Navarch to start.
    """
    needs_root("`navarch upgrade`")
    with explained(), locked(state_root, click.echo):
        machine = Machine(nodes_here(name, state_root, run_root)[0].layout, Progress(click.echo), Draining(force=force))
        if data_format:
            origin = procedure.Origin(procedure.release_of(machine), data_format)
        else:
            origin = procedure.last_origin(machine)
        _rehearse(machine, origin.release, force)
        procedure.roll_back(machine, origin)


def _rehearse(machine: Machine, release: str, force: bool) -> None:
    """Tries another release on a fork, and fails where that breaks something."""
    if force or not machine.config or release == machine.config.kubernetes_version:
        return
    procedure.judged(machine, release)
    findings = rehearse(machine.config, release)
    show_findings(findings, release)
    if any(finding.breaks for finding in findings):
        raise click.ClickException("nothing was changed; mend these first, or give --force to `apply` or `rollback`")
