"""Names of the load balancers of AWS in a box. Each has its address in it, so every node knows it without asking anybody.
The records of Route 53 that lead to them are in a file, which the box writes and the nodes read."""

from __future__ import annotations

import re
from collections.abc import Mapping
from ipaddress import IPv4Address
from pathlib import Path
from urllib.parse import urlsplit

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


def records_file(state_root: Path, endpoint: str) -> Path:
    """Returns the file of the box at an endpoint. It has JSON: name -> address, or "" where a name leads to no load balancer."""
    return state_root / f".records-{urlsplit(endpoint).hostname}.json"


def recorded(records: Mapping[str, str], name: str) -> str:
    """Returns what the records have for a name, or "". A wildcard stands only for names that are not there themselves."""
    while name and name not in records:
        name = name.partition(".")[2]
        if (found := records.get(f"*.{name}")) is not None:
            return found
        if name in records:
            return ""
    return records.get(name, "")
