"""The clusters of this machine: one directory each, with its configuration in cluster.json."""

from __future__ import annotations

import fcntl
import ipaddress
import os
import re
import subprocess
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

import orjson

from navarch.cluster import data_format
from navarch.cluster.config import DEFAULT_NAME, RUN_ROOT, STATE_ROOT, ClusterConfig
from navarch.host import ports
from navarch.host.files import write_atomically

MAX_CLUSTERS = 20
FIRST_API_PORT = 6443
IMAGES = ClusterConfig().images.name
"""What is beside the clusters' folders."""
NETWORK = Path("/proc/self/ns/net")
"""The network namespace that a cluster is made in."""
FILE = "cluster.json"
KEPT = {
    "index": "index",
    "apiPort": "api_port",
    "bindAddress": "bind_address",
    "podRange": "pod_range",
    "serviceRange": "service_range",
    "cgroupDriver": "cgroup_driver",
    "featureGates": "feature_gates",
    "runtimeConfig": "runtime_config",
    "kubernetesVersion": "kubernetes_version",
}
"""Name in the file -> field of ClusterConfig; `resolvConf` besides."""

Network = ipaddress.IPv4Network


class ClusterError(Exception):
    """A cluster cannot be made or found; the message says why and what to do."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """Options that somebody gave for a cluster; None: as it is, or the default of a new one."""

    api_port: int | None = None
    bind_address: str | None = None
    pod_range: str | None = None
    service_range: str | None = None
    resolv_conf: Path | None = None
    cgroup_driver: str | None = None
    feature_gates: str | None = None
    runtime_config: str | None = None
    kubernetes_version: str | None = None


FIXED = {"pod_range": "--pod-cidr", "service_range": "--service-cidr"}
"""Fields that an existing cluster cannot change: its objects hold addresses of them."""


@contextmanager
def locked(state_root: Path, waiting: Callable[[], None] = lambda: None) -> Generator[None]:
    """One `up` or `down` at a time on a machine, which is one state root, and one network, whose ports, addresses and bridges
    clusters share; `waiting` is called where another is under way. Whatever the shell's umask, what is made meanwhile may be
    written by root alone, and read by containers that run as others."""
    before = os.umask(0o022)
    try:
        state_root.mkdir(parents=True, exist_ok=True)
        (state_root / ".lock").touch()
        with _held(state_root / ".lock", waiting), _held(NETWORK, waiting):
            yield
    finally:
        os.umask(before)


@contextmanager
def _held(path: Path, waiting: Callable[[], None]) -> Generator[None]:
    with path.open() as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            waiting()
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def load(name: str = DEFAULT_NAME, state_root: Path = STATE_ROOT, run_root: Path = RUN_ROOT) -> ClusterConfig | None:
    """The configuration of an existing cluster, or None. Raises FormatError where a newer Navarch has kept it."""
    config = ClusterConfig(name=name, state_root=state_root, run_root=run_root)
    data_format.check(config.state)
    return _read(config, config.state)


def bereft(name: str, state_root: Path, run_root: Path) -> ClusterConfig | None:
    """The configuration of a cluster whose state somebody has removed by hand, while its processes, network and mounts may
    still be there; or None."""
    config = ClusterConfig(name=name, state_root=state_root, run_root=run_root)
    return None if (config.state / FILE).exists() else _read(config, config.run)


def _read(config: ClusterConfig, folder: Path) -> ClusterConfig | None:
    try:
        kept = orjson.loads((folder / FILE).read_bytes())
    except FileNotFoundError:
        return None
    found = {field: kept[name] for name, field in KEPT.items() if name in kept}
    return replace(config, **found, resolv_conf=Path(kept["resolvConf"]))


def save(config: ClusterConfig) -> None:
    _write(config, config.state)


def note_running(config: ClusterConfig) -> None:
    """Keeps a copy beside the pid files, for `bereft`."""
    _write(config, config.run)


def _write(config: ClusterConfig, folder: Path) -> None:
    kept = {name: getattr(config, field) for name, field in KEPT.items()}
    write_atomically(folder / FILE, orjson.dumps({**kept, "resolvConf": str(config.resolv_conf)}), 0o644)


def all_clusters(state_root: Path = STATE_ROOT, run_root: Path = RUN_ROOT) -> list[ClusterConfig]:
    """Raises PermissionError for an ordinary user, where there are any, and FormatError as `load` does."""
    names = sorted(path.name for path in state_root.glob("*") if path.is_dir() and not path.is_symlink())
    found = [load(name, state_root, run_root) for name in names if name != IMAGES]
    return [config for config in found if config]


def create(
    name: str,
    state_root: Path = STATE_ROOT,
    run_root: Path = RUN_ROOT,
    options: Options = Options(),
) -> ClusterConfig:
    """A new cluster's configuration, saved: address ranges and ports that nothing else here uses. Raises ClusterError."""
    if not re.fullmatch(r"[a-z0-9]([-a-z0-9]{0,18}[a-z0-9])?", name):
        raise ClusterError(f"{name!r} is no name for a cluster: up to 20 of a-z, 0-9 and '-', not at the ends")
    if name == IMAGES:
        raise ClusterError(f"{name!r} is no name for a cluster: images are kept under it; choose another")
    others = all_clusters(state_root, run_root)
    config = ClusterConfig(name=name, state_root=state_root, run_root=run_root, index=_free_index(others))
    networks = _routed_networks()
    networks += [ipaddress.IPv4Network(n) for other in others for n in (other.pod_cidr, other.service_cidr)]
    config = with_ranges(config, networks, options)
    config = _with(config, options)
    if options.api_port is None:
        config = replace(config, api_port=_free_port(FIRST_API_PORT + config.index, config.bind_address))
    else:
        _judge_port(config)
    data_format.prepare(config.state)
    save(config)
    return config


def changed(config: ClusterConfig, options: Options) -> ClusterConfig:
    """An existing cluster's configuration with what is asked of it. Raises ClusterError for what cannot change."""
    for field, option in FIXED.items():
        wanted, now = getattr(options, field), {"pod_range": config.pod_cidr, "service_range": config.service_cidr}
        if wanted is not None and ipaddress.IPv4Network(wanted) != ipaddress.IPv4Network(now[field]):
            raise ClusterError(
                f"{option}: cluster {config.name} has {now[field]}, and its objects hold addresses of it; "
                f"`navarch down --name {config.name}` first, or choose another --name"
            )
    if options.cgroup_driver not in (None, config.cgroup_driver):
        raise ClusterError(
            f"--cgroup-driver: cluster {config.name} has pods under {config.cgroup_driver}; "
            f"`navarch down --name {config.name}` first, or choose another --name"
        )
    new = _with(config, replace(options, pod_range=None, service_range=None))
    if new.api_port != config.api_port:
        _judge_port(new)
    return new


def _with(config: ClusterConfig, options: Options) -> ClusterConfig:
    asked = {field: getattr(options, field) for field in Options.__dataclass_fields__}
    if options.resolv_conf is not None:
        asked["resolv_conf"] = options.resolv_conf.absolute()
    new = replace(config, **{field: value for field, value in asked.items() if value is not None})
    if new.feature_gates or new.runtime_config:
        from navarch.api import features  # lazily: most clusters have neither, and start sooner

        try:
            features.parse(new.feature_gates, new.runtime_config, new.kubernetes_version)
        except ValueError as error:
            raise ClusterError(str(error)) from None
    return new


# -- ports


def _judge_port(config: ClusterConfig) -> None:
    port = config.api_port
    if not ports.is_free(port, config.bind_address):
        raise ClusterError(
            f"--api-port: {ports.holder(port)} listens at port {port} already; "
            "choose another, or leave the option out for a free one"
        )
    for what, taken in {**config.node_ports, **config.control_ports}.items():
        if taken == port:
            raise ClusterError(f"--api-port: {port} is the port of this cluster's {what}; choose another")


def _free_port(first: int, address: str) -> int:
    found = next((port for port in range(first, first + 1000) if ports.is_free(port, address)), 0)
    if not found:
        raise ClusterError(f"no free port from {first} on for the API server; free one, or choose one with --api-port")
    return found


def _free_index(others: Sequence[ClusterConfig]) -> int:
    """The first index whose cluster would have its ports for itself."""
    taken = {config.index for config in others}
    for index in range(MAX_CLUSTERS):
        config = ClusterConfig(index=index)
        wanted = *config.node_ports.values(), *config.control_ports.values()
        if index not in taken and all(map(ports.is_free, wanted)):
            return index
    raise ClusterError(
        f"no free ports for another cluster's kubelet: {MAX_CLUSTERS} sets of them were tried (from "
        f"{ClusterConfig().kubelet_port} on); {len(taken)} clusters are here, `navarch down --name NAME` removes one"
    )


# -- address ranges


def with_ranges(config: ClusterConfig, networks: Sequence[Network], options: Options = Options()) -> ClusterConfig:
    """The configuration with ranges of pods and Services that meet none of the `networks`. Raises ClusterError."""
    for field, option in FIXED.items():
        if wanted := getattr(options, field):
            if met := next((n for n in networks if n.overlaps(ipaddress.IPv4Network(wanted))), None):
                raise ClusterError(
                    f"{option}: {wanted} overlaps with {met}, which is taken already; "
                    "choose another, or leave the option out for a free one"
                )
            networks = [*networks, ipaddress.IPv4Network(wanted)]
    for pods, services in _candidates(config):
        pair = options.pod_range or pods, options.service_range or services
        new = [
            ipaddress.IPv4Network(n)
            for n, asked in zip(pair, (options.pod_range, options.service_range), strict=True)
            if not asked
        ]
        if not any(own.overlaps(other) for own in new for other in networks):
            usual = (config.pod_cidr, config.service_cidr)
            pod_range, service_range = ("" if n == u else n for n, u in zip(pair, usual, strict=True))
            return replace(config, pod_range=pod_range, service_range=service_range)
    raise ClusterError(
        "every private address range that was tried overlaps with a network that this machine reaches; choose ranges "
        "that you can do without: --pod-cidr CIDR --service-cidr CIDR"
    )


def _candidates(config: ClusterConfig) -> Iterator[tuple[str, str]]:
    """Ranges of pods and Services: the usual ones, then others from every private space."""
    yield config.pod_cidr, config.service_cidr
    for index in range(MAX_CLUSTERS):
        yield f"10.{244 - index}.0.0/16", f"10.{96 + index}.0.0/16"
    for second in range(30, 15, -2):
        yield f"172.{second}.0.0/16", f"172.{second + 1}.0.0/16"
    for second in range(126, 63, -2):
        yield f"100.{second}.0.0/16", f"100.{second + 1}.0.0/16"
    yield "192.168.0.0/17", "192.168.128.0/17"


def _routed_networks() -> list[Network]:
    """Networks this machine routes to already, the default route left out."""
    try:
        routes = subprocess.run(["ip", "-json", "-4", "route"], capture_output=True, check=False).stdout
    except FileNotFoundError:
        return []
    return [
        ipaddress.IPv4Network(route["dst"], strict=False)
        for route in orjson.loads(routes or b"[]")
        if route.get("dst", "default") != "default" and route.get("type", "unicast") == "unicast"
    ]
