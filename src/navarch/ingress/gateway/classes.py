"""GatewayClasses of ours: their status, and a finalizer for as long as a Gateway uses them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from navarch.api.objects import annotations_of, is_deleting
from navarch.client.resources import CUSTOM_RESOURCE_DEFINITIONS, GATEWAY_CLASSES, GATEWAYS, HTTP_ROUTES
from navarch.controlloop.plan import Caches, Plan, Update, Watch
from navarch.ingress.gateway.conditions import signed, stamped, unless
from navarch.ingress.gateway.fields import Problem, part
from navarch.ingress.gateway.implementation import ENVOY, Implementation
from navarch.ingress.model import CONTROLLER
from navarch.machinery.types import Key, Obj, key_of

FINALIZER = "gateway-exists-finalizer.gateway.networking.k8s.io"
NO_PARAMETERS = Problem("InvalidParameters", "a parametersRef is not supported")
_ROUTE_DEFINITION = Key("", f"{HTTP_ROUTES.plural}.{HTTP_ROUTES.group}")
_CHANNEL = f"{HTTP_ROUTES.group}/channel"
_BY_CLASS = "gateway-class"


def is_ours(gateway_class: Obj | None, controller: str = CONTROLLER) -> bool:
    return part(gateway_class or {}, "spec").get("controllerName") == controller


def class_name(gateway: Obj) -> str:
    return str(part(gateway, "spec").get("gatewayClassName", ""))


class Observed(NamedTuple):
    gateway_class: Obj
    used: bool
    experimental: bool


class ClassController:
    def __init__(self, implementation: Implementation = ENVOY, name: str = "gatewayclass-controller") -> None:
        self.name, self._implementation = name, implementation
        self.watches: Sequence[Watch] = (
            Watch(GATEWAY_CLASSES, _own_key, optional=True),
            Watch(GATEWAYS, _class_keys, {_BY_CLASS: lambda gateway: [class_name(gateway)]}, optional=True),
            Watch(CUSTOM_RESOURCE_DEFINITIONS, _all_keys),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        found = caches[GATEWAY_CLASSES].get(*key)
        if found is None or not is_ours(found, self._implementation.controller):
            return None
        definition = caches[CUSTOM_RESOURCE_DEFINITIONS].get(*_ROUTE_DEFINITION)
        experimental = definition is not None and annotations_of(definition).get(_CHANNEL) == "experimental"
        return Observed(found, bool(caches[GATEWAYS].by_index(_BY_CLASS, key.name)), experimental)

    def reconcile(self, observed: Observed, now: float) -> Plan:
        obj, used, experimental = observed
        finalizers = obj["metadata"].get("finalizers", [])
        if used and FINALIZER not in finalizers and not is_deleting(obj):
            return _set_finalizers(obj, [*finalizers, FINALIZER])
        if not used and FINALIZER in finalizers:
            return _set_finalizers(obj, [each for each in finalizers if each != FINALIZER])
        accepted = unless("Accepted", NO_PARAMETERS if part(obj, "spec", "parametersRef") else None)
        ours = self._implementation
        features = ours.features + ours.experimental_features if experimental else ours.features
        status = {
            "conditions": stamped([signed(accepted, ours.controller)], part(obj, "status"), obj, now),
            "supportedFeatures": [{"name": name} for name in sorted(features)],
        }
        return Plan(
            [] if obj.get("status") == status else [Update(GATEWAY_CLASSES, obj | {"status": status}, "status")]
        )


def _set_finalizers(obj: Obj, finalizers: list[str]) -> Plan:
    return Plan([Update(GATEWAY_CLASSES, obj | {"metadata": obj["metadata"] | {"finalizers": finalizers}})])


def _own_key(old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
    return [key_of(new)] if new else []


def _all_keys(old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
    return [key_of(each) for each in caches[GATEWAY_CLASSES].list()] if new and key_of(new) == _ROUTE_DEFINITION else []


def _class_keys(old: Obj | None, new: Obj | None, caches: Caches) -> set[Key]:
    return {Key("", class_name(each)) for each in (old, new) if each}
