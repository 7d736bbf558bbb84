"""Notices that a node's machine has got another address, as by DHCP or in another wireless network, or its pods another range."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress
from ipaddress import ip_address, ip_network

from navarch.host import hostname
from navarch.kernel import addresses
from navarch.machinery.clock import World
from navarch.node.config import NodeConfig

log = logging.getLogger(__name__)

PERIOD_SECONDS = 5.0


def successors(config: NodeConfig, node_ips: Sequence[str]) -> set[str]:
    """Returns the addresses that take the place of lost ones. A machine that is only off its network has none. Raises OSError."""
    if {each.ip for each in addresses.listed()}.issuperset(node_ips):
        return set()
    new = set(hostname.uplink_addresses(config.api_host)).difference(node_ips)
    return new and new.intersection(config.addresses())


def is_stranded(pod_ips: Sequence[str], node_cidrs: Sequence[str], cluster_cidrs: Sequence[str]) -> bool:
    """Whether a pod has an address of a range that its node has lost: a Node that is deleted may register anew with another."""

    def within(cidrs: Sequence[str]) -> set[str]:
        return {ip for ip in pod_ips for cidr in cidrs if ip_address(ip) in ip_network(cidr, strict=False)}

    return bool(node_cidrs and within(cluster_cidrs) - within(node_cidrs))


async def wait(config: NodeConfig, node_ips: Sequence[str], world: World) -> None:
    """Returns when one of the addresses has a successor."""
    while True:
        await world.sleep(PERIOD_SECONDS)
        with suppress(OSError):
            if found := await asyncio.to_thread(successors, config, node_ips):
                log.info("this machine has another address now: %s", ", ".join(sorted(found)))
                return
