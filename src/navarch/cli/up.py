"""navarch up"""

from __future__ import annotations

import ipaddress
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from navarch.cli.common import (
    command_for,
    feature_options,
    kubernetes_version_option,
    named_cluster_options,
    quiet_option,
)
from navarch.cluster import state
from navarch.cluster.config import DEFAULT_NAME, ClusterConfig
from navarch.cluster.state import Options


class Range(click.ParamType[str]):
    """An IPv4 range like 10.244.0.0/16."""

    name = "CIDR"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        try:
            network = ipaddress.IPv4Network(value)
        except ValueError as error:
            self.fail(str(error), param, ctx)
        if not 12 <= network.prefixlen <= 24:
            self.fail(f"{value} is too {'small' if network.prefixlen > 24 else 'large'}: /12 to /24", param, ctx)
        return str(network)


class Address(click.ParamType[str]):
    """An IPv4 address of this machine, or 0.0.0.0."""

    name = "ADDRESS"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        from navarch.host import hostname

        own = ["127.0.0.1", "0.0.0.0", *hostname.addresses()]
        if value not in own:
            self.fail(f"{value} is no address of this machine: {', '.join(own)}", param, ctx)
        return value


@click.command("up")
@named_cluster_options
@click.option(
    "--api-port", type=click.IntRange(1, 65535), help="Port of the API server. [default: 6443, or the next free]"
)
@click.option(
    "--bind-address",
    type=Address(),
    help="Where the API server listens: 0.0.0.0 lets other machines in. [default: 127.0.0.1]",
)
@click.option(
    "--pod-cidr", "pod_range", type=Range(), help="Addresses of pods. [default: 10.244.0.0/16, or a free one]"
)
@click.option(
    "--service-cidr",
    "service_range",
    type=Range(),
    help="Addresses of Services. [default: 10.96.0.0/16, or a free one]",
)
@click.option(
    "--resolv-conf",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="Whose name servers answer for names outside the cluster. [default: /etc/resolv.conf]",
)
@click.option(
    "--cgroup-driver",
    type=click.Choice(["cgroupfs", "systemd"]),
    help="Who makes the cgroups of pods; systemd where it runs the machine and is to know of them. [default: cgroupfs]",
)
@feature_options
@kubernetes_version_option
@click.option("--retain", is_flag=True, help="Keep what there is of a new cluster that does not come up.")
@quiet_option
@click.pass_context
def command(
    ctx: click.Context, name: str, state_root: Path, run_root: Path, retain: bool, quiet: bool, **_: Any
) -> None:
    """Bring up a cluster on this machine, or what is missing of it.

    \b
    navarch up                       the cluster `navarch`
    navarch up --name two            another beside it: own ports, ranges and context
    navarch up --api-port 7000       a running cluster moves there

    What the machine lacks is said before anything starts. A cluster that runs already is left as it is, except for the
    options that are given; one whose parts died is completed. Its data survives in /var/lib/navarch until `navarch down`.
    Its context becomes the current one of your kubeconfig.
    """
    from navarch.cluster import lifecycle
    from navarch.cluster.progress import Progress
    from navarch.host.platform import MissingError

    say = (lambda _: None) if quiet else click.echo
    name = name or DEFAULT_NAME
    _judge_machine(ClusterConfig(name=name, state_root=state_root, run_root=run_root), quiet)
    given = {field: ctx.params[field] for field in Options.__dataclass_fields__ if _was_given(ctx, field)}
    try:
        with state.locked(state_root, lambda: say("Another `navarch up` or `down` is under way: waiting for it")):
            config = lifecycle.ensure(name, state_root, run_root, Options(**given), Progress(say), retain)
    except (MissingError, state.ClusterError) as error:
        raise click.ClickException(str(error)) from None
    say(f"Cluster {name} is up: pods {config.pod_cidr}, services {config.service_cidr}.")
    say(f"Try: kubectl get nodes (or navarch kubectl get nodes); {command_for('down', name)} takes it away.")


def _was_given(ctx: click.Context, field: str) -> bool:
    return ctx.get_parameter_source(field) not in (ParameterSource.DEFAULT, None)


def _judge_machine(config: ClusterConfig, quiet: bool) -> None:
    """Ends the command where the machine cannot run a node, with every reason and remedy; warns of the rest."""
    from navarch.cluster import preflight

    found = preflight.judge(preflight.look(config))
    if hindrances := preflight.told(found):
        raise click.ClickException(hindrances)
    for finding in found:
        if not quiet:
            click.echo(f"  ! {finding.problem}; remedy: {finding.remedy}", err=True)
