"""The instances of nodes, in moto's own objects: EC2's API lets nobody choose an instance's name, or change its address.

Everything here runs on moto's thread. Importing it loads moto's EC2.
"""

# pyright: basic, reportAttributeAccessIssue=false

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from moto.autoscaling.models import autoscaling_backends
from moto.ec2.models import ec2_backends, instances
from moto.ec2.models.instance_types import INSTANCE_TYPES

from navarch.awslocal.eks.plan import TERMINATED, Machine, Seat, Seating
from navarch.awslocal.eks.records import Cluster
from navarch.awslocal.eks.resources import IMAGE
from navarch.awslocal.interface import ACCOUNT
from navarch.cloud.aws.tags import OWNED, as_dict, cluster_tag
from navarch.host.hostname import family

OWN_TYPE = "m5.large"
"""The type of the nodes that `navarch up` makes."""
KEPT = 50
"""So many terminated instances of nodes can still be described."""


class Instance(instances.Instance):
    """An instance that is a node. moto's answers rely on the name of the class."""

    cluster: str = ""
    seat: Seat

    @property
    def private_dns_name(self) -> str:
        return self.seat.name or super().private_dns_name


class ScalingGroup(NamedTuple):
    scaling: dict[str, int]
    """As EKS says it."""
    tags: dict[str, str]


class Survey(NamedTuple):
    machines: list[Machine]
    groups: dict[str, ScalingGroup]
    """By the names of their node groups."""


def survey(region: str, cluster: str, groups: dict[str, str]) -> Survey:
    """`groups`: node group -> its Auto Scaling group."""
    found = Survey([_seated(each) for each in _instances(region) if getattr(each, "cluster", "") == cluster], {})
    for name, scaling_group in groups.items():
        if group := autoscaling_backends[ACCOUNT][region].autoscaling_groups.get(scaling_group):
            sizes = {"minSize": group.min_size, "maxSize": group.max_size, "desiredSize": group.desired_capacity}
            found.groups[name] = ScalingGroup({key: size or 0 for key, size in sizes.items()}, as_dict(group.tags))
            new = sorted((each.instance for each in group.instance_states), key=lambda each: each.launch_time)
            found.machines.extend(
                Machine(each.id, each.state, group=name) for each in new if not isinstance(each, Instance)
            )
    return found


def _instances(region: str) -> Iterator[Any]:
    return (
        each for reservation in ec2_backends[ACCOUNT][region].reservations.values() for each in reservation.instances
    )


def _seated(instance: Instance) -> Machine:
    kind = INSTANCE_TYPES.get(instance.instance_type, {})
    return Machine(
        instance.id,
        instance.state,
        instance.seat.number,
        instance.seat.group,
        instance.private_dns_name,
        instance.seat.addresses,
        instance.seat.subnet,
        instance.placement.zone or "",
        kind.get("VCpuInfo", {}).get("DefaultVCpus", 0),
        kind.get("MemoryInfo", {}).get("SizeInMiB", 0) << 20,
        instance.disable_api_stop is True and instance.disable_api_termination is True,
    )


def carry_out(cluster: Cluster, plan: Seating) -> None:
    ec2: Any = ec2_backends[ACCOUNT][cluster.region]
    for seat in plan.seats:
        _seat(ec2, ec2.get_instance(seat.instance) if seat.instance else _launched(ec2, cluster, seat), cluster, seat)
    for instance in map(ec2.get_instance, plan.released):
        if instance.state != TERMINATED:
            instance.disable_api_termination = False
            ec2.terminate_instances([instance.id])
        instance.cluster = ""
    _forget_old(ec2, cluster.region)


def _forget_old(ec2: Any, region: str) -> None:
    """moto keeps terminated instances for ever, and each write to EC2 would take longer as node groups grow and shrink."""
    released = [each for each in _instances(region) if isinstance(each, Instance) and not each.cluster]
    old = {each.id for each in released[:-KEPT]}
    for reservation in list(ec2.reservations.values()):
        for instance in [each for each in reservation.instances if each.id in old]:
            reservation.instances.remove(instance)
            ec2.tags.pop(instance.id, None)
            ec2.enis.pop(instance.nics[0].id, None)
        if not reservation.instances:
            del ec2.reservations[reservation.id]


def _launched(ec2: Any, cluster: Cluster, seat: Seat) -> Any:
    tags = {"Name": seat.name, "eks:cluster-name": cluster.name, cluster_tag(cluster.name): OWNED}
    (instance,) = ec2.run_instances(
        IMAGE,
        1,
        None,
        [],
        instance_type=OWN_TYPE,
        is_instance_type_default=False,
        region_name=cluster.region,
        subnet_id=seat.subnet,
        security_group_ids=[cluster.security_group],
        tags={"instance": tags},
    ).instances
    return instance


def _seat(ec2: Any, instance: Any, cluster: Cluster, seat: Seat) -> None:
    subnet, interface = ec2.get_subnet(seat.subnet), instance.nics[0]
    instance.__class__ = Instance
    instance.cluster, instance.seat, instance.region_name = cluster.name, seat, cluster.region
    if seat.number == 1:  # the machine itself
        instance.disable_api_stop = instance.disable_api_termination = True
    interface.subnet, instance._subnet_id, instance.placement.zone = subnet, subnet.id, subnet.availability_zone
    interface.ipv6_addresses = [address for address in seat.addresses if family(address) == 6]
    for address in (address for address in seat.addresses if family(address) == 4):
        interface.private_ip_address = address
    interface.public_ip, interface.public_ip_auto_assign = None, False  # moto's are those of strangers
    interface.private_dns_name = instance.private_dns_name
    interface.private_ip_addresses = [
        {"Primary": True, "PrivateIpAddress": interface.private_ip_address, "PrivateDnsName": instance.private_dns_name}
    ]
    for member in getattr(getattr(instance, "autoscaling_group", None), "instance_states", ()):
        member.availability_zone = member.instance.placement.zone
