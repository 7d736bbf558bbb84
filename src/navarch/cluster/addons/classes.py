"""The IngressClass and the GatewayClass `navarch`. A cluster gets each once: who deletes one does so for good."""

from __future__ import annotations

import logging

from navarch.api.objects import annotations_of
from navarch.api.well_known import INGRESS_CLASS, INGRESS_CONTROLLER
from navarch.client.interface import Client, Resource
from navarch.client.resources import CLUSTER_ROLES, GATEWAY_CLASSES, INGRESS_CLASSES
from navarch.cluster.addons.objects import INGRESS
from navarch.machinery.clock import World
from navarch.machinery.errors import StatusError
from navarch.machinery.types import Obj

log = logging.getLogger(__name__)
DEFAULT = "ingressclass.kubernetes.io/is-default-class"
FIRST_PAUSE, LAST_PAUSE = 0.05, 60.0


async def give_ingress_class(api: Client) -> None:
    """It is the default one, unless the cluster has a class already."""
    try:
        others = (await api.list(INGRESS_CLASSES)).items
        metadata = {"name": INGRESS_CLASS, "annotations": {DEFAULT: "false" if others else "true"}}
        await _give(api, INGRESS_CLASSES, {"metadata": metadata, "spec": {"controller": INGRESS_CONTROLLER}})
    except StatusError as error:
        log.warning("there is no IngressClass %s yet: %s", INGRESS_CLASS, error)


async def give_gateway_class(api: Client, world: World) -> None:
    """Tries until its kind is served."""
    gateway_class = {
        "apiVersion": f"{GATEWAY_CLASSES.group}/v1",
        "kind": "GatewayClass",
        "metadata": {"name": INGRESS_CLASS},
        "spec": {"controllerName": INGRESS_CONTROLLER},
    }
    pause = FIRST_PAUSE
    while True:
        try:
            return await _give(api, GATEWAY_CLASSES, gateway_class)
        except StatusError as error:
            log.info("there is no GatewayClass %s yet: %s", INGRESS_CLASS, error)
        await world.sleep(pause)
        pause = min(2 * pause, LAST_PAUSE)


async def _give(api: Client, resource: Resource, obj: Obj) -> None:
    """An annotation of the controller's role remembers that it was given."""
    mark, role = f"navarch.io/given-{resource.plural}", await api.get(CLUSTER_ROLES, INGRESS)
    if mark in annotations_of(role):
        return
    try:
        await api.create(resource, obj)
    except StatusError as error:
        if error.code != 409:
            raise
    await api.patch(CLUSTER_ROLES, INGRESS, {"metadata": {"annotations": {mark: "true"}}})
