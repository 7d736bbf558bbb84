"""navarch join"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from navarch.cli.common import (
    command_for,
    explained,
    judge_machine,
    locked,
    machine_options,
    named_cluster_options,
    place_of,
    quiet_option,
)
from navarch.cli.parameters import NODE_NAME, Pattern
from navarch.host import hostname

PRINTED = "`navarch token create` prints the whole line"


@click.command("join")
@click.argument(
    "server",
    type=Pattern("URL", r"(https://)?([-\w.]+|\[[0-9a-fA-F:]+\]):\d{1,5}", f"it is https://HOST:PORT; {PRINTED}"),
)
@click.option(
    "--token",
    required=True,
    envvar="NAVARCH_TOKEN",
    show_envvar=True,
    type=Pattern("TOKEN", r"[a-z0-9]{6}\.[a-z0-9]{16}", PRINTED),
    help="Proves this machine to the cluster.",
)
@click.option(
    "--ca-cert-hash",
    required=True,
    type=Pattern("HASH", r"sha256:[0-9a-f]{64}", PRINTED),
    help="Proves the cluster to this machine.",
)
@click.option(
    "--certificate-key",
    envvar="NAVARCH_CERTIFICATE_KEY",
    show_envvar=True,
    type=Pattern("KEY", r"[0-9a-f]{64}", PRINTED),
    help="Opens the cluster's keys: this machine runs a control plane too.",
)
@click.option(
    "--node-name",
    type=NODE_NAME,
    default=hostname.node_name,
    help="What the Node is called. [default: the host's name]",
)
@named_cluster_options
@machine_options
@quiet_option
def command(name: str, state_root: Path, run_root: Path, server: str, retain: bool, quiet: bool, **given: Any) -> None:
    """Make this machine a node of a cluster elsewhere. `navarch token create` there prints the whole line.

    \b
    navarch join https://HOST:6443 --token ... --ca-cert-hash sha256:...

    The machine gets certificates of its own, and renews them by itself. `navarch status` says how it is. To take it out again,
    run `navarch node remove NAME` on the cluster's first machine, and then `navarch down` here.
    """
    from dataclasses import replace

    from navarch.cluster.join import JoinConfiguration, join
    from navarch.cluster.progress import Progress

    say = (lambda _: None) if quiet else click.echo
    layout = {field: value for field in ("resolv_conf", "cgroup_driver", "envoy") if (value := given.pop(field))}
    place = replace(place_of(name, state_root, run_root), **layout)
    asked = JoinConfiguration(
        server=f"https://{server.removeprefix('https://')}", node_ips=given.pop("node_ips") or (), **given
    )
    judge_machine(place, quiet)
    with explained(), locked(state_root, say):
        node = join(replace(place, resolv_conf=place.resolv_conf.absolute()), asked, Progress(say), retain)
    say(
        f"This machine is node {node.name} of {asked.server}{', with a control plane' if asked.certificate_key else ''}."
    )
    say(f"Try there: kubectl get nodes -o wide; here, {command_for('status', place.name)} says how it is.")
