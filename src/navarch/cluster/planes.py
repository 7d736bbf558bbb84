"""The list of a cluster's control planes: a ConfigMap with an entry for each machine, under its node's name."""

from __future__ import annotations

import ipaddress
import logging
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from navarch.cluster.config import LOOPBACK, ClusterConfig
from navarch.host import config_file
from navarch.machinery.types import Key
from navarch.node.layout import PlanePorts

log = logging.getLogger(__name__)
CONFIG_MAP = Key("kube-system", "navarch-control-planes")
PATH = f"/api/v1/namespaces/{CONFIG_MAP.namespace}/configmaps/{CONFIG_MAP.name}"
SERVER_NAME = "kubernetes"
"""The name that every API server's certificate has, and no node's."""


@dataclass(frozen=True, slots=True)
class Plane:
    name: str
    address: str
    ports: PlanePorts
    names: tuple[str, ...] = field(default=(), compare=False)
    """The names and addresses in its certificate."""

    def __post_init__(self) -> None:
        ipaddress.ip_address(self.address)
        if not all(0 < port <= 0xFFFF for port in self.ports):
            raise ValueError("a port is a number from 1 to 65535")


def here(config: ClusterConfig, address: str = LOOPBACK) -> list[Plane]:
    return [Plane(config.plane_name(number), address, config.layout.plane(number)) for number in config.planes]


def entry(config: ClusterConfig, names: Collection[str]) -> dict[str, str]:
    """Returns this machine's part of the ConfigMap's data."""
    own = [replace(plane, names=tuple(sorted(names))) for plane in here(config, config.outer_address())]
    return {config.node_name: config_file.encode(own)}


def elsewhere(data: Mapping[str, str], node_name: str) -> list[Plane]:
    """Returns the control planes of all machines but one. An entry that cannot be read is left out."""
    found: list[Plane] = []
    for name in sorted(data.keys() - {node_name}):
        try:
            found += config_file.decode(data[name], list[Plane])
        except ValueError as error:
            log.warning("ConfigMap %s, %s: %s", CONFIG_MAP.name, name, error)
    return found


def names_elsewhere(data: Mapping[str, str], node_name: str) -> dict[str, set[str]]:
    """Returns the names and addresses of the other machines' control planes, by their nodes."""
    return {
        node: {name for plane in elsewhere({node: text}, node_name) for name in (plane.address, *plane.names)}
        for node, text in data.items()
    }
