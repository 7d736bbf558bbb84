"""navarch agent"""

from __future__ import annotations

import gc
from pathlib import Path

import click

from navarch.cli.common import cluster_options, number_option, place_of
from navarch.cluster.upgrade import stamp


@click.command("agent")
@cluster_options
@number_option
def command(name: str, state_root: Path, run_root: Path, number: int) -> None:
    """Run a node's kubelet, network, proxy and DNS in one process (used by `up` and `join`)."""
    gc.disable()  # until `run_until_stopped`: what is imported is there to stay
    from navarch.host.daemon import run_until_stopped
    from navarch.host.part_logs import KUBELET
    from navarch.kubelet.credential_providers import BadConfiguration
    from navarch.node.agent import run
    from navarch.node.config import load

    config = load(place_of(name, state_root, run_root, number))
    if config is None:
        raise click.ClickException("there is no such node on this machine; `navarch up` or `navarch join` makes one")
    stamp.write(config.layout, "node")
    if config.spec.api_address in config.internal_ips():
        from navarch.cluster.listen_address import hold_address

        hold_address(config.spec)  # the control plane may be slower to start
    try:
        run_until_stopped(lambda stop_event: run(config, stop_event), KUBELET)
    except BadConfiguration as error:
        raise click.ClickException(str(error)) from None
