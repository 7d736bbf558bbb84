"""navarch aws"""

from __future__ import annotations

import click

from navarch.cli.aws import env


@click.group("aws")
def command() -> None:
    """Work with AWS, or with the box that stands for it.

    \b
    eval "$(navarch aws env)"        `aws` and boto3 use the box of `navarch up --cloud aws-local`
    """


command.add_command(env.command)
