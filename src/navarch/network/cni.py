"""The CNI configuration, by which the container runtime connects pods to the node's bridge."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Any

import orjson

from navarch.network.config import NetworkConfig
from navarch.network.peers import Peer

FILE = "10-navarch.conflist"
RESULTS = Path("/var/lib/cni/results")
"""Where runtimes keep what the plugins have answered for each pod."""
SOLICIT_MILLISECONDS = "50"
"""An address on the bridge that nobody holds is refused after three times this, instead of three seconds."""


def ports(config: NetworkConfig) -> set[str]:
    """Reads the names of the links that pods were connected to the bridge with."""
    found: set[str] = set()
    for file in RESULTS.glob(f"{config.table}-*"):
        with suppress(OSError, ValueError, KeyError):  # its pod comes or goes just now
            kept = orjson.loads(file.read_bytes())
            if kept["networkName"] == config.table:
                found |= {each["name"] for each in kept["result"]["interfaces"] if not each.get("sandbox")}
    return found - {config.bridge}


def conflist(config: NetworkConfig, me: Peer) -> bytes:
    ranges = [{"subnet": str(each)} for each in me.ranges]
    ipam: dict[str, Any] = {
        "type": "host-local",
        "dataDir": str(config.run_dir / "ipam"),
        "ranges": [[r] for r in ranges],
    }
    if (api := config.api_address) in me.ranges[0]:
        ranges[0]["rangeEnd"] = str(api - 1)
        ipam["routes"] = [{"dst": f"{api}/{api.max_prefixlen}", "gw": str(me.gateways[0])}]
    bridge = {
        "type": "bridge",
        "bridge": config.bridge,
        "mtu": me.attachment.mtu,
        "isGateway": True,
        "isDefaultGateway": True,
        "hairpinMode": True,
        "ipMasq": False,
        "enabledad": False,
        "ipam": ipam,
    }
    settings = {f"net.ipv{version}.neigh.eth0.retrans_time_ms": SOLICIT_MILLISECONDS for version in config.versions}
    plugins = [bridge, {"type": "tuning", "sysctl": settings}]
    return orjson.dumps({"cniVersion": "0.4.0", "name": config.table, "plugins": plugins}, option=orjson.OPT_INDENT_2)
