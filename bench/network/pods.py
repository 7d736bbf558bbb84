"""TCP throughput from pod to pod, against the same way laid by hand without any rule."""

from __future__ import annotations

import socket
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from bench.report import Report, median
from tests.support.harness import wait_for
from tests.support.hosts import Host
from tests.support.pod_network import PORT, Node, Site

from navarch.kernel import nft, sysctl

ROUNDS, BYTES = 100, 16 << 20
TRACKING = "table inet tracking { chain forward { type filter hook forward priority 0; ct state invalid drop; }; }"
"""Services need connections tracked, whatever the pod network is."""
Pod = tuple[Host, str]


class Stream:
    """One connection. One thread sends and receives, so that its CPU time has all that the kernel does for the packets."""

    def __init__(self, site: Site, client: Pod, server: Pod) -> None:
        host, address = server
        wait_for("the way is there", lambda: client[0].ask(address, PORT))
        with host.socket(address) as listener:
            listener.bind((address, 0))
            listener.listen()
            self._sender = site.enter_context(client[0].socket(address))
            self._sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")  # no pacing by timers
            self._sender.connect(listener.getsockname())
            self._receiver = site.enter_context(listener.accept()[0])
        self._sender.setblocking(False)
        self.gigabits: list[float] = []

    def send(self) -> None:
        buffer, received, started = bytearray(1 << 20), 0, time.thread_time()
        while received < BYTES:
            with suppress(BlockingIOError):
                self._sender.send(buffer)
            received += self._receiver.recv_into(buffer)
        self.gigabits.append(received * 8e-9 / (time.thread_time() - started))


def _nodes(site: Site, start: bool) -> list[Node]:
    with site.router.entered():
        nft.apply("flush ruleset")
    return [site.add_node(name, start) for name in ("a", "b", "far")]


def _streams(site: Site, client: Pod, servers: list[Pod]) -> dict[str, Stream]:
    ways = ("one node", "shared link", "VXLAN")
    return {way: Stream(site, client, server) for way, server in zip(ways, servers, strict=True)}


def _ours(site: Site) -> dict[str, Stream]:
    nodes = _nodes(site, start=True)
    client, *servers = ((pod, ips[0]) for pod, ips in (nodes[0].add_pod("client"), *(n.add_pod() for n in nodes)))
    return _streams(site, client, servers)


def _bare(site: Site, rules: str = "flush ruleset") -> dict[str, Stream]:
    """Each pod has a veth pair to its node, which routes: no bridge, and the largest MTU."""
    a, b, far = _nodes(site, start=False)
    pods: list[Pod] = []
    for number, node in enumerate((a, a, b, far)):
        pod, net = site.host("pod"), f"10.244.{number}"
        node.host.connect(f"pod{number}", pod, "eth0")
        node.host.ip(f"address add {net}.1/24 dev pod{number}")
        pod.ip(f"address add {net}.2/24 dev eth0", f"route add default via {net}.1")
        with node.host.entered():
            sysctl.write("net/ipv4/ip_forward", "1")
        pods.append((pod, f"{net}.2"))
    for node in (a, b, far):
        with node.host.entered():
            nft.apply(rules)
    a.host.ip(f"route add 10.244.2.0/24 via {b.ips[0]}")
    b.host.ip(f"route add 10.244.0.0/24 via {a.ips[0]}")
    for node, other, net in ((a, far, "10.244.3"), (far, a, "10.244.0")):
        node.host.ip(
            f"link add tunnel mtu 1350 up type vxlan id 1 remote {other.ips[0]} dstport 4789",
            f"address add 10.245.0.{1 + (node is far)}/24 dev tunnel",
            f"route add {net}.0/24 via 10.245.0.{1 + (other is far)}",
        )
    return _streams(site, pods[0], pods[1:])


def measure() -> None:
    report = Report("Pod to pod, Gbit/s for each core", ["way", "bare", "ours", "ratio", "bare twice", "bare tracked"])
    report.begin()
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        sites = [stack.enter_context(Site(Path(folder), (4,))) for _ in range(4)]
        cases = _bare(sites[0]), _ours(sites[1]), _bare(sites[2]), _bare(sites[3], TRACKING)
        for way in cases[0]:
            for _ in range(ROUNDS):
                for case in cases:
                    case[way].send()
            bare, *others = (case[way].gigabits for case in cases)
            ratios = (median([x / y for x, y in zip(each, bare, strict=True)]) for each in others)
            report.add(way, median(bare), median(others[0]), *(f"{ratio:.3f}" for ratio in ratios))
