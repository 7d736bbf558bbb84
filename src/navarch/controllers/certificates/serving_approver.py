"""Approves a node's request for the certificate that its kubelet serves with, unless it could pass for another server with it.

Upstream leaves this to whoever knows the cluster's machines. One authority signs for kubelets and for the API server, so a node
with a certificate for the API server's name or address would be believed by every pod.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field

from navarch.api.certificates import requests
from navarch.api.certificates.certificatesigningrequest import DENIED, decoded
from navarch.api.objects import node_addresses
from navarch.client.resources import CERTIFICATE_REQUESTS, NODES
from navarch.controllers.certificates.approver import approval, is_judged, request_keys
from navarch.controlloop.plan import Caches, Plan, Watch
from navarch.machinery.names import dns1123_subdomain
from navarch.machinery.types import Key, Obj


@dataclass(frozen=True, slots=True)
class Reserved:
    """The names and addresses of the API server, and the cluster's own ranges. Only `node`, which runs beside it, may have any."""

    node: str
    names: Collection[str]
    cidrs: Sequence[str]
    elsewhere: Mapping[str, Collection[str]] = field(default_factory=dict[str, Collection[str]])
    """The names and addresses of other machines' API servers, by the node that runs beside them."""

    def denied_to(self, node: str) -> set[str]:
        return set(self.names).union(*self.elsewhere.values()).difference(self.elsewhere.get(node, ()))


@dataclass(frozen=True, slots=True)
class Observed:
    request: Obj
    nodes: Sequence[Obj]
    reserved: Reserved


class ServingApprovingController:
    name = "kubelet-serving-approving-controller"

    def __init__(self, reserved: Callable[[], Reserved]) -> None:
        self._reserved = reserved
        self.watches: Sequence[Watch] = (
            Watch(CERTIFICATE_REQUESTS, request_keys),
            Watch(NODES, lambda old, new, caches: ()),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        found = caches[CERTIFICATE_REQUESTS].get(*key)
        if found is None or is_judged(found) or found["spec"]["signerName"] != requests.KUBELET_SERVING:
            return None
        return Observed(found, list(caches[NODES].list()), self._reserved())

    def reconcile(self, observed: Observed, now: float) -> Plan:
        request = observed.request
        if requests.NODES not in (request["spec"].get("groups") or ()):
            return Plan(reasons=["no node asks for it: somebody else is to approve it"])
        if why := objection(observed):
            return Plan([approval(request, why, DENIED)], reasons=[why])
        why = "The node asks for its own name and addresses."
        return Plan([approval(request, why)], reasons=[why])


def objection(observed: Observed) -> str:
    """Returns why the node may not have the certificate; empty where it may."""
    spec, reserved = observed.request["spec"], observed.reserved
    wanted = requests.parse(decoded(spec["request"]))
    if problem := requests.kubelet_serving_problem(wanted, spec.get("usages") or ()):
        return problem
    if requests.common_name(wanted) != spec["username"]:
        return f"{spec['username']} asks in the name of another"
    node = spec["username"].removeprefix(requests.NODE_PREFIX)
    if dns1123_subdomain(node):  # clients would take KUBERNETES for kubernetes
        return f"{node!r} is no valid name for a node"
    names, addresses = requests.names_and_addresses(wanted)
    if others := [name for name in names if name != node]:
        return f"{others[0]} is not the name of node {node}"
    if node == reserved.node:
        return ""
    holders = {
        address: f"node {other['metadata']['name']}"
        for other in observed.nodes
        for address in node_addresses(other, "InternalIP")
        if other["metadata"]["name"] != node
    } | dict.fromkeys(reserved.denied_to(node), "the API server")
    if taken := next((each for each in (*names, *addresses) if each in holders), ""):
        return f"{taken} belongs to {holders[taken]}"
    if "svc" in node.split(".")[2:]:
        return f"{node} could be the name of a Service"
    inside = [ipaddress.ip_network(cidr) for cidr in (*reserved.cidrs, "127.0.0.0/8", "::1/128", "::ffff:0:0/96")]
    unfit = [(each, cidr) for each in addresses for cidr in inside if ipaddress.ip_address(each) in cidr]
    return "{} lies in {}, where no node is".format(*unfit[0]) if unfit else ""
