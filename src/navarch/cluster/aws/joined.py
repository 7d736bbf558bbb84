"""The controllers for AWS that need another room than `cloud/`, which may import none of its neighbours."""

from __future__ import annotations

from navarch.cloud.autoscaler.controller import Autoscaler
from navarch.cloud.aws.alb.controller import AlbController
from navarch.cloud.aws.alb.groups import IngressGroups
from navarch.cloud.aws.controllers import CONTROLLERS, Context
from navarch.cloud.aws.node_groups import AutoScalingGroups
from navarch.cloud.aws.provider import Entry
from navarch.cluster.aws.gateways import ALB, Gateways
from navarch.ingress.gateway.classes import ClassController
from navarch.ingress.gateway.controller import EntriesController
from navarch.scheduler.what_if import WhatIf

ALB_ACCOUNT = "alb-controller"


def autoscaler(context: Context) -> Autoscaler:
    return Autoscaler(AutoScalingGroups(context.api, context.world), WhatIf(context.informers), context.world)


GATEWAY_CONTROLLERS: tuple[Entry, ...] = (
    (lambda context: AlbController(Gateways(), context), ALB_ACCOUNT),
    (lambda context: ClassController(ALB, "alb-gatewayclass-controller"), ALB_ACCOUNT),
    (lambda context: EntriesController("HTTPRoute", None, ALB, "alb-"), ALB_ACCOUNT),
)
ALL_CONTROLLERS: tuple[Entry, ...] = (
    *CONTROLLERS,
    (autoscaler, "node-group-controller"),
    (lambda context: AlbController(IngressGroups(), context), ALB_ACCOUNT),
    *GATEWAY_CONTROLLERS,
)
