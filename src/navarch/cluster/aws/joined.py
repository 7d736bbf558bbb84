"""The controllers for AWS that need another room than `cloud/`, which may import none of its neighbours."""

from __future__ import annotations

from navarch.cloud.autoscaler.controller import Autoscaler
from navarch.cloud.aws.controllers import CONTROLLERS, Context
from navarch.cloud.aws.node_groups import AutoScalingGroups
from navarch.cloud.aws.provider import Entry
from navarch.scheduler.what_if import WhatIf


def autoscaler(context: Context) -> Autoscaler:
    return Autoscaler(AutoScalingGroups(context.api, context.world), WhatIf(context.informers), context.world)


ALL_CONTROLLERS: tuple[Entry, ...] = (*CONTROLLERS, (autoscaler, "node-group-controller"))
