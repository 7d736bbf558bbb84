"""Reads the links of a node, and makes its bridge and its tunnel. Calls block, and raise OSError."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from ipaddress import ip_address, ip_interface
from typing import Any, NamedTuple

from navarch.kernel import iproute, sysctl
from navarch.network import cni, vxlan, wireguard
from navarch.network.config import Address, Interface, NetworkConfig
from navarch.network.peers import LEAST_MTU, MOST_LINKS, MOST_MTU, Attachment, Peer
from navarch.network.routes import PREFIX_METRIC
from navarch.network.topology import Path

ETHERNET_MTU = 1500


class Link(NamedTuple):
    number: int = 0
    up: bool = False
    mtu: int = 0
    mac: str = ""
    addresses: tuple[Interface, ...] = ()
    local: str = ""
    """Of a VXLAN link: the address that it sends from."""


Links = Mapping[str, Link]


def read() -> Links:
    return {each["ifname"]: _link(each) for each in iproute.show("-details", "address", "show")}


def _link(shown: dict[str, Any]) -> Link:
    usable = [each for each in shown["addr_info"] if each["scope"] != "link" and not each.get("tentative")]
    addresses = tuple(ip_interface(f"{each['local']}/{each['prefixlen']}") for each in usable)
    details = shown.get("linkinfo", {}).get("info_data", {})
    local = details.get("local") or details.get("local6", "")
    return Link(shown["ifindex"], "UP" in shown["flags"], shown["mtu"], shown.get("address", ""), addresses, local)


def tunnels(config: NetworkConfig, links: Links) -> list[str]:
    return [name for name in links if name.startswith((f"{config.bridge}-vxlan", f"{config.bridge}-wg"))]


def sources(config: NetworkConfig, links: Links) -> list[Address]:
    """Returns those of the node's InternalIPs that it has now."""
    held = {each.ip for link in links.values() for each in link.addresses}
    return [address for address in map(ip_address, config.node_ips) if address in held]


def attachment(config: NetworkConfig, links: Links, filtered: bool) -> Attachment:
    """Returns what the node publishes. The MTU always leaves room for a tunnel: running pods keep theirs when one comes."""
    own = [ip_address(each) for each in config.node_ips]
    outer = [link for name, link in links.items() if name not in ("lo", config.bridge, config.tunnel)]
    mtu = next((link.mtu for link in outer if any(each.ip == own[0] for each in link.addresses)), ETHERNET_MTU)
    overhead = (wireguard.OVERHEAD if config.encrypted else vxlan.OVERHEAD)[own[0].version]
    shared = [each for link in outer if link.mac for each in link.addresses if each.network.num_addresses > 1]
    return Attachment(
        links=tuple(sorted(shared, key=lambda each: (each.ip not in own, str(each)))[:MOST_LINKS]),
        mtu=min(max(mtu - overhead, LEAST_MTU), MOST_MTU),
        behind=config.behind,
        api_server=any(each.ip == config.api_address for each in links["lo"].addresses),
        filtered=filtered,
        wireguard_key=wireguard.public_key(config) if config.encrypted else "",
        wireguard_port=config.tunnel_port if config.encrypted else 0,
    )


def enable_forwarding(config: NetworkConfig) -> None:
    """Lets the kernel route. With accept_ra at 1, that would cost a link the routes that its router advertises."""
    if 4 in config.versions:
        sysctl.write("net/ipv4/ip_forward", "1")
    if 6 in config.versions and sysctl.read("net/ipv6/conf/all/forwarding") == "0":
        advertised = {route.get("dev") for route in iproute.show("-6", "route", "show", "proto", "ra")}
        for each in iproute.show("-details", "link", "show"):
            name = each["ifname"]
            # Containers hang on bridges, and must not become the machine's routers.
            if name in advertised or each.get("linkinfo", {}).get("info_kind") != "bridge":
                with suppress(FileNotFoundError):  # the link has gone, or has no IPv6
                    if sysctl.read(f"net/ipv6/conf/{name}/accept_ra") == "1":
                        sysctl.write(f"net/ipv6/conf/{name}/accept_ra", "2")
        sysctl.write("net/ipv6/conf/all/forwarding", "1")


def ensure_bridge(config: NetworkConfig, links: Links) -> None:
    if config.bridge not in links:
        iproute.run("link", "add", config.bridge, "type", "bridge", "mcast_snooping", "0")
    for version in config.versions:
        sysctl.write(f"net/ipv{version}/neigh/{config.bridge}/retrans_time_ms", cni.SOLICIT_MILLISECONDS)
    _bring_up(config, config.bridge, links.get(config.bridge, Link()))


def address_bridge(config: NetworkConfig, me: Peer, links: Links) -> None:
    """Makes the bridge the pods' gateway. A hardware address that nobody has set would change as pods come and go."""
    link = links.get(config.bridge, Link())
    if not link.addresses:
        iproute.run("link", "set", config.bridge, "address", vxlan.mac(me))
        for port in cni.ports(config) & links.keys():  # somebody has deleted the bridge under running pods
            iproute.batch([f"link set {port} master {config.bridge}", f"link set {port} type bridge_slave hairpin on"])
    _address(config.bridge, link, me, [ip_interface(f"{each[1]}/{each.prefixlen}") for each in me.ranges])


def ensure_tunnel(config: NetworkConfig, me: Peer, paths: Sequence[Path], links: Links) -> None:
    """Makes the tunnel lead to the ends of the paths. There is a VXLAN link only while some path needs it."""
    name, link = config.tunnel, links.get(config.tunnel)
    paths = [path for path in paths if path.endpoint]
    if config.encrypted:
        if not link:
            wireguard.create(config)
        wireguard.configure(config, paths)
    else:
        if link and (not paths or (link.local, link.mac) != (str(me.addresses[0]), vxlan.mac(me))):
            iproute.run("link", "delete", name)
            link = None
        if not paths:
            return
        if not link:
            iproute.batch([f"link add {name} address {vxlan.mac(me)} type {vxlan.link_type(config, me.addresses[0])}"])
    sysctl.write(f"net/ipv4/conf/{name}/rp_filter", "2")  # nodes' addresses come both through it and past it
    _bring_up(config, name, link or Link())
    _address(name, link or Link(), me, [ip_interface(each) for each in me.gateways])  # what masquerade takes
    if not config.encrypted:
        iproute.batch(vxlan.forwarding_entries(config, paths), "bridge")
        iproute.batch(vxlan.neighbours(config, paths))


def _bring_up(config: NetworkConfig, name: str, link: Link) -> None:
    with suppress(FileNotFoundError):  # a kernel without IPv6
        sysctl.write(f"net/ipv6/conf/{name}/accept_ra", "0")
    if 6 in config.versions:
        sysctl.write(f"net/ipv6/conf/{name}/accept_dad", "0")
        sysctl.write(f"net/ipv6/conf/{name}/disable_ipv6", "0")
    if not link.up:
        iproute.run("link", "set", name, "up")


def _address(name: str, link: Link, me: Peer, wanted: Sequence[Interface]) -> None:
    commands = [f"link set {name} mtu {me.attachment.mtu}"] if link.mtu != me.attachment.mtu else []
    commands += [f"address delete {each} dev {name}" for each in link.addresses if each not in wanted]
    for each in wanted:
        if each not in link.addresses:
            commands.append(
                f"address replace {each} dev {name} metric {PREFIX_METRIC}{' nodad' if each.version == 6 else ''}"
            )
    iproute.batch(commands)
