"""The CustomResourceDefinition of ClusterNetworkPolicy."""

from __future__ import annotations

from navarch.api.apiextensions.builders import (
    AGE,
    APPROVAL,
    TEXT,
    array,
    checked,
    column,
    custom_resource,
    number,
    port_number,
    record,
    root,
    selector,
    word,
)
from navarch.client.resources import CLUSTER_NETWORK_POLICIES
from navarch.machinery.types import Obj

GROUP, VERSION, PLURAL, _ = CLUSTER_NETWORK_POLICIES


def _choice(description: str, **properties: Obj) -> Obj:
    return record(f"{description} Give exactly one field.", **properties) | {"minProperties": 1, "maxProperties": 1}


def _list(description: str, items: Obj, least: int = 1) -> Obj:
    return array(description, items, 25, least)


def _selector(description: str) -> Obj:
    operator = word("How the label is compared with the values.", "In", "NotIn", "Exists", "DoesNotExist")
    return selector(description, operator)


def _pods() -> dict[str, Obj]:
    return {
        "namespaces": _selector("All pods of the namespaces with these labels."),
        "pods": record(
            "Some pods of some namespaces.",
            ["podSelector"],
            namespaceSelector=_selector("The labels of the namespaces."),
            podSelector=_selector("The labels of the pods."),
        ),
    }


def _rule(peers_field: str, peers: dict[str, Obj]) -> Obj:
    span = record("Consecutive ports.", ["start", "end"], start=port_number("The first."), end=port_number("The last."))
    span = checked(span, "self.start < self.end", "start must be less than end; for one port, use number")
    port = _choice("The port that is connected to.", number=port_number("One port."), range=span)
    ports = record("Ports of this protocol.", destinationPort=port) | {"minProperties": 1}
    named = TEXT | {"description": "The name of a container port of the pod that is connected to."}
    protocol = _choice("A protocol with ports.", tcp=ports, udp=ports, sctp=ports, destinationNamedPort=named)
    return record(
        "What happens to some connections.",
        ["action", peers_field],
        name=TEXT | {"description": "A name for readers.", "maxLength": 100},
        action=word("Accept and Deny are final; Pass leaves it to the next tier.", "Accept", "Deny", "Pass"),
        protocols=_list("The rule is about these only. Without them, it is about all traffic.", protocol),
        **{peers_field: _list("The other ends of the connections.", _choice("A peer.", **peers))},
    )


def _spec() -> Obj:
    cidr = checked(TEXT | {"maxLength": 43}, "isCIDR(self)", "must be a CIDR, such as 10.0.0.0/8")
    others = {
        "nodes": _selector("The addresses of the nodes with these labels."),
        "networks": _list("Ranges of addresses, within the cluster too.", cidr) | {"x-kubernetes-list-type": "set"},
    }
    egress = checked(
        _rule("to", _pods() | others),
        "!has(self.protocols) || self.protocols.all(p, !has(p.destinationNamedPort))"
        " || self.to.all(p, has(p.pods) || has(p.namespaces))",
        "only pods have named ports; give nodes and networks a rule with numbers",
    )
    return record(
        "Which pods the policy is about, and its rules.",
        ["tier", "priority", "subject"],
        tier=word("Admin decides before NetworkPolicies, Baseline where none selects the pod.", "Admin", "Baseline"),
        priority=number("Within a tier, the lower number decides first.", 0, 1000),
        subject=_choice("The pods that the rules apply to; never those on the host's network.", **_pods()),
        ingress=_list("Rules for connections to the pods; the first match counts.", _rule("from", _pods()), 0),
        egress=_list("Rules for connections from the pods; the first match counts.", egress, 0),
    )


def _status() -> Obj:
    required = "type", "status", "reason", "message", "lastTransitionTime"
    fields = dict.fromkeys(required, TEXT) | {"observedGeneration": {"type": "integer", "format": "int64"}}
    conditions = {"type": "array", "items": record("One observation.", required, **fields)}
    keyed = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["type"]}
    return record("What controllers report of the policy.", conditions=conditions | keyed)


def definition() -> Obj:
    about = "Network rules of the cluster's administrator, before or after the NetworkPolicies of namespaces."
    return custom_resource(
        GROUP,
        {"kind": "ClusterNetworkPolicy", "plural": PLURAL, "shortNames": ["cnp"]},
        root(about, spec=_spec(), status=_status()),
        versions=[VERSION],
        columns=[column("Tier", ".spec.tier"), column("Priority", ".spec.priority"), AGE],
        scope="Cluster",
        annotations={APPROVAL: "https://github.com/kubernetes-sigs/network-policy-api/pull/347"},
    )
