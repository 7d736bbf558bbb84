"""navarch why"""

from __future__ import annotations

import urllib.error
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
import orjson

from navarch.cli.common import access, cluster_options, output_option, printable

if TYPE_CHECKING:
    from navarch.machinery.types import Obj
    from navarch.why.engine import Fetch, Finding
    from navarch.why.trace import Target

POD = ("pod", "pods", "po")


def _question(words: Sequence[str], protocol: str) -> tuple[str, Target | None]:
    """Reads a pod's name as kubectl takes it (`pod NAME`, `pod/NAME`), and the target where a connection is meant."""
    target = None
    if len(words) == 3 and words[0] == "connection":
        from navarch.why.trace import parse_target

        try:
            target = parse_target(words[2], protocol)
        except ValueError as error:
            raise click.UsageError(str(error)) from None
        words = [words[1]] if "/" in words[1] else ["pod", words[1]]
    kind, _, name = "/".join(words).partition("/")
    if kind.lower() not in POD or not name or "/" in name:
        raise click.UsageError(
            "ask navarch why pod NAME, navarch why connection POD SERVICE:PORT, or navarch why url URL"
        )
    return name, target


def _kinds(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    return (
        []
        if ctx.params.get("words")
        else [kind for kind in ("pod", "connection", "url") if kind.startswith(incomplete)]
    )


def _reader(kubeconfig: Obj) -> Fetch:
    """Returns how to read the API as the kubeconfig's user."""
    from navarch.cluster.adminapi import AdminApi, message_of
    from navarch.why.engine import Unknown

    try:
        api = AdminApi(kubeconfig)
    except ValueError as error:
        raise click.ClickException(f"context {kubeconfig['current-context']}: {error}") from None

    def fetch(path: str) -> Any:
        try:
            return api.get(path)
        except urllib.error.HTTPError as error:
            if error.code == 404:
                return None
            raise Unknown(message_of(error)) from None
        except urllib.error.URLError as error:
            raise Unknown(f"the API server does not answer ({error.reason}); try: navarch status") from None
        except OSError as error:
            raise Unknown(f"no answer to {path}: {error}") from None

    return fetch


def _show(title: str, found: Obj, findings: Sequence[Finding], output: str) -> None:
    from navarch.why import engine

    if output == "json":
        answer = {**found, "findings": [finding._asdict() for finding in findings]}
        click.echo(orjson.dumps(answer, option=orjson.OPT_INDENT_2))
    else:
        click.echo("\n".join(map(printable, (title, *engine.lines(findings)))))


def _url(text: str, method: str, headers: Sequence[str], kubeconfig: Obj, output: str) -> None:
    from navarch.why import url

    try:
        question = url.parse(text, method, headers)
    except ValueError as error:
        raise click.UsageError(str(error)) from None
    findings = url.explain(question, _reader(kubeconfig))
    _show(f"{question.request.method} {text}", {"url": text}, findings, output)
    if findings[-1].result == "failed":
        raise SystemExit(1)


@click.command("why")
@cluster_options
@click.option("-n", "--namespace", default="", help="The pod's namespace. [default: that of the context]")
@click.option(
    "--protocol",
    type=click.Choice(["TCP", "UDP", "SCTP"], case_sensitive=False),
    default="TCP",
    show_default=True,
    help="The connection's protocol.",
)
@click.option("-X", "--method", default="GET", show_default=True, help="The method of the request for a URL.")
@click.option("-H", "--header", "headers", multiple=True, help="A header of that request, as 'NAME: VALUE'.")
@output_option
@click.argument("words", metavar="pod NAME | connection POD TARGET:PORT | url URL", nargs=-1, shell_complete=_kinds)
def command(
    name: str,
    state_root: Path,
    run_root: Path,
    namespace: str,
    protocol: str,
    method: str,
    headers: Sequence[str],
    output: str,
    words: Sequence[str],
) -> None:
    """Say why a pod is where it is, or nowhere; or what is the first thing that stops a connection or a request.

    \b
    navarch why pod web-0 -n shop
    navarch why connection web-0 db:5432
    navarch why connection web-0 pod/db-0:5432
    navarch why connection web-0 192.0.2.7:514 --protocol udp
    navarch why url https://app.local/cart -X POST -H 'Version: beta'

    It asks the cluster of your current context, in that context's namespace and with your rights, as kubectl does.
    The exit status is 1 where something stops the connection or the request.
    """
    from urllib.parse import quote

    from navarch.client.resources import PODS
    from navarch.why import engine, pod

    if len(words) == 2 and words[0] == "url":
        _url(words[1], method, headers, access(name, state_root, run_root), output)
        return
    pod_name, target = _question(words, protocol)
    kubeconfig = access(name, state_root, run_root)
    namespace = namespace or kubeconfig["contexts"][0]["context"].get("namespace", "default")
    fetch = _reader(kubeconfig)
    try:
        found = fetch((PODS.path if target else pod.path)(quote(namespace, safe=""), quote(pod_name, safe="")))
    except engine.Unknown as error:
        raise click.ClickException(printable(str(error))) from None
    if found is None:
        where = f"in namespace {namespace}; all there are: kubectl get pods -A"
        raise click.ClickException(f'pods "{pod_name}" not found {where}')
    title = f"Pod {namespace}/{pod_name}"
    if target:
        from navarch.why import connection

        findings = connection.explain(found, target, fetch)
        title, found = f"{title} to {words[2]}", {"source": f"{namespace}/{pod_name}", "target": target._asdict()}
    else:
        findings = pod.explain(found, fetch)
    _show(title, found, findings, output)
    if target and findings[-1].result == "failed":
        raise SystemExit(1)
