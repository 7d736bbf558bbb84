"""navarch ingress: from Ingresses to Gateway API."""

from __future__ import annotations

from typing import BinaryIO

import click
import yaml

from navarch.api.networking.ingress import decode, retired_defaults
from navarch.ingress.gateway.fields import MALFORMED
from navarch.machinery.errors import StatusError
from navarch.machinery.trees import copy
from navarch.machinery.types import Obj
from navarch.machinery.yaml_text import parse_documents


@click.group()
def command() -> None:
    """Turn Ingresses into Gateway API."""


@command.command("convert")
@click.option(
    "-f",
    "--filename",
    "files",
    type=click.File("rb"),
    multiple=True,
    required=True,
    help="A manifest, or - for standard input.",
)
@click.option("-n", "--namespace", default="default", show_default=True, help="For objects that name none.")
def convert_files(files: tuple[BinaryIO, ...], namespace: str) -> None:
    """Print Ingresses as Gateways and HTTPRoutes.

    What is lost goes to standard error. It needs no cluster. Where an Ingress has a port's name, give its Service too.
    """
    from navarch.ingress.convert import convert

    try:
        documents = [each for file in files for each in parse_documents(file.read()) if each]
        objects = [item for each in documents for item in each.get("items", [each])]
        for each in objects:
            each.setdefault("metadata", {}).setdefault("namespace", namespace)
        ingresses = [_as_v1(each) for each in objects if each["kind"] == "Ingress"]
        converted = convert(ingresses, [each for each in objects if each["kind"] == "Service"])
    except (StatusError, *MALFORMED) as error:
        raise click.ClickException(f"the manifests are not valid: {error}") from None
    if not ingresses:
        raise click.ClickException("the manifests have no Ingress")
    click.echo(yaml.safe_dump_all(map(copy, converted.objects), sort_keys=False), nl=False)
    for line in converted.lost:
        click.echo(f"Warning: {line}", err=True)


def _as_v1(ingress: Obj) -> Obj:
    retired_defaults(ingress)
    return decode(ingress) if ingress["apiVersion"].endswith("/v1beta1") else ingress
