"""Asks a kubelet at which sockets a pod listens."""

from __future__ import annotations

from navarch.apiserver.outbound.reachability import is_real
from navarch.client.resources import NODES
from navarch.machinery.types import Obj, key_of
from navarch.why.engine import Facts, Unknown


class NoSockets(Unknown):
    """A node cannot tell which sockets a pod has."""


def sockets_of(facts: Facts, pod: Obj) -> list[Obj]:
    """Returns the sockets at which a pod listens, as its kubelet tells them."""
    node = facts.get(NODES, name := pod["spec"].get("nodeName", ""))
    if not node or not is_real(node):
        raise NoSockets(f"node {name} runs no real containers")
    sockets: list[Obj] | None = facts.at(NODES.path("", name, f"proxy/sockets/{key_of(pod)}"))
    if sockets is None:
        raise NoSockets(f"the kubelet of node {name} does not tell the sockets of pod {key_of(pod)}")
    return sockets
