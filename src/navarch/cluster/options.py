"""Turns the options of `navarch up` into a cluster's configuration: that of a new one, or a changed one."""

from __future__ import annotations

import itertools
import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from navarch.cloud.aws.spec import AwsSpec
from navarch.cloud.nocloud.pool import Pool
from navarch.cluster import ranges, state
from navarch.cluster.aws.box import issuer_of
from navarch.cluster.config import AWS, EMBEDDED, OWN_ETCD, ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.host import hostname, ports
from navarch.host.platform import program
from navarch.machinery.go_text import host_port
from navarch.node.layout import MachineLayout

FIRST_API_PORT = 6443
BOX_REGION = "us-east-1"
FAMILIES = {"ipv4": (4,), "ipv6": (6,), "dual": (4, 6)}


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """The options of `navarch up`.

    None keeps a setting, or takes the default in a new cluster. But for the last five, each sets the field of its name in the
    configuration, its spec or its layout."""

    api_port: int | None = None
    bind_address: str | None = None
    api_processes: int | None = None
    etcd_socket: bool | None = None
    feature_gates: str | None = None
    runtime_config: str | None = None
    kubernetes_version: str | None = None
    store: str | None = None
    history_seconds: float | None = None
    history_megabytes: int | None = None
    control_planes: int | None = None
    node_ips: tuple[str, ...] | None = None
    pod_cidrs: tuple[str, ...] | None = None
    service_cidrs: tuple[str, ...] | None = None
    load_balancer_pool: tuple[str, ...] | None = None
    encrypted: bool | None = None
    hardened: bool | None = None
    resolv_conf: Path | None = None
    cgroup_driver: str | None = None
    envoy: str | None = None
    cloud: str | None = None
    aws_region: str | None = None
    aws_issuer: str | None = None
    ip_family: str | None = None
    nodes: int | None = None
    old_store_is_gone: bool = False


def created(place: MachineLayout, options: Options = Options()) -> ClusterConfig:
    """Returns a new cluster's configuration, with address ranges and ports that nothing else here uses. Raises ClusterError."""
    layout = state.new_layout(place)
    config = _with(ClusterConfig(layout=layout, node_name=hostname.node_name()), options)
    asked = options.pod_cidrs or (), options.service_cidrs or ()
    chosen = ranges.choose(_families(options), layout.index, state.taken_ranges(place), *asked)
    spec = replace(
        config.spec, pod_cidrs=chosen.pods, service_cidrs=chosen.services, load_balancer_cidrs=chosen.load_balancers
    )
    config = replace(config, spec=spec, link_cidrs=chosen.link)
    config = _in_cloud(config, options.aws_region, options.aws_issuer or "")
    _judge_pool(config)
    if options.api_port is None:
        return balanced(replace(config, api_port=_free_port(FIRST_API_PORT + layout.index, config.bind_address)))
    _judge_port(config)
    return balanced(config)


def _in_cloud(config: ClusterConfig, region: str | None, issuer: str) -> ClusterConfig:
    """Returns a new cluster's configuration with its place in AWS, where it is to have one."""
    if issuer and (config.cloud != AWS or not issuer.startswith("https://")):
        raise ClusterError("--aws-issuer: it is an https:// URL, and goes with --cloud aws")
    if not config.cloud:
        if region:
            raise ClusterError("--aws-region: give --cloud aws or --cloud aws-local with it")
        return config
    if not find_spec("moto" if config.has_box else "botocore"):
        raise ClusterError(f"--cloud {config.cloud} needs more packages: pip install 'navarch[{config.cloud}]'")
    region = region or os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION")
    if not (region := region or (BOX_REGION if config.has_box else "")):
        raise ClusterError("--cloud aws: which region? Give --aws-region, or set AWS_REGION")
    if not re.fullmatch(r"[a-z]+(-[a-z]+)+-\d+", region):
        raise ClusterError(f"--aws-region: {region!r} is no name of a region, such as {BOX_REGION}")
    endpoint = f"http://{host_port(config.api_address, config.layout.box_port)}" if config.has_box else ""
    issuer = issuer_of(endpoint, config.name) if config.has_box else issuer
    aws = AwsSpec(region=region, cluster=config.name, endpoint=endpoint, issuer=issuer)
    return replace(config, spec=replace(config.spec, aws=aws))


def balanced(config: ClusterConfig) -> ClusterConfig:
    """Returns the configuration with balancers, where it has several control planes."""
    several = config.control_planes > 1 or config.peer_address
    return replace(config, spec=replace(config.spec, balancer_port=config.api_port if several else 0))


def changed(config: ClusterConfig, options: Options) -> ClusterConfig:
    """Returns an existing cluster's configuration with what is asked of it. Raises ClusterError for what cannot change."""
    spec = config.spec
    ip_family = next(name for name, families in FAMILIES.items() if set(families) == set(spec.families))
    fixed: tuple[tuple[str, Sequence[str | None], Sequence[str]], ...] = (
        ("--pod-cidr", options.pod_cidrs or (), spec.pod_cidrs),
        ("--service-cidr", options.service_cidrs or (), spec.service_cidrs),
        ("--ip-family", [options.ip_family], [ip_family]),
        ("--cloud", [options.cloud], [config.cloud or "no cloud"]),
        ("--aws-region", [options.aws_region], [spec.aws.region if spec.aws else "no cloud"]),
        ("--aws-issuer", [options.aws_issuer], [(spec.aws and spec.aws.issuer) or "no issuer"]),
        ("--cgroup-driver", [options.cgroup_driver], [config.layout.cgroup_driver]),
    )
    for option, wanted, now in fixed:
        if any(each and each not in now for each in wanted):
            raise ClusterError(
                f"{option}: cluster {config.name} has {','.join(now)}, which its pods and Services rest on; "
                f"`navarch down --name {config.name}` first, or choose another --name"
            )
    new = _with(config, replace(options, pod_cidrs=None, service_cidrs=None))
    if new.spec.load_balancer_pool != spec.load_balancer_pool:
        _judge_pool(new)
    if new.api_port != config.api_port:
        _judge_port(new)
    if config.is_balanced:
        _judge_shared(config, new)
    return balanced(new)


def _judge_shared(config: ClusterConfig, new: ClusterConfig) -> None:
    """Refuses to change what several control planes rest on."""
    if new.control_planes < config.control_planes:
        raise ClusterError(
            f"--control-planes: this machine has {config.control_planes}, and their number can only grow"
        )
    if new.api_port != config.api_port:
        raise ClusterError(f"--api-port: a cluster with several control planes keeps its port, {config.api_port}")
    if new.has_own_etcd != config.has_own_etcd:
        raise ClusterError("--store: a cluster with several control planes cannot move to or from an etcd of its own")


def differences(old: ClusterConfig, new: ClusterConfig) -> dict[str, Any]:
    """Returns the options that make one configuration of the other, by their fields' names; the number of nodes is left out."""
    return {
        field.name: value
        for before, after in ((old, new), (old.spec, new.spec), (old.layout, new.layout))
        for field in fields(after)
        if field.name in Options.__dataclass_fields__
        if (value := getattr(after, field.name)) != getattr(before, field.name)
    }


def _families(options: Options) -> tuple[int, ...]:
    """Returns the families that are asked for, else those of the given ranges, else those that the machine has."""
    given = tuple(dict.fromkeys(map(hostname.family, (*(options.service_cidrs or ()), *(options.pod_cidrs or ())))))
    wanted = FAMILIES[options.ip_family] if options.ip_family else given or hostname.families()
    if 6 in wanted and 6 not in map(hostname.family, hostname.addresses()):
        raise ClusterError("--ip-family: this machine has no IPv6 address; give it one, or choose --ip-family ipv4")
    return given if set(given) == set(wanted) else wanted


def _with(config: ClusterConfig, options: Options) -> ClusterConfig:
    def asked(part: Any) -> dict[str, Any]:
        return {
            field.name: value for field in fields(part) if (value := getattr(options, field.name, None)) is not None
        }

    layout = replace(config.layout, **asked(config.layout))
    new = replace(
        config,
        spec=replace(config.spec, **asked(config.spec)),
        layout=replace(layout, resolv_conf=layout.resolv_conf.absolute()),
        local_nodes=_local_nodes(config, options.nodes),
        **asked(config),
    )
    if (new.control_planes > 1 or new.peer_address) and new.store == EMBEDDED:
        if options.store:
            raise ClusterError("--store: several control planes share an etcd; leave the option out, or name one")
        new = replace(new, store=OWN_ETCD)
    if new.has_own_etcd:
        program("etcd")
    if new.feature_gates or new.runtime_config:
        from navarch.api import features  # lazily: most clusters have neither, and start sooner

        try:
            features.parse(new.feature_gates, new.runtime_config, new.kubernetes_version)
        except ValueError as error:
            raise ClusterError(str(error)) from None
    return new


def _local_nodes(config: ClusterConfig, wanted: int | None) -> tuple[int, ...]:
    nodes = [node for node in config.nodes if not (node.behind and node.launch)]  # node groups count their own
    more = (wanted or len(nodes)) - len(nodes)
    if more < 0:
        raise ClusterError(
            f"--nodes: cluster {config.name} has {len(nodes)} on this machine, which may hold pods and volumes; "
            f"take them away by name: navarch node remove {nodes[-1].name}"
        )
    free = (number for number in itertools.count(2) if number not in config.local_nodes)
    return tuple(sorted([*config.local_nodes, *itertools.islice(free, more)]))


def _judge_pool(config: ClusterConfig) -> None:
    """Refuses a pool with addresses that are in use, as a whole subnet is that somebody gives by mistake."""
    pool = config.spec.announced
    if pool and (used := pool & Pool.parse((*config.spec.cidrs, *config.nodes[0].addresses(), "127.0.0.0/8", "::1"))):
        raise ClusterError(
            f"--load-balancer-pool: this machine or cluster uses {used} already; "
            "give only addresses of the nodes' network that nobody has"
        )


def _judge_port(config: ClusterConfig) -> None:
    port = config.api_port
    if not ports.is_free(port, config.bind_address):
        raise ClusterError(
            f"--api-port: {ports.holder(port)} listens at port {port} already; "
            "choose another, or leave the option out for a free one"
        )
    for what, taken in {**config.layout.node_ports, **config.layout.control_ports}.items():
        if taken == port:
            raise ClusterError(f"--api-port: {port} is the port of this cluster's {what}; choose another")


def _free_port(first: int, address: str) -> int:
    found = next((port for port in range(first, first + 1000) if ports.is_free(port, address)), 0)
    if not found:
        raise ClusterError(f"no free port from {first} on for the API server; free one, or choose one with --api-port")
    return found
