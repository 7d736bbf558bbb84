"""Names of the load balancers of AWS in a box. Each has its address in it, so every node knows it without asking anybody."""

from __future__ import annotations

import re
from ipaddress import IPv4Address

ZONE = "elb.navarch.test"
"""Below `test`, which the internet never has (RFC 6761)."""
TTL = 60
_NAME = re.compile(rf"[-a-z0-9]+-([0-9a-f]{{8}})\.[-a-z0-9]+\.{re.escape(ZONE)}")


def name_of(balancer: str, region: str, address: str) -> str:
    label, region = (re.sub("[^a-z0-9]", "-", each.lower())[:50] for each in (balancer, region))
    return f"{label}-{IPv4Address(address).packed.hex()}.{region}.{ZONE}"


def address_of(name: str) -> str:
    """Returns the address in a load balancer's name; "" for any other name."""
    found = _NAME.fullmatch(name)
    return str(IPv4Address(int(found[1], 16))) if found else ""
