"""Names objects, asks the server and prints differences for `history`, `get`, `diff` and `undo`."""

from __future__ import annotations

import urllib.error
from collections.abc import Sequence
from contextlib import suppress
from datetime import date, datetime, time
from pathlib import Path
from urllib.parse import urlencode

import click

from navarch.cli.common import F, access, cluster_options, explained, printable
from navarch.history.config import PATH
from navarch.machinery.types import Obj

MOMENTS = (
    "A MOMENT is a revision (4711), an age (10m), a time (14:30, 2026-01-31T14:30Z), `start` of history, or `now`."
)
COLOURS = {"+": "green", "-": "red", "@": "cyan"}


class Moment(click.ParamType[str]):
    """A moment as the server reads it: a time gets the user's zone, and today's date where it has none."""

    name = "MOMENT"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        if not value.isdigit():
            with suppress(ValueError, OverflowError):
                return datetime.fromisoformat(value).astimezone().isoformat()
        if ":" in value:
            with suppress(ValueError):
                return datetime.combine(date.today(), time.fromisoformat(value.zfill(5))).astimezone().isoformat()
        return value


def object_options(function: F) -> F:
    """The cluster, the namespace, and KIND NAME."""
    text = "Only this namespace. [default: all; with a NAME that of the context]"
    function = click.option("-n", "--namespace", default="", help=text)(function)
    function = click.option(
        "-A",
        "--all-namespaces",
        is_flag=True,
        expose_value=False,
        help="As in kubectl; without -n or a NAME it is the default.",
    )(function)
    return cluster_options(click.argument("words", nargs=-1, metavar="[KIND [NAME]]")(function))


def change_options(function: F) -> F:
    """The options that select changes, under the names that the server has for them."""
    for option in (
        click.option("--command", "session", metavar="ID", help="Changes of one command, such as a kubectl apply."),
        click.option("--user", help="Changes by this user."),
        click.option("--until", type=Moment(), help="Changes up to this moment."),
        click.option("--since", type=Moment(), help="Changes after this moment."),
    ):
        function = option(function)
    return function


class HistoryApi:
    """The history of the objects that a command line names, asked with the rights of the current context."""

    def __init__(
        self, name: str, state_root: Path, run_root: Path, namespace: str, words: Sequence[str], **query: object
    ) -> None:
        from navarch.cluster.adminapi import AdminApi

        kind, _, object_name = "/".join(words).partition("/")
        if "/" in object_name:
            raise click.UsageError("name one object, as KIND NAME or KIND/NAME")
        kubeconfig = access(name, state_root, run_root)
        try:
            self.api = AdminApi(kubeconfig)
        except ValueError as error:
            raise click.ClickException(f"context {kubeconfig['current-context']}: {error}") from None
        if object_name and not namespace:
            namespace = kubeconfig["contexts"][0]["context"].get("namespace", "default")
        self.query = {"kind": kind, "namespace": namespace, "name": object_name, **query}

    def ask(self, what: str, method: str = "GET") -> Obj:
        query = {name: "true" if value is True else value for name, value in self.query.items() if value}
        with explained():
            try:
                return self.api.request(method, f"{PATH}{what}?{urlencode(query)}", timeout=65)
            except urllib.error.HTTPError as error:
                if error.code == 404 and error.headers.get_content_type() != "application/json":
                    why = "it is a fork, has no data folder, or has a budget of 0 (--history-age, --history-size)"
                    raise click.ClickException(f"this server keeps no history: {why}") from None
                raise


def named(item: Obj) -> str:
    """Names the object that an item of an answer is about, as kubectl would take it."""
    return f"{item['resource']}/{item['name']}" + (f" -n {item['namespace']}" if item["namespace"] else "")


def show_difference(before: Obj | None, after: Obj | None, *, status: bool = True) -> None:
    """Prints a diff, in colours on a terminal."""
    from navarch.history.diff import unified

    for line in printable(unified(before, after, status=status)).splitlines():
        click.secho(line, fg=COLOURS.get(line[:1]))


def show_item(item: Obj, *, status: bool = True) -> None:
    show_difference(item["before"], item["after"], status=status)
    if "unknown" in item:
        click.echo(printable(f"? {named(item)}: {item['unknown']}"))


def show_extent(answer: Obj) -> None:
    since = answer["completeSince"]
    click.echo(f"History is complete since {local_time(since['time'])} (revision {since['revision']}).", err=True)
    if answer.get("gap"):
        click.echo("Before that it has a gap. Another control plane, if there is one, may know more.", err=True)


def local_time(text: str) -> str:
    return datetime.fromisoformat(text).astimezone().strftime("%Y-%m-%dT%H:%M:%S")
