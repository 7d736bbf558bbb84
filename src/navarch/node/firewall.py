"""A firewall that the machine has already (ufw, Docker's rules): pods are let through where it drops what it does not know.

Rules of the service proxy cannot do that: a packet that one table accepts may still be dropped by another.
"""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator

from navarch.host.platform import SEARCH_PATH
from navarch.node.layout import MachineLayout

DROPPING = {"-P FORWARD DROP": "FORWARD", "-P INPUT DROP": "INPUT"}
"""Line of `iptables -S` -> the chain it speaks of."""


def openings(layout: MachineLayout, api_port: int) -> Iterator[tuple[str, list[str]]]:
    """Chain and match of what is let through: all that pods send and get, and of the machine itself the API, DNS, the
    kubelet (a metrics-server asks it) and what monitoring reads."""
    note = ["-m", "comment", "--comment", layout.table]
    served = api_port, *layout.node_ports.values(), *layout.control_ports.values()
    for bridge in (layout.bridge, layout.link_bridge):
        yield "FORWARD", ["-i", bridge, *note]
        yield "FORWARD", ["-o", bridge, *note]
        for protocol, port in (("udp", layout.dns_port), *(("tcp", port) for port in served)):
            yield "INPUT", ["-i", bridge, "-p", protocol, "--dport", str(port), *note]


def let_pods_through(layout: MachineLayout, api_port: int) -> None:
    """Puts the openings in front of the chains that drop; harmless when done twice."""
    shown = _iptables("-S").stdout if is_managed() else ""
    dropping = {chain for line, chain in DROPPING.items() if line in shown.splitlines()}
    for chain, match in openings(layout, api_port):
        if chain in dropping and _iptables("-C", chain, *match, "-j", "ACCEPT").returncode:
            _iptables("-I", chain, *match, "-j", "ACCEPT")


def close(layout: MachineLayout, api_port: int) -> None:
    """Takes the openings out again."""
    if is_managed() and layout.table in _iptables("-S").stdout:
        for chain, match in openings(layout, api_port):
            _iptables("-D", chain, *match, "-j", "ACCEPT")


def is_managed() -> bool:
    """Whether there is an iptables, and so perhaps somebody who uses it."""
    return shutil.which("iptables", path=SEARCH_PATH) is not None


def _iptables(*words: str) -> subprocess.CompletedProcess[str]:
    command = [shutil.which("iptables", path=SEARCH_PATH) or "iptables", "--wait", "5", *words]
    return subprocess.run(command, capture_output=True, text=True, check=False)
