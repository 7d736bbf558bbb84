"""The box of a cluster, as a process under its supervisor."""

from __future__ import annotations

import asyncio
import gc
import logging

from navarch.awslocal.core import tuning
from navarch.awslocal.core.box import LocalBox
from navarch.awslocal.parts import PARTS
from navarch.cluster import listen_address
from navarch.cluster.aws import box
from navarch.cluster.config import LOOPBACK, ClusterConfig
from navarch.machinery.clock import RealWorld

log = logging.getLogger(__name__)


def box_of(config: ClusterConfig) -> LocalBox:
    assert config.spec.aws
    return LocalBox(box.folder(config.layout), config.spec.aws, config.layout, RealWorld(), PARTS)


async def run(config: ClusterConfig, stop: asyncio.Event) -> None:
    """Serves at the address that the machine has for its pods, and on loopback."""
    tuning.confine_moto()
    listen_address.hold_address(config.spec)
    keys = {user: box.AccessKey.read(path) for user, path in box.key_files(config.layout).items()}
    running = box_of(config)
    try:
        await running.start([config.api_address, LOOPBACK], config.spec.box_port, keys, before=tuning.load_moto_lean)
        gc.collect()  # loading moto leaves many megabytes in cycles
        log.info("serves at %s", running.endpoint)
        await stop.wait()
    finally:
        await running.stop()
