"""What the load balancers of the box decide: rules, health, names, and whom they may dial."""

from __future__ import annotations

import pytest

from navarch.awslocal.elb import health, rules
from navarch.awslocal.elb.machine import is_here, with_names
from navarch.awslocal.elb.model import Check, Target
from navarch.cluster.config import ClusterConfig
from navarch.dns import answers, box_names, corefile, wire
from navarch.machinery.types import Obj

HEADERS = [("Host", "Shop.example.com:8080"), ("X-Team", "Blue")]
ASKED = rules.Asked("GET", "/img/a.png?v=Two&x=", HEADERS, ("10.1.2.3", 999), "http", 8080)


@pytest.mark.parametrize(
    ("field", "config", "fitting", "other"),
    [
        ("host-header", "HostHeaderConfig", "*.EXAMPLE.com", "example.com"),
        ("path-pattern", "PathPatternConfig", "/img/?.png", "/IMG/*"),
        ("path-pattern", "PathPatternConfig", "/img*", "/img/..png"),
        ("http-header", "HttpHeaderConfig", "bl*", "blu"),
        ("http-request-method", "HttpRequestMethodConfig", "GET", "G*"),
        ("query-string", "QueryStringConfig", {"Value": "two"}, {"Key": "x", "Value": "two"}),
        ("source-ip", "SourceIpConfig", "10.1.0.0/16", "::/0"),
    ],
)
def test_a_condition_holds_where_one_of_its_values_fits(
    field: str, config: str, fitting: object, other: object
) -> None:
    def condition(*values: object) -> Obj:
        return {"Field": field, config: {"HttpHeaderName": "x-TEAM", "Values": list(values)}}

    assert rules.holds(condition(other, fitting), ASKED)
    assert not rules.holds(condition(other), ASKED)


def test_groups_get_their_share_by_weight() -> None:
    groups = [{"TargetGroupArn": name, "Weight": weight} for name, weight in (("none", 0), ("a", 1), ("b", 3))]
    assert [rules.group_for({"ForwardConfig": {"TargetGroups": groups}}, n / 4) for n in range(4)] == list("abbb")
    assert rules.group_for({"ForwardConfig": {"TargetGroups": groups[:1]}}, 0) == ""


def test_a_redirect_keeps_what_it_does_not_name() -> None:
    config = {"Protocol": "HTTPS", "Port": "443", "Path": "/new/#{path}\r\n"}
    assert rules.location(config, ASKED) == "https://Shop.example.com:443/new/img/a.png?v=Two&x="


def test_health_changes_at_its_thresholds_but_a_new_target_needs_one_good_check() -> None:
    check, now, seen = Check(healthy_after=2, unhealthy_after=2), health.Health(), []
    for passed in "--+-+--+-++":
        now = health.after(now, health.HEALTHY if passed == "+" else health.FAILED, check)
        seen.append((now.verdict.state[0], health.pause(now, check)))
    assert "".join(state for state, _ in seen) == "iuhhhhuuuuh"
    assert [pause for _, pause in seen[:4]] == [0.5, 1, 30, 30]


@pytest.mark.parametrize(
    ("name", "address", "link", "dialled"),
    [
        ("i-1", "192.0.2.10", "lo", True),
        ("i-1", "10.200.0.2", "nvlink0", True),
        ("ip", "10.244.0.5", "nv0", True),
        ("ip", "10.244.1.5", "nvlink0", True),
        ("i-1", "10.244.0.5", "nv0", False),
        ("i-1", "172.31.4.4", "eth0", False),
        ("ip", "169.254.169.254", "eth0", False),
        ("ip", "10.200.0.2", "eth0", False),  # the link to local nodes is not there
        ("ip", "10.244.2.5", "nv0-vxlan", False),
        ("ip", "10.201.0.1", "lo", False),
        ("ip", "127.0.0.1", "lo", False),
        ("ip", "0.0.0.0", "lo", False),
    ],
)
def test_only_nodes_and_pods_of_this_machine_are_dialled(name: str, address: str, link: str, dialled: bool) -> None:
    assert is_here(Target(name, 80, address), link, [ClusterConfig()]) is dialled


def test_a_box_changes_only_its_own_lines_of_the_hosts_file() -> None:
    others = with_names(b"127.0.0.1 localhost # caf\xe9", "/other/one", {"b.test": "10.202.0.1"})
    assert others.startswith(b"127.0.0.1 localhost # caf\xe9\n10.202.0.1 b.test ")
    both = with_names(others, "/one", {"a.test": "10.201.0.1"})
    assert both == others + b"10.201.0.1 a.test  # load balancer of /one\n"
    assert with_names(both, "/one", {}) == with_names(both, "/one", {"b.test": "10.201.0.1"}) == others


def test_cluster_dns_knows_the_name_of_a_load_balancer_without_asking() -> None:
    name, zones = (
        box_names.name_of("My-LB", "us-east-1", "10.201.0.5"),
        corefile.parse(".:53 {\nforward . 192.0.2.1\n}"),
    )
    assert name == "my-lb-0ac90005.us-east-1.elb.navarch.test"
    found, none = (answers.resolve(zones, None, name, kind) for kind in (wire.A, wire.AAAA))
    assert [record.data for record in found.answers] == [bytes([10, 201, 0, 5])]
    assert (none.code, none.answers) == (wire.NOERROR, [])
