"""Says of objects that nothing in the cluster acts on: load balancers and ingresses, until something does."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from navarch.api import objects
from navarch.api.well_known import ALB_CONTROLLER, INGRESS_CLASS, INGRESS_CONTROLLER, LOAD_BALANCER_CLEANUP
from navarch.client.interface import Resource
from navarch.client.resources import INGRESS_CLASSES, INGRESSES, SERVICES
from navarch.controllers.volume_protection import own_key
from navarch.controlloop.plan import Caches, Plan, RecordEvent, Watch
from navarch.machinery.clock import parse_time
from navarch.machinery.trees import get
from navarch.machinery.types import Key, Obj

PATIENCE = 15.0
"""Seconds that whoever may be there has to give an address."""
OTHERS_PATIENCE = 120.0
"""The same for an ingress controller that is not ours: ingress-nginx writes addresses once a minute."""
REMIND_SECONDS = 1800.0
"""Events expire after an hour."""


class Lack(NamedTuple):
    """An event's reason and message."""

    reason: str
    message: str
    patience: float = 0.0
    """Where it is not the usual one."""


def _has_address(obj: Obj) -> bool:
    return bool(get(obj, "status", "loadBalancer", "ingress", default=None))


def balancer_lack(service: Obj, caches: Caches) -> Lack | None:
    """A Service of type LoadBalancer without an address, unless a cloud controller has taken it on: that one says why."""
    spec, finalizers = service["spec"], service["metadata"].get("finalizers") or ()
    if spec.get("type") != "LoadBalancer" or LOAD_BALANCER_CLEANUP in finalizers or _has_address(service):
        return None
    if name := spec.get("loadBalancerClass"):
        remedy = "install its controller, or create the Service without spec.loadBalancerClass"
        return Lack("NoLoadBalancer", f'No load balancer of class "{name}" has given this Service an address; {remedy}')
    message = "Nothing in this cluster gives load balancers an address; the Service is reached by its cluster IP"
    ports = [str(port["nodePort"]) for port in spec.get("ports") or () if port.get("nodePort")]
    return Lack("NoLoadBalancer", f"{message} and, at every node, by port {', '.join(ports)}" if ports else message)


def ingress_lack(ingress: Obj, caches: Caches) -> Lack | None:
    """An Ingress without an address, unless its class is one of ours: that controller says why."""
    old_way = "kubernetes.io/ingress.class"
    name = ingress["spec"].get("ingressClassName") or (ingress["metadata"].get("annotations") or {}).get(old_way)
    if _has_address(ingress):
        return None
    if name and (its_class := caches[INGRESS_CLASSES].get("", name)) is not None:
        if (controller := its_class["spec"].get("controller")) in (INGRESS_CONTROLLER, ALB_CONTROLLER):
            return None
        found = f'The controller {controller} of the ingress class "{name}" has given this Ingress no address'
        remedy = f'see whether its pods run, or give the Ingress the class "{INGRESS_CLASS}"'
        return Lack("NoAddress", f"{found}; {remedy}", OTHERS_PATIENCE)
    found = f'there is no ingress class "{name}"' if name else "it names no ingress class"
    remedy = f"create {'that' if name else 'a default'} IngressClass with spec.controller navarch.io/ingress"
    return Lack("NoIngressController", f"No ingress controller in this cluster serves this Ingress: {found}; {remedy}")


class Observed(NamedTuple):
    object: Obj
    lack: Lack | None


class UnservedController:
    """Tells of one resource's objects. Told again when the object changes, as it still is so then."""

    def __init__(self, resource: Resource, lack: Callable[[Obj, Caches], Lack | None], *read: Resource) -> None:
        """`read`: what `lack` looks at besides."""
        self.name = f"unserved-{resource.plural}"
        self.event_source = "navarch"
        self.watches: Sequence[Watch] = (
            Watch(resource, own_key),
            *(Watch(r, lambda old, new, caches: ()) for r in read),
        )
        self._resource, self._lack = resource, lack

    def observe(self, key: Key, caches: Caches) -> Observed | None:
        found = caches[self._resource].get(key.namespace, key.name)
        if found is None or objects.is_deleting(found):
            return None
        return Observed(found, self._lack(found, caches))

    def reconcile(self, observed: Observed, now: float) -> Plan:
        lack, found = observed.lack, observed.object
        if lack is None:
            return Plan(reasons=["something acts on it"])
        left = parse_time(found["metadata"]["creationTimestamp"]) + (lack.patience or PATIENCE) - now
        if left > 0:
            return Plan(requeue_after=left, reasons=["something may act on it yet"])
        event = RecordEvent(found, "Warning", lack.reason, lack.message)
        return Plan([event], requeue_after=REMIND_SECONDS, reasons=[lack.message])


def unserved_controllers() -> list[UnservedController]:
    return [
        UnservedController(SERVICES, balancer_lack),
        UnservedController(INGRESSES, ingress_lack, INGRESS_CLASSES),
    ]
