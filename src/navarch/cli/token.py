"""navarch token"""

from __future__ import annotations

import shlex
import time
from pathlib import Path

import click

from navarch.cli.common import access, cluster_options, command_for, existing, explained, locked, needs_root, printable
from navarch.cli.parameters import Duration, Host, Pattern
from navarch.cli.verbs import VerbGroup
from navarch.cluster import tokens
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import LOOPBACK


@click.group("token", cls=VerbGroup)
def command() -> None:
    """Make, list and delete the tokens with which other machines join."""


@command.command("create", short_help="Print the line with which another machine joins.")
@cluster_options
@click.option("--ttl", type=Duration(), default="24h", show_default=True, help="How long the token holds; 0: for ever.")
@click.option(
    "--address", type=Host(), help="The name or address by which others know this machine. [default: its own]"
)
@click.option("--description", default="", help="A note for `navarch token list`.")
@click.option(
    "--control-plane", is_flag=True, help="The machine runs a control plane too, and gets all of the cluster's keys."
)
def create(
    name: str, state_root: Path, run_root: Path, ttl: float, address: str | None, description: str, control_plane: bool
) -> None:
    """Print the line with which another machine joins. Whoever has it can add nodes, until it runs out.

    \b
    navarch token create
    navarch token create --control-plane --ttl 1h
    ssh root@other "$(navarch token create --ttl 10m)"

    An API server that listens on the loopback address only is first opened to this machine's network, without a restart.
    """
    from navarch.cluster import discovery, invitation, pki
    from navarch.cluster.progress import Progress

    needs_root("`navarch token create`")
    with explained(), locked(state_root, lambda line: click.echo(line, err=True)):
        config = existing(name, state_root, run_root)
        if control_plane:
            config = invitation.open_to_peers(config, Progress(lambda line: click.echo(line, err=True)))
        server = tokens.open_server(config, address or "")
        if config.bind_address == LOOPBACK:
            closing = f"{command_for('up', config.name)} --bind-address {LOOPBACK}"
            click.echo(
                f"The API server is now open to this machine's network, at {server} (`{closing}` closes it).", err=True
            )
        token = tokens.create(AdminApi.of(config), time.time() + ttl if ttl else None, description)
        more = f" --certificate-key {invitation.upload(config, token)}" if control_plane else ""
    click.echo("Run this as root on the other machine:", err=True)
    ca_cert_hash = discovery.ca_cert_hash(pki.paths(config).ca_cert.read_bytes())
    click.echo(f"navarch join {shlex.quote(server)} --token {token} --ca-cert-hash {ca_cert_hash}{more}")


@command.command("list")
@cluster_options
def list_(name: str, state_root: Path, run_root: Path) -> None:
    """List the tokens, without their secrets."""
    with explained():
        rows = tokens.existing(AdminApi(access(name, state_root, run_root)))
    for id, expires, description in [("ID", "EXPIRES", "DESCRIPTION"), *rows]:
        click.echo(printable(f"{id:8} {expires or 'never':22} {description}".rstrip()))


@command.command("delete")
@cluster_options
@click.argument("token", type=Pattern("ID", r"[a-z0-9]{6}(\.[a-z0-9]{16})?", "`navarch token list` shows the ids"))
def delete(name: str, state_root: Path, run_root: Path, token: str) -> None:
    """Delete a token, by its id. Nodes that have joined with it stay."""
    with explained():
        tokens.delete(AdminApi(access(name, state_root, run_root)), token)
    click.echo(f"Token {token[:6]} is deleted.")
