"""The controllers' policy allows every call that their source names."""

from __future__ import annotations

import ast
from pathlib import Path
from typing import Any

import botocore.session
from botocore import xform_name

from navarch.cloud.aws import policy

PREFIXES = {"ec2": "ec2", "elb": "elasticloadbalancing", "elbv2": "elasticloadbalancing", "autoscaling": "autoscaling"}
OF_THE_KUBELET = "ecr_credentials.py"
ASKED_IN_OUR_NAME = {"ec2:DescribeAccountAttributes", "ec2:DescribeInternetGateways", "ec2:GetSecurityGroupsForVpc"}
"""CreateLoadBalancer is refused to a caller who lacks these."""


def test_the_policy_allows_every_operation_that_the_source_names() -> None:
    files = (each for each in Path(policy.__file__).parent.rglob("*.py") if each.name != OF_THE_KUBELET)
    nodes = [node for each in files for node in ast.walk(ast.parse(each.read_text()))]
    words = {str(node.value) for node in nodes if isinstance(node, ast.Constant)}
    firsts = [node.args[0] for node in nodes if isinstance(node, ast.Call) and len(node.args) > 1]
    session: Any = botocore.session.get_session()
    services = {each.value for each in firsts if isinstance(each, ast.Constant)} & {*session.get_available_services()}
    assert services == PREFIXES.keys()

    # A name that several services have, such as describe_tags, may be meant for any of them.
    meanings: dict[str, set[str]] = {}
    for service, prefix in PREFIXES.items():
        for operation in session.get_service_model(service).operation_names:
            meanings.setdefault(xform_name(operation), set()).add(f"{prefix}:{operation}")
    allowed = {action for actions in policy.ACTIONS.values() for action in actions}
    called = words & meanings.keys()
    assert {"create_volume", "replace_route", "delete_listener", "set_desired_capacity"} <= called
    assert not {name for name in called if not meanings[name] & allowed}
    assert allowed >= ASKED_IN_OUR_NAME
    assert allowed <= set().union(*meanings.values())
