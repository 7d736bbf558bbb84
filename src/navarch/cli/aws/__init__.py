"""navarch aws"""

from __future__ import annotations

import click

from navarch.cli.aws import account, env
from navarch.cli.verbs import VerbGroup


@click.group("aws", cls=VerbGroup, commands=account.COMMANDS)
def command() -> None:
    """Work with AWS, or with the box that stands for it.

    \b
    eval "$(navarch aws env)"            `aws` and boto3 use the box of `navarch up --cloud aws-local`
    navarch aws create shop --dry-run    what a cluster on a real account would be made of (experimental)
    """


command.add_command(env.command)
