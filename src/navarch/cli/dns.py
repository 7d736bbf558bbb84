"""navarch dns"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from pathlib import Path

import click

from navarch.cli.common import agent_options


@click.command("dns")
@agent_options
@click.option("--port", type=int, default=53, show_default=True)
@click.option("--cluster-domain", default="cluster.local", show_default=True)
@click.option("--clients", required=True, help="The networks that are answered, separated by commas.")
@click.option(
    "--resolv-conf",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    default=Path("/etc/resolv.conf"),
    show_default=True,
    help="Whose name servers answer for names outside the cluster.",
)
@click.option("--metrics-port", type=int, default=9153, show_default=True, help="Where /metrics is; 0: nowhere.")
def command(
    kubeconfig: Path,
    node_name: str,
    node_ip: str,
    port: int,
    cluster_domain: str,
    clients: str,
    resolv_conf: Path,
    metrics_port: int,
) -> None:
    """Run the cluster DNS server, at a node's address."""
    from navarch.client.http import HttpClient
    from navarch.client.informer import InformerFactory
    from navarch.dns.server import DnsConfig, DnsServer
    from navarch.host.daemon import run_agent, run_until_stopped
    from navarch.machinery.clock import RealWorld

    networks = tuple(network.strip() for network in clients.split(","))
    config = DnsConfig(
        addresses=tuple(node_ip.split(",")),
        node_name=node_name,
        port=port,
        domain=cluster_domain,
        clients=networks,
        resolv_conf=resolv_conf,
        metrics_port=metrics_port,
    )

    def make() -> tuple[DnsServer, Callable[[], Awaitable[None]]]:
        client = HttpClient.from_kubeconfig(kubeconfig, "dns")
        world = RealWorld()
        informers = InformerFactory(client, world)

        async def close() -> None:
            await informers.stop()
            await client.close()

        return DnsServer(config, client, informers, world), close

    run_until_stopped(lambda stop_event: run_agent(stop_event, make))
