"""navarch cloud-controller-manager"""

from __future__ import annotations

from importlib.util import find_spec
from pathlib import Path

import click

from navarch.cli.common import component_options


@click.command("cloud-controller-manager")
@component_options("cloud-controller-manager", 10258)
@click.option("--cloud-provider", type=click.Choice(["aws"]), required=True, help="The cloud that the nodes are in.")
@click.option(
    "--cluster-name", default="kubernetes", show_default=True, help="The name under which resources are tagged."
)
@click.option(
    "--cluster-cidr",
    default="10.244.0.0/16",
    show_default=True,
    metavar="CIDR[,CIDR]",
    help="The pod range. Routes that lead elsewhere are left alone.",
)
@click.option("--region", envvar=["AWS_REGION", "AWS_DEFAULT_REGION"], required=True, help="The cluster's region.")
@click.option("--endpoint-url", envvar="AWS_ENDPOINT_URL", default="", help="What answers in the place of AWS.")
def command(
    kubeconfig: Path,
    leader_elect: bool,
    secure_port: int,
    cloud_provider: str,
    cluster_name: str,
    cluster_cidr: str,
    region: str,
    endpoint_url: str,
) -> None:
    """Run a cloud's controllers against an API server.

    Of several, one acts: the others wait for its Lease (kube-system/cloud-controller-manager) to run out.
    Credentials are found as the `aws` command finds them.
    """
    from ipaddress import ip_network

    from navarch.cloud.aws.api import NO_BOTO
    from navarch.cloud.aws.spec import AwsSpec
    from navarch.cluster.aws.cloud_controllers import CloudControllers
    from navarch.cluster.components import run_component

    if not find_spec("botocore"):
        raise click.ClickException(NO_BOTO)
    try:
        ranges = tuple(str(ip_network(each)) for each in cluster_cidr.split(","))
    except ValueError as error:
        raise click.BadParameter(str(error), param_hint="--cluster-cidr") from None
    part = CloudControllers(AwsSpec(region=region, cluster=cluster_name, endpoint=endpoint_url), ranges)
    run_component(kubeconfig, "cloud-controller-manager", leader_elect, part, secure_port)
