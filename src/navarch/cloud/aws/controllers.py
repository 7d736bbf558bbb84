"""The controllers that a cluster on AWS has besides the four of every cloud."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from navarch.client.informer import InformerFactory
from navarch.cloud.aws.api import AwsApi
from navarch.controlloop.plan import Controller
from navarch.machinery.clock import World


@dataclass(frozen=True, slots=True)
class Context:
    """Everything that such a controller may be made of."""

    api: AwsApi
    informers: InformerFactory
    world: World


CONTROLLERS: tuple[tuple[Callable[[Context], Controller[Any]], str], ...] = ()
"""How each is made, and the service account in kube-system that it acts as."""
