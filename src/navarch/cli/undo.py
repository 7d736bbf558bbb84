"""navarch undo"""

from __future__ import annotations

import time
import uuid
from contextlib import suppress
from typing import Any
from urllib.error import HTTPError
from urllib.parse import quote

import click

from navarch.cli.common import explained, printable
from navarch.cli.past import MOMENTS, HistoryApi, change_options, named, object_options, show_extent, show_item
from navarch.client.interface import Resource
from navarch.cluster.adminapi import AdminApi, message_of
from navarch.history.config import SESSION_HEADER
from navarch.history.diff import content
from navarch.history.undo import Edit, undo
from navarch.machinery.types import Obj

ATTEMPTS = 10
RETRY_SECONDS = 0.2
PATIENCE_SECONDS = 15.0


@click.command("undo", epilog=MOMENTS)
@object_options
@click.option("--last", is_flag=True, help="Changes of your last command, or of that of --user.")
@click.option("--revision", type=click.IntRange(1), help="The change with this revision.")
@change_options
@click.option("--force", is_flag=True, help="Take back even what was changed again since.")
@click.option("--dry-run", is_flag=True, help="Only show what would be done.")
@click.option("-y", "--yes", is_flag=True, help="Do not ask.")
def command(dry_run: bool, yes: bool, **asked: Any) -> None:
    """Take changes back, and keep what was changed since.

    \b
    navarch undo deployment web            its last change, or its deletion
    navarch undo --last                    all that your last kubectl command did
    navarch undo --command 3f2a91c0        or another, from `navarch history`
    navarch undo --user alice --since 30m

    It shows the diff and asks; then it writes with your rights, one object after the other. What controllers own follows by
    itself. The exit status is 1 where a conflict or a refusal has left something as it was.
    """
    history = HistoryApi(**asked)
    answer = history.ask("undo")
    show_extent(answer)
    plan = answer["items"]
    for step in plan:
        show_item(step)
    for step in plan:
        for conflict in step["conflicts"]:
            click.secho(printable(f"Conflict in {named(step)}: {conflict}"), fg="yellow")
        if warning := step.get("warning"):
            click.secho(printable(f"Warning for {named(step)}: {warning}"), fg="yellow")
    steps = [step for step in plan if step["before"] != step["after"]]
    complete = len(steps) == len(plan) and (asked["force"] or not any(step["conflicts"] for step in plan))
    if not steps:
        click.echo("Nothing was changed." if plan else "There is nothing to undo.")
    elif not dry_run:
        if not yes:
            click.confirm(f"Change {len(steps)} object{'s' if len(steps) > 1 else ''}?", abort=True)
        history.api.headers |= {"User-Agent": "navarch-undo", SESSION_HEADER: str(uuid.uuid4())}
        deadline = time.monotonic() + PATIENCE_SECONDS
        with explained():
            for step in steps:
                complete &= _carry_out(history.api, step, deadline)
    if not complete:
        raise SystemExit(1)


def _carry_out(api: AdminApi, step: Obj, deadline: float) -> bool:
    """Makes a step's write, says how it went, and returns whether it was made."""
    version = (step["before"] or step["after"])["apiVersion"].rpartition("/")[2]
    resource = Resource(step["group"], version, step["resource"])
    path = resource.path(step["namespace"], quote(step["name"], safe=""))
    try:
        if step["before"] is None:
            _create(api, resource.path(step["namespace"]), step["after"], deadline)
            if managers := step.get("managedFields"):
                with suppress(HTTPError):  # the object is back all the same
                    api.request("PATCH", path, {"metadata": {"managedFields": managers}})
        else:
            _change(api, path, step)
    except HTTPError as error:
        click.echo(printable(f"{named(step)} stays as it is: {message_of(error)}"), err=True)
        return False
    done = "created again" if step["before"] is None else "changed back" if step["after"] else "deleted"
    click.echo(printable(f"{named(step)} {done}"))
    return True


def _create(api: AdminApi, path: str, obj: Obj, deadline: float) -> None:
    """Creates an object. A definition that has just come back takes a moment to be served, and a namespace to take pods."""
    while True:
        try:
            api.request("POST", path, obj)
            return
        except HTTPError as error:
            early = error.code == 404 or (error.code == 403 and obj["kind"] == "Pod")
            if not early or time.monotonic() > deadline:
                raise
        time.sleep(RETRY_SECONDS)


def _change(api: AdminApi, path: str, step: Obj) -> None:
    """Updates or deletes an object. What somebody wrote since the diff was shown is kept, or else it raises the conflict."""
    shown, wanted, expected = step["before"], step["after"], step["preconditions"]
    for left in reversed(range(ATTEMPTS)):
        try:
            if wanted is None:
                api.request("DELETE", path, {"preconditions": expected, "propagationPolicy": "Background"})
            else:
                api.request("PUT", path, wanted | {"metadata": wanted["metadata"] | expected})
            return
        except HTTPError as error:
            if error.code != 409 or not left:
                raise
            current = api.get(path)
            changed = content(current, status=False) != content(shown, status=False)
            wanted, conflicts = undo([Edit(step["after"], shown)], content(current), None, in_use=changed)
            if conflicts:
                raise
            expected = expected | {"resourceVersion": current["metadata"]["resourceVersion"]}
