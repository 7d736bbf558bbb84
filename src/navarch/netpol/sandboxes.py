"""The sandboxes of this node: which pod has which addresses, behind which port of the bridge.

The API learns an address later than the pod can use it, and forgets a pod that is deleted by force while it still runs.
"""

from __future__ import annotations

import logging
import socket
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import orjson

from navarch.host.files import write_atomically
from navarch.kernel import iproute, namespaces
from navarch.netpol.inventory import Pod, numbers_of
from navarch.netpol.rules import Chains, Ruleset, vmap

log = logging.getLogger(__name__)


class Sandbox(NamedTuple):
    uid: str
    """Of its pod."""
    pod: Pod
    """As it was last seen, without addresses."""
    ips: tuple[str, ...]
    port: str
    """The node's end of its veth pair. The sandbox is gone when this is."""
    mac: str

    def as_pod(self, node_name: str) -> Pod:
        return self.pod._replace(addresses=numbers_of(self.ips), node=node_name)


def find_port(network: str) -> tuple[str, str] | None:
    """Returns the port and the MAC address of the network namespace at a path; None without a veth. Raises OSError."""
    with namespaces.in_network(network):
        links = [link for link in iproute.show("link", "show", "type", "veth") if link.get("ifname") == "eth0"]
    return (socket.if_indextoname(links[0]["link_index"]), links[0]["address"]) if links else None


def alive(sandboxes: Iterable[Sandbox]) -> list[Sandbox]:
    links = {name for _, name in socket.if_nameindex()}
    return [sandbox for sandbox in sandboxes if sandbox.port in links]


def save(path: Path, sandboxes: list[Sandbox]) -> None:
    try:
        write_atomically(path, orjson.dumps(sandboxes, default=list))
    except OSError as error:
        log.warning("%s cannot be written: %s", path, error)


def load(path: Path) -> list[Sandbox]:
    """Returns what was saved. Where that is lost, the status of pods tells their addresses."""
    try:
        return [
            Sandbox(uid, Pod(namespace, labels, (), tuple(sorted(map(tuple, ports)))), tuple(ips), port, mac)
            for uid, (namespace, labels, _, ports, *_), ips, port, mac in orjson.loads(path.read_bytes())
        ]
    except FileNotFoundError:
        return []
    except (OSError, ValueError, TypeError) as error:
        log.warning("%s cannot be read: %s", path, error)
        return []


def source_guard(sandboxes: Iterable[Sandbox]) -> Ruleset:
    """Returns the chains of a bridge table, by which a pod sends only untagged IP and ARP, and only as itself."""
    ports = {sandbox.port: tuple(_own_frames(sandbox)) for sandbox in sandboxes}
    chains: Chains = {f"from-{port}": rules for port, rules in ports.items()}
    if ports:
        by_port = vmap("iifname", {f'"{port}"': f"goto from-{port}" for port in ports})
        chains["prerouting"] = "type filter hook prerouting priority filter;", by_port
    return Ruleset(chains)


def _own_frames(sandbox: Sandbox) -> Iterator[str]:
    yield f"ether saddr != {sandbox.mac} drop"
    for ip in sandbox.ips:
        if ":" in ip:
            target = socket.inet_pton(socket.AF_INET6, ip).hex()
            yield "icmpv6 type { nd-router-advert, nd-redirect } drop"
            yield f"icmpv6 type nd-neighbor-advert @th,64,16 != 0xfe80 @th,64,128 != 0x{target} drop"
            yield f"ether type ip6 ip6 saddr {{ {ip}, fe80::/64, :: }} accept"
        else:
            yield f"ether type ip ip saddr {ip} accept"
            yield f"ether type arp arp saddr ip {ip} accept"
    yield "drop"
