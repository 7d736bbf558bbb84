"""navarch kubelet"""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable, Collection
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click
from click.core import ParameterSource

from navarch.cli.common import agent_options

if TYPE_CHECKING:
    from navarch.http.tls import TlsConfig
    from navarch.kubelet.context import KubeletConfig

COMMAND_LINE = ParameterSource.COMMANDLINE
FILE = click.Path(exists=True, dir_okay=False, path_type=Path)


FLAGS = {
    "cgroupDriver": "cgroup_driver",
    "cgroupRoot": "cgroup_root",
    "clusterDNS": "cluster_dns",
    "clusterDomain": "cluster_domain",
    "containerRuntimeEndpoint": "container_runtime_endpoint",
    "evictionHard": "eviction_hard",
    "maxPods": "max_pods",
    "podLogsDir": "pod_logs_dir",
    "port": "port",
    "resolvConf": "resolv_conf",
    "staticPodPath": "pod_manifest_path",
}
"""Fields of a configuration file that options override -> the option's parameter."""


class Places(NamedTuple):
    """The runtime's socket, and the files of the kubelet's own server."""

    runtime: str
    certificate: Path | None
    key: Path | None
    authority: Path | None
    renews: bool = False
    """Whether the kubelet's client certificate is renewed."""


@click.command("kubelet")
@agent_options
@click.option("--config", "configuration_file", type=FILE, help="A KubeletConfiguration; options override it.")
@click.option(
    "--image-credential-provider-config", type=FILE, help="Which programs know the credentials of registries."
)
@click.option(
    "--image-credential-provider-bin-dir",
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="Where those programs are.",
)
@click.option(
    "--container-runtime-endpoint",
    default="unix:///run/containerd/containerd.sock",
    show_default=True,
    help="The container runtime's socket (CRI).",
)
@click.option("--root-dir", type=click.Path(path_type=Path), default=Path("/var/lib/kubelet"), show_default=True)
@click.option("--pod-logs-dir", type=click.Path(path_type=Path), default=Path("/var/log/pods"), show_default=True)
@click.option("--cgroup-root", default="/", show_default=True, help="The cgroup that all pods live under.")
@click.option(
    "--cgroup-driver",
    type=click.Choice(["cgroupfs", "systemd"]),
    default="cgroupfs",
    show_default=True,
    help="As the container runtime's: containerd's SystemdCgroup.",
)
@click.option("--cluster-dns", default="", help="The address of cluster DNS, as pods are told.")
@click.option("--cluster-domain", default="cluster.local", show_default=True)
@click.option("--resolv-conf", type=FILE, default=Path("/etc/resolv.conf"), show_default=True)
@click.option("--pod-manifest-path", type=click.Path(path_type=Path), help="A folder of static pods' manifests.")
@click.option("--max-pods", type=int, default=110, show_default=True)
@click.option("--eviction-hard", default="", help="Signal<amount, ...: the least that the node must have left.")
@click.option("--node-labels", default="", help="More labels of the node: a=b,c=d")
@click.option("--port", type=int, default=10250, show_default=True)
@click.option("--tls-cert-file", type=FILE, help="Without it one is made that no authority has signed.")
@click.option("--tls-private-key-file", type=FILE)
@click.option("--client-ca-file", type=FILE, help="Signs the certificates of those who may ask this kubelet.")
@click.pass_context
def command(
    context: click.Context,
    configuration_file: Path | None,
    image_credential_provider_config: Path | None,
    image_credential_provider_bin_dir: Path | None,
    kubeconfig: Path,
    node_name: str,
    node_ip: str,
    container_runtime_endpoint: str,
    root_dir: Path,
    pod_logs_dir: Path,
    cgroup_root: str,
    cgroup_driver: str,
    cluster_dns: str,
    cluster_domain: str,
    resolv_conf: Path,
    pod_manifest_path: Path | None,
    max_pods: int,
    eviction_hard: str,
    node_labels: str,
    port: int,
    tls_cert_file: Path | None,
    tls_private_key_file: Path | None,
    client_ca_file: Path | None,
) -> None:
    """Run the node agent against an API server and a container runtime. The pod network (CNI) is the runtime's."""
    from navarch.kubelet import credential_providers
    from navarch.kubelet.cgroup_tree import CgroupTree
    from navarch.kubelet.context import KubeletConfig

    os.umask(0o022)  # containers that run as others read what is made for them
    config = KubeletConfig(
        node_name=node_name,
        node_ips=tuple(node_ip.split(",")),
        root=root_dir,
        log_root=pod_logs_dir,
        cgroups=CgroupTree(cgroup_root.rstrip("/"), cgroup_driver),
        cluster_dns=cluster_dns,
        cluster_domain=cluster_domain,
        resolv_conf=resolv_conf,
        port=port,
        manifests=pod_manifest_path,
        max_pods=max_pods,
        log_links=pod_logs_dir.parent / "containers",
        eviction_hard=_thresholds(eviction_hard),
        labels={pair.partition("=")[0]: pair.partition("=")[2] for pair in node_labels.split(",") if pair},
    )
    places = Places(container_runtime_endpoint, tls_cert_file, tls_private_key_file, client_ca_file)
    try:
        if configuration_file:
            options = {name for name in FLAGS.values() if context.get_parameter_source(name) is COMMAND_LINE}
            config, places = configured(configuration_file, options, config, places)
        if image_credential_provider_config and image_credential_provider_bin_dir:
            providers = credential_providers.read(image_credential_provider_config, image_credential_provider_bin_dir)
            config = replace(config, credential_providers=providers)
    except credential_providers.BadConfiguration as error:
        raise click.ClickException(str(error)) from None
    if not config.cluster_dns:
        raise click.UsageError("--cluster-dns, or clusterDNS of a configuration file, is needed")
    _run(config, places, kubeconfig)


def _run(config: KubeletConfig, places: Places, kubeconfig: Path) -> None:
    """Runs the kubelet until it is told to stop."""
    from navarch.client.http import HttpClient
    from navarch.client.kubeconfig import load
    from navarch.host.daemon import run_agent, run_until_stopped
    from navarch.kubelet.agent import KubeletAgent
    from navarch.kubelet.build import build
    from navarch.kubelet.certificate_manager import CertificateManager
    from navarch.machinery.clock import RealWorld

    serving = _serving(places, config)
    authority = places.authority.read_bytes() if places.authority else b""
    socket = Path(places.runtime.removeprefix("unix://"))
    shown = load(kubeconfig).certificate_file if places.renews else None
    if places.renews and not shown:
        raise click.ClickException(f"rotateCertificates: {kubeconfig} names no file of a certificate")

    def make() -> tuple[KubeletAgent, Callable[[], Awaitable[None]]]:
        client, world = HttpClient.from_kubeconfig(kubeconfig, "kubelet"), RealWorld()
        renewed = [CertificateManager(shown, config.node_name, client, world, use=client.identify)] if shown else []
        return build(config, socket, client, world, serving, authority, shown, renewed), client.close

    run_until_stopped(lambda stop_event: run_agent(stop_event, make))


def _serving(places: Places, config: KubeletConfig) -> TlsConfig:
    """Returns what the kubelet's server proves itself with: where nothing is given, what it signs itself."""
    from navarch.cluster.certificates import Authority
    from navarch.host.files import write_atomically
    from navarch.http.tls import TlsConfig

    if places.certificate and places.key:
        return TlsConfig(certificate=places.certificate, key=places.key)
    certificate, key = (config.root / "pki" / name for name in ("kubelet.crt", "kubelet.key"))
    if not (certificate.exists() and key.exists()):
        made = Authority.new(f"{config.node_name}-ca").server(
            config.node_name, [config.node_name], list(config.node_ips)
        )
        write_atomically(key, made[1])
        write_atomically(certificate, made[0], 0o644)
    return TlsConfig(certificate=certificate, key=key)


def configured(
    file: Path, options: Collection[str], config: KubeletConfig, places: Places
) -> tuple[KubeletConfig, Places]:
    """Returns what a configuration file says, but for what `options` (by their parameters' names) say. Raises BadConfiguration."""
    from navarch.kubelet import configuration

    given = configuration.read(file)
    for field, parameter in FLAGS.items():
        if parameter in options:
            given.pop(field, None)
    certificate, key = given.pop("tlsCertFile", ""), given.pop("tlsPrivateKeyFile", "")
    authority = (given.get("authentication") or {}).pop("x509", {}).get("clientCAFile")
    found = Places(
        given.pop("containerRuntimeEndpoint", "") or places.runtime,
        places.certificate or (Path(certificate) if certificate else None),
        places.key or (Path(key) if key else None),
        places.authority or (Path(authority) if authority else None),
        bool(given.pop("rotateCertificates", False)),
    )
    return configuration.follow(given, replace(config, renews_client=found.renews)), found


def _thresholds(text: str) -> dict[str, str]:
    """`memory.available<100Mi,nodefs.available<10%`; upstream's defaults where nothing is said."""
    from navarch.kubelet.context import EVICTION_HARD
    from navarch.kubelet.eviction import RESOURCE, threshold

    if not text:
        return dict(EVICTION_HARD)
    found: dict[str, str] = {}
    for pair in text.split(","):
        signal, _, amount = (part.strip() for part in pair.partition("<"))
        try:
            threshold(amount, 0)
        except ValueError:
            raise click.BadParameter(f"{pair!r} has no amount", param_hint="--eviction-hard") from None
        if signal not in RESOURCE:
            raise click.BadParameter(f"{signal!r} is no signal", param_hint="--eviction-hard")
        found[signal] = amount
    return found
