"""The rules of security groups as values that can be compared, and the groups that guard nodes."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from navarch.cloud.aws import tags
from navarch.machinery.types import Obj

SOURCES = (
    ("IpRanges", "CidrIp"),
    ("Ipv6Ranges", "CidrIpv6"),
    ("UserIdGroupPairs", "GroupId"),
    ("PrefixListIds", "PrefixListId"),
)


class Rule(NamedTuple):
    """Lets a range of ports in."""

    protocol: str
    first: int
    last: int
    source: str
    """A range of addresses, or the ID of a group or of a prefix list."""


def rules_of(group: Obj) -> frozenset[Rule]:
    """Returns what a group lets in, from EC2's description of it."""
    return frozenset(
        Rule(each["IpProtocol"], each.get("FromPort", -1), each.get("ToPort", -1), source[field])
        for each in group.get("IpPermissions") or ()
        for kind, field in SOURCES
        for source in each.get(kind) or ()
    )


def permissions(rules: Iterable[Rule]) -> list[Obj]:
    """Returns the `IpPermissions` that authorize or revoke the rules."""
    found: list[Obj] = []
    for protocol, first, last, source in sorted(rules):
        kind, field = SOURCES[{"sg-": 2, "pl-": 3}.get(source[:3], int(":" in source))]
        ports = {} if protocol == "-1" else {"FromPort": first, "ToPort": last}
        found.append({"IpProtocol": protocol, **ports, kind: [{field: source}]})
    return found


def guarding(instances: Sequence[Obj], groups: Sequence[Obj], cluster: str) -> set[str]:
    """Returns the groups that must let a load balancer in: of each instance's, one with the cluster's tag, or else the first.

    `groups` are EC2's descriptions; they are needed only of instances that have several."""
    own = {each["GroupId"] for each in groups if tags.cluster_tag(cluster) in tags.as_dict(each.get("Tags"))}
    attached = ([each["GroupId"] for each in instance.get("SecurityGroups") or ()] for instance in instances)
    return {min(own.intersection(each) or each) for each in attached if each}
