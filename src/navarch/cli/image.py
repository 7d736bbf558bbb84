"""navarch image"""

from __future__ import annotations

import os
from pathlib import Path

import click

from navarch.cli.common import cluster_options, needs_root, nodes_here
from navarch.cli.verbs import VerbGroup
from navarch.node import preload


@click.group("image", cls=VerbGroup)
def command() -> None:
    """Load images into a cluster."""


@command.command("load", short_help="Load images from an archive.")
@cluster_options
@click.argument("file", type=click.Path(exists=True, dir_okay=False, path_type=Path))
def load(name: str, state_root: Path, run_root: Path, file: Path) -> None:
    """Load an OCI or docker archive (`docker save`), so that pods can use its images without a registry.

    It goes to all of the cluster's nodes on this machine. Run it on the other machines, too.

    \b
    docker save my-app:1.0 > my-app.tar; navarch image load my-app.tar
    """
    needs_root("loading an image")
    os.umask(0o022)
    try:
        names = preload.load_into_all([node.layout for node in nodes_here(name, state_root, run_root)], file)
    except (RuntimeError, OSError) as error:
        raise click.ClickException(f"{file} could not be loaded: {error}") from None
    for image in names:
        click.echo(f"loaded {image}")


@command.command("list")
@cluster_options
def list_(name: str, state_root: Path, run_root: Path) -> None:
    """List the images that were loaded by hand."""
    for image in preload.loaded(nodes_here(name, state_root, run_root)[0].layout):
        click.echo(image)
