"""What network policies cost a packet between two pods, and what they cost the node to compile and load."""

from __future__ import annotations

import time
from contextlib import ExitStack, closing

from bench.report import Report, median
from tests.support import network_policies as made
from tests.support.hosts import Host

from navarch.kernel import nft
from navarch.netpol.rules import Ruleset
from navarch.netpol.table import transaction

ROUNDS, PACKETS = 200, 500
SERVER = made.pod_ips(1, 2)[0], 1000
TRACKING = "table inet tracking { chain forward { type filter hook forward priority 0; ct state invalid drop; }; }"
"""The proxy has connections tracked on every node, with policies or without."""


def ruleset(count: int) -> Ruleset:
    """All policies select both pods in both directions, and each has a peer and a port of its own."""
    pods = [made.pod("p0", 1, 2), made.pod("p0", 1, 3)]
    pods += [made.pod(f"p{i}", 2 + i // 100, 2 + i % 100) for i in range(1, count)]
    rules = [([made.app(f"p{i}")], {"ports": [{"protocol": "UDP", "port": SERVER[1] + i}]}) for i in range(count)]
    policies = [
        made.policy(f"p{i}", {}, ingress=[{"from": peers, **ports}], egress=[{"to": peers, **ports}])
        for i, (peers, ports) in enumerate(rules)
    ]
    return made.compiled(1, policies, pods) if count else Ruleset()


class Case:
    """A node with two pods under some policies. Every packet of a flow that is never answered is judged like a first one."""

    def __init__(self, count: int, answered: bool, stack: ExitStack) -> None:
        node, server, client = (stack.enter_context(closing(Host(name))) for name in ("node", "server", "client"))
        made.make_node(node, 1)
        self._server = stack.enter_context(made.plug(server, node, 1, 2).socket(SERVER[0], "udp"))
        self._client = stack.enter_context(made.plug(client, node, 1, 3).socket(SERVER[0], "udp"))
        self._server.bind(SERVER)
        self._server.settimeout(10)
        self._client.connect(SERVER)
        started = time.thread_time()
        commands = transaction(made.TABLE, None, ruleset(count))
        compiled = time.thread_time()
        with node.entered():
            nft.apply(commands + TRACKING)
        self.milliseconds = (compiled - started) * 1e3, (time.thread_time() - compiled) * 1e3
        self.nanoseconds: list[float] = []
        if answered:
            self._client.send(b"?")
            self._server.sendto(*self._server.recvfrom(1))

    def send(self) -> None:
        started = time.thread_time_ns()
        for _ in range(PACKETS):
            self._client.send(b"?")
            self._server.recv(1)
        self.nanoseconds.append((time.thread_time_ns() - started) / PACKETS)


def measure() -> None:
    _compare("Network policies, packets of a connection", answered=True)
    _compare("Network policies, first packets", answered=False)


def _compare(title: str, *, answered: bool) -> None:
    report = Report(title, ["policies", "ns/packet", "against 1", "compile ms", "load ms"])
    report.begin()
    with ExitStack() as stack:
        cases = {
            name: Case(count, answered, stack)
            for name, count in {"none": 0, "1": 1, "1, again": 1, "1,000": 1000}.items()
        }
        for _ in range(ROUNDS):
            for case in cases.values():
                case.send()
        for name, case in cases.items():
            ratio = median([own / one for own, one in zip(case.nanoseconds, cases["1"].nanoseconds, strict=True)])
            report.add(name, median(case.nanoseconds), f"{ratio:.3f}", *case.milliseconds)
