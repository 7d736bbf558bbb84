"""Follows references between objects, and notes what was read, so that a change wakes only what it concerns."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from navarch.api.objects import labels_of
from navarch.client import resources
from navarch.controlloop.plan import Caches
from navarch.ingress.gateway.fields import MALFORMED, Refused, entries, part
from navarch.ingress.gateway.implementation import ENVOY, Implementation
from navarch.machinery.selectors import from_label_selector
from navarch.machinery.types import Obj, key_of

GROUP = resources.GATEWAYS.group
ROUTES = {
    "HTTPRoute": resources.HTTP_ROUTES,
    "GRPCRoute": resources.GRPC_ROUTES,
    "TLSRoute": resources.TLS_ROUTES,
    "TCPRoute": resources.TCP_ROUTES,
    "UDPRoute": resources.UDP_ROUTES,
}
RESOURCES = ROUTES | {
    "GatewayClass": resources.GATEWAY_CLASSES,
    "Gateway": resources.GATEWAYS,
    "ListenerSet": resources.LISTENER_SETS,
    "BackendTLSPolicy": resources.BACKEND_TLS_POLICIES,
    "ReferenceGrant": resources.REFERENCE_GRANTS,
    "Namespace": resources.NAMESPACES,
    "Service": resources.SERVICES,
    "Secret": resources.SECRETS,
    "ConfigMap": resources.CONFIG_MAPS,
}
INDEX = "gateway-targets"


class Ref(NamedTuple):
    kind: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}"


class Referrers(NamedTuple):
    """All objects of a kind that refer to the target."""

    kind: str
    target: Ref


Read = Ref | Referrers


def ref_of(kind: str, obj: Obj) -> Ref:
    meta = obj["metadata"]
    return Ref(kind, meta.get("namespace", ""), meta["name"])


def target_of(reference: Obj, namespace: str, default_kind: str) -> Ref:
    """Returns what a reference names. A kind of another group than the default kind's has that group in its name."""
    usual = RESOURCES[default_kind].group
    kind, group = str(reference.get("kind", default_kind)), reference.get("group", usual)
    namespace = str(reference.get("namespace") or namespace)
    return Ref(kind if group == usual else f"{kind}.{group}", namespace, str(reference.get("name", "")))


def targets(kind: str, obj: Obj) -> list[Ref]:
    """Returns the objects from which this one must be found: parents, backends, or a grant's namespace."""
    namespace, spec = key_of(obj).namespace, part(obj, "spec")
    if kind in ROUTES:
        parents = [target_of(each, namespace, "Gateway") for each in entries(spec, "parentRefs")]
        return parents + [target_of(each, namespace, "Service") for each in _backend_references(spec)]
    if kind == "ListenerSet":
        return [target_of(part(spec, "parentRef"), namespace, "Gateway")]
    if kind == "BackendTLSPolicy":
        return [local_target(each, namespace, "Service") for each in entries(spec, "targetRefs")]
    return [Ref("Namespace", "", namespace)] if kind == "ReferenceGrant" else []


def local_target(reference: Obj, namespace: str, default_kind: str) -> Ref:
    return target_of(reference, namespace, default_kind)._replace(namespace=namespace)


def index_values(kind: str, obj: Obj) -> set[str]:
    """Returns an object's values in `INDEX`."""
    return {str(each) for each in targets(kind, obj)}


def _backend_references(spec: Obj) -> list[Obj]:
    found: list[Obj] = []
    for rule in entries(spec, "rules"):
        found += entries(rule, "backendRefs")
        found += filter(None, (part(each, "requestMirror", "backendRef") for each in entries(rule, "filters")))
    return found


class Reader:
    """Reads the caches for one decision."""

    def __init__(self, caches: Caches, implementation: Implementation = ENVOY) -> None:
        self.caches, self.implementation = caches, implementation
        self.reads: set[Read] = set()

    def get(self, ref: Ref) -> Obj | None:
        self.reads.add(ref)
        return self.caches[RESOURCES[ref.kind]].get(ref.namespace, ref.name)

    def referrers(self, kind: str, target: Ref) -> Sequence[Obj]:
        self.reads.add(Referrers(kind, target))
        return self.caches[RESOURCES[kind]].by_index(INDEX, str(target))

    def may_follow(self, source: Ref, target: Ref) -> bool:
        """Whether a reference stays in its namespace, or a ReferenceGrant permits it."""
        if source.namespace == target.namespace:
            return True
        grants = self.referrers("ReferenceGrant", Ref("Namespace", "", target.namespace))
        return any(_permits(grant, source, target) for grant in grants)

    def follow(self, source: Ref, target: Ref) -> Obj:
        """Returns an object of the core group. Without a grant, the error does not tell whether it exists."""
        if not self.may_follow(source, target):
            raise Refused("RefNotPermitted", f"no ReferenceGrant permits the reference to {target}")
        if (found := self.get(target)) is None:
            raise ValueError(f"{target} does not exist")
        return found

    def admits(self, namespaces: Obj, own: str, other: str, default: str) -> bool:
        """Whether the `namespaces` of allowedRoutes or allowedListeners include the other namespace."""
        origin = namespaces.get("from", default)
        if origin != "Selector":
            return origin == "All" or (origin == "Same" and own == other)
        namespace = self.get(Ref("Namespace", "", other))
        try:
            selector = from_label_selector(namespaces.get("selector"))
        except MALFORMED:
            return False
        return namespace is not None and selector.matches(labels_of(namespace))


def _permits(grant: Obj, source: Ref, target: Ref) -> bool:
    sources = [(each.get("group"), each.get("kind"), each.get("namespace")) for each in entries(grant, "spec", "from")]
    return (GROUP, source.kind, source.namespace) in sources and any(
        not each.get("group") and each.get("kind") == target.kind and each.get("name", target.name) == target.name
        for each in entries(grant, "spec", "to")
    )
