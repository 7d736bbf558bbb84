"""The CustomResourceDefinition of ClusterNetworkPolicy, and the controller that keeps one there."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from navarch.client.resources import CLUSTER_NETWORK_POLICIES, CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES
from navarch.controlloop.plan import Caches, Create, Patch, Plan, Watch
from navarch.machinery.clock import World
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj, key_of

GROUP, VERSION, PLURAL, _ = CLUSTER_NETWORK_POLICIES
NAME = f"{PLURAL}.{GROUP}"
KEY = Key("", NAME)
MARK = "navarch.io/built-in"
PAUSE_SECONDS = 2.0
"""After a deletion, so that who replaces the definition is not raced."""
TEXT: Obj = {"type": "string"}


def _object(description: str, required: Sequence[str] = (), /, **properties: Obj) -> Obj:
    made: Obj = {"type": "object", "description": description, "properties": properties}
    return made | {"required": list(required)} if required else made


def _choice(description: str, **properties: Obj) -> Obj:
    return _object(f"{description} Give exactly one field.", **properties) | {"minProperties": 1, "maxProperties": 1}


def _list(description: str, items: Obj, least: int = 1) -> Obj:
    return {"type": "array", "description": description, "items": items, "minItems": least, "maxItems": 25}


def _number(description: str, least: int = 1, most: int = 65535) -> Obj:
    return {"type": "integer", "format": "int32", "description": description, "minimum": least, "maximum": most}


def _word(description: str, *words: str) -> Obj:
    return TEXT | {"description": description, "enum": list(words)}


def _checked(schema: Obj, rule: str, message: str) -> Obj:
    return schema | {"x-kubernetes-validations": [{"rule": rule, "message": message}]}


def _selector(description: str) -> Obj:
    operator = _word("How the label is compared with the values.", "In", "NotIn", "Exists", "DoesNotExist")
    values = {"type": "array", "items": TEXT}
    expression = _object("A condition on one label.", ["key", "operator"], key=TEXT, operator=operator, values=values)
    return _object(
        f"{description} An empty selector selects all.",
        matchLabels={"type": "object", "additionalProperties": TEXT},
        matchExpressions={"type": "array", "items": expression},
    ) | {"x-kubernetes-map-type": "atomic"}


def _pods() -> dict[str, Obj]:
    return {
        "namespaces": _selector("All pods of the namespaces with these labels."),
        "pods": _object(
            "Some pods of some namespaces.",
            ["podSelector"],
            namespaceSelector=_selector("The labels of the namespaces."),
            podSelector=_selector("The labels of the pods."),
        ),
    }


def _rule(peers_field: str, peers: dict[str, Obj]) -> Obj:
    span = _object("Consecutive ports.", ["start", "end"], start=_number("The first."), end=_number("The last."))
    span = _checked(span, "self.start < self.end", "start must be less than end; for one port, use number")
    port = _choice("The port that is connected to.", number=_number("One port."), range=span)
    ports = _object("Ports of this protocol.", destinationPort=port) | {"minProperties": 1}
    named = TEXT | {"description": "The name of a container port of the pod that is connected to."}
    protocol = _choice("A protocol with ports.", tcp=ports, udp=ports, sctp=ports, destinationNamedPort=named)
    return _object(
        "What happens to some connections.",
        ["action", peers_field],
        name=TEXT | {"description": "A name for readers.", "maxLength": 100},
        action=_word("Accept and Deny are final; Pass leaves it to the next tier.", "Accept", "Deny", "Pass"),
        protocols=_list("The rule is about these only. Without them, it is about all traffic.", protocol),
        **{peers_field: _list("The other ends of the connections.", _choice("A peer.", **peers))},
    )


def _spec() -> Obj:
    cidr = _checked(TEXT | {"maxLength": 43}, "isCIDR(self)", "must be a CIDR, such as 10.0.0.0/8")
    others = {
        "nodes": _selector("The addresses of the nodes with these labels."),
        "networks": _list("Ranges of addresses, within the cluster too.", cidr) | {"x-kubernetes-list-type": "set"},
    }
    egress = _checked(
        _rule("to", _pods() | others),
        "!has(self.protocols) || self.protocols.all(p, !has(p.destinationNamedPort))"
        " || self.to.all(p, has(p.pods) || has(p.namespaces))",
        "only pods have named ports; give nodes and networks a rule with numbers",
    )
    return _object(
        "Which pods the policy is about, and its rules.",
        ["tier", "priority", "subject"],
        tier=_word("Admin decides before NetworkPolicies, Baseline where none selects the pod.", "Admin", "Baseline"),
        priority=_number("Within a tier, the lower number decides first.", 0, 1000),
        subject=_choice("The pods that the rules apply to; never those on the host's network.", **_pods()),
        ingress=_list("Rules for connections to the pods; the first match counts.", _rule("from", _pods()), 0),
        egress=_list("Rules for connections from the pods; the first match counts.", egress, 0),
    )


def _status() -> Obj:
    required = "type", "status", "reason", "message", "lastTransitionTime"
    fields = dict.fromkeys(required, TEXT) | {"observedGeneration": {"type": "integer", "format": "int64"}}
    conditions = {"type": "array", "items": _object("One observation.", required, **fields)}
    keyed = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["type"]}
    return _object("What controllers report of the policy.", conditions=conditions | keyed)


def definition() -> Obj:
    about = "Network rules of the cluster's administrator, before or after the NetworkPolicies of namespaces."
    common = {"apiVersion": TEXT, "kind": TEXT, "metadata": {"type": "object"}}
    version: Obj = {
        "name": VERSION,
        "served": True,
        "storage": True,
        "subresources": {"status": {}},
        "schema": {"openAPIV3Schema": _object(about, ["spec"], **common, spec=_spec(), status=_status())},
        "additionalPrinterColumns": [
            {"name": "Tier", "type": "string", "jsonPath": ".spec.tier"},
            {"name": "Priority", "type": "string", "jsonPath": ".spec.priority"},
            {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"},
        ],
    }
    approval = "https://github.com/kubernetes-sigs/network-policy-api/pull/347"
    names = {"kind": "ClusterNetworkPolicy", "plural": PLURAL, "shortNames": ["cnp"]}
    return {
        "apiVersion": CUSTOM_RESOURCE_DEFINITIONS.api_version,
        "kind": "CustomResourceDefinition",
        "metadata": {"name": NAME, "annotations": {"api-approved.kubernetes.io": approval, MARK: "true"}},
        "spec": {"group": GROUP, "scope": "Cluster", "names": names, "versions": [version]},
    }


class Observed(NamedTuple):
    definition: Obj | None
    pause: float


class DefinitionController:
    """Creates the definition whenever there is none. One that is there is never overwritten, whoever made it."""

    name = "cluster-network-policy-definition-controller"

    def __init__(self, world: World) -> None:
        self._world, self._paused_until = world, 0.0
        # Every cluster has a namespace, so there is a first look also where the definition is missing.
        first_look = Watch(NAMESPACES, lambda old, new, caches: () if old else [KEY])
        self.watches: Sequence[Watch] = Watch(CUSTOM_RESOURCE_DEFINITIONS, self._keys), first_look

    def _keys(self, old: Obj | None, new: Obj | None, caches: Caches) -> Sequence[Key]:
        if old and not new and key_of(old) == KEY:
            self._paused_until = self._world.monotonic() + PAUSE_SECONDS
        return [KEY]

    def observe(self, key: Key, caches: Caches) -> Observed:
        return Observed(caches[CUSTOM_RESOURCE_DEFINITIONS].get(*key), self._paused_until - self._world.monotonic())

    def reconcile(self, observed: Observed, now: float) -> Plan:
        if observed.definition is None:
            if observed.pause > 0:
                return Plan(requeue_after=observed.pause, reasons=["somebody may be about to replace the definition"])
            return Plan([Create(CUSTOM_RESOURCE_DEFINITIONS, definition(), exists_ok=True)], reasons=["it is missing"])
        metadata = observed.definition["metadata"]
        managers: list[Obj] = metadata.get("managedFields", [])
        if (disowned := [_disowned(entry) for entry in managers]) == managers:
            return Plan(reasons=["it is there"])
        patch = {"metadata": {"resourceVersion": metadata["resourceVersion"], "managedFields": disowned}}
        why = "a server-side apply of the published definition would conflict with the fields that we own"
        return Plan([Patch(CUSTOM_RESOURCE_DEFINITIONS, KEY, patch, conflict_ok=True)], reasons=[why])


def _disowned(entry: Obj) -> Obj:
    """Returns an entry of managedFields that owns nothing but our mark, if it owns that."""
    is_ours = get(entry, "fieldsV1", "f:metadata", "f:annotations", f"f:{MARK}", default=None) is not None
    return {**entry, "fieldsV1": {"f:metadata": {"f:annotations": {f"f:{MARK}": {}}}}} if is_ours else entry
