"""GatewayClasses of ours: their status, and a finalizer for as long as a Gateway uses them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from navarch.api.objects import is_deleting
from navarch.client.resources import GATEWAY_CLASSES, GATEWAYS
from navarch.controlloop.plan import Caches, Plan, Update, Watch
from navarch.ingress.gateway.conditions import stamped, unless
from navarch.ingress.gateway.features import FEATURES
from navarch.ingress.gateway.fields import Problem, part
from navarch.ingress.model import CONTROLLER
from navarch.machinery.types import Key, Obj, key_of

FINALIZER = "gateway-exists-finalizer.gateway.networking.k8s.io"
NO_PARAMETERS = Problem("InvalidParameters", "a parametersRef is not supported")
_BY_CLASS = "gateway-class"


def is_ours(gateway_class: Obj | None) -> bool:
    return part(gateway_class or {}, "spec").get("controllerName") == CONTROLLER


def class_name(gateway: Obj) -> str:
    return str(part(gateway, "spec").get("gatewayClassName", ""))


class Observed(NamedTuple):
    gateway_class: Obj
    used: bool


class ClassController:
    name = "gatewayclass-controller"

    def __init__(self) -> None:
        self.watches: Sequence[Watch] = (
            Watch(GATEWAY_CLASSES, _own_key, optional=True),
            Watch(GATEWAYS, _class_keys, {_BY_CLASS: lambda gateway: [class_name(gateway)]}, optional=True),
        )

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        found = caches[GATEWAY_CLASSES].get(*key)
        if found is None or not is_ours(found):
            return None
        return Observed(found, bool(caches[GATEWAYS].by_index(_BY_CLASS, key.name)))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        obj, used = observed
        finalizers = obj["metadata"].get("finalizers", [])
        if used and FINALIZER not in finalizers and not is_deleting(obj):
            return _set_finalizers(obj, [*finalizers, FINALIZER])
        if not used and FINALIZER in finalizers:
            return _set_finalizers(obj, [each for each in finalizers if each != FINALIZER])
        accepted = unless("Accepted", NO_PARAMETERS if part(obj, "spec", "parametersRef") else None)
        status = {
            "conditions": stamped([accepted], part(obj, "status"), obj, now),
            "supportedFeatures": [{"name": name} for name in FEATURES],
        }
        return Plan(
            [] if obj.get("status") == status else [Update(GATEWAY_CLASSES, obj | {"status": status}, "status")]
        )


def _set_finalizers(obj: Obj, finalizers: list[str]) -> Plan:
    return Plan([Update(GATEWAY_CLASSES, obj | {"metadata": obj["metadata"] | {"finalizers": finalizers}})])


def _own_key(old: Obj | None, new: Obj | None, caches: Caches) -> list[Key]:
    return [key_of(new)] if new else []


def _class_keys(old: Obj | None, new: Obj | None, caches: Caches) -> set[Key]:
    return {Key("", class_name(each)) for each in (old, new) if each}
