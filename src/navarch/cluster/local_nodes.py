"""The network of local nodes (`navarch up --nodes 3`): a namespace for each, and a bridge between them and the machine.

Apart from that, a local node is like a machine that has joined: it has its own supervisor, containerd, folders and identity.
"""

from __future__ import annotations

import ipaddress
import os
from contextlib import suppress
from pathlib import Path

from navarch.cluster.config import ClusterConfig
from navarch.host import hostname
from navarch.host.files import exclusively, write_atomically
from navarch.kernel import iproute, namespaces
from navarch.node.config import NodeConfig
from navarch.node.gateway import hardware_address
from navarch.node.layout import MachineLayout


def namespace(layout: MachineLayout) -> Path:
    return namespaces.NAMED / layout.label


def cable(layout: MachineLayout) -> str:
    """Returns the name of the machine's end of a local node's link."""
    return f"{layout.link_bridge}-{layout.number}"


def connect(config: ClusterConfig, number: int) -> None:
    """Makes what is missing of a node's namespace and its link. Raises OSError."""
    layout, bridge = config.local_node(number).layout, config.layout.link_bridge
    gateways = config.link_addresses(1)
    write_atomically(layout.resolv_conf, f"nameserver {gateways[0]}\n", 0o644)
    mtu = hostname.uplink().get("mtu", 1500)
    with exclusively(config.layout.state):  # at a machine's start all nodes come at once
        links = {link["ifname"] for link in iproute.show("link")}
        commands: list[str] = []
        if bridge not in links:
            commands.append(
                f"link add {bridge} address {hardware_address(config.layout)} up type bridge mcast_snooping 0"
            )
        if not os.path.ismount(namespace(layout)):  # Path.is_mount of Python 3.11 knows only folders
            namespace(layout).unlink(missing_ok=True)  # left by a container that was started again
            iproute.run("netns", "add", layout.label)
        if cable(layout) not in links:
            peer = f"name eth0 mtu {mtu} address {hardware_address(layout)} netns {layout.label}"
            commands.append(f"link add {cable(layout)} mtu {mtu} type veth peer {peer}")
        commands.append(f"link set {cable(layout)} master {bridge} up")
        # A node port of the machine may lead back to the node that asks.
        commands.append(f"link set {cable(layout)} type bridge_slave hairpin on")
        iproute.batch([*commands, *_addresses(config, 1, bridge)])
    inside = [
        "link set lo up",
        "link set eth0 up",
        *_addresses(config, number, "eth0"),
        *(f"route replace default via {gateway}" for gateway in gateways),
        f"route replace {config.api_address} via {gateways[0]}",
    ]
    iproute.batch(inside, namespace=layout.label)


def _addresses(config: ClusterConfig, number: int, link: str) -> list[str]:
    ranges = map(ipaddress.ip_network, config.link_cidrs)
    return [f"address replace {r[number]}/{r.prefixlen} dev {link}{' nodad' * (r.version == 6)}" for r in ranges]


def disconnect(node: NodeConfig) -> None:
    """Removes a local node's link and namespace, and with them all its routes and rules."""
    layout = node.layout
    tunnel = ("-netns", layout.label, "link", "delete", node.network().tunnel)  # or wireguard-go keeps the namespace
    for words in (tunnel, ("link", "delete", cable(layout)), ("netns", "delete", layout.label)):
        with suppress(iproute.IpError):
            iproute.run(*words)
