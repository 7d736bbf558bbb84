"""navarch aws create, list, upgrade and delete"""

from __future__ import annotations

import asyncio
import ipaddress
import re
from collections.abc import Awaitable, Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import click

from navarch.cli.common import F, KubernetesVersion, explained, named_cluster_options, place_of
from navarch.cli.parameters import Pattern
from navarch.cloud.aws.api import NO_BOTO, AwsApi
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster import kubeconfig
from navarch.cluster.aws.account import procedure, wheel
from navarch.cluster.aws.account.observed import observe
from navarch.cluster.aws.account.settings import NodeGroup, Place
from navarch.cluster.aws.account.steps import Plan
from navarch.cluster.progress import Progress

EXPERIMENTAL = "Experimental: this has been run against moto, never on a real account (docs/aws/account.md)."
WORD, INSTANCE_TYPE = r"[a-z0-9](?:[-a-z0-9]{0,18}[a-z0-9])?", r"[a-z0-9-]+\.[a-z0-9-]+"
name_argument = click.argument(
    "name", type=Pattern("NAME", rf"(?!images$){WORD}", "a name has up to 20 of a-z, 0-9 and '-'")
)
region_option = click.option("--region", help="Which region. [default: that of the `aws` command]")


class Network(click.ParamType[str]):
    name = "CIDR"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        try:
            return str(ipaddress.IPv4Network(value))
        except ValueError as error:
            self.fail(f"{error}; it is a range of IPv4, such as 10.0.0.0/16", param, ctx)


class Group(click.ParamType[NodeGroup]):
    name = "NAME:TYPE:MIN:MAX"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> NodeGroup:
        found = re.fullmatch(rf"({WORD}):({INSTANCE_TYPE}):([0-9]{{1,3}}):([0-9]{{1,3}})", value)
        if not found or int(found[3]) > int(found[4]):
            self.fail("it is a name, an instance type, and the least and most nodes: nodes:t3.medium:2:4", param, ctx)
        return NodeGroup(found[1], found[2], int(found[3]), int(found[4]))


def changing(function: F) -> F:
    """The name and options of a command that changes an account."""
    for option in (
        click.option("--yes", is_flag=True, help="Do it. Without this, nothing is changed."),
        click.option("--dry-run", is_flag=True, help="Only print what would be done."),
        region_option,
        name_argument,
    ):
        function = option(function)
    return function


@contextmanager
def _account(name: str, region: str | None) -> Generator[AwsApi]:
    try:
        import botocore.session
        from botocore.exceptions import BotoCoreError
    except ImportError:
        raise click.ClickException(NO_BOTO) from None
    try:
        region = region or botocore.session.get_session().get_config_variable("region")
    except BotoCoreError as error:
        raise click.ClickException(str(error)) from None
    if not region:
        raise click.UsageError("no region is set; give --region, or run: aws configure")
    with explained(), closing(AwsApi(AwsSpec(region=region, cluster=name))) as api:
        yield api


def _change(name: str, region: str | None, work: Callable[[AwsApi, Place], Awaitable[None]]) -> None:
    async def located(api: AwsApi) -> None:
        place = await procedure.locate(api, name)
        click.echo(f"Cluster {name} in {place.region} of account {place.account}.")
        await work(api, place)

    click.echo(EXPERIMENTAL, err=True)
    with _account(name, region) as api:
        asyncio.run(located(api))


def _only_shown(title: str, lines: list[str], dry_run: bool, yes: bool) -> bool:
    """Prints the lines unless the command is to act, and returns whether it did. Without either option, that is an error."""
    if yes and not dry_run:
        return False
    click.echo("\n  ".join([title, *lines]) if lines else "There is nothing to do.")
    if lines and not dry_run:
        raise click.ClickException("nothing was changed; add --yes to do this")
    return dry_run


def _lines(plan: Plan) -> list[str]:
    return [step.what for stage in plan for step in stage]


def _context(place: Place) -> str:
    return f"{place.name}.{place.account}.{place.region}.navarch"


@click.command("create", short_help="Make a cluster on an account, or what is missing of it.")
@changing
@click.option("--control-planes", type=click.IntRange(1, 5), help="1, 3 or 5, each with etcd. [default: 1]")
@click.option(
    "--instance-type",
    type=Pattern("TYPE", INSTANCE_TYPE, "it is like t3.medium"),
    help="That of the control planes. [default: t3.medium]",
)
@click.option("--node-group", "node_groups", type=Group(), multiple=True, help="[default: nodes:t3.medium:2:4]")
@click.option("--cidr", type=Network(), help="The addresses of the cluster's VPC. [default: 10.0.0.0/16]")
@click.option("--allow", "allowed", type=Network(), multiple=True, help="Who may connect to the API. [default: all]")
@click.option("--disk-size", "disk_gigabytes", type=click.IntRange(10, 16384), metavar="GIB", help="[default: 40]")
@click.option("--image", metavar="AMI", help="An image of Ubuntu or Debian. [default: Ubuntu 24.04]")
@click.option("--kubernetes-version", type=KubernetesVersion(), help="The release of Kubernetes that the API is of.")
@click.option("--no-wait", is_flag=True, help="Do not wait for the first control plane and its kubeconfig.")
def create(name: str, region: str | None, dry_run: bool, yes: bool, no_wait: bool, **options: Any) -> None:
    """Make a cluster on an account of AWS, or what is missing of it. Experimental, and it costs money.

    \b
    navarch aws create shop --dry-run
    navarch aws create shop --control-planes 3 --allow 203.0.113.0/24 --yes

    If it is interrupted, or a control plane is lost, run it again. At the end, your kubeconfig has a context for the cluster.
    """

    async def work(api: AwsApi, place: Place) -> None:
        own, progress = wheel.pack(), Progress(click.echo)
        settings = await procedure.settings_for(api, place, {k: v for k, v in options.items() if v}, own)
        if _only_shown(
            "This would be made:", _lines(await procedure.plan_making(api, place, settings, own)), dry_run, yes
        ):
            return
        await procedure.make(api, place, settings, own, progress)
        if no_wait:
            click.echo(f"The instances bring themselves up. This fetches the kubeconfig: navarch aws create {name}")
            return
        admin = await procedure.wait_for_kubeconfig(api, place, progress)
        kubeconfig.add_context(kubeconfig.renamed(admin, _context(place)))
        click.echo(f"Nodes join by themselves. Try: kubectl --context {_context(place)} get nodes")

    _change(name, region, work)


@click.command("list")
@region_option
def list_(region: str | None) -> None:
    """List the clusters of a region, with their running instances."""
    with _account("", region) as api:
        rows = asyncio.run(procedure.listing(api))
    for name, release, planes, nodes in [("NAME", "KUBERNETES", "CONTROL PLANES", "NODES"), *rows]:
        click.echo(f"{name:21} {release:11} {planes:15} {nodes}")


@click.command("upgrade", short_help="Bring a cluster's instances to this Navarch.")
@changing
@click.option("--kubernetes-version", "release", type=KubernetesVersion(), help="Also move to this release.")
def upgrade(name: str, region: str | None, dry_run: bool, yes: bool, release: str | None) -> None:
    """Bring a cluster to the Navarch that is installed here: control planes, then nodes, one at a time. Experimental.

    Instances stay, and their pods keep running. If it is interrupted, run it again.
    """

    async def work(api: AwsApi, place: Place) -> None:
        own = wheel.pack()
        settings = await procedure.settings_after_upgrade(api, place, release, own)
        lines = _lines(await procedure.plan_making(api, place, settings, own))
        lines += map(procedure.upgrade_of, procedure.behind(settings, await observe(api, place)))
        if lines and not _only_shown("This would be made:", lines, dry_run, yes):
            await procedure.upgrade(api, place, settings, own, Progress(click.echo))
        elif not lines:
            click.echo("There is nothing to do.")

    _change(name, region, work)


@click.command("delete", short_help="Remove a cluster from an account.")
@changing
@click.option("--with-data", is_flag=True, help="Also remove its volumes and snapshots, whatever their reclaim policy.")
def delete(name: str, region: str | None, dry_run: bool, yes: bool, with_data: bool) -> None:
    """Remove a cluster from an account, with the load balancers that it has made. Experimental.

    Its EBS volumes and snapshots stay, and are named. If it is interrupted, run it again.
    """

    async def work(api: AwsApi, place: Place) -> None:
        kept = [] if with_data else await procedure.data_of(api, place)
        if kept:
            click.echo("\n  ".join(["These stay, and go on costing money (--with-data removes them too):", *kept]))
        if not (lines := _lines(await procedure.plan_removal(api, place, with_data=with_data))):
            click.echo("The account has nothing of it.")
        elif not _only_shown("This would be removed:", lines, dry_run, yes):
            await procedure.remove(api, place, Progress(click.echo), with_data=with_data)
            kubeconfig.remove_context(_context(place))
            click.echo(f"Cluster {name} is gone.")
            if kept:
                title = "These have stayed, and cost money until `aws ec2 delete-volume` or `delete-snapshot`:"
                click.echo("\n  ".join([title, *kept]))

    _change(name, region, work)


@click.command("boot", hidden=True)
@named_cluster_options
@click.argument("orders")
def boot(name: str, state_root: Path, run_root: Path, orders: str) -> None:
    """Make this instance a part of its cluster. User data runs it."""
    from navarch.cluster.aws.account import instance
    from navarch.cluster.aws.account.user_data import Orders
    from navarch.host import config_file

    given = config_file.decode(orders, Orders)
    with _account(given.place.name, given.place.region) as api:
        instance.boot(api, given, place_of(name or given.place.name, state_root, run_root), Progress(click.echo))


COMMANDS = create, list_, upgrade, delete, boot
