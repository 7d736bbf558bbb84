"""A node group's role in the ConfigMap aws-auth."""

from __future__ import annotations

from navarch.awslocal.eks.aws_auth import with_node_role
from navarch.cluster.aws.identity.access import Access
from navarch.cluster.aws.identity.users import Caller, parse_aws_auth, user_of

NODES, PEOPLE = "arn:aws:iam::123456789012:role/nodes", "arn:aws:iam::123456789012:role/people"


def test_the_role_is_added_once_and_lets_nobody_in() -> None:
    text = with_node_role(f"- rolearn: {PEOPLE}\n  username: jane\n", NODES)
    mapped = parse_aws_auth({"mapRoles": text})
    assert (mapped.by_arn[PEOPLE].username, mapped.by_arn[NODES].groups[1]) == ("jane", "system:nodes")
    assert with_node_role(text, NODES) == with_node_role(text, PEOPLE) == text
    caller = Caller("arn:aws:sts::123456789012:assumed-role/nodes/me", "A:me", "123456789012", "K")
    assert user_of(caller, Access(), mapped) is None


def test_text_that_is_no_list_is_left_alone() -> None:
    assert [with_node_role(text, NODES) for text in ("a: b", "[")] == ["a: b", "["]
