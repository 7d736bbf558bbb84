"""navarch up"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from navarch.cli.common import (
    api_processes_option,
    command_for,
    explained,
    feature_options,
    history_options,
    judge_machine,
    kubernetes_version_option,
    locked,
    machine_options,
    named_cluster_options,
    outdated_notice,
    place_of,
    quiet_option,
)
from navarch.cli.parameters import BindAddress, ClusterStore, LoadBalancerPool, Ranges
from navarch.cluster import state
from navarch.cluster.config import AWS, AWS_LOCAL
from navarch.cluster.options import FAMILIES, Options
from navarch.node.layout import MAX_PLANES


@click.command("up")
@named_cluster_options
@click.option("--nodes", type=click.IntRange(1, 100), help="How many nodes this machine has. [default: 1]")
@click.option(
    "--control-planes",
    type=click.IntRange(1, MAX_PLANES),
    help="How many control planes this machine has, on etcd. Of 3, any one may fail. [default: 1]",
)
@click.option(
    "--store",
    type=ClusterStore(),
    help="Where objects are kept: `etcd` starts one, and etcd://HOST:PORT,...?ca=FILE&cert=FILE&key=FILE uses yours. "
    "[default: embedded]",
)
@click.option("--old-store-is-gone", is_flag=True, help="With --store: go on with the objects that this etcd has.")
@click.option(
    "--api-port", type=click.IntRange(1, 65535), help="Port of the API server. [default: 6443, or the next free]"
)
@click.option(
    "--bind-address",
    type=BindAddress(),
    help="Where the API server listens: 0.0.0.0 lets other machines in. [default: 127.0.0.1]",
)
@click.option(
    "--ip-family",
    type=click.Choice(list(FAMILIES)),
    help="Addresses that pods and Services have. [default: those of the machine]",
)
@click.option(
    "--pod-cidr",
    "pod_cidrs",
    type=Ranges(ipv6=(48, 64)),
    help="Addresses of pods. [default: 10.244.0.0/16, or a free one]",
)
@click.option(
    "--service-cidr",
    "service_cidrs",
    type=Ranges(ipv6=(64, 120)),
    help="Addresses of Services. [default: 10.96.0.0/16, or a free one]",
)
@click.option(
    "--load-balancer-pool",
    type=LoadBalancerPool(),
    help="Free addresses of your network for Services of type LoadBalancer, as CIDR or FIRST-LAST; `off` leaves such "
    "Services to others. [default: a private range, and this machine's address]",
)
@click.option(
    "--cloud",
    type=click.Choice([AWS, AWS_LOCAL]),
    help="Load balancers, volumes and roles come from AWS, or from a box on this machine that stands for it. [default: none]",
)
@click.option("--aws-region", metavar="REGION", help="With --cloud. [default: AWS_REGION; in the box, else us-east-1]")
@click.option("--aws-issuer", metavar="URL", help="With --cloud aws: where the cluster's OIDC documents are public.")
@click.option("--encrypted/--no-encrypted", help="Encrypt the pod network between nodes, with WireGuard.")
@click.option("--hardened/--no-hardened", help="Follow the CIS benchmark: Pod Security `baseline`, seccomp, and more.")
@machine_options
@history_options
@feature_options
@api_processes_option
@click.option(
    "--etcd-socket/--no-etcd-socket", help="Serve the embedded store to etcdctl, at /run/navarch/NAME/store/etcd.sock."
)
@kubernetes_version_option
@quiet_option
@click.pass_context
def command(
    ctx: click.Context, name: str, state_root: Path, run_root: Path, retain: bool, quiet: bool, **_: Any
) -> None:
    """Bring up a cluster on this machine, or what is missing of it.

    \b
    navarch up                       the cluster `navarch`
    navarch up --nodes 3             with three nodes; a running cluster gets the missing ones
    navarch up --control-planes 3    three API servers and members of etcd, at one address
    navarch up --name two            another beside it: own ports, ranges and context
    navarch up --cloud aws-local     with AWS in a box, which needs no account
    navarch up --api-port 7000       a running cluster moves there

    What the machine lacks is said before anything starts. A cluster that runs already is left as it is, except for the
    options that are given; one whose parts died is completed. Its data survives in /var/lib/navarch until `navarch down`.
    Its context becomes the current one of your kubeconfig.
    """
    from navarch.cluster import lifecycle
    from navarch.cluster.progress import Progress
    from navarch.cluster.upgrade import stamp

    say = (lambda _: None) if quiet else click.echo
    place = place_of(name, state_root, run_root)
    judge_machine(place, quiet)
    given = {field: ctx.params[field] for field in Options.__dataclass_fields__ if _was_given(ctx, field)}
    with explained(), locked(state_root, say):
        if node := state.joined(place):
            from navarch.cluster import join

            if given:
                raise click.UsageError(f"this machine is only a node of {node.server}; give the options there")
            join.start(node, Progress(say))
            say(f"Node {node.name} of {node.server} is up.")
            return
        config = lifecycle.ensure(place, Options(**given), Progress(say), retain)
    spec = config.spec
    say(
        f"Cluster {place.name} is up: pods {' and '.join(spec.pod_cidrs)}, services {' and '.join(spec.service_cidrs)}."
    )
    if stamp.is_outdated(node.layout for node in state.nodes(place)):
        say(outdated_notice(place.name))
    if config.has_box:
        say(f'To let `aws` and boto3 use the box: eval "$({command_for("aws env", place.name)})"')
    say(f"Try: kubectl get nodes (or navarch kubectl get nodes); {command_for('down', place.name)} takes it away.")
    say("New to Kubernetes? Type: navarch learn. To see the cluster in your browser: navarch dashboard")


def _was_given(ctx: click.Context, field: str) -> bool:
    return ctx.get_parameter_source(field) not in (ParameterSource.DEFAULT, None)
