"""AWS as a Provider, and the loops of all its controllers."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

from navarch.client.interface import Client
from navarch.client.resources import NAMESPACES, NODES
from navarch.cloud import manager
from navarch.cloud.aws.balancers.keeper import Keeper
from navarch.cloud.aws.balancers.sweeper import Sweeper
from navarch.cloud.aws.balancers.wanted import PROXY_HEALTH_PORT
from navarch.cloud.aws.controllers import CONTROLLERS, Context
from navarch.cloud.aws.ebs import Ebs
from navarch.cloud.aws.instances import Ec2Instances
from navarch.cloud.aws.routes import VpcRoutes
from navarch.controlloop.loop import ControllerLoop
from navarch.controlloop.plan import Controller

log = logging.getLogger(__name__)
Entry: TypeAlias = tuple[Callable[[Context], Controller[Any]], str]


class Aws:
    """Making it calls nothing."""

    name = "aws"

    def __init__(self, context: Context, proxy_health_port: int) -> None:
        api, informers = context.api, context.informers
        self.volumes = Ebs(api)
        self.instances = Ec2Instances(api)
        self.routes = VpcRoutes(api, informers[NODES], informers[NAMESPACES])
        self.load_balancers = Keeper(api, self.instances, informers, context.world, proxy_health_port)


def loops(
    context: Context,
    pod_cidrs: Sequence[str],
    client_for: Callable[[str], Client],
    more: Sequence[Entry] = CONTROLLERS,
    proxy_health_port: int = PROXY_HEALTH_PORT,
) -> list[ControllerLoop[Any]]:
    """Makes the loops, and does not start them. A controller that cannot be made holds up no other."""
    informers, world = context.informers, context.world
    aws = Aws(context, proxy_health_port)
    made = manager.loops(aws, pod_cidrs, client_for, informers, world)
    sweeper = Sweeper(context.api, aws.load_balancers, world)
    made.append(manager.loop(sweeper, "service-controller", client_for, informers, world))
    for make, account in more:
        try:
            made.append(manager.loop(make(context), account, client_for, informers, world))
        except Exception:
            log.exception("the controller that acts as %s does not run", account)
    return made
