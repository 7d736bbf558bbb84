"""Which flows are forgotten when endpoints go, and how many the kernel has room for."""

from __future__ import annotations

from pathlib import Path

import pytest

from navarch.kernel import sysctl
from navarch.proxy import conntrack, sysctls
from navarch.proxy.services import Endpoint, Frontend, Kind, Port

NODE, ELSEWHERE = "192.0.2.10", "198.51.100.1"
A, B = ("10.244.0.5", 53), ("10.244.0.6", 53)
SERVICE, NODE_PORT = Frontend("10.96.0.20", "udp", 53), Frontend("", "udp", 30053)
UNCHANGED, GONE = Frontend("10.96.0.21", "udp", 30053), Frontend("", "udp", 30054)


def port(front: Frontend, *serving: Endpoint) -> Port:
    return Port(front, Kind.CLUSTER_IP, serving, serving)


@pytest.mark.parametrize(
    ("address", "number", "endpoint", "stale"),
    [
        ("10.96.0.20", 53, A, False),
        ("10.96.0.20", 53, B, True),
        ("10.96.0.20", 54, B, False),
        (NODE, 30053, A, False),
        ("192.0.2.77", 30053, B, True),  # another address of the node
        (NODE, 30053, (NODE, 30053), True),  # it began before the Service
        (ELSEWHERE, 30053, (ELSEWHERE, 30053), False),  # a server elsewhere with that port
        ("10.96.0.21", 30053, B, False),  # another Service with that port
        (NODE, 30054, A, True),
        (NODE, 30054, (NODE, 30054), False),  # a server of the node, which has the port now
    ],
)
def test_stale_flows(address: str, number: int, endpoint: Endpoint, stale: bool) -> None:
    ports = {p.front: p for p in (port(SERVICE, A), port(NODE_PORT, A), port(UNCHANGED, B))}
    flow = conntrack.Flow(Frontend(address, "udp", number), endpoint, answered=True)
    assert conntrack.is_stale(flow, {SERVICE, NODE_PORT, GONE}, ports, [NODE]) is stale


def test_flows_are_not_searched_for_a_further_endpoint() -> None:
    one, both = port(SERVICE, A), port(SERVICE, A, B)
    changes = ((one, both), (both, one), (None, one), (one, None))
    assert [conntrack.may_leave_stale_flows(*change) for change in changes] == [False, True, True, True]


@pytest.mark.parametrize(("before", "after"), [(1000, 262144), (500000, 500000)])
def test_the_table_grows_with_the_cores_and_never_shrinks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, before: int, after: int
) -> None:
    monkeypatch.setattr(sysctl, "ROOT", tmp_path)
    monkeypatch.setattr("os.cpu_count", lambda: 8)
    (tmp_path / "net/netfilter").mkdir(parents=True)
    for name, value in (("max", before), ("buckets", before // 4)):
        (tmp_path / f"{sysctls.CONNTRACK}_{name}").write_text(str(value))
    sysctls.tune_conntrack()
    assert [int(sysctl.read(f"{sysctls.CONNTRACK}_{name}")) for name in ("max", "buckets")] == [after, after // 4]
