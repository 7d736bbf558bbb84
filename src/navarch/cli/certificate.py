"""navarch certificate"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import cluster_options, existing, explained, printable
from navarch.cli.parameters import Pattern
from navarch.cli.verbs import VerbGroup


@click.group("certificate", cls=VerbGroup)
def command() -> None:
    """List, renew and revoke certificates. A cluster renews its own by itself."""


@command.command("list")
@cluster_options
def list_(name: str, state_root: Path, run_root: Path) -> None:
    """List the certificates and authorities on this machine."""
    from navarch.cluster import rotation

    rows = [("NAME", "EXPIRES", "SERIAL", "SUBJECT")]
    with explained():
        for short, file in rotation.files(existing(name, state_root, run_root)).items():
            found = rotation.read(file)
            expires = f"{found.not_valid_after_utc:%Y-%m-%d}"
            rows.append((short, expires, f"{found.serial_number:x}", found.subject.rfc4514_string()))
    width = max(len(row[0]) for row in rows)
    for short, expires, serial, subject in rows:
        click.echo(printable(f"{short:{width}}  {expires:10}  {serial:40}  {subject}"))


@command.command("renew")
@cluster_options
@click.argument("certificates", nargs=-1)
def renew(name: str, state_root: Path, run_root: Path, certificates: tuple[str, ...]) -> None:
    """Renew these certificates now, or all. Nothing restarts, and the old ones stay valid."""
    from navarch.cluster import pki, rotation

    with explained():
        config = existing(name, state_root, run_root)
        files = rotation.files(config)
        if unknown := [each for each in certificates if each not in files]:
            raise click.UsageError(f"there is no certificate {unknown[0]!r}; there are: {', '.join(files)}")
        before = {each: rotation.read(files[each]) for each in certificates or files}
        rotation.renew(config, pki.Renewal(forced=frozenset(files[each] for each in before)))
        for each, old in before.items():
            kept = rotation.read(files[each]) == old
            click.echo(f"{each} was issued by somebody else, and stays." if kept else f"{each} is renewed.")


@command.command("revoke", short_help="Have servers and kubelets refuse a client certificate.")
@cluster_options
@click.option(
    "--serial",
    type=Pattern("HEX", r"[0-9a-fA-F]{1,64}", "`openssl x509 -noout -serial` shows it"),
    help="The serial number of one certificate.",
)
@click.option("--user", help="All certificates that this user has been given so far.")
def revoke(name: str, state_root: Path, run_root: Path, serial: str | None, user: str | None) -> None:
    """Have API servers and kubelets refuse a client certificate, also on connections that are open.

    \b
    navarch certificate revoke --user system:node:stolen
    navarch certificate revoke --serial 5f3a09c1

    One that this machine uses is replaced first.
    """
    from datetime import date

    from navarch.cluster import rotation
    from navarch.machinery.deny_list import serial_entry

    if not (serial or user):
        raise click.UsageError("say which certificates: --serial or --user")
    with explained():
        config = existing(name, state_root, run_root)
        entries = serial_entry(int(serial, 16), f"revoked on {date.today()}") if serial else {}
        entries |= rotation.entry_for_user(config, user) if user else {}
        for file in sorted(rotation.revoke(config, entries)):
            click.echo(f"{file} is replaced.")
    click.echo(f"The deny-list now has {' and '.join(entries)}.")
