"""navarch history"""

from __future__ import annotations

import json
from typing import Any

import click

from navarch.cli.common import aligned, output_option
from navarch.cli.past import (
    MOMENTS,
    HistoryApi,
    change_options,
    local_time,
    named,
    object_options,
    show_extent,
    show_item,
)
from navarch.machinery.types import Obj

HEADINGS = ("REVISION", "TIME", "USER", "MANAGER", "COMMAND", "ACTION", "OBJECT")


@click.command("history", epilog=MOMENTS)
@object_options
@change_options
@click.option("--system", is_flag=True, help="Also what controllers and nodes did.")
@click.option("-p", "--diff", "objects", is_flag=True, help="Show what each change did.")
@click.option("--limit", type=click.IntRange(1, 9999), default=50, show_default=True, help="The newest so many.")
@click.option("--purge", is_flag=True, help="Forget the earlier values of the Secrets named, for good.")
@output_option
def command(purge: bool, output: str, **asked: Any) -> None:
    """Say who changed what, and when.

    \b
    navarch history                        the latest changes to all that you may list
    navarch history deployment web -p      of one object, with what each did
    navarch history --user alice --since 2h
    navarch history secret token --purge
    """
    history = HistoryApi(**asked)
    if purge:
        if any(asked[option] for option in ("since", "until", "user", "session")):
            raise click.UsageError("--purge forgets all earlier values; it takes no time, user or command")
        if not history.query["name"]:
            click.confirm(f"Purge all Secrets' past in {asked['namespace'] or 'every namespace'}?", abort=True)
        history.ask("values", "DELETE")
        click.echo("The earlier values are purged. Who changed them, and when, is kept.")
    elif output == "json":
        click.echo(json.dumps(history.ask("changes"), indent=2))
    else:
        _show(history.ask("changes"), asked["system"])


def _show(answer: Obj, system: bool) -> None:
    items = answer["items"][::-1]
    rows = [HEADINGS, *map(_row, items)]
    heading, *lines = aligned(rows)
    nothing = "No changes." if system else "No changes; --system adds those of controllers and nodes."
    click.echo(heading if items else nothing)
    for item, line in zip(items, lines, strict=True):
        click.echo(line)
        if "before" in item:
            show_item(item)
    show_extent(answer)
    if answer["more"]:
        click.echo("There are earlier changes: raise --limit.", err=True)


def _row(item: Obj) -> tuple[str, ...]:
    who = (text or "-" for text in (item["user"], item["manager"], item["session"][:8]))
    return str(item["revision"]), local_time(item["time"]), *who, item["action"], named(item)
