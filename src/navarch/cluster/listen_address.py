"""The addresses of a cluster's API server: for clients of this machine by default, and for pods always.

Pods reach it through the Service `kubernetes`, whose endpoint cannot be a loopback address. So the machine has one more
address, the last of the pod range, on its loopback device.
"""

from __future__ import annotations

import ipaddress
import subprocess

from navarch.cluster.config import LOOPBACK, ClusterConfig
from navarch.host import hostname
from navarch.host.platform import program
from navarch.host.ports import ANY


def addresses(config: ClusterConfig) -> list[str]:
    """Returns what the server binds to."""
    if config.bind_address == ANY:
        return [ANY]
    return list(dict.fromkeys([LOOPBACK, config.bind_address, config.api_address]))


def advertised(config: ClusterConfig) -> str:
    """The endpoint of the Service `kubernetes`: what others reach where there may be others."""
    if config.bind_address == ANY:
        return hostname.node_ip()
    return config.api_address if ipaddress.ip_address(config.bind_address).is_loopback else config.bind_address


def hold_address(config: ClusterConfig) -> None:
    """Gives the machine the address for pods."""
    words = ["address", "replace", f"{config.api_address}/32", "dev", "lo", "scope", "host"]
    subprocess.run([program("ip"), *words], check=True)


def release_address(config: ClusterConfig) -> None:
    words = ["address", "delete", f"{config.api_address}/32", "dev", "lo"]
    subprocess.run([program("ip"), *words], capture_output=True, check=False)
