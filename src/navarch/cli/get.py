"""navarch get"""

from __future__ import annotations

import json
from typing import Any

import click

from navarch.cli.past import MOMENTS, HistoryApi, Moment, object_options


@click.command("get", epilog=MOMENTS)
@object_options
@click.option("--at", type=Moment(), required=True, help="The moment at which to look.")
@click.option("-o", "--output", type=click.Choice(["yaml", "json"]), default="yaml", show_default=True)
@click.option("--show-managed-fields", is_flag=True, help="Keep metadata.managedFields.")
def command(output: str, show_managed_fields: bool, **asked: Any) -> None:
    """Print an object as it was, even one that is deleted.

    \b
    navarch get deployment web --at 10m
    navarch get configmap/settings -n shop --at 4711
    """
    import yaml

    obj = HistoryApi(**asked).ask("object")["object"]
    if not show_managed_fields:
        obj["metadata"].pop("managedFields", None)
    click.echo(json.dumps(obj, indent=2) if output == "json" else yaml.safe_dump(obj).rstrip("\n"))
