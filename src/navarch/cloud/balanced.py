"""Decides which Services get a load balancer, and which nodes stand behind it."""

from __future__ import annotations

from collections.abc import Collection

from navarch.api import objects
from navarch.api.well_known import TO_BE_DELETED
from navarch.machinery.trees import get
from navarch.machinery.types import Obj

EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"


def wants_load_balancer(service: Obj, classes: Collection[str] = ()) -> bool:
    """Whether the Service asks for a load balancer, and names no class of somebody else's."""
    return service["spec"].get("type") == "LoadBalancer" and not has_other_class(service, classes)


def has_other_class(service: Obj, classes: Collection[str]) -> bool:
    return (service["spec"].get("loadBalancerClass") or "") not in ("", *classes)


def is_local(service: Obj) -> bool:
    return service["spec"].get("externalTrafficPolicy") == "Local"


def ingress_of(service: Obj) -> list[Obj]:
    return get(service, "status", "loadBalancer", "ingress", default=None) or []


def ingress_ips(service: Obj) -> list[str]:
    return [point["ip"] for point in ingress_of(service) if point.get("ip")]


def takes_traffic(node: Obj) -> bool:
    """Whether load balancers may lead to the node. Its health is theirs to check."""
    excluded = objects.labels_of(node).get(EXCLUDED, "false").lower() not in ("false", "f", "0")
    return not (excluded or objects.is_deleting(node) or objects.has_taint(node, TO_BE_DELETED))


def addresses_of(node: Obj) -> list[Obj]:
    return get(node, "status", "addresses", default=None) or []
