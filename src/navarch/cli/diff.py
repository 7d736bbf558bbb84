"""navarch diff"""

from __future__ import annotations

import json
from typing import Any

import click

from navarch.cli.common import output_option
from navarch.cli.past import MOMENTS, HistoryApi, Moment, object_options, show_item


@click.command("diff", epilog=MOMENTS)
@click.argument("since", type=Moment(), metavar="MOMENT")
@click.argument("until", type=Moment(), metavar="[MOMENT]", default="now")
@object_options
@click.option("--status", is_flag=True, help="Compare the status of objects, too.")
@output_option
def command(status: bool, output: str, **asked: Any) -> None:
    """Show how the cluster differs between two moments.

    \b
    navarch diff 1h                        all that you may list, an hour ago and now
    navarch diff 09:00 09:30 -n shop
    navarch diff 4711 now deployment web
    """
    answer = HistoryApi(**asked).ask("diff")
    if output == "json":
        click.echo(json.dumps(answer, indent=2))
        return
    for item in answer["items"]:
        show_item(item, status=status)
