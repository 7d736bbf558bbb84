"""The controllers that a provider needs, each with upstream's service account."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from navarch.api.well_known import CSI_ACCOUNT
from navarch.client.informer import InformerFactory
from navarch.client.interface import Client
from navarch.cloud.nodes import CloudNodeController, CloudNodeLifecycleController
from navarch.cloud.provider import Provider
from navarch.cloud.routes import RouteController
from navarch.cloud.services import ServiceController
from navarch.controlloop.loop import ControllerLoop
from navarch.machinery.clock import World

BACKOFF_LAST = 300.0


def loops(
    provider: Provider,
    pod_cidrs: Sequence[str],
    client_for: Callable[[str], Client],
    informers: InformerFactory,
    world: World,
) -> list[ControllerLoop[Any]]:
    """Makes the loops, and does not start them. `client_for` gives a client that acts as a user."""
    controllers: list[tuple[Any, str]] = [(ServiceController(provider, world), "service-controller")]
    if provider.instances:
        controllers.append((CloudNodeController(provider.instances), "node-controller"))
        controllers.append((CloudNodeLifecycleController(provider.instances), "node-controller"))
    if provider.routes:
        controllers.append((RouteController(provider.routes, pod_cidrs), "route-controller"))
    if provider.volumes:
        from navarch.cloud.volumes import registry  # lazily: most clusters have no cloud

        controllers += [(controller, CSI_ACCOUNT) for controller in registry.controllers(provider.volumes)]
    return [loop(controller, account, client_for, informers, world) for controller, account in controllers]


def loop(
    controller: Any, account: str, client_for: Callable[[str], Client], informers: InformerFactory, world: World
) -> ControllerLoop[Any]:
    """Makes the loop of a controller that acts as a service account of kube-system."""
    client = client_for(f"system:serviceaccount:kube-system:{account}")
    return ControllerLoop(controller, client, informers, world, backoff_last=BACKOFF_LAST)
