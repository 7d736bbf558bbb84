"""Finds the name and the addresses that this machine has on the network."""

from __future__ import annotations

import ipaddress
import re
import socket
from collections.abc import Sequence
from typing import Any

from navarch.kernel import iproute

LOOPBACK = {4: "127.0.0.1", 6: "::1"}
PASSING = ("temporary", "deprecated", "dadfailed")
"""Flags of addresses that nobody should rely on."""


def node_name() -> str:
    """The host's name as a node's: lower case, and nothing a label may not hold."""
    name = re.sub(r"[^a-z0-9.-]", "-", socket.gethostname().lower()).strip("-.")
    return name[:63] or "node"


def family(address: str) -> int:
    """Returns 4 or 6, of an address or a range."""
    return 6 if ":" in address else 4


def uplink(peer: str = "") -> dict[str, Any]:
    """Returns the link that leads to another machine, by default that of the default route, as `ip address` shows it. Empty
    where there is none."""
    name = _uplink_name(peer)
    return next(iter(_show("address", "show", "dev", name)), {}) if name else {}


def addresses(peer: str = "") -> list[str]:
    """Lists the machine's own addresses of both families, those of its uplink first; loopback is left out."""
    name = _uplink_name(peer)
    links = sorted(_show("address"), key=lambda link: link.get("ifname") != name)
    return list(dict.fromkeys(address for link in links for address in _addresses_of(link)))


def uplink_addresses(peer: str = "") -> list[str]:
    return _addresses_of(uplink(peer))


def families() -> tuple[int, ...]:
    """Returns the families that the machine's uplink has addresses of; IPv4 where there is no network at all."""
    return tuple(sorted(set(map(family, uplink_addresses())))) or (4,)


def node_ips(
    wanted: Sequence[int], chosen: Sequence[str] = (), peer: str = "", excluded: Sequence[str] = ()
) -> tuple[str, ...]:
    """Returns an address of each wanted family at which others reach this machine; the `chosen` ones come before the rest.
    Where the machine has none of the first family, the loopback's stands for it. `excluded` are ranges that do not count."""
    own, ranges = addresses(peer) if len(chosen) < len(wanted) else (), list(map(ipaddress.ip_network, excluded))
    fit = (address for address in own if not any(ipaddress.ip_address(address) in each for each in ranges))
    known = [*chosen, *fit, LOOPBACK[wanted[0]]]
    found = (next((address for address in known if family(address) == each), "") for each in wanted)
    return tuple(filter(None, found))


def node_ip() -> str:
    """Returns the machine's IPv4 address."""
    return node_ips((4,))[0]


def routed_networks() -> list[str]:
    """Lists the networks that this machine has a route to. Default routes are left out, also a VPN's two halves of one."""
    routes = [*_show("-4", "route"), *_show("-6", "route")]
    found = [r["dst"] for r in routes if r.get("dst", "default") != "default" and r.get("type", "unicast") == "unicast"]
    return [cidr for cidr in found if ipaddress.ip_network(cidr, strict=False).prefixlen > 1]


def _uplink_name(peer: str) -> str:
    ways: list[tuple[str, ...]] = [("-4", "route", "show", "default"), ("-6", "route", "show", "default")]
    if peer and peer not in LOOPBACK.values():
        ways.insert(0, ("route", "get", _resolved(peer)))
    return next((route["dev"] for words in ways for route in _show(*words) if route.get("dev", "lo") != "lo"), "")


def _resolved(host: str) -> str:
    try:
        return str(socket.getaddrinfo(host, None)[0][4][0])
    except OSError:
        return LOOPBACK[4]


def _addresses_of(link: dict[str, Any]) -> list[str]:
    found = link.get("addr_info", []) if link.get("ifname") != "lo" else []
    return [info["local"] for info in found if info.get("scope") == "global" and not any(map(info.get, PASSING))]


def _show(*words: str) -> list[dict[str, Any]]:
    try:
        return iproute.show(*words)
    except iproute.IpError:  # no Linux, or no iproute2: an API server alone needs neither
        return []
