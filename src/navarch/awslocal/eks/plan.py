"""Decides what brings a cluster's instances and its nodes on this machine in step. Pure."""

from __future__ import annotations

import itertools
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple

from navarch.awslocal.eks.records import CREATING, DELETING, FAILED, UPDATING, Cluster, NodeGroup
from navarch.cloud.aws.tags import OWNED, cluster_tag
from navarch.cluster.config import ClusterConfig
from navarch.node.launch import Launch, Taint

RUNNING, STOPPED, TERMINATED = "running", "stopped", "terminated"
NUMBERS = range(101, 251)
"""The numbers of node groups' nodes. Those below are left to `navarch up --nodes`."""
EFFECTS = {"NO_SCHEDULE": "NoSchedule", "NO_EXECUTE": "NoExecute", "PREFER_NO_SCHEDULE": "PreferNoSchedule"}
AUTOSCALER = "k8s.io/cluster-autoscaler"
TEMPLATE = f"{AUTOSCALER}/node-template"


class Machine(NamedTuple):
    """An instance that is a node of a cluster, or is to be one."""

    id: str
    state: str = RUNNING
    number: int = 0
    """That of its node; 0 while it has none."""
    group: str = ""
    """The node group that has launched it; empty for the nodes of `navarch up`."""
    name: str = ""
    addresses: tuple[str, ...] = ()
    subnet: str = ""
    zone: str = ""
    cpus: int = 0
    memory: int = 0
    is_protected: bool = False


class Seat(NamedTuple):
    """Makes an instance that of a node. Without an `instance`, one is launched."""

    instance: str
    number: int
    addresses: tuple[str, ...]
    subnet: str
    name: str = ""
    """Empty: the name that EC2 makes of the address."""
    group: str = ""


@dataclass(frozen=True, slots=True)
class Seating:
    seats: list[Seat] = field(default_factory=list[Seat])
    released: list[str] = field(default_factory=list[str])
    """Instances whose nodes are gone. They are terminated, where they are not."""


class Action(Enum):
    CREATE = "create"
    RESUME = "resume"
    UPGRADE = "upgrade"
    NODES = "nodes"
    DELETE = "delete"


@dataclass(frozen=True, slots=True)
class Order:
    """Work on the machine. The last four are about nodes, by number."""

    action: Action
    version: str = ""
    launch: tuple[Launch, ...] = ()
    """New ones, and those with other labels or taints."""
    start: tuple[int, ...] = ()
    stop: tuple[int, ...] = ()
    remove: tuple[int, ...] = ()


def seating(
    cluster: Cluster, config: ClusterConfig, own_addresses: tuple[str, ...], machines: Sequence[Machine], room: int
) -> Seating:
    """Gives each node an instance, and `room` new instances of node groups a node."""
    plan, numbers = Seating(), {1, *config.local_nodes}
    seated = {machine.number: machine for machine in machines if machine.number}
    for node in config.nodes:
        if node.launch and node.launch.provider_id:
            continue
        number = node.layout.number
        addresses, machine = node.node_ips if node.behind else own_addresses, seated.get(number)
        if machine is None:
            plan.seats.append(Seat("", number, addresses, cluster.subnets[0], node.name))
        elif not (set(addresses) <= set(machine.addresses) and (machine.is_protected or number > 1)):
            plan.seats.append(Seat(machine.id, number, addresses, machine.subnet, node.name))
    for number, machine in seated.items():
        if number not in numbers and (machine.state == TERMINATED or machine.group not in cluster.groups):
            plan.released.append(machine.id)
    after = [number for number in NUMBERS if number > cluster.last_number]  # a name is not used again soon
    free = (number for number in dict.fromkeys([*after, *NUMBERS]) if number not in numbers and number not in seated)
    waiting = (machine for machine in machines if not machine.number and machine.state == RUNNING)
    used = [(each.group, each.subnet) for each in seated.values() if each.state != TERMINATED]
    for machine, number in zip(itertools.islice(waiting, max(room, 0)), free, strict=False):
        places = [(machine.group, subnet) for subnet in cluster.groups[machine.group].given["subnets"]]
        used.append(min(places, key=used.count))
        plan.seats.append(Seat(machine.id, number, config.link_addresses(number), used[-1][1], group=machine.group))
    return plan


def order(
    cluster: Cluster,
    config: ClusterConfig | None,
    machines: Sequence[Machine],
    supervised: Collection[int],
    present: Collection[int],
) -> Order | None:
    """Returns the next work on the machine. Nodes are `present` until all that ran of them is cleared away."""
    if cluster.status == DELETING:
        return Order(Action.DELETE)
    if cluster.place and cluster.status == CREATING:
        return Order(Action.CREATE, cluster.version)
    if config is None or cluster.status == FAILED:
        return None
    if cluster.place and 1 not in supervised:
        return Order(Action.RESUME)
    if cluster.status == UPDATING and (update := cluster.under_way()):
        return Order(Action.UPGRADE, update.params["Version"])
    living = {each.number: each for each in machines if each.number > 1 and each.state != TERMINATED}
    ended = {each.number for each in machines if each.state == TERMINATED}
    unknown = {each.number for each in config.launches if each.provider_id and each.number not in living}
    wanted = (launch_of(each, cluster.groups[each.group]) for each in living.values() if each.group in cluster.groups)
    found = Order(
        Action.NODES,
        launch=tuple(launch for launch in wanted if launch not in config.launches),
        start=tuple(number for number, each in living.items() if each.state == RUNNING and number not in supervised),
        stop=tuple(number for number, each in living.items() if each.state == STOPPED and number in present),
        remove=tuple(number for number in config.local_nodes if number in ended | unknown),
    )
    return None if found == Order(Action.NODES) else found


def launch_of(machine: Machine, group: NodeGroup) -> Launch:
    return Launch(
        number=machine.number,
        name=machine.name,
        provider_id=f"aws:///{machine.zone}/{machine.id}",
        labels=tuple(sorted(labels_of(group).items())),
        taints=taints_of(group),
        cpus=machine.cpus,
        memory=machine.memory,
    )


def labels_of(group: NodeGroup) -> Mapping[str, str]:
    own = {"eks.amazonaws.com/nodegroup": group.name, "eks.amazonaws.com/capacityType": group.given["capacityType"]}
    return group.given["labels"] | own


def taints_of(group: NodeGroup) -> tuple[Taint, ...]:
    return tuple(Taint(each["key"], each.get("value", ""), EFFECTS[each["effect"]]) for each in group.given["taints"])


def tags_of(cluster: Cluster, group: NodeGroup) -> dict[str, str]:
    """Returns the tags of a node group's Auto Scaling group. They tell an autoscaler what its nodes will be like."""
    return {
        "eks:cluster-name": cluster.name,
        "eks:nodegroup-name": group.name,
        cluster_tag(cluster.name): OWNED,
        f"{AUTOSCALER}/enabled": "true",
        f"{AUTOSCALER}/{cluster.name}": OWNED,
        **{f"{TEMPLATE}/label/{key}": value for key, value in labels_of(group).items()},
        **{f"{TEMPLATE}/taint/{taint.key}": f"{taint.value}:{taint.effect}" for taint in taints_of(group)},
    }


def is_settled(group: NodeGroup, config: ClusterConfig, machines: Sequence[Machine], ready: Collection[str]) -> bool:
    """Whether each running instance of the group is a ready node with the group's labels and taints, and no ended one is a node."""
    return all(
        each.state == STOPPED
        or (each.state == RUNNING and launch_of(each, group) in config.launches and each.name in ready)
        for each in machines
        if each.group == group.name
    )
