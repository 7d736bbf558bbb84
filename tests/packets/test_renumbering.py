"""Which addresses a node has while those of its machine come and go."""

from __future__ import annotations

from collections.abc import Callable

from tests.support.hosts import Host

from navarch.cluster.listen_address import hold_address
from navarch.node.config import NodeConfig
from navarch.node.layout import MachineLayout
from navarch.node.renumbering import successors
from navarch.node.spec import ClusterSpec

SPEC = ClusterSpec(pod_cidrs=("10.244.0.0/16", "fd00:1::/56"), service_cidrs=("10.96.0.0/16", "fd00:2::/112"))
NODE = NodeConfig(name="a", server="https://127.0.0.1:6443", spec=SPEC, layout=MachineLayout())


def test_a_node_moves_only_when_its_address_is_replaced(new_host: Callable[[str], Host]) -> None:
    host, other = new_host("machine"), new_host("other")
    for link, address in (("eth0", "192.0.2.10/24"), ("vpn", "172.17.0.2/16"), ("nv0", "fd00:1::1/64")):
        host.connect(link, other, link)
        host.ip(f"address add {address} dev {link}")
    host.ip("route add default via 192.0.2.1")
    with host.entered():
        own = NODE.addresses()
        assert own == ("192.0.2.10",), "the address of the pods' bridge is not the node's"
        host.ip("route replace default via 172.17.0.1")
        assert not successors(NODE, own)
        host.ip("route delete default", "address flush dev eth0")
        assert not successors(NODE, own)
        host.ip("address add 198.51.100.7/24 dev eth0", "route add default via 198.51.100.1")
        assert successors(NODE, own) == {"198.51.100.7"}


def test_without_a_network_the_api_servers_address_stands_in_until_there_is_one(
    new_host: Callable[[str], Host],
) -> None:
    host, other = new_host("machine"), new_host("other")
    with host.entered():
        hold_address(SPEC)
        own = NODE.internal_ips()
        assert own == ("10.244.255.254",) and not successors(NODE, own)
    host.connect("eth0", other, "eth0")
    host.ip("address add 192.0.2.10/24 dev eth0", "route add default via 192.0.2.1")
    with host.entered():
        assert successors(NODE, own) == {"192.0.2.10"} and NODE.internal_ips() == ("192.0.2.10",)
