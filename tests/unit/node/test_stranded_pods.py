"""Which pods need another address after their Node has registered anew."""

from __future__ import annotations

import pytest

from navarch.node.renumbering import is_stranded

CLUSTER, NODE = ("10.244.0.0/16", "fd00::/56"), ("10.244.1.0/24", "fd00:0:0:1::/64")


@pytest.mark.parametrize(
    ("ips", "stranded"),
    [
        (["10.244.1.2", "fd00:0:0:1::2"], False),
        (["10.244.2.2"], True),
        (["10.244.1.2", "fd00:0:0:2::2"], True),
        (["192.0.2.10"], False),
        ([], False),
    ],
)
def test_a_pod_is_stranded_in_another_nodes_range(ips: list[str], stranded: bool) -> None:
    assert is_stranded(ips, NODE, CLUSTER) == stranded
    assert not is_stranded(ips, (), CLUSTER), "a node without a range may get the same again"
