"""Policies, pods and bridged nodes for the tests of network policies."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from tests.support import objects
from tests.support.hosts import Host

from navarch.kernel import sysctl
from navarch.machinery.types import Obj
from navarch.netpol.inventory import Inventory, dns_pod, node_of, pod_of
from navarch.netpol.policies import parse
from navarch.netpol.rules import Ruleset, Settings, compile_rules

DNS_IPS = "10.96.0.10", "fd96::a"
TABLE = "inet test.policy"


def settings(node: int) -> Settings:
    return Settings(f"node-{node}", "pods", ("10.244.0.0/16", "fd44::/48"), DNS_IPS)


def pod_ips(node: int, number: int) -> tuple[str, str]:
    return f"10.244.{node}.{number}", f"fd44:0:0:{node}::{number}"


def node_ips(node: int) -> tuple[str, str]:
    return f"10.200.0.{node}", f"fd20::{node}"


def node(number: int) -> Obj:
    return {
        "metadata": {"name": f"node-{number}", "labels": {"app": "abc"[number % 3]}},
        "spec": {"podCIDRs": [f"10.244.{number}.0/24", f"fd44:0:0:{number}::/64"]},
        "status": {"addresses": [{"type": "InternalIP", "address": ip} for ip in node_ips(number)]},
    }


def pod(name: str, node: int, number: int, namespace: str = "default", ports: Iterable[Obj] = ()) -> Obj:
    """A running pod whose label `app` is its name."""
    made = objects.pod(name, nodeName=f"node-{node}")
    made["metadata"] |= {"namespace": namespace, "labels": {"app": name}}
    made["spec"]["containers"][0]["ports"] = list(ports)
    return made | {"status": {"podIPs": [{"ip": ip} for ip in pod_ips(node, number)]}}


def app(name: str) -> Obj:
    return {"podSelector": {"matchLabels": {"app": name}}}


def policy(name: str, subject: Obj, namespace: str = "default", **rules: list[Obj]) -> Obj:
    spec = {**subject, "policyTypes": [direction.title() for direction in rules], **rules}
    return {"metadata": {"name": name, "namespace": namespace}, "spec": spec}


def cluster_policy(name: str, **spec: Any) -> Obj:
    return {
        "apiVersion": "policy.networking.k8s.io/v1alpha2",
        "kind": "ClusterNetworkPolicy",
        "metadata": {"name": name},
        "spec": {"tier": "Admin", "priority": 1, "subject": {"namespaces": {}}, **spec},
    }


NODES = [node(number) for number in (1, 2, 3)]


def inventory(pods: Iterable[Obj], namespaces: Iterable[Obj] = ()) -> Inventory:
    return Inventory(map(pod_of, pods), namespaces, map(node_of, NODES), [dns_pod(DNS_IPS)])


def compiled(node: int, policies: Iterable[Obj], pods: Iterable[Obj], namespaces: Iterable[Obj] = ()) -> Ruleset:
    return compile_rules(settings(node), [parse(each) for each in policies], inventory(pods, namespaces))


def add_addresses(host: Host, link: str, ips: tuple[str, str]) -> None:
    host.ip(f"address add {ips[0]}/24 dev {link}", f"address add {ips[1]}/64 dev {link} nodad")


def make_node(host: Host, node: int) -> Host:
    host.ip(f"link add pods address 02:00:00:00:00:0{node} type bridge mcast_snooping 0", "link set pods up")
    add_addresses(host, "pods", pod_ips(node, 1))
    with host.entered():
        sysctl.write("net/ipv4/ip_forward", "1")
        sysctl.write("net/ipv6/conf/all/forwarding", "1")
    return host


def plug(host: Host, into: Host, node: int, number: int) -> Host:
    """Puts a host on a node's bridge, as the runtime does with a sandbox."""
    port = f"veth-{host.name}"
    into.connect(port, host, "eth0")
    into.ip(f"link set {port} master pods", f"link set {port} type bridge_slave hairpin on")
    add_addresses(host, "eth0", pod_ips(node, number))
    host.ip(*(f"route add default via {gateway}" for gateway in pod_ips(node, 1)))
    return host


def answered(client: Host, address: str, port: int = 80, protocol: str = "tcp") -> bool:
    return bool(client.ask(address, port, protocol, timeout=20))


def dropped(client: Host, address: str, port: int = 80, protocol: str = "tcp") -> bool:
    try:
        client.ask(address, port, protocol, timeout=0.1)
    except TimeoutError:
        return True
    return False
