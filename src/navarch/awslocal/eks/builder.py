"""Carries out an order on the machine, as a process of its own: the box lives in its cluster's mount namespace, and what is
started here must neither be there, nor end with the box. It may be killed at any point, and given the order again.

It reads a Job, and where it fails it prints why.
"""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from dataclasses import dataclass, replace
from urllib.error import HTTPError

from navarch.awslocal.eks.plan import Action, Order
from navarch.awslocal.eks.records import Cluster
from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster import drain, lifecycle, local_nodes, options, pki, processes, state
from navarch.cluster.adminapi import AdminApi
from navarch.cluster.aws import box
from navarch.cluster.aws.identity import access
from navarch.cluster.config import ClusterConfig
from navarch.cluster.errors import ClusterError
from navarch.cluster.lifecycle import CONTROL_PLANE_ROLE
from navarch.cluster.progress import Progress
from navarch.host import config_file
from navarch.host.files import private_folder
from navarch.node.config import NodeConfig
from navarch.node.launch import Launch, Taint
from navarch.node.layout import MachineLayout

REFUSED = 3
"""The exit code with which it says why."""
DRAIN_SECONDS = 10.0
GATEWAY = Launch(number=1, taints=(Taint(CONTROL_PLANE_ROLE, "", "NoSchedule"),))
"""The machine is every cluster's first node, since local nodes need it. Workloads are for node groups."""


@dataclass(frozen=True, slots=True)
class Job:
    order: Order
    place: MachineLayout
    home: MachineLayout
    """The place of the cluster that the box came with."""
    box: int
    """The pid of the box."""
    cluster: Cluster


def carry_out(job: Job) -> None:
    """Raises ClusterError and OSError."""
    config = state.load(job.place)
    if job.order.action is Action.CREATE:
        with lifecycle.removed_on_failure(job.place, retain=False):
            lifecycle.start(config or _created(job), Progress())
    elif job.order.action is Action.DELETE:
        take_down(job.place, keep_data=False)
    elif config is None:
        raise ClusterError(f"cluster {job.place.name} is not on this machine any more")
    elif job.order.action is Action.RESUME:
        lifecycle.start(config, Progress())
    elif job.order.action is Action.UPGRADE:
        from navarch.cluster.upgrade import procedure
        from navarch.cluster.upgrade.machine import Machine
        from navarch.cluster.upgrade.nodes import Draining

        procedure.apply(Machine(job.place, Progress(), Draining(enabled=False)), job.order.version)
    else:
        _change_nodes(config, job.order)


def take_down(place: MachineLayout, keep_data: bool) -> None:
    from navarch.kubelet.volumes.folders import remove_all

    if not lifecycle.down(place, Progress(), keep_data) and not keep_data:
        for folder in (place.state, place.run):  # of one that was never saved
            remove_all(folder)


def _created(job: Job) -> ClusterConfig:
    from navarch.awslocal.identity import clusters  # lazily: new nodes do without

    home = state.load(job.home)
    if not (home and home.spec.aws):
        raise ClusterError("the cluster of the box is gone")
    asked = options.Options(
        kubernetes_version=job.order.version,
        resolv_conf=home.layout.resolv_conf,
        cgroup_driver=home.layout.cgroup_driver,
        envoy=home.layout.envoy,
        ip_family="ipv4",
    )
    config = options.created(job.place, asked)
    cluster, endpoint = job.cluster, home.spec.aws.endpoint
    issuer = box.issuer_of(endpoint, config.name)
    aws = AwsSpec(region=cluster.region, cluster=cluster.name, endpoint=endpoint, issuer=issuer)
    config = replace(config, spec=replace(config.spec, aws=aws), launches=(GATEWAY,))
    private_folder(job.place.state)
    clusters.prepare(box.folder(job.home), job.place.state, cluster.name, _first_access(cluster))
    state.save(config)
    return config


def _first_access(cluster: Cluster) -> access.Access:
    asked = cluster.given["accessConfig"]
    if asked["bootstrapClusterCreatorAdminPermissions"]:
        return access.of_creator(cluster.creator, cluster.created, asked["authenticationMode"])
    return access.Access(mode=asked["authenticationMode"])


def _change_nodes(config: ClusterConfig, order: Order) -> None:
    """New nodes come first: the pods of those that go may need them."""
    api = AdminApi.of(config)
    for launch in order.launch:
        if old := config.launch(launch.number):
            _relabel(api, old, launch)
        others = config.without_node(launch.number)
        numbers = tuple(sorted((*others.local_nodes, launch.number)))
        config = replace(others, local_nodes=numbers, launches=(*others.launches, launch))
    nodes = {node.layout.number: node for node in config.nodes}
    if order.launch or order.start:
        state.save(config)
        pki.ensure(config)
        lifecycle.configure(nodes[1])
    for node in (nodes[number] for number in {*order.start, *(each.number for each in order.launch)} & nodes.keys()):
        lifecycle.configure(node)
        if node.layout.number in order.start:
            local_nodes.connect(config, node.layout.number)
            processes.start_supervisor(node.layout)
    for number in {*order.stop} & nodes.keys():
        processes.stop_all(nodes[number].layout)
        lifecycle.remove_stopped(nodes[number], keep_data=True)
    _remove(config, api, [nodes[number] for number in order.remove if number in nodes])


def _relabel(api: AdminApi, old: Launch, new: Launch) -> None:
    """Changes a Node that has registered already. The labels and taints of others stay."""
    path = f"/api/v1/nodes/{new.name}"
    try:
        node = api.get(path)
    except HTTPError as error:
        if error.code == 404:
            return
        raise
    ours = {(taint.key, taint.effect) for taint in (*old.taints, *new.taints)}
    others = [taint for taint in node["spec"].get("taints") or () if (taint["key"], taint["effect"]) not in ours]
    labels = {**dict.fromkeys(dict(old.labels)), **dict(new.labels)}
    metadata = {"labels": labels, "resourceVersion": node["metadata"]["resourceVersion"]}
    taints = [*others, *(taint.as_object() for taint in new.taints)]
    api.request("PATCH", path, {"metadata": metadata, "spec": {"taints": taints}})


def _remove(config: ClusterConfig, api: AdminApi, nodes: list[NodeConfig]) -> None:
    """Their instances have ended, so nothing may hold them up: neither a pod, nor an API server that does not answer."""
    for node in nodes:
        with suppress(OSError):
            api.request("PATCH", f"/api/v1/nodes/{node.name}", {"spec": {"unschedulable": True}})
    for node in nodes:
        if processes.has_started(node.layout):
            with suppress(ClusterError, OSError):
                drain.drain(api, node.name, True, DRAIN_SECONDS, Progress())
        processes.stop_all(node.layout)
        lifecycle.remove_stopped(node)
        with suppress(OSError):  # or the cloud's controller will
            api.request("DELETE", f"/api/v1/nodes/{node.name}")
        state.save(config := config.without_node(node.layout.number))


def main() -> int:
    job = config_file.decode(sys.stdin.buffer.read(), Job)
    try:
        processes.step_outside(job.home)
        with state.locked(job.home.state_root):
            if os.getppid() == job.box:  # or it has waited for a `navarch down`
                carry_out(job)
    except (ClusterError, OSError) as error:
        print(error)
        return REFUSED
    return 0


if __name__ == "__main__":
    sys.exit(main())
