"""The CustomResourceDefinition of ClusterNetworkPolicy, and the part of the control plane that keeps one there."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence

from navarch.client.informer import Informer
from navarch.client.interface import Client
from navarch.client.resources import CLUSTER_NETWORK_POLICIES, CUSTOM_RESOURCE_DEFINITIONS
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj

log = logging.getLogger(__name__)

GROUP, VERSION, PLURAL, _ = CLUSTER_NETWORK_POLICIES
NAME = f"{PLURAL}.{GROUP}"
MANAGER = "navarch-network-policy"
MARK = "navarch.io/built-in"
PAUSE_SECONDS = 2.0
"""Between a change and the look at it: who replaces the definition is not raced."""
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


class DefinitionKeeper:
    """Creates the definition whenever there is none. One that is there is never overwritten, whoever made it."""

    def __init__(self, client: Client, world: World) -> None:
        self._client, self._world = client, world
        self._informer = Informer(client, CUSTOM_RESOURCE_DEFINITIONS, world, field_selector=f"metadata.name={NAME}")
        self._due = asyncio.Event()
        self._task: asyncio.Task[None] | None = None

    async def start(self) -> None:
        self._informer.add_handler(lambda old, new: self._due.set())
        self._informer.start()
        await asyncio.shield(self._informer.synced)
        await self._ensure()
        self._task = asyncio.create_task(self._run())

    async def stop(self) -> None:
        if self._task:
            self._task.cancel()
        await self._informer.stop()

    async def _run(self) -> None:
        while await self._due.wait():
            await self._world.sleep(PAUSE_SECONDS)
            self._due.clear()
            await self._ensure()

    async def _ensure(self) -> None:
        try:
            path, query = CUSTOM_RESOURCE_DEFINITIONS.path(), {"fieldManager": MANAGER}
            found = self._informer.get("", NAME) or await self._client.raw("POST", path, query, definition())
            await self._disown(found)
        except (StatusError, OSError) as error:
            log.warning("the definition %s is not written yet: %s", NAME, error)
            self._due.set()

    async def _disown(self, found: Obj) -> None:
        """Gives up every field but a mark, so that a server-side apply of the published definition meets no conflict."""
        mark: Obj = {"f:metadata": {"f:annotations": {f"f:{MARK}": {}}}}
        for index, entry in enumerate(found["metadata"].get("managedFields", ())):
            if entry.get("manager") == MANAGER and entry.get("fieldsV1") != mark:
                at = f"/metadata/managedFields/{index}"
                patch = [
                    {"op": "test", "path": f"{at}/manager", "value": MANAGER},
                    {"op": "replace", "path": f"{at}/fieldsV1", "value": mark},
                ]
                await self._client.patch(CUSTOM_RESOURCE_DEFINITIONS, NAME, patch, type="json")
