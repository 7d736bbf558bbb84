"""The control planes of all machines, as commands see them: how they are, and how a machine's are taken out."""

from __future__ import annotations

from contextlib import suppress

from navarch.cluster import etcd_members, planes
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.config import ClusterConfig, url
from navarch.cluster.errors import ClusterError
from navarch.cluster.progress import Progress

LEASE = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"


def entries(config: ClusterConfig) -> dict[str, str]:
    """Raises OSError."""
    return AdminApi.of(config).get(planes.PATH).get("data") or {}


def api_of(config: ClusterConfig, plane: planes.Plane) -> AdminApi:
    return AdminApi.of(config, url(plane.address, plane.ports.api))


def status(config: ClusterConfig) -> dict[str, str]:
    """Control plane -> how it is, in words."""
    known, leader = planes.here(config), ""
    with suppress(OSError):
        known += planes.elsewhere(entries(config), config.node_name)
        leader = AdminApi.of(config).get(LEASE)["spec"].get("holderIdentity")
    found: dict[str, str] = {}
    for plane in known:
        well = "ready, and leads" if plane.name == leader else "ready"
        found[f"control plane {plane.name}"] = well if api_of(config, plane).ready() else "not ready"
    return found


def remove(config: ClusterConfig, node_name: str) -> None:
    """Takes another machine's control planes out, if it has any. Raises ClusterError and OSError."""
    if config.has_own_etcd:
        etcd_members.remove(config, node_name)
    AdminApi.of(config).request("PATCH", planes.PATH, {"data": {node_name: None}})


def leave(config: ClusterConfig, progress: Progress) -> None:
    """Takes this machine's control planes out while they still vote: of two machines, the other could not do it afterwards."""
    with progress.step("control planes taken out of the cluster", "the other machines") as step:
        with suppress(OSError):  # an entry that stays does no harm
            AdminApi.of(config).request("PATCH", planes.PATH, {"data": {config.node_name: None}}, timeout=5)
        try:
            if config.has_own_etcd:
                etcd_members.remove(config, config.node_name)
        except ClusterError:
            step.notes.append(
                f"no answer; if others still list it, run there: navarch node remove {config.node_name} --force"
            )
