"""The navarch command. Each subcommand is a module of this package, imported only when it is asked for."""

from __future__ import annotations

import errno
import gc
import importlib
import os
import sys
from typing import Any

import click

from navarch import KUBERNETES_VERSION, __version__
from navarch.cluster.errors import FormatError

SECTIONS = {
    "Clusters": {
        "up": "Bring up a cluster on this machine.",
        "down": "Take a cluster off this machine.",
        "status": "Say how a cluster and its parts are.",
        "dashboard": "Show a cluster in a browser.",
        "logs": "Show the logs of a cluster's parts, joined by time.",
        "kubectl": "Run kubectl against a cluster.",
        "kubeconfig": "Print an admin kubeconfig.",
        "certificate": "List, renew and revoke certificates.",
        "image": "Build, load, list and remove images; run a registry.",
        "fork": "Try a change or an upgrade on a copy of a cluster.",
        "upgrade": "Move to a new Navarch or release of Kubernetes, or back.",
        "store": "Check a cluster's store, and look after it.",
        "why": "Say why something does not work, and what helps.",
        "trace": "Follow a change through every part of the cluster, with times.",
    },
    "Learning": {
        "learn": "Learn Kubernetes by repairing what is broken, lesson by lesson.",
    },
    "The past": {
        "history": "Say who changed what, and when.",
        "get": "Print an object as it was.",
        "diff": "Show how the cluster differs between two moments.",
        "undo": "Take changes back.",
        "backup": "Back a cluster up, or restore it.",
    },
    "More machines": {
        "token": "Print the line with which another machine joins.",
        "join": "Make this machine a node of a cluster elsewhere.",
        "node": "Empty a node, or take it out of the cluster.",
        "aws": "Work with AWS, or with the box that stands for it.",
    },
    "Without a cluster": {
        "simulate": "Try things out: scheduling, and a control plane while things go wrong.",
        "ingress": "Turn Ingresses into Gateway API.",
        "envtest": "Print a folder of programs for an operator's tests.",
        "version": "Say which version this is, and of which Kubernetes.",
        "completion": "Print a shell's completion of these commands.",
    },
    "Parts, each by itself": {
        "apiserver": "Run an API server (and its store): needs no root.",
        "controller-manager": "Run the controllers.",
        "cloud-controller-manager": "Run a cloud's controllers.",
        "scheduler": "Run the scheduler.",
        "kubelet": "Run the node agent.",
        "proxy": "Run the service proxy.",
        "dns": "Run the cluster DNS server.",
    },
}
"""Commands as help shows them: name -> line."""
INTERNAL = ("agent", "balancer", "box", "controlplane", "forked", "supervise")
"""What `up` and `fork` start."""
COMMANDS = (*(name for section in SECTIONS.values() for name in section), *INTERNAL)
"""The module is cli/<name with '-' as '_'>.py, and has a click command `command`."""
OPTION_HINTS = {
    "serial": "certificates are named with an option: --serial HEX (see `navarch certificate list`) or --user USER",
    "release": "a release is named with an option: --kubernetes-version RELEASE",
}
"""A parameter -> what a stray word most likely means in a command that has it."""


class LazyGroup(click.Group):
    def list_commands(self, ctx: click.Context) -> list[str]:
        return [name for name in COMMANDS if name not in INTERNAL]

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in COMMANDS:
            return None
        module = importlib.import_module(f"navarch.cli.{cmd_name.replace('-', '_')}")
        return module.command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Raises UsageError, with the command that a mistyped one resembles."""
        try:
            return super().resolve_command(ctx, args)
        except click.UsageError as error:
            from difflib import get_close_matches

            similar = get_close_matches(args[0], self.list_commands(ctx), 1)
            if not similar:
                raise
            raise click.UsageError(f"{error.message} Did you mean '{similar[0]}'?", error.ctx) from None

    def invoke(self, ctx: click.Context) -> Any:
        """Raises UsageError; `navarch up two` is told how a cluster is named."""
        try:
            return super().invoke(ctx)
        except click.UsageError as error:
            command = error.ctx.command if error.ctx else self
            if "unexpected extra argument" not in error.message or all(p.name != "state_root" for p in command.params):
                raise
            hint = "another cluster is named with an option: --name CLUSTER"
            hint = next((OPTION_HINTS[p.name] for p in command.params if p.name in OPTION_HINTS), hint)
            raise click.UsageError(f"{error.message}; {hint}", error.ctx) from None

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        for title, commands in SECTIONS.items():
            with formatter.section(title):
                formatter.write_dl(list(commands.items()))


@click.group(cls=LazyGroup, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(__version__, message=f"navarch %(version)s (Kubernetes {KUBERNETES_VERSION})")
def cli() -> None:
    """Navarch: Kubernetes, written in Python.

    \b
    navarch up                      a cluster on this machine, in seconds (as root)
    kubectl get pods -A             talk to it with any kubectl: its context is current now
    navarch why                     what does not work, why, and what helps
    navarch down                    and it is gone, without a trace

    \b
    navarch COMMAND --help          options and examples of each
    """


def main() -> None:
    """Runs the command. What the system refuses is said in a line; NAVARCH_DEBUG=1 shows where it happened."""
    try:
        cli(prog_name="navarch")
    except BrokenPipeError:
        sys.exit(1)
    except FormatError as error:
        click.echo(f"Error: {error}", err=True)
        sys.exit(1)
    except OSError as error:
        if os.environ.get("NAVARCH_DEBUG"):
            raise
        click.echo(f"Error: {_told(error)}", err=True)
        sys.exit(1)
    finally:
        gc.freeze()  # else Python searches all that was imported for garbage before it ends, which takes 15 ms


def _told(error: OSError) -> str:
    place = f": {error.filename}" if error.filename else ""
    if isinstance(error, PermissionError) and os.geteuid() != 0:
        from navarch.cluster.preflight import with_sudo

        return (
            f"no permission{place}. Clusters belong to root; run {with_sudo()}\n"
            f"  For kubectl, status and why, a kubeconfig is enough: {with_sudo('kubeconfig')} > FILE; export KUBECONFIG=FILE"
        )
    if error.errno == errno.ENOSPC:
        return f"the disk is full{place}; free some space and try again"
    return f"{error.strerror or error}{place}"


if __name__ == "__main__":
    main()
