"""Chooses the node that answers for an address. Pure: nodes that see the same choose the same, without talking."""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from navarch.api import objects
from navarch.client import backends
from navarch.cloud.balanced import takes_traffic
from navarch.cloud.nocloud.pool import Pool
from navarch.machinery.types import Obj

ANNOUNCES = "navarch.io/announces"
"""Annotation of a Node: the part of the pool that lies in the subnets of its links."""
MAX_RANGES = 256


class Candidate(NamedTuple):
    name: str
    announces: Pool
    gateway: str


def candidate(node: Obj | None) -> Candidate | None:
    """Reads a node that may answer for addresses; None for any other."""
    if node is None or not takes_traffic(node) or not objects.is_ready(node):
        return None
    try:
        announces = Pool.parse(objects.annotations_of(node)[ANNOUNCES].split(",")[:MAX_RANGES])
    except KeyError:
        return None
    except ValueError:
        announces = Pool()
    return Candidate(node["metadata"]["name"], announces, backends.gateway_of(node))


class Serving(NamedTuple):
    """The nodes that have endpoints of a Service."""

    ready: Collection[str]
    answering: Collection[str]
    """Also those whose endpoints terminate."""


def serving(slices: Iterable[Obj], family: str, gateways: Mapping[str, str]) -> Serving:
    """Finds them. The endpoints of a node in `gateways` count for its gateway."""
    found = [each for piece in slices if piece.get("addressType") == family for each in backends.endpoints(piece)]
    ready = {gateways.get(each.node, each.node) for each in found if each.ready}
    ending = {gateways.get(each.node, each.node) for each in found if each.serving and each.terminating}
    return Serving(ready, ready | ending)


def holder(address: str, names: Iterable[str], local: Sequence[Serving] = ()) -> str:
    """Returns one of `names`, or "". `local` are the address's Services of policy Local: nodes with their endpoints win.

    Among equals it is rendezvous hashing, so a node that comes or goes moves no address between other nodes."""

    def rank(name: str) -> tuple[int, int, bytes]:
        answering, ready = sum(name in each.answering for each in local), sum(name in each.ready for each in local)
        return answering, ready, hashlib.sha256(f"{name} {address}".encode()).digest()

    return max(names, key=rank, default="")
