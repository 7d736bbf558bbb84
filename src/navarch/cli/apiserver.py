"""navarch apiserver"""

from __future__ import annotations

import gc
import ipaddress
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import click

from navarch.cli.access import access_options, flags
from navarch.cli.common import api_processes_option, feature_options, history_options, kubernetes_version_option
from navarch.history import config as history

if TYPE_CHECKING:
    from navarch.api.features import Features
    from navarch.apiserver.config import ApiServerConfig
    from navarch.cluster.apiserver_files import AccessFiles
    from navarch.cluster.controlplane import ServingConfig
    from navarch.cluster.pki import Paths
    from navarch.store.engines import StoreAddress


class Options(NamedTuple):
    """The values of the command's options."""

    data_dir: Path | None
    store: str | None
    bind_address: str
    secure_port: int
    api_processes: int
    etcd_socket: Path | None
    service_cluster_ip_range: str
    advertise_address: str
    kubeconfig: Path | None
    client_ca_file: Path | None
    tls_cert_file: Path | None
    tls_private_key_file: Path | None
    service_account_signing_key_file: Path | None
    service_account_issuer: str
    authorization_mode: str
    controllers: bool
    scheduler: bool
    nodes: int
    access: Callable[[Path | None], AccessFiles]
    enable_priority_and_fairness: bool
    max_requests_inflight: int
    max_mutating_requests_inflight: int
    history_seconds: float
    history_megabytes: int
    feature_gates: str
    runtime_config: str
    kubernetes_version: str


@click.command("apiserver")
@click.option(
    "--data-dir",
    type=click.Path(file_okay=False, path_type=Path),
    help="Where objects, certificates and the administrator's kubeconfig are kept. Without it nothing outlives the process.",
)
@click.option(
    "--store",
    metavar="etcd://HOST:PORT,...",
    help="Keep objects in an etcd; ?ca=FILE&cert=FILE&key=FILE turns on TLS. Servers that share one need copies of one DATA_DIR.",
)
@click.option("--bind-address", default="127.0.0.1", show_default=True, help="The address to listen at.")
@click.option("--secure-port", type=int, default=6443, show_default=True, help="The port to listen at; 0 picks one.")
@click.option(
    "--service-cluster-ip-range",
    default="10.96.0.0/16",
    show_default=True,
    metavar="CIDR[,CIDR]",
    help="Where Services' addresses come from; two ranges, one of each family, make them dual-stack.",
)
@click.option(
    "--advertise-address",
    default="",
    help="Where pods reach this server (the Service `kubernetes`), if its port is not 0. [default: the bind address]",
)
@click.option(
    "--kubeconfig",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Write the administrator's kubeconfig here. [default: DATA_DIR/admin.kubeconfig]",
)
@click.option(
    "--client-ca-file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="Further authorities whose client certificates name users.",
)
@click.option(
    "--tls-cert-file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="A certificate instead of one of its own.",
)
@click.option(
    "--tls-private-key-file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="The key of --tls-cert-file.",
)
@click.option(
    "--service-account-signing-key-file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="Signs tokens of service accounts. [default: a key of its own]",
)
@click.option(
    "--service-account-issuer",
    default="https://kubernetes.default.svc.cluster.local",
    show_default=True,
    help="The issuer that tokens of service accounts name.",
)
@click.option(
    "--authorization-mode",
    default="Node,RBAC",
    show_default=True,
    metavar="MODES",
    help="Who may do what: Node and RBAC together, or AlwaysAllow.",
)
@click.option(
    "--enable-priority-and-fairness",
    type=bool,
    default=True,
    show_default=True,
    help="Let requests wait for each other by priority; else only their number is bounded.",
)
@click.option("--max-requests-inflight", type=click.IntRange(1), default=400, show_default=True, help="Reads at once.")
@click.option(
    "--max-mutating-requests-inflight",
    type=click.IntRange(1),
    default=200,
    show_default=True,
    help="Writes at once; with fairness, both together are the seats that priority levels share.",
)
@api_processes_option
@click.option(
    "--etcd-socket",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Serve the embedded store by etcd's v3 API at this unix socket, in a folder that only you can enter.",
)
@access_options
@history_options
@feature_options
@kubernetes_version_option
@click.option("--controllers/--no-controllers", default=False, help="Run the controllers in the same process.")
@click.option("--scheduler/--no-scheduler", default=False, help="Run the scheduler in the same process.")
@click.option(
    "--nodes",
    type=click.IntRange(0),
    default=0,
    show_default=True,
    help="Hollow nodes: pods bound to them get ready without a container.",
)
def command(**given: Any) -> None:
    """Run an API server (and its store): no containers, no root, any machine that runs Python.

    \b
    navarch apiserver --secure-port 0 --kubeconfig /tmp/k &
    kubectl --kubeconfig /tmp/k api-resources

    It makes its own certificates, and an administrator's kubeconfig. With --controllers, --scheduler and --nodes 3 it is a
    whole cluster without containers.
    """
    gc.disable()  # until `run_until_stopped`: what is imported is there to stay
    from navarch.api import releases

    options = Options(**given)
    releases.serve(options.kubernetes_version)
    from navarch.cluster import data_format, pki
    from navarch.cluster.controlplane import Standalone, serve_standalone
    from navarch.host.daemon import run_until_stopped
    from navarch.testing.inprocess import hollow_nodes

    service_cidrs = _service_cidrs(options.service_cluster_ip_range, options.advertise_address)
    if options.etcd_socket and options.store:
        raise click.UsageError("--etcd-socket serves the embedded store; leave out --store")
    if bool(options.tls_cert_file) != bool(options.tls_private_key_file):
        raise click.UsageError("--tls-cert-file and --tls-private-key-file go together")
    with tempfile.TemporaryDirectory(prefix="navarch-") as scratch:
        home = options.data_dir or Path(scratch)
        if options.data_dir:
            data_format.prepare(home)
        pki_paths = pki.ensure_alone(home / "pki")
        config = _config(options, service_cidrs, pki_paths, isolated=data_format.is_isolated(home))
        serving = _serving(options, pki_paths)
        alone = Standalone(
            store=_store(options.store, options.data_dir),
            pki=pki_paths,
            kubeconfig=options.kubeconfig or home / "admin.kubeconfig",
            controllers=options.controllers,
            scheduler=options.scheduler,
            nodes=(lambda server: hollow_nodes(server, options.nodes)) if options.nodes else None,
        )
        data_format.note_store(home, bool(options.store) and alone.store != home.absolute() / data_format.DATABASE)
        run_until_stopped(lambda stop_event: serve_standalone(stop_event, serving, config, alone, click.echo))


def _config(options: Options, service_cidrs: tuple[str, ...], pki_paths: Paths, *, isolated: bool) -> ApiServerConfig:
    """Returns how the server is to behave. Raises ClickException."""
    from navarch.apiserver.config import ApiServerConfig

    data_dir = options.data_dir
    further_authorities = options.client_ca_file.read_bytes() if options.client_ca_file else b""
    config = ApiServerConfig(
        service_cidrs=service_cidrs,
        advertise_address=options.advertise_address or options.bind_address,
        advertise_port=options.secure_port,
        client_ca_pem=pki_paths.ca_cert.read_bytes() + further_authorities,
        flags=flags(),
        history=history.in_folder(data_dir, options.history_seconds, options.history_megabytes) if data_dir else None,
        isolated=isolated,
        issuer=options.service_account_issuer,
        always_allow=_always_allow(options.authorization_mode),
        fairness=options.enable_priority_and_fairness,
        features=_features(options.feature_gates, options.runtime_config, options.kubernetes_version),
        max_reads=options.max_requests_inflight,
        max_writes=options.max_mutating_requests_inflight,
        token_key_pem=(options.service_account_signing_key_file or pki_paths.sa_key).read_bytes(),
    )
    return _with_files(config, options.access(data_dir), pki_paths)


def _serving(options: Options, pki_paths: Paths) -> ServingConfig:
    """Returns where the server listens, and with which certificate."""
    from navarch.cluster.controlplane import ServingConfig

    return ServingConfig(
        host=options.bind_address,
        port=options.secure_port,
        certificate=options.tls_cert_file or pki_paths.apiserver.cert,
        key=options.tls_private_key_file or pki_paths.apiserver.key,
        processes=options.api_processes,
        etcd_socket=options.etcd_socket,
    )


def _store(text: str | None, data_dir: Path | None) -> StoreAddress | None:
    """Raises BadParameter."""
    from navarch.cluster.data_format import DATABASE
    from navarch.store import engines

    if text is None:
        return data_dir / DATABASE if data_dir else None
    try:
        if data_dir is None:
            raise ValueError("it needs --data-dir, for the keys without which its Secrets and tokens are lost")
        return engines.parse(text)
    except ValueError as error:
        raise click.BadParameter(str(error), param_hint="--store") from None


def _features(gates: str, versions: str, release: str) -> Features:
    from navarch.api import features

    try:
        return features.parse(gates, versions, release)
    except ValueError as error:
        raise click.ClickException(str(error)) from None


def _with_files(config: ApiServerConfig, files: AccessFiles, pki_paths: Paths) -> ApiServerConfig:
    """Adds to a configuration what its files say. Raises ClickException for one that cannot be read."""
    from navarch.cluster.apiserver_files import BadFile, with_front_proxy

    try:
        return with_front_proxy(files.applied(config), pki_paths)
    except BadFile as error:
        raise click.ClickException(str(error)) from None


def _always_allow(modes: str) -> bool:
    """Whether anybody may do anything. Raises BadParameter for modes that there are not."""
    wanted = {mode.strip() for mode in modes.split(",")}
    if "AlwaysAllow" in wanted:
        return True
    if unknown := wanted - {"Node", "RBAC"}:
        raise click.BadParameter(
            f"{', '.join(sorted(unknown))}: there are Node, RBAC and AlwaysAllow", param_hint="--authorization-mode"
        )
    return False


def _service_cidrs(text: str, advertised: str) -> tuple[str, ...]:
    """Reads the ranges of Services. Raises BadParameter."""
    try:
        ranges = [ipaddress.ip_network(part.strip()) for part in text.split(",")]
        if len({each.version for each in ranges}) < len(ranges):
            raise ValueError("give one range, or one of IPv4 and one of IPv6")
        if advertised and ipaddress.ip_address(advertised).version != ranges[0].version:
            raise ValueError(f"the first range must be of the family of --advertise-address ({advertised})")
    except ValueError as error:
        raise click.BadParameter(str(error), param_hint="--service-cluster-ip-range") from None
    return tuple(map(str, ranges))
