"""The records of Route 53 that lead to load balancers of the box."""

from __future__ import annotations

import re
import sys
from collections.abc import Mapping

CHAIN_LIMIT = 8
"""Records that are followed for one name."""
_NAME = re.compile(r"(\*|[-_a-z0-9]{1,63})(\.[-_a-z0-9]{1,63})+")
"""Route 53 takes more, such as `#`, and these go into the machine's hosts file."""
_RESERVED = re.compile(r"([^*]+\.)?(test|example|example\.(com|net|org))")
"""Names that the internet never has (RFC 2606)."""


def read() -> dict[str, str]:
    """Returns each name of all zones with the name that it stands for, or with "". Runs on moto's thread."""
    module = sys.modules.get("moto.route53.models")
    backends = list(module.route53_backends.iter_backends()) if module else []
    targets: dict[str, str] = {}
    for record in (record for *_, kept in backends for zone in kept.zones.values() for record in zone.rrsets):
        target = ""
        if record.alias_target and record.type in ("A", "CNAME"):
            target = record.alias_target.get("DNSName", "")
        elif record.type == "CNAME" and record.records:
            target = record.records[0]
        name = _plain(record.name)
        targets[name] = targets.get(name) or _plain(target)
    return targets


def _plain(name: str) -> str:
    return name.lower().removesuffix(".").replace("\\052", "*")


def addresses(targets: Mapping[str, str], balancers: Mapping[str, str]) -> dict[str, str]:
    """Returns each name with the address of the load balancer that it leads to, or with ""."""

    def follow(name: str) -> str:
        for _ in range(CHAIN_LIMIT):
            name = targets.get(name, "")
            if address := balancers.get(name.removeprefix("dualstack.")):
                return address
        return ""

    return {name: follow(name) for name in targets if _NAME.fullmatch(name)}


def for_hosts_file(recorded: Mapping[str, str]) -> dict[str, str]:
    """Returns the records that the machine may know. With others, a pod could take what the machine sends to any host."""
    return {name: address for name, address in recorded.items() if address and _RESERVED.fullmatch(name)}
