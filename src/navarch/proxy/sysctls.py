"""The settings of the kernel that Services need. The values for connection tracking are kube-proxy's."""

from __future__ import annotations

import os
import subprocess
from contextlib import suppress

from navarch.api.settings.kube_proxy import Conntrack
from navarch.kernel import sysctl
from navarch.proxy.services import Family

CONNTRACK = "net/netfilter/nf_conntrack"
MAX_FLOWS = 1048576
NEARLY_FULL = 0.9


def tune_conntrack(wanted: Conntrack = Conntrack()) -> None:
    """Sets how long quiet TCP connections are remembered, and makes room for enough flows. A larger table stays.

    In a container the settings may be read-only, and are then as the machine has them."""
    for state, seconds in (("established", wanted.established), ("close_wait", wanted.close_wait)):
        with suppress(OSError):
            if seconds:
                sysctl.write(f"{CONNTRACK}_tcp_timeout_{state}", str(seconds))
    flows = wanted.per_core and min(max(wanted.per_core * (os.cpu_count() or 1), wanted.least), MAX_FLOWS)
    with suppress(OSError):
        if 0 < int(sysctl.read(f"{CONNTRACK}_max")) < flows:
            sysctl.write(f"{CONNTRACK}_max", str(flows))
            if int(sysctl.read(f"{CONNTRACK}_buckets")) < flows // 4:
                sysctl.write(f"{CONNTRACK}_buckets", str(flows // 4))


def conntrack_warning() -> str:
    """Returns the message of an event where the table of flows is nearly full, and else ""."""
    try:
        count, limit = (int(sysctl.read(f"{CONNTRACK}_{name}")) for name in ("count", "max"))
    except OSError:
        return ""
    if not limit or count < NEARLY_FULL * limit:
        return ""
    return (
        f"The kernel tracks over {NEARLY_FULL:.0%} of the {limit} connections that it can, and drops new ones beyond that; "
        f"make room with `sysctl net.netfilter.nf_conntrack_max={2 * limit}` on the node's machine"
    )


def route_localnet(bridge: str) -> None:
    """Lets the answers of pods back to clients of host ports on the node's loopback address.

    The rules must keep pods from the loopback address before (CVE-2020-8558)."""
    with suppress(OSError):  # another pod network may have no bridge
        sysctl.write(f"net/ipv4/conf/{bridge}/route_localnet", "1")


def bridge_netfilter(family: Family) -> bool:
    """Makes packets within a bridge pass the rules; False where this kernel has no br_netfilter."""
    name = f"net/bridge/bridge-nf-call-{family.nft}tables"
    try:
        if not (sysctl.ROOT / name).exists():
            subprocess.run(["modprobe", "br_netfilter"], capture_output=True, check=False, timeout=30)
        sysctl.write(name, "1")
    except (OSError, subprocess.TimeoutExpired):
        return False
    return True
