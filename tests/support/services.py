"""Services and EndpointSlices for tests and benchmarks of the service proxy, and nodes with pods to send packets through."""

from __future__ import annotations

import ipaddress
from collections.abc import Callable, Sequence
from typing import Any

from tests.support.hosts import Host

from navarch.kernel import sysctl
from navarch.machinery.types import Obj, key_of
from navarch.proxy import conntrack, sysctls
from navarch.proxy.rules import Settings
from navarch.proxy.ruleset import Owner
from navarch.proxy.services import IPV4, Family, NodeView, family_of, service_ports
from navarch.proxy.table import Table

NODES = ("a", "b", "c")
TARGET_PORT = 8080


def service(
    address: str, name: str = "web", protocol: str = "tcp", node_port: int = 0, ingress: Sequence[Obj] = (), **spec: Any
) -> Obj:
    """Makes a Service with port 80."""
    port = {"port": 80, "protocol": protocol.upper(), **({"nodePort": node_port} if node_port else {})}
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"clusterIP": address, "clusterIPs": [address], "ports": [port], **spec},
        "status": {"loadBalancer": {"ingress": list(ingress)}},
    }


def endpoint(address: str, node: str = "a", **conditions: bool) -> Obj:
    return {"addresses": [address], "nodeName": node, "conditions": {"ready": True, **conditions}}


def endpoint_slice(of: Obj, endpoints: Sequence[Obj], port: int = TARGET_PORT) -> Obj:
    name = of["metadata"]["name"]
    return {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {"name": name, "namespace": "default", "labels": {"kubernetes.io/service-name": name}},
        "addressType": family_of(of["spec"]["clusterIP"]).name,
        "ports": [{"name": "", "port": port, "protocol": of["spec"]["ports"][0]["protocol"]}],
        "endpoints": list(endpoints),
    }


class ThreeNodes:
    """Nodes a, b and c on one link, with pods a1, a2, b1 ... on their bridges, and the proxy's table on each.

    The host `outside` is their default route. It knows no pods, and sends all that is not on the link to node a.
    Nodes and pods answer at TARGET_PORT. Addresses are written as IPv4, and `ip` turns them into the family's."""

    def __init__(self, new_host: Callable[[str], Host], family: Family) -> None:
        self.family, self._new_host = family, new_host
        self.hosts = {"outside": new_host("outside")}
        self.addresses = {"outside": self.ip("192.0.2.100")}
        self.tables: dict[str, Table] = {}
        with self.hosts["outside"].entered():
            sysctl.write(f"net/bridge/bridge-nf-call-{family.nft}tables", "0")
        self._add_bridge("outside", "192.0.2.100/24")
        self.hosts["outside"].ip(f"route add default via {self.ip('192.0.2.1')}")
        for number, node in enumerate(NODES, 1):
            host = self._add_host(node, f"192.0.2.{number}", "outside", "192.0.2.100")
            self._add_bridge(node, f"10.244.{number}.1/24")
            others = {1, 2, 3} - {number}
            host.ip(*(f"route add {self.ip(f'10.244.{n}.0/24')} via {self.ip(f'192.0.2.{n}')}" for n in others))
            for pod in (1, 2):
                self._add_host(f"{node}{pod}", f"10.244.{number}.1{pod}", node, f"10.244.{number}.1")
                host.ip(f"link set to-{node}{pod} type bridge_slave hairpin on")
            with host.entered():
                sysctl.write("net/ipv4/ip_forward" if family == IPV4 else "net/ipv6/conf/all/forwarding", "1")
                assert sysctls.bridge_netfilter(family)
        self.restart()

    def ip(self, text: str) -> str:
        if self.family == IPV4:
            return text
        address, _, length = text.partition("/")
        mapped = str(ipaddress.ip_address(f"fd00::{address}"))
        return f"{mapped}/{96 + int(length)}" if length else mapped

    def endpoints(self, *names: str, **conditions: bool) -> list[Obj]:
        return [endpoint(self.addresses[name], name[0], **conditions) for name in names]

    def apply(self, obj: Obj, *slices: Obj, silent: frozenset[str] = frozenset()) -> None:
        """Brings a Service to all nodes."""
        for node, table in self.tables.items():
            view = NodeView(node, (self.addresses[node],), silent=silent - {node})
            table.claim(Owner("Service", key_of(obj)), service_ports(obj, slices, view, self.family))
            self.sync(node)

    def sync(self, node: str) -> None:
        table = self.tables[node]
        with self.hosts[node].entered():
            stale = table.sync([self.ip("10.96.0.0/16")])
            conntrack.forget(self.family, stale, table.ports, [self.addresses[node]])

    def restart(self) -> None:
        """Forgets all that a process knows. The kernel keeps its tables."""
        self.close()
        self.tables = {node: Table(Settings("navarch", self.family, self.ip("10.244.0.0/16"), "br0")) for node in NODES}

    def close(self) -> None:
        for table in self.tables.values():
            table.close()

    def _add_bridge(self, name: str, address: str) -> None:
        bridge = "link add br0 address 02:00:00:00:00:01 up type bridge mcast_snooping 0"
        self.hosts[name].ip(bridge, f"address add {self.ip(address)} dev br0")

    def _add_host(self, name: str, address: str, parent: str, gateway: str) -> Host:
        host = self.hosts[name] = self._new_host(name)
        self.addresses[name] = self.ip(address)
        host.connect("eth0", self.hosts[parent], f"to-{name}")
        self.hosts[parent].ip(f"link set to-{name} master br0")
        host.ip(f"address add {self.ip(f'{address}/24')} dev eth0", f"route add default via {self.ip(gateway)}")
        for protocol in ("tcp", "udp"):
            host.serve(TARGET_PORT, protocol)
        with host.entered():
            sysctl.write("net/ipv4/icmp_ratemask", "0")
            sysctl.write("net/ipv6/icmp/ratemask", "\n")
        return host
