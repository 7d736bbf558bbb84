"""navarch trace"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

import click

from navarch.cli.common import access, cluster_options, explained, output_option, printable
from navarch.client.trace import MAX_SECONDS, PATH, TRACE, Step, follow

INDENT = " " * 12


@click.command("trace", context_settings={"allow_interspersed_args": False})
@cluster_options
@click.option(
    "--timeout",
    type=click.IntRange(1, MAX_SECONDS),
    default=30,
    show_default=True,
    help="Seconds to wait, after the command, for the cluster to come to rest.",
)
@output_option
@click.argument("words", nargs=-1, metavar="[COMMAND ...]")
def command(name: str, state_root: Path, run_root: Path, timeout: int, output: str, words: tuple[str, ...]) -> None:
    """Follow a change through every part of the cluster, with times.

    \b
    navarch trace kubectl apply -f web.yaml
    navarch trace kubectl delete pod web-0
    navarch trace                          what you do in another terminal, until Ctrl-C
    """
    from navarch.cluster.adminapi import AdminApi

    kubeconfig = access(name, state_root, run_root)
    try:
        api = AdminApi(kubeconfig)
    except ValueError as error:
        raise click.ClickException(f"context {kubeconfig['current-context']}: {error}") from None
    codes: list[int] = []
    act = (lambda: codes.append(_run(words, output))) if words else None
    last: Step | None = None
    with explained(), api.open(PATH) as lines:
        if not words:
            click.echo("Change something in another terminal. Ctrl-C ends the trace.", err=True)
        for step in follow(lines, act, timeout):
            click.echo(json.dumps(step._asdict()) if output == "json" else _shown(step, last))
            last = step
    if last is None:
        click.echo(f"Nothing was written as the user of context {kubeconfig['current-context']}.", err=True)
    elif last.component == TRACE and last.about:
        click.echo(printable(f"To see what holds it up: navarch why {last.about}"), err=True)
    sys.exit(codes[0] if codes else 0)


def _run(words: tuple[str, ...], output: str) -> int:
    """Runs the command, which also finds the kubectl that came with Navarch. Its output stays out of the JSON."""
    path = os.pathsep.join((os.environ.get("PATH", os.defpath), str(Path(sys.executable).parent)))
    program = shutil.which(words[0], path=path)
    if program is None:
        raise click.ClickException(f"there is no command {words[0]}")
    return subprocess.run([program, *words[1:]], stdout=sys.stderr if output == "json" else None).returncode


def _shown(step: Step, last: Step | None) -> str:
    """Returns a step's sentence, below a heading where the component or the object is another than before."""
    width = max(60, shutil.get_terminal_size((120, 24)).columns)
    text = textwrap.fill(printable(step.text), width, initial_indent=INDENT, subsequent_indent=INDENT)
    if step.component == TRACE:
        return click.style(text.strip(), fg="yellow")
    text = f"{step.ms:7.0f} ms  {text.lstrip()}"
    if last and (last.component, last.about) == (step.component, step.about):
        return text
    return f"{click.style(printable(step.component), bold=True)}  {printable(step.about)}\n{text}"
