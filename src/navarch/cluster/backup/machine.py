"""Restores a cluster of `navarch up`. This machine takes the place, and the node's name, of the one that was backed up."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from navarch.cluster import lifecycle, options, ranges, state, store_choice, systemd
from navarch.cluster.backup import restore
from navarch.cluster.backup.repository import Manifest
from navarch.cluster.config import EMBEDDED, LOOPBACK, OWN_ETCD, ClusterConfig
from navarch.cluster.data_format import DATABASE, RESTORING
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress
from navarch.host import config_file, hostname, ports
from navarch.host.files import private_folder
from navarch.host.platform import program
from navarch.node.layout import MachineLayout


def config_in(backup: Manifest) -> ClusterConfig:
    if state.FILE not in backup.files:
        raise ClusterError("this is the backup of an API server by itself; say where it goes with --data-dir")
    return config_file.decode(backup.files[state.FILE], ClusterConfig)


def restore_cluster(asked: restore.Restore, place: MachineLayout, store: str | None, progress: Progress) -> None:
    """Restores the cluster, and brings it up."""
    config = _fitted(_with_store(config_in(asked.backup), store), place, asked.say)
    with restore.unpacked(asked, place.state) as (stage, above):
        config_file.write(stage / state.FILE, config)
        if config.store not in (EMBEDDED, OWN_ETCD):
            restore.move_objects(stage / DATABASE, config.store_address, above)
        lifecycle.down(place, progress, keep_data=True)
        with restore.swapped(stage, place.state, asked.say):
            if config.has_own_etcd:
                with progress.step("etcd filled"):
                    for folder in (config.layout.run, config.pki):
                        private_folder(folder)
                    first = store_choice.start_own_etcd(config)
                    restore.move_objects(config.database, first, above)
    state.save(config)
    lifecycle.up(config, progress)


def activate(config: ClusterConfig, progress: Progress) -> None:
    lifecycle.down(config.layout, progress, keep_data=True)
    restore.end_isolation(config.layout.state)
    state.save(config)
    lifecycle.up(config, progress)


def _with_store(kept: ClusterConfig, store: str | None) -> ClusterConfig:
    if store is None and kept.store not in (EMBEDDED, OWN_ETCD):
        raise ClusterError(
            "this cluster was on an etcd of yours; name an empty one with --store, or `etcd`, or `embedded`"
        )
    config = replace(kept, store=store or kept.store, control_planes=1 if store == EMBEDDED else kept.control_planes)
    if config.has_own_etcd:
        program("etcd")
    return config


def _fitted(kept: ClusterConfig, place: MachineLayout, say: Callable[[str], None]) -> ClusterConfig:
    """Returns the configuration without what only the old machine had. Raises ClusterError where this one has no room for it."""
    if state.joined(place) and not (place.state / RESTORING).exists():
        raise ClusterError(f"this machine is a node of cluster {place.name}; `navarch down` first")
    present = state.load(place) or state.bereft(place)
    own = (*present.spec.cidrs, *present.link_cidrs) if present else ()
    taken = [cidr for cidr in state.taken_ranges(place) if not ranges.overlapped(cidr, own)]
    for cidr in (*kept.spec.cidrs, *(kept.link_cidrs if kept.local_nodes else ())):
        if met := ranges.overlapped(cidr, taken):
            raise ClusterError(
                f"the cluster's range {cidr} overlaps with {met}, which is taken on this machine; "
                "--data-dir restores it for an API server by itself"
            )
    layout = present.layout if present else _new_layout(kept.layout, place)
    config = replace(kept, layout=layout, peer_address="", first_node="")
    here = {ports.ANY, LOOPBACK, *hostname.addresses()}
    if kept.bind_address not in here:
        say(
            f"This machine lacks {kept.bind_address}: the API server listens at {LOOPBACK} (`navarch up --bind-address`)."
        )
        config = replace(config, bind_address=LOOPBACK)
    return options.balanced(config if here >= set(kept.node_ips) else replace(config, node_ips=()))


def _new_layout(kept: MachineLayout, place: MachineLayout) -> MachineLayout:
    return replace(
        state.new_layout(place),
        resolv_conf=kept.resolv_conf if kept.resolv_conf.exists() else place.resolv_conf,
        cgroup_driver=kept.cgroup_driver if systemd.is_in_charge() else place.cgroup_driver,
        envoy=kept.envoy if Path(kept.envoy).is_file() else "",
    )
