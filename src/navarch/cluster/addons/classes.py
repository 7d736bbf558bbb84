"""The IngressClass and the GatewayClass `navarch`. A cluster gets each once: who deletes one does so for good."""

from __future__ import annotations

import logging

from navarch.api.objects import annotations_of
from navarch.api.well_known import ALB_CLASS, ALB_CONTROLLER, ALB_INGRESS_CONTROLLERS, INGRESS_CLASS, INGRESS_CONTROLLER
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


async def give_alb_classes(api: Client, world: World) -> None:
    """Gives a cluster on AWS the classes `alb`."""
    ingress_class = {"metadata": {"name": ALB_CLASS}, "spec": {"controller": ALB_INGRESS_CONTROLLERS[0]}}
    await _keep_trying(api, INGRESS_CLASSES, ingress_class, world)
    await give_gateway_class(api, world, ALB_CLASS, ALB_CONTROLLER)


async def give_gateway_class(
    api: Client, world: World, name: str = INGRESS_CLASS, controller: str = INGRESS_CONTROLLER
) -> None:
    """Tries until its kind is served."""
    gateway_class = {
        "apiVersion": f"{GATEWAY_CLASSES.group}/v1",
        "kind": "GatewayClass",
        "metadata": {"name": name},
        "spec": {"controllerName": controller},
    }
    await _keep_trying(api, GATEWAY_CLASSES, gateway_class, world)


async def _keep_trying(api: Client, resource: Resource, obj: Obj, world: World) -> None:
    pause = FIRST_PAUSE
    while True:
        try:
            return await _give(api, resource, obj)
        except StatusError as error:
            log.info("%s has no %s yet: %s", resource.plural, obj["metadata"]["name"], error)
        await world.sleep(pause)
        pause = min(2 * pause, LAST_PAUSE)


async def _give(api: Client, resource: Resource, obj: Obj) -> None:
    """An annotation of the controller's role remembers that it was given."""
    which = "" if (name := obj["metadata"]["name"]) == INGRESS_CLASS else f"-{name}"
    mark, role = f"navarch.io/given-{resource.plural}{which}", await api.get(CLUSTER_ROLES, INGRESS)
    if mark in annotations_of(role):
        return
    try:
        await api.create(resource, obj)
    except StatusError as error:
        if error.code != 409:
            raise
    await api.patch(CLUSTER_ROLES, INGRESS, {"metadata": {"annotations": {mark: "true"}}})
