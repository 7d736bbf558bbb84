"""Chooses the address ranges of a new cluster, so that they meet nothing that the machine reaches. Pure."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from navarch.cluster.errors import ClusterError
from navarch.host.hostname import family

TRIED = 20


class Ranges(NamedTuple):
    """Each has a range for every family."""

    pods: tuple[str, ...]
    services: tuple[str, ...]
    link: tuple[str, ...]
    load_balancers: tuple[str, ...]


def overlapped(cidr: str, taken: Iterable[str]) -> str:
    """Returns the first of the taken ranges that has an address in common with `cidr`; empty where none has."""
    own = ipaddress.ip_network(cidr)
    same_family = (other for other in taken if family(other) == own.version)
    return next((other for other in same_family if own.overlaps(ipaddress.ip_network(other, strict=False))), "")


def choose(
    families: Sequence[int], index: int, taken: Sequence[str], pods: Sequence[str] = (), services: Sequence[str] = ()
) -> Ranges:
    """Chooses the cluster's address ranges.

    `pods` and `services` are ranges that somebody asks for. Raises ClusterError."""
    taken = list(taken)
    for option, asked in (("--pod-cidr", pods), ("--service-cidr", services)):
        for cidr in asked:
            if family(cidr) not in families:
                raise ClusterError(f"{option}: {cidr} is IPv{family(cidr)}, which --ip-family leaves out")
            if met := overlapped(cidr, taken):
                raise ClusterError(
                    f"{option}: {cidr} overlaps with {met}, which is taken already; "
                    "choose another, or leave the option out for a free one"
                )
            taken.append(cidr)

    def pick(purpose: int, version: int, asked: Sequence[str]) -> str:
        free = (each[purpose] for each in _candidates(version, index) if not overlapped(each[purpose], taken))
        found = next((cidr for cidr in asked if family(cidr) == version), "") or next(free, "")
        if not found:
            raise ClusterError(
                "every private address range that was tried overlaps with a network that this machine reaches; choose "
                "ranges that you can do without: --pod-cidr CIDR --service-cidr CIDR"
            )
        taken.append(found)
        return found

    wishes = enumerate((pods, services, (), ()))
    return Ranges(*(tuple(pick(purpose, version, asked) for version in families) for purpose, asked in wishes))


def usual(version: int, index: int) -> tuple[str, str, str, str]:
    """Returns the ranges of one family that a cluster has where they are free, in the order of `Ranges`."""
    if version == 4:
        return f"10.{244 - index}.0.0/16", f"10.{96 + index}.0.0/16", f"10.200.{index}.0/24", f"10.201.{index}.0/24"
    pods, services = f"fd00:10:{244 - index}::/56", f"fd00:10:{96 + index}::/112"
    return pods, services, f"fd00:10:200:{index + 1}::/64", f"fd00:10:201:{index + 1}::/112"


def _candidates(version: int, index: int) -> Iterator[tuple[str, ...]]:
    """Yields the usual ranges, then others from every private space."""
    for each in (index, *range(TRIED)):
        yield usual(version, each)
    if version == 6:
        for each in range(TRIED):
            yield tuple(cidr.replace("fd00", "fc00") for cidr in usual(6, each))
        return
    spaces = [*((172, second) for second in range(30, 15, -2)), *((100, second) for second in range(126, 63, -2))]
    for each, (first, second) in enumerate(spaces):
        small = f"198.19.{2 * each}.0/24", f"198.19.{2 * each + 1}.0/24"  # RFC 2544: never routed in the internet
        yield f"{first}.{second}.0.0/16", f"{first}.{second + 1}.0.0/16", *small
    yield "192.168.0.0/17", "192.168.128.0/17", "100.64.0.0/24", "100.64.1.0/24"
