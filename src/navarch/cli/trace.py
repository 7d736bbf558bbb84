"""navarch trace"""

from __future__ import annotations

import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from itertools import pairwise, takewhile
from pathlib import Path

import click

from navarch.cli.common import cluster_options, output_option, printable
from navarch.cli.why import Asking
from navarch.client.trace import MAX_SECONDS, PATH, TRACE, Step, follow
from navarch.machinery.types import Obj

INDENT = " " * 12
NO_TRACES = """has no traces: it runs an older Navarch than this, or another Kubernetes.
  To bring one of Navarch's up to date, root types on its machine: navarch upgrade apply"""


@click.command("trace", context_settings={"allow_interspersed_args": False})
@cluster_options
@click.option("--context", default="", help="The kubeconfig's context. [default: the current one]")
@click.option("-n", "--namespace", default="", help="The command's namespace. [default: that of the context]")
@click.option(
    "--timeout",
    type=click.IntRange(1, MAX_SECONDS),
    default=30,
    show_default=True,
    help="Seconds to wait, after the command, for the cluster to come to rest.",
)
@output_option
@click.argument("words", nargs=-1, metavar="[COMMAND ...]")
def command(
    name: str,
    state_root: Path,
    run_root: Path,
    context: str,
    namespace: str,
    timeout: int,
    output: str,
    words: tuple[str, ...],
) -> None:
    """Follow a change through every part of the cluster, with times.

    \b
    navarch trace kubectl apply -f web.yaml
    navarch trace -n shop kubectl delete pod web-0
    navarch trace                          what you do in another terminal, until Ctrl-C

    It traces your current context, as kubectl would use it. The command is run with the same context and namespace.
    """
    asking = Asking(name, state_root, run_root, _context_in(words) or context, namespace, output)
    if context not in ("", asking.context):
        raise click.UsageError(f"the command names the context {asking.context}, and --context names {context}")
    kubeconfig = asking.kubeconfig()[0]
    codes: list[int] = []
    last: Step | None = None
    namespaces: dict[str, str] = {}
    with asking.connected() as (remote, meant), _environment(asking, kubeconfig) as environment:
        if (lines := remote.lines(PATH)) is None:
            raise click.ClickException(f"the cluster of context {kubeconfig['current-context']} {NO_TRACES}")
        if not words:
            click.echo("Change something in another terminal. Ctrl-C ends the trace.", err=True)
        act = (lambda: codes.append(_run(words, output, environment))) if words else None
        for step in follow(lines, act, timeout):
            click.echo(json.dumps(step._asdict()) if output == "json" else _shown(step, last))
            last, namespaces[step.about] = step, step.namespace or namespaces.get(step.about, "")
    if last is None:
        click.echo(f"Nothing was written as the user of context {kubeconfig['current-context']}.", err=True)
    elif last.component == TRACE and last.about:
        where = namespaces[last.about] if namespace or namespaces[last.about] != meant else ""
        options = {"-n": where, "--context": asking.context, "--name": name}
        more = "".join(f" {option} {shlex.quote(value)}" for option, value in options.items() if value)
        click.echo(printable(f"To see what holds it up: navarch why {last.about}{more}"), err=True)
    sys.exit(codes[0] if codes else 0)


def _context_in(words: Sequence[str]) -> str:
    """Returns the context that a command of kubectl, Helm or Flux names for itself."""
    if not words or Path(words[0]).name not in ("kubectl", "helm", "flux"):
        return ""
    own = [part for word in takewhile(lambda word: word != "--", words) for part in word.split("=", 1)]
    return next((value for option, value in pairwise(own) if option in ("--context", "--kube-context")), "")


@contextmanager
def _environment(asking: Asking, kubeconfig: Obj) -> Generator[dict[str, str] | None]:
    """Yields the environment in which the command has the traced context and namespace; None where it has them anyway.

    A file in front of the user's own says so. It has credentials only where those files lack the context."""
    from navarch.cluster.kubeconfig import merged_files, user_files

    files, (entry,) = merged_files(), kubeconfig["contexts"]
    if not asking.namespace and files["current-context"] == entry["name"] and not asking.name:
        yield None
        return
    is_known = all(each in files[section] for section in ("clusters", "users") for each in kubeconfig[section])
    context = entry["context"] | ({"namespace": asking.namespace} if asking.namespace else {})
    front = (
        kubeconfig | {"contexts": [entry | {"context": context}]} | ({"clusters": [], "users": []} if is_known else {})
    )
    with tempfile.TemporaryDirectory(prefix="navarch-") as folder:
        (file := Path(folder, "kubeconfig")).write_text(json.dumps(front, default=str))
        yield os.environ | {"KUBECONFIG": os.pathsep.join(map(str, (file, *user_files())))}


def _run(words: tuple[str, ...], output: str, environment: dict[str, str] | None) -> int:
    """Runs the command, which also finds the kubectl that came with Navarch. Its output stays out of the JSON."""
    path = os.pathsep.join((os.environ.get("PATH", os.defpath), str(Path(sys.executable).parent)))
    program = shutil.which(words[0], path=path)
    if program is None:
        raise click.ClickException(f"there is no command {words[0]}")
    stdout = sys.stderr if output == "json" else None
    return subprocess.run([program, *words[1:]], stdout=stdout, env=environment).returncode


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
