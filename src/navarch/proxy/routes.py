"""Guard routes, forwarding and masquerade for a node that does not run network/, which does all of this itself."""

from __future__ import annotations

from navarch.kernel import iproute, nft, sysctl


def guard(pods: str, services: str, node_ip: str, table: str) -> None:
    iproute.batch([f"route replace unreachable {pods} metric 4096", f"route replace {services} dev lo src {node_ip}"])
    sysctl.write("net/ipv4/ip_forward", "1")
    egress = f"type nat hook postrouting priority 110; ip saddr {pods} ip daddr != {pods} masquerade;"
    nft.apply(
        f"add table inet {table}\nflush table inet {table}\ntable inet {table} {{ chain egress {{ {egress} }}; }}"
    )
