"""Runs the provider for AWS, and its controllers, in a cluster's control plane."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from navarch.client.interface import Client
from navarch.cloud.aws import provider
from navarch.cloud.aws.api import AwsApi
from navarch.cloud.aws.controllers import Context
from navarch.cluster.aws.joined import ALL_CONTROLLERS
from navarch.cluster.config import ClusterConfig
from navarch.controllers.registry import Running
from navarch.host.part_logs import acts
from navarch.machinery.clock import World
from navarch.machinery.metrics import Metrics

log = logging.getLogger(__name__)


async def run(
    config: ClusterConfig,
    running: Running,
    client_for: Callable[[str], Client],
    world: World,
    metrics: Metrics,
) -> None:
    """Adds the loops to those that run, with which they also stop, and waits until it is cancelled.

    Nothing here waits for AWS: what it refuses is told by the controller that asked, which tries again."""
    assert config.spec.aws
    api = AwsApi(config.spec.aws, config.layout.aws_credentials, world=world)
    try:
        metrics.include(api.metrics)
        loops = provider.loops(
            Context(api, running.informers, world),
            config.spec.pod_cidrs,
            client_for,
            ALL_CONTROLLERS,
            proxy_health_port=config.layout.proxy_health_port,
        )
        running.loops.update({loop.name: loop for loop in loops})
        await asyncio.gather(*(loop.start() for loop in loops))
        acts.info("the controllers for AWS run: %s", ", ".join(sorted(loop.name for loop in loops)))
        await asyncio.Event().wait()
    except Exception:  # the API server must stay, or nobody could take away the cause
        log.exception("the controllers for AWS do not run")
    finally:
        api.close()
