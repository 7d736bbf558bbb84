"""What EKS in the box decides about instances and nodes."""

from dataclasses import replace

import pytest

from navarch.awslocal.eks import checks, plan
from navarch.awslocal.eks.plan import Action, Machine, Order, Seat, Seating
from navarch.awslocal.eks.records import ACTIVE, CREATING, DELETING, FAILED, Cluster, NodeGroup
from navarch.cloud.aws.api import AwsError
from navarch.cluster.config import ClusterConfig
from navarch.machinery.types import Obj

ASKED = {"nodegroupName": "g", "nodeRole": "arn:aws:iam::123456789012:role/node", "subnets": ["a", "b"]}
GROUP = NodeGroup(name="g", id="1", given=checks.new_group(ASKED), created=0, modified=0, status=ACTIVE)
CLUSTER = Cluster(
    name="c", region="r", place="eks-c", version="1.36", created=0, status=ACTIVE, subnets=["a"], groups={"g": GROUP}
)
OWN = ("192.0.2.10",)
FIRST = Machine("i-1", number=1, addresses=OWN, is_protected=True)
MEMBER = Machine("i-101", number=101, group="g", name="ip-101", subnet="a", zone="ra")
LAUNCH = plan.launch_of(MEMBER, GROUP)
BARE, WITH_MEMBER = ClusterConfig(), ClusterConfig(local_nodes=(101,), launches=(LAUNCH,))


def test_each_node_of_up_gets_an_instance_which_follows_its_address_and_goes_with_it() -> None:
    assert plan.seating(CLUSTER, ClusterConfig(local_nodes=(2,)), OWN, [], 5).seats == [
        Seat("", 1, OWN, "a", "node"),
        Seat("", 2, ("10.200.0.2",), "a", "node-2"),
    ]
    assert plan.seating(CLUSTER, WITH_MEMBER, OWN, [FIRST, MEMBER], 5) == Seating()
    assert [seat.instance for seat in plan.seating(CLUSTER, BARE, ("192.0.2.11",), [FIRST], 5).seats] == ["i-1"]
    assert plan.seating(CLUSTER, BARE, OWN, [FIRST, Machine("i-2", number=2)], 5) == Seating(released=["i-2"])


def test_new_instances_get_fresh_numbers_and_spread_over_subnets_while_there_is_room() -> None:
    new = [Machine(f"i-new-{n}", group="g") for n in range(3)]
    seats = plan.seating(replace(CLUSTER, last_number=249), WITH_MEMBER, OWN, [FIRST, MEMBER, *new], 2).seats
    assert [(seat.number, seat.addresses, seat.subnet) for seat in seats] == [
        (250, ("10.200.0.250",), "b"),
        (102, ("10.200.0.102",), "a"),
    ]


def test_a_terminated_instance_keeps_its_number_until_its_node_is_gone() -> None:
    machines = [FIRST, MEMBER._replace(state="terminated")]
    assert plan.seating(CLUSTER, WITH_MEMBER, OWN, machines, 5) == Seating()
    assert plan.seating(CLUSTER, BARE, OWN, machines, 5) == Seating(released=["i-101"])


@pytest.mark.parametrize(
    ("config", "state", "supervised", "present", "wanted"),
    [
        (BARE, "running", {1}, {1}, Order(Action.NODES, launch=(LAUNCH,), start=(101,))),
        (WITH_MEMBER, "running", {1}, {1, 101}, Order(Action.NODES, start=(101,))),
        (WITH_MEMBER, "running", {1, 101}, {1, 101}, None),
        (WITH_MEMBER, "stopped", {1}, {1, 101}, Order(Action.NODES, stop=(101,))),
        (WITH_MEMBER, "stopped", {1}, {1}, None),
        (WITH_MEMBER, "terminated", {1}, {1}, Order(Action.NODES, remove=(101,))),
        (BARE, "terminated", {1}, {1}, None),
        (WITH_MEMBER, "running", set[int](), set[int](), Order(Action.RESUME)),
    ],
)
def test_nodes_follow_their_instances_from_wherever_a_kill_has_left_them(
    config: ClusterConfig, state: str, supervised: set[int], present: set[int], wanted: Order | None
) -> None:
    assert plan.order(CLUSTER, config, [FIRST, MEMBER._replace(state=state)], supervised, present) == wanted


def test_a_node_whose_instance_is_unknown_goes() -> None:
    assert plan.order(CLUSTER, WITH_MEMBER, [FIRST], {1, 101}, {1, 101}) == Order(Action.NODES, remove=(101,))


@pytest.mark.parametrize(
    ("status", "wanted"),
    [(CREATING, Order(Action.CREATE, "1.36")), (DELETING, Order(Action.DELETE)), (FAILED, None), (ACTIVE, None)],
)
def test_a_cluster_is_made_only_while_it_is_being_created(status: str, wanted: Order | None) -> None:
    assert plan.order(replace(CLUSTER, status=status), None, [], (), ()) == wanted


@pytest.mark.parametrize(
    "bad",
    [
        {"nodegroupName": "../x"},
        {"nodegroupName": "a\n"},
        {"nodegroupName": "ends-"},
        {"nodeRole": "node"},
        {"labels": {"node-role.kubernetes.io/x": ""}},
        {"labels": {"a b": "c"}},
        {"taints": [{"key": "a", "effect": "NoSchedule"}]},
        {"scalingConfig": {"desiredSize": 3}},
        {"scalingConfig": {"minSize": 2, "desiredSize": 1}},
    ],
)
def test_bad_parameters_of_a_node_group_are_refused(bad: Obj) -> None:
    with pytest.raises(AwsError, match="InvalidParameterException"):
        checks.new_group(ASKED | bad)
