"""Pools, the choice of an address, and the choice of the node that answers for it."""

from __future__ import annotations

from typing import Any

import pytest
from tests.support.cloud import balanced, node

from navarch.cloud.balanced import EXCLUDED
from navarch.cloud.nocloud.allocation import NoAddressError, choose
from navarch.cloud.nocloud.election import ANNOUNCES, Serving, candidate, holder
from navarch.cloud.nocloud.pool import Pool

BOTH: dict[str, Any] = {"ipFamilies": ["IPv6", "IPv4"]}
LOCAL: dict[str, Any] = {"externalTrafficPolicy": "Local"}
USERS = {
    "192.0.2.1": [node("n")],
    "192.0.2.2": [balanced("classed", 1, loadBalancerClass="a.example/b")],
    "192.0.2.3": [balanced("local", 1, **LOCAL, selector={"app": "a"})],
}


def chosen(pool: str, spec: dict[str, Any]) -> list[str]:
    service = balanced("s", **{"ipFamilies": ["IPv4"], **spec})
    return choose(service, [], Pool.parse(pool.split(",")), lambda address: USERS.get(address, []))


@pytest.mark.parametrize("text", ["", "a", "192.0.2.9-192.0.2.1", "192.0.2.1-fd00::1", "192.0.2.1/24", "192.0.2.1-9"])
def test_what_is_no_range_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"write a range as|the lower one first"):
        Pool.parse([text])


def test_only_plain_addresses_are_in_a_pool() -> None:
    texts = ["fd00::1", "fd00::1%x; flush ruleset", "fd01::1", "::192.0.2.1", "192.0.2.1", "x"]
    assert [text for text in texts if text in Pool.parse(["fd00::/64", "192.0.2.1"])] == ["fd00::1", "192.0.2.1"]


@pytest.mark.parametrize(
    ("pool", "spec", "addresses"),
    [
        ("192.0.2.255-192.0.3.9", {}, ["192.0.3.1"]),
        ("192.0.2.0/24,fd00::/64", BOTH, ["fd00::1", "192.0.2.4"]),
        ("192.0.2.0/24,fd00::/64", {**BOTH, "loadBalancerIP": "FD00:0::9"}, ["fd00::9", "192.0.2.4"]),
        ("192.0.2.0/24", BOTH, ["192.0.2.4"]),
        ("192.0.2.0/30", {}, ["192.0.2.3"]),
        ("192.0.2.0/30", {"port": 1, "protocol": "UDP", **LOCAL, "selector": {"app": "a"}}, ["192.0.2.3"]),
    ],
)
def test_addresses_that_are_chosen(pool: str, spec: dict[str, Any], addresses: list[str]) -> None:
    assert chosen(pool, spec) == addresses


@pytest.mark.parametrize(
    ("spec", "why"),
    [
        ({**BOTH, "ipFamilyPolicy": "RequireDualStack"}, "has no IPv6 address"),
        ({"loadBalancerIP": "x"}, "is no IP address"),
        ({"loadBalancerIP": "fd00::1"}, "spec.ipFamilies"),
        ({"loadBalancerIP": "192.0.3.1"}, "is not in the pool"),
        ({"loadBalancerIP": "192.0.2.1"}, "the address of node n"),
        ({"loadBalancerIP": "192.0.2.2"}, "another load balancer class"),
        ({"loadBalancerIP": "192.0.2.3", **LOCAL}, "but other pods"),
    ],
)
def test_reasons_to_stay_pending(spec: dict[str, Any], why: str) -> None:
    with pytest.raises(NoAddressError, match=why):
        chosen("192.0.2.0/24", spec)


def test_a_node_that_goes_moves_only_its_own_addresses() -> None:
    moves = {(holder(f"192.0.2.{n}", "abc"), holder(f"192.0.2.{n}", "ba")) for n in range(100)}
    assert moves == {("a", "a"), ("b", "b"), ("c", "a"), ("c", "b")}


def test_ready_endpoints_count_before_terminating_ones() -> None:
    for address in (f"192.0.2.{n}" for n in range(20)):
        assert [holder(address, names, [Serving({"a"}, {"a", "b"})]) for names in ("abc", "bc")] == ["a", "b"]


def test_who_is_a_candidate() -> None:
    def announces(text: str, ready: bool = True, **labels: str) -> str | None:
        made = node("n") if ready else {**node("n"), "status": {}}
        made["metadata"] |= {"annotations": {ANNOUNCES: text}, "labels": labels}
        return str(found.announces) if (found := candidate(made)) else None

    assert (announces("192.0.2.1"), announces("nonsense")) == ("192.0.2.1", "")
    assert announces("192.0.2.1", False) is announces("192.0.2.1", True, **{EXCLUDED: ""}) is None
