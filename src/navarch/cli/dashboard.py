"""navarch dashboard"""

from __future__ import annotations

import errno
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import click

from navarch.cli.common import access, cluster_options

if TYPE_CHECKING:
    import asyncio

    from navarch.dashboard.gateway import Gateway
    from navarch.machinery.types import Obj

PORT = 8090


async def start(kubeconfig: Obj, port: int) -> Gateway:
    """Returns a gateway that listens, with all its local routes. Raises OSError, and ValueError for the kubeconfig."""
    from navarch.client.http import HttpClient
    from navarch.client.kubeconfig import access_of
    from navarch.dashboard import forwards
    from navarch.dashboard.gateway import Gateway
    from navarch.learn.routes import Routes

    gateway = Gateway(
        HttpClient.from_access(access_of(kubeconfig, Path("kubeconfig")), "navarch-dashboard"), kubeconfig
    )
    forwards.add_to(gateway)
    Routes(gateway, start)
    await gateway.listen(port)
    return gateway


async def _start_somewhere(kubeconfig: Obj, port: int | None) -> Gateway:
    try:
        return await start(kubeconfig, PORT if port is None else port)
    except ValueError as error:
        raise click.ClickException(str(error)) from None
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        if port is not None:
            raise click.ClickException(f"port {port} is taken; choose another, or leave --port out") from None
        return await start(kubeconfig, 0)


async def _serve(kubeconfig: Obj, port: int | None, opens: bool, stop_event: asyncio.Event) -> None:
    import threading
    import webbrowser

    gateway = await _start_somewhere(kubeconfig, port)
    click.echo(
        f"The dashboard of {kubeconfig['current-context']}, with your rights, until Ctrl-C:\n\n  {gateway.url}\n"
    )
    if opens and (sys.platform == "darwin" or os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY")):
        holders = (os.getuid(), int(os.environ.get("SUDO_UID") or 0)) if sys.platform == "linux" else ()
        threading.Thread(target=webbrowser.open, args=(gateway.url_for_once(holders),), daemon=True).start()
    else:
        click.echo("Open that address in your browser, and go on typing in a second terminal.")
        click.echo("If the browser is on another machine, first run there:")
        click.echo(f"  ssh -L {gateway.port}:127.0.0.1:{gateway.port} THIS-MACHINE")
    await stop_event.wait()
    await gateway.close()


def _of_context(name: str) -> Obj:
    from navarch.cluster import kubeconfig

    files = kubeconfig.merged_files()
    if all(context.name != name for context in kubeconfig.contexts(files)):
        raise click.ClickException(f"there is no context {name}; all there are: kubectl config get-contexts")
    return kubeconfig.only(files, name)


@click.command("dashboard")
@cluster_options
@click.option("--port", type=click.IntRange(0, 65535), help=f"The port on 127.0.0.1. [default: {PORT}, or a free one]")
@click.option("--context", default="", help="A context of your kubeconfig, such as that of a cluster in the box's EKS.")
@click.option("--no-open", is_flag=True, help="Print the address, and open no browser.")
def command(name: str, state_root: Path, run_root: Path, port: int | None, context: str, no_open: bool) -> None:
    """Show the cluster in a browser: a map, every object, and why something is not well.

    \b
    navarch dashboard
    navarch dashboard --port 9000 --no-open     # to be reached by ssh -L 9000:127.0.0.1:9000

    It shows the cluster of your current context, with your rights. Whoever has the printed address has those rights, too,
    until you end the command.
    """
    from navarch.dashboard import packages
    from navarch.host.daemon import run_until_stopped

    if not packages.are_there():
        raise click.ClickException(packages.REMEDY)
    kubeconfig = _of_context(context) if context else access(name, state_root, run_root)
    run_until_stopped(lambda stop_event: _serve(kubeconfig, port, not no_open, stop_event))
