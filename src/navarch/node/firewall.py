"""Opens a firewall that the machine has already (ufw, Docker's rules) for pods and for the other nodes.

Our nftables tables cannot do that: a packet that one table accepts may still be dropped by another.
"""

from __future__ import annotations

import shlex
import shutil
import subprocess
from collections.abc import Iterable, Iterator

from navarch.host.platform import SEARCH_PATH
from navarch.network.config import FROM_NODE_MARK, Network, NetworkConfig
from navarch.node.layout import XDS_PORT, MachineLayout

PROGRAMS = {4: "iptables", 6: "ip6tables"}


def openings(layout: MachineLayout, api_port: int, network: NetworkConfig, pods: Network) -> Iterator[tuple[str, str]]:
    """Yields chain and match of what is let through: all that pods send and get, and the tunnel. Of the machine itself,
    pods and nodes reach the API, DNS, the kubelet and what monitoring reads. Strangers reach no more than before."""
    nodes = f"-m mark --mark {FROM_NODE_MARK}/{FROM_NODE_MARK}"
    served = ",".join(map(str, (api_port, *layout.node_ports.values(), *layout.control_ports.values())))
    if network.balanced:
        served += f",{XDS_PORT},{layout.plane_ports[0]}:{layout.plane_ports[-1]}"
    for match in (f"-s {pods}", f"-d {pods}", f"-i {layout.link_bridge}", f"-o {layout.link_bridge}"):
        yield "FORWARD", match
    yield "INPUT", f"{nodes} -p udp --dport {network.tunnel_port}"
    for source in (f"-s {pods}", f"-i {layout.link_bridge}", nodes):
        yield "INPUT", f"{source} -p tcp -m multiport --dports {served}"
        yield "INPUT", f"{source} -p udp --dport {layout.dns_port}"
        yield "INPUT", f"{source} -p {'icmp' if pods.version == 4 else 'icmpv6'}"


def let_cluster_through(layout: MachineLayout, api_port: int, network: NetworkConfig, box_port: int = 0) -> None:
    """Puts the openings in front of the chains that drop; harmless when done twice.

    AWS in a box, at `box_port`, is there for the pods and local nodes of all clusters on the machine."""
    box = [("INPUT", f"-i nv+ -p tcp --dport {box_port}")] if box_port else []
    for pods in network.pod_ranges:
        program = PROGRAMS[pods.version]
        shown = _rules(program)
        for chain, match in (*openings(layout, api_port, network, pods), *box):
            rule = [chain, *match.split(), "-m", "comment", "--comment", layout.table, "-j", "ACCEPT"]
            if f"-P {chain} DROP" in shown and _run(program, ["-C", *rule]).returncode:
                _run(program, ["-I", *rule])


def close(layout: MachineLayout) -> None:
    """Takes the openings out again."""
    for program in PROGRAMS.values():
        for words in (shlex.split(line) for line in _rules(program) if layout.table in line):
            if words[-4:] == ["--comment", layout.table, "-j", "ACCEPT"]:
                _run(program, ["-D", *words[1:]])


def is_managed(program: str = "iptables") -> bool:
    """Whether there is an iptables, and so perhaps somebody who uses it."""
    return shutil.which(program, path=SEARCH_PATH) is not None


def _rules(program: str) -> list[str]:
    return _run(program, ["-S"]).stdout.splitlines() if is_managed(program) else []


def _run(program: str, words: Iterable[str]) -> subprocess.CompletedProcess[str]:
    command = [shutil.which(program, path=SEARCH_PATH) or program, "--wait", "5", *words]
    return subprocess.run(command, capture_output=True, text=True, check=False)
