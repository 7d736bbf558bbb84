"""navarch controlplane"""

from __future__ import annotations

import gc
from pathlib import Path

import click

from navarch.cli.common import cluster_options, existing


@click.command("controlplane")
@cluster_options
def command(name: str, state_root: Path, run_root: Path) -> None:
    """Run API server, controllers and scheduler of a cluster in one process (used by `up`)."""
    gc.disable()  # until `run_until_stopped`: what is imported is there to stay
    from navarch.api import features, releases
    from navarch.apiserver.config import ApiServerConfig
    from navarch.apiserver.outbound.reverse_proxy import KubeletAccess
    from navarch.cluster import data_format, listen_address, pki
    from navarch.cluster.apiserver_files import AccessFiles, BadFile, with_front_proxy
    from navarch.cluster.controlplane import ServingConfig, serve_cluster
    from navarch.host.daemon import run_until_stopped

    config = existing(name, state_root, run_root)
    releases.serve(config.kubernetes_version)
    data_format.prepare(config.state)
    pki_paths = pki.ensure(config)
    root_ca = pki_paths.ca_cert.read_text()
    serving = ServingConfig(
        host=listen_address.addresses(config),
        port=config.api_port,
        certificate=pki_paths.apiserver.cert,
        key=pki_paths.apiserver.key,
    )
    listen_address.hold_address(config)
    advertised = listen_address.advertised(config)
    server = ApiServerConfig(
        flags={
            "advertise-address": advertised,
            "bind-address": config.bind_address,
            "secure-port": str(config.api_port),
            "service-cluster-ip-range": config.service_cidr,
            "service-node-port-range": "-".join(map(str, config.node_port_range)),
        },
        features=features.parse(config.feature_gates, config.runtime_config, config.kubernetes_version),
        service_cidrs=(config.service_cidr,),
        node_port_range=config.node_port_range,
        advertise_address=advertised,
        free_node_ports=config.free_node_ports,
        advertise_port=config.api_port,
        client_ca_pem=root_ca.encode(),
        kubelets=KubeletAccess(
            certificate=pki_paths.kubelet_client.cert, key=pki_paths.kubelet_client.key, ca=pki_paths.ca_cert
        ),
        token_key_pem=pki_paths.sa_key.read_bytes(),
    )
    try:
        server = with_front_proxy(AccessFiles.at(config.state, config.logs).applied(server), pki_paths)
    except BadFile as error:
        raise click.ClickException(str(error)) from None
    run_until_stopped(lambda stop_event: serve_cluster(stop_event, serving, server, config.database, config, pki_paths))
