"""navarch why"""

from __future__ import annotations

import gc
import sys
import time
from collections.abc import Generator, Iterable, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click
import orjson

from navarch.cli.common import access, cluster_options, output_option, printable

if TYPE_CHECKING:
    from navarch.machinery.types import Obj
    from navarch.why.explanation import Explanation
    from navarch.why.remote import Remote

USAGE = "ask navarch why KIND/NAME, navarch why connection POD SERVICE:PORT, navarch why url URL, or navarch why alone"
MOST_MESSAGE = 65536
FIRST_WORDS = ("pod", "deployment", "service", "ingress", "job", "node", "connection", "url", "forbidden")


class Asking(NamedTuple):
    """The cluster that is asked, and how the answer is shown."""

    name: str
    state_root: Path
    run_root: Path
    context: str
    namespace: str
    output: str

    def kubeconfig(self) -> tuple[Obj, Path]:
        """Returns a kubeconfig with the one context that is meant, which may be any cluster's, and its file."""
        from navarch.cluster import kubeconfig

        files = kubeconfig.merged_files()
        known, meant = [each.name for each in kubeconfig.contexts(files)], self.context or files["current-context"]
        if self.context and meant not in known:
            raise click.ClickException(f'there is no context "{meant}"; all there are: kubectl config get-contexts')
        if self.context or (meant in known and not self.name):
            return kubeconfig.only(files, meant), kubeconfig.user_file()
        return access(self.name, self.state_root, self.run_root), kubeconfig.user_file()

    @contextmanager
    def connected(self) -> Generator[tuple[Remote, str]]:
        """Yields the server, and the namespace. What is refused ends the command."""
        from navarch.why.engine import Unknown
        from navarch.why.explanation import NotFound
        from navarch.why.remote import Remote

        kubeconfig, path = self.kubeconfig()
        try:
            remote = Remote(kubeconfig, path)
        except ValueError as error:
            raise click.ClickException(f"context {kubeconfig['current-context']}: {error}") from None
        try:
            with closing(remote):
                yield remote, self.namespace or kubeconfig["contexts"][0]["context"].get("namespace") or "default"
        except (Unknown, NotFound) as error:
            raise click.ClickException(printable(str(error))) from None

    def show(self, data: Obj, lines: Iterable[str]) -> None:
        if self.output == "json":
            click.echo(orjson.dumps(data, option=orjson.OPT_INDENT_2))
        else:
            click.echo("\n".join(map(printable, lines)))

    def conclude(self, found: Explanation, question: Obj) -> None:
        """Shows whether something gets through, and ends with status 1 if not."""
        self.show({**question, **found.to_json()}, found.lines())
        if found.result == "failed":
            raise SystemExit(1)


def _kind_and_name(words: Sequence[str]) -> tuple[str, str]:
    """Reads an object as kubectl takes it: `KIND NAME` or `KIND/NAME`."""
    kind, _, name = "/".join(words).partition("/")
    if not kind or not name or "/" in name:
        raise click.UsageError(USAGE)
    return kind, name


def _object(asking: Asking, words: Sequence[str]) -> None:
    from navarch.why.asking import ask, ask_by_name

    alone = len(words) == 1 and words[0] not in ("", *FIRST_WORDS) and "/" not in words[0]
    kind, name = ("", words[0]) if alone else _kind_and_name(words)
    with asking.connected() as (remote, namespace):
        found = ask(kind, name, namespace, remote.fetch) if kind else ask_by_name(name, namespace, remote.fetch)
    asking.show(found.to_json(), found.lines())


def _everything(asking: Asking, everywhere: bool) -> None:
    from navarch.why.overview import survey

    with asking.connected() as (remote, namespace):
        found = survey("" if everywhere else namespace, remote.fetch, time.time())
    asking.show(found.to_json(), found.lines())


def _connection(asking: Asking, words: Sequence[str], protocol: str) -> None:
    from navarch.client.resources import PODS
    from navarch.why import connection
    from navarch.why.asking import not_found
    from navarch.why.engine import read
    from navarch.why.explanation import Explanation
    from navarch.why.trace import parse_target

    if len(words) != 2:
        raise click.UsageError(USAGE)
    kind, name = _kind_and_name([words[0]] if "/" in words[0] else ["pod", words[0]])
    if kind.lower() not in ("pod", "pods", "po"):
        raise click.UsageError(USAGE)
    try:
        target = parse_target(words[1], protocol)
    except ValueError as error:
        raise click.UsageError(str(error)) from None
    with asking.connected() as (remote, namespace):
        if (source := read(remote.fetch, PODS, name, namespace)) is None:
            raise not_found(PODS, "Pod", name, namespace, remote.fetch)
        found = Explanation(f"Pod {namespace}/{name} to {words[1]}", connection.explain(source, target, remote.fetch))
    asking.conclude(found, {"source": f"{namespace}/{name}", "target": target._asdict()})


def _url(asking: Asking, text: str, method: str, headers: Sequence[str]) -> None:
    from navarch.why import url
    from navarch.why.explanation import Explanation

    try:
        question = url.parse(text, method, headers)
    except ValueError as error:
        raise click.UsageError(str(error)) from None
    with asking.connected() as (remote, _):
        found = Explanation(f"{question.request.method} {text}", url.explain(question, remote.fetch))
    asking.conclude(found, {"url": text})


def _forbidden(asking: Asking, words: Sequence[str], user: str, groups: Sequence[str], everywhere: bool) -> None:
    from navarch.why.explanation import Explanation, sentence
    from navarch.why.forbidden import question
    from navarch.why.forbidden.explain import explain

    message = sys.stdin.read(MOST_MESSAGE) if list(words) == ["-"] else " ".join(words)
    if groups and not user and not question.from_message(message):
        raise click.UsageError("--as-group goes with --as")
    with asking.connected() as (remote, namespace):
        asked = question.from_message(message, groups)
        if not asked and (finding := question.other_refusal(message, namespace)):
            found = Explanation("The refusal", [finding._replace(check="message")])
        elif asked or len(words) == 2:
            who, where = question.user_named(user, groups), "" if everywhere else namespace
            asked = asked or question.from_words(who, words[0], words[1], where, remote.fetch)
            found = explain(asked, remote.fetch, remote.post)
        elif list(words) == ["-"] and "forbidden" not in message.lower():
            raise click.ClickException('what came in does not say "forbidden": it tells of no right that is missing')
        else:
            raise click.UsageError(
                "ask navarch why forbidden VERB RESOURCE[/NAME], or give kubectl's error in 'quotes'"
            )
    if found.well:  # the sentence says more than "all is well"
        asking.show(found.to_json(), (sentence(each.reason) for each in found.findings))
    else:
        asking.conclude(found, {})


def _first_words(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    return [] if ctx.params.get("words") else [word for word in FIRST_WORDS if word.startswith(incomplete)]


@click.command("why")
@cluster_options
@click.option("--context", default="", help="The kubeconfig's context. [default: the current one]")
@click.option("-n", "--namespace", default="", help="The namespace. [default: that of the context]")
@click.option("-A", "--all-namespaces", "everywhere", is_flag=True, help="Look at the whole cluster.")
@click.option(
    "--protocol",
    type=click.Choice(["TCP", "UDP", "SCTP"], case_sensitive=False),
    default="TCP",
    show_default=True,
    help="The connection's protocol.",
)
@click.option("-X", "--method", default="GET", show_default=True, help="The method of the request for a URL.")
@click.option("-H", "--header", "headers", multiple=True, help="A header of that request, as 'NAME: VALUE'.")
@click.option("--as", "user", default="", help="Who is forbidden something. [default: you]")
@click.option("--as-group", "groups", multiple=True, help="A group of that user.")
@output_option
@click.argument(
    "words",
    metavar="[KIND/NAME | connection POD TARGET:PORT | url URL | forbidden VERB RESOURCE]",
    nargs=-1,
    shell_complete=_first_words,
)
def command(
    name: str,
    state_root: Path,
    run_root: Path,
    context: str,
    namespace: str,
    everywhere: bool,
    protocol: str,
    method: str,
    headers: Sequence[str],
    user: str,
    groups: Sequence[str],
    output: str,
    words: Sequence[str],
) -> None:
    """Say why something does not work: the first cause in one sentence, and the command that helps.

    \b
    navarch why                     # all that is not well in the namespace; -A: in the cluster
    navarch why deployment/web
    navarch why pod web-0 -n shop
    navarch why connection web-0 db:5432
    navarch why connection web-0 pod/db-0:5432
    navarch why connection web-0 192.0.2.7:514 --protocol udp
    navarch why url https://app.local/cart -X POST -H 'Version: beta'
    navarch why forbidden list pods --as jane
    kubectl get secrets 2>&1 | navarch why forbidden -

    It asks the cluster of your current context, in that context's namespace and with your rights, as kubectl does.
    The exit status is 1 where something stops the connection or the request.
    """
    gc.disable()  # all that it imports and reads stays until its end
    click.get_current_context().call_on_close(gc.enable)
    asking = Asking(name, state_root, run_root, context, namespace, output)
    if words and words[0] == "forbidden":
        _forbidden(asking, words[1:], user, groups, everywhere)
        return
    if user or groups:
        raise click.UsageError("--as goes only with forbidden")
    if words and everywhere:
        raise click.UsageError("-A goes with no object; name an object's namespace with -n")
    match words:
        case []:
            _everything(asking, everywhere)
        case ["connection", *rest]:
            _connection(asking, rest, protocol)
        case ["url", text]:
            _url(asking, text, method, headers)
        case _:
            _object(asking, words)
