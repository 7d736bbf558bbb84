"""navarch controller-manager"""

from __future__ import annotations

from pathlib import Path

import click

from navarch.cli.common import component_options, gate_option, kubernetes_version_option


@click.command("controller-manager")
@component_options("kube-controller-manager", 10257)
@gate_option
@kubernetes_version_option
@click.option(
    "--cluster-cidr",
    default="10.244.0.0/16",
    show_default=True,
    metavar="CIDR[,CIDR]",
    help="The pod range; each node gets a share.",
)
@click.option(
    "--root-ca-file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="The authority that every namespace is told of.",
)
@click.option(
    "--cluster-signing-cert-file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="The authority that signs certificate requests. Without it nobody does.",
)
@click.option(
    "--cluster-signing-key-file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="The key of --cluster-signing-cert-file.",
)
@click.option(
    "--use-service-account-credentials/--no-use-service-account-credentials",
    default=True,
    show_default=True,
    help="Let each controller act as a service account of its own, with the rights that it needs.",
)
def command(
    kubeconfig: Path,
    leader_elect: bool,
    secure_port: int,
    use_service_account_credentials: bool,
    cluster_cidr: str,
    root_ca_file: Path | None,
    cluster_signing_cert_file: Path | None,
    cluster_signing_key_file: Path | None,
    feature_gates: str,
    kubernetes_version: str,
) -> None:
    """Run the controllers against an API server.

    Of several, one acts: the others wait for its Lease (kube-system/kube-controller-manager) to run out.
    """
    from navarch.api import features, releases

    releases.serve(kubernetes_version)
    from navarch.cluster.components import Controllers, run_component

    root_ca = root_ca_file.read_text() if root_ca_file else ""
    certificate, key = cluster_signing_cert_file, cluster_signing_key_file
    if (certificate is None) != (key is None):
        raise click.UsageError("--cluster-signing-cert-file and --cluster-signing-key-file go together")
    signing = (certificate.read_bytes(), key.read_bytes()) if certificate and key else None
    accounts = kubeconfig if use_service_account_credentials else None
    part = Controllers(
        tuple(cluster_cidr.split(",")),
        root_ca,
        signing,
        features.parse(feature_gates, release=kubernetes_version),
        accounts,
    )
    run_component(kubeconfig, "kube-controller-manager", leader_elect, part, secure_port)
