"""navarch status"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import click

from navarch.cli.common import (
    access,
    cluster_options,
    command_for,
    nodes_here,
    outdated_notice,
    output_option,
    printable,
)


@click.command("status")
@cluster_options
@output_option
def command(name: str, state_root: Path, run_root: Path, output: str) -> None:
    """Say how a cluster and its parts are. Exits with 1 unless all is well.

    \b
    navarch status                   the cluster of your current context
    navarch status -o json           the same for a program

    An ordinary user with a context of the cluster sees what the API tells; its processes are root's. Only root is
    told when they run other code than is installed now.
    """
    import orjson

    from navarch.cluster import etcd_members, lifecycle, plane_machines, state
    from navarch.cluster.adminapi import AdminApi
    from navarch.cluster.aws import box
    from navarch.cluster.upgrade import stamp

    try:
        nodes = nodes_here(name, state_root, run_root)
        first, config = nodes[0], state.load(nodes[0].layout)
        told: dict[str, Any] = {"name": first.layout.name, "apiPort": first.api_port}
        told |= {"podCIDR": ",".join(first.spec.pod_cidrs), "serviceCIDR": ",".join(first.spec.service_cidrs)}
        told["outdated"] = stamp.is_outdated(node.layout for node in nodes)
        parts = lifecycle.parts(nodes)
        if config and config.is_isolated:
            parts = lifecycle.parts([first]) | {"isolated copy": "not active before `navarch backup activate`"}
        try:
            parts |= lifecycle.served(AdminApi.of(config) if config else AdminApi.of_node(first))
            if config and config.has_own_etcd and parts["API server"] == "not answering":
                parts |= etcd_members.status(config)
            if config and config.is_balanced:
                parts |= plane_machines.status(config)
            parts |= box.status(config) if config else {}
        except FileNotFoundError:  # an `up` was interrupted before it made certificates, or the node was removed
            removed = "not this machine's any more; `navarch down` clears what is left"
            parts["API server"] = "not there yet; `navarch up` goes on" if config else removed
    except PermissionError:
        kubeconfig = access(name, state_root, run_root)
        told, parts = {"name": kubeconfig["current-context"]}, lifecycle.served(AdminApi(kubeconfig))
    well = not any(word in text for text in parts.values() for word in ("not ", "NotReady"))
    if output == "json":
        click.echo(orjson.dumps({**told, "ready": well, "parts": parts}, option=orjson.OPT_INDENT_2))
    else:
        width = max(map(len, parts))
        for part, text in {"cluster": told["name"], **parts}.items():
            click.echo(printable(f"{part:{width}}  {text}"))
        if "not running" in parts.values():
            click.echo(f"To start what is not running: {command_for('up', told['name'])}")
        if told.get("outdated"):
            click.echo(outdated_notice(told["name"]))
    if not well:
        sys.exit(1)
