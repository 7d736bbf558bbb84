"""What a Service should have in AWS, and what cannot be."""

from __future__ import annotations

from typing import Any

import pytest

from navarch.cloud.aws import subnets, tags
from navarch.cloud.aws.balancers.annotations import PREFIX, InvalidError
from navarch.cloud.aws.balancers.changes import changes
from navarch.cloud.aws.balancers.shape import SECURITY_GROUP, Opening, Owner, Shape
from navarch.cloud.aws.balancers.wanted import Surroundings, wanted
from navarch.cloud.aws.routes import routes_in
from navarch.cloud.aws.security_groups import Rule, guarding
from navarch.cloud.provider import Route
from navarch.machinery.types import Obj


def subnet(name: str, zone: str, *keys: str, public: bool = False) -> Obj:
    tagged = tags.as_list(dict.fromkeys(keys, "1"))
    return {"SubnetId": name, "AvailabilityZone": zone, "Tags": tagged, "MapPublicIpOnLaunch": public}


def port(number: int, protocol: str = "TCP", **more: Any) -> Obj:
    return {"port": number, "protocol": protocol, "targetPort": number, "nodePort": 30000 + number, **more}


OURS, THEIRS = tags.cluster_tag("test"), tags.cluster_tag("other")
AROUND = Surroundings(
    cluster="test",
    vpc="vpc-1",
    subnets=[subnet("subnet-1", "a", public=True)],
    instances=frozenset({"i-1"}),
    node_groups=frozenset({"sg-nodes"}),
)
OWNER = Owner.of({"metadata": {"namespace": "default", "name": "web", "uid": "1"}}, "test", "2")


def shape(notes: dict[str, str], **spec: Any) -> Shape:
    metadata = {"annotations": {PREFIX + name: value for name, value in notes.items()}}
    made, not_taken = wanted({"metadata": metadata, "spec": {"ports": [port(80)], **spec}}, OWNER, AROUND)
    assert not_taken == []
    return made


@pytest.mark.parametrize(
    ("notes", "spec", "kind", "scheme", "targets"),
    [
        ({}, {}, "network", "internet-facing", {"instance"}),
        ({"type": "nlb", "internal": "0.0.0.0/0"}, {}, "network", "internal", {"instance"}),
        ({"type": "external", "nlb-target-type": "ip"}, {}, "network", "internal", {"ip"}),
        ({"type": "nlb-ip", "scheme": "internet-facing"}, {}, "network", "internet-facing", {"ip"}),
        ({}, {"loadBalancerClass": "eks.amazonaws.com/nlb"}, "network", "internal", {"ip"}),
        ({"type": "classic", "internal": "true"}, {}, "classic", "internal", set[str]()),
    ],
)
def test_kind_scheme_and_targets(notes: dict[str, str], spec: Obj, kind: str, scheme: str, targets: set[str]) -> None:
    made = shape(notes, **spec)
    assert made.balancer and (made.balancer.kind, made.balancer.scheme) == (kind, scheme)
    assert {group.target_type for group in made.groups.values()} == targets


@pytest.mark.parametrize(
    ("notes", "spec", "why"),
    [
        ({"type": "alb"}, {}, "not one of nlb"),
        ({"internal": "yes"}, {}, "neither true nor false"),
        ({"healthcheck-interval": "²"}, {}, "no number from 5 to 300"),
        ({"healthcheck-interval": "5", "healthcheck-timeout": "6"}, {}, "no number from 2 to 5"),
        ({"healthcheck-port": "nowhere"}, {}, "neither a port nor"),
        ({"attributes": "a=b,c"}, {}, '"c" in place of key=value'),
        ({"name": "internal-web"}, {}, "up to 32 letters"),
        ({"ssl-cert": "arn:1", "ssl-ports": "443"}, {}, "no port of the Service"),
        ({"subnets": "subnet-2"}, {}, "has no subnet subnet-2"),
        ({"eip-allocations": "a,b"}, {}, "one for each of 1 subnets"),
        ({"additional-resource-tags": f"{tags.CLUSTER_UID}=3"}, {}, "may not set"),
        ({}, {"loadBalancerSourceRanges": ["all"]}, "source ranges"),
        ({"type": "classic", "ssl-cert": "arn:1,arn:2"}, {}, "takes one"),
        ({}, {"loadBalancerIP": "192.0.2.1"}, "no chosen address"),
        ({}, {"ports": [port(80, "SCTP")]}, "no SCTP"),
        ({}, {"ports": [port(80, nodePort=0)]}, "has no node port"),
        ({}, {"ports": [port(53), port(53, "UDP", nodePort=30001)]}, "need the same nodePort"),
        ({"type": "classic"}, {"ports": [port(53, "UDP")]}, "only TCP"),
    ],
)
def test_what_cannot_be_is_refused_with_its_reason(notes: dict[str, str], spec: Obj, why: str) -> None:
    with pytest.raises(InvalidError, match=why):
        shape(notes, **spec)


@pytest.mark.parametrize(
    ("notes", "spec", "told"),
    [
        ({"backend-protocol": "http", "ssl-cert": "arn:1"}, {}, "backend-protocol (only the type classic speaks HTTP"),
        ({"connection-idle-timeout": "9"}, {}, "connection-idle-timeout (it needs the type classic)"),
        ({"ssl-ports": "80"}, {}, "ssl-ports (no port has TLS)"),
        ({"type": "classic", "backend-protocol": "https"}, {}, "backend-protocol (no port has TLS)"),
        ({"healthcheck-path": "/up"}, {}, "healthcheck-path (the health check is not by HTTP)"),
        ({"security-groups": "sg-1"}, {"loadBalancerSourceRanges": ["10.0.0.0/8"]}, "SourceRanges (the named security"),
    ],
)
def test_what_has_no_effect_is_told_with_its_reason(notes: dict[str, str], spec: Obj, told: str) -> None:
    metadata = {"annotations": {PREFIX + name: value for name, value in notes.items()}}
    (said,) = wanted({"metadata": metadata, "spec": {"ports": [port(80)], **spec}}, OWNER, AROUND).not_taken
    assert told in said


def test_a_tag_needs_no_value() -> None:
    made = shape({"additional-resource-tags": "a=1,b=,c"})
    assert made.balancer and made.balancer.tags.items() >= {"a": "1", "b": "", "c": ""}.items()


def test_listeners_rules_and_openings() -> None:
    ports = [port(53), port(53, "UDP"), port(443, name="https"), port(500, "UDP")]
    made = shape({"ssl-cert": "arn:1", "ssl-ports": "https"}, ports=ports, loadBalancerSourceRanges=["10.1.2.3/8"])
    assert made.balancer
    protocols = {number: each.protocol for number, each in made.balancer.listeners.items()}
    assert protocols == {53: "TCP_UDP", 443: "TLS", 500: "UDP"}
    open_to_clients = ("tcp", 53), ("udp", 53), ("tcp", 443), ("udp", 500)
    assert made.rules == {Rule(transport, number, number, "10.0.0.0/8") for transport, number in open_to_clients}
    assert made.openings == {Opening("sg-nodes", "tcp", 10256, 30443), Opening("sg-nodes", "udp", 30053, 30500)}
    assert changes(OWNER, made, made) == []


def test_who_names_security_groups_also_keeps_their_rules() -> None:
    made = shape({"security-groups": "sg-1"})
    assert made.balancer and made.balancer.security_groups == {"sg-1", SECURITY_GROUP}
    assert not made.rules and not made.openings
    assert shape({"security-groups": "sg-1", "manage-backend-security-group-rules": "true"}).openings


def test_an_attribute_goes_back_with_its_annotation() -> None:
    (call,) = changes(OWNER, shape({"proxy-protocol": "*"}), shape({}))
    assert call.params["Attributes"] == [{"Key": "proxy_protocol_v2.enabled", "Value": "false"}]


def test_one_subnet_in_each_zone() -> None:
    role = subnets.PUBLIC_ROLE
    found = [subnet("1", "a", role), subnet("2", "a", role, OURS), subnet("3", "b", role, THEIRS), subnet("4", "c")]
    assert subnets.choose(found, "test", internal=False) == ["2"]
    assert subnets.choose(found, "test", internal=True) == ["2", "4"]
    with pytest.raises(ValueError, match=f"tag one in each zone with {role}=1"):
        subnets.choose(found[2:], "test", internal=False)


def test_the_group_with_the_clusters_tag_guards_a_node() -> None:
    instances = [{"SecurityGroups": [{"GroupId": each} for each in groups]} for groups in ("ab", "c")]
    assert guarding(instances, [{"GroupId": "b", "Tags": [{"Key": OURS}]}], "test") == {"b", "c"}


def test_a_node_has_its_route_when_all_tables_have_it() -> None:
    tables = [{"1": "i-a", "2": "i-b", "3": "i-foreign"}, {"1": "i-a", "4": ""}]
    assert routes_in(tables, {"i-a": "a", "i-b": "b", "": ""}) == [Route("1", "a"), Route("4", "")]
