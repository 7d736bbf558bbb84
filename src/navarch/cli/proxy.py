"""navarch proxy"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Awaitable, Callable
from pathlib import Path

import click

from navarch.cli.common import agent_options


def _ranges(context: click.Context, parameter: click.Parameter, text: str) -> tuple[str, ...]:
    try:
        ranges = [ipaddress.ip_network(part.strip()) for part in text.split(",") if part]
    except ValueError as error:
        raise click.BadParameter(f"{error}; give a range such as 10.244.0.0/16") from None
    if len({each.version for each in ranges}) < len(ranges) or (parameter.required and not ranges):
        raise click.BadParameter("give one range for each family, such as 10.244.0.0/16,fd00:244::/56")
    return tuple(map(str, ranges))


def _name(context: click.Context, parameter: click.Parameter, text: str) -> str:
    if not re.fullmatch(r"[a-zA-Z][a-zA-Z0-9_.-]*\*?", text):
        raise click.BadParameter("give a name of letters, digits, dots and dashes")
    return text


@click.command("proxy")
@agent_options
@click.option(
    "--cluster-cidr",
    required=True,
    callback=_ranges,
    help="The range of pods' addresses; two for dual-stack, with a comma.",
)
@click.option(
    "--service-cidr", default="", callback=_ranges, help="Ranges of Services, besides those of ServiceCIDR objects."
)
@click.option(
    "--bridge",
    default="cni0",
    show_default=True,
    callback=_name,
    help="The interface that this node's pods are behind, or a prefix: veth*.",
)
@click.option(
    "--table", default="navarch", show_default=True, callback=_name, help="The nftables table that is made and kept."
)
@click.option(
    "--healthz-port", type=int, default=10256, show_default=True, help="Tells load balancers how it is; 0: no."
)
@click.option(
    "--host-ports/--no-host-ports",
    default=False,
    show_default=True,
    help="Lead host ports to the node's pods, which this identity must be allowed to list. Else the pod network does it.",
)
@click.option("--metrics-port", type=int, default=10249, show_default=True, help="On the loopback address; 0: nowhere.")
def command(
    kubeconfig: Path,
    node_name: str,
    node_ip: str,
    cluster_cidr: tuple[str, ...],
    service_cidr: tuple[str, ...],
    bridge: str,
    table: str,
    healthz_port: int,
    host_ports: bool,
    metrics_port: int,
) -> None:
    """Run the service proxy of a node: Services become nftables rules."""
    from navarch.client.http import HttpClient
    from navarch.client.informer import InformerFactory
    from navarch.host.daemon import run_agent, run_until_stopped
    from navarch.machinery.clock import RealWorld
    from navarch.proxy.proxy import Proxy, ProxyConfig

    config = ProxyConfig(
        node_name=node_name,
        node_ips=tuple(node_ip.split(",")),
        pod_cidrs=cluster_cidr,
        service_cidrs=service_cidr,
        table=table,
        bridge=bridge,
        host_ports=host_ports,
        health_port=healthz_port,
        metrics_port=metrics_port,
    )

    def make() -> tuple[Proxy, Callable[[], Awaitable[None]]]:
        client, world = HttpClient.from_kubeconfig(kubeconfig, "kube-proxy"), RealWorld()
        informers = InformerFactory(client, world)

        async def close() -> None:
            await informers.stop()
            await client.close()

        return Proxy(config, client, informers, world), close

    run_until_stopped(lambda stop_event: run_agent(stop_event, make))
