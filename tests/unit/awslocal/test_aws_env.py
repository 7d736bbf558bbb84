"""A shell reads what `navarch aws env` prints."""

from __future__ import annotations

import subprocess

import pytest

from navarch.cloud.aws.spec import AwsSpec
from navarch.cluster.aws import box
from navarch.cluster.config import ClusterConfig, ClusterSpec

OURS = "10.244.255.254,localhost,127.0.0.1,.elb.navarch.test"


@pytest.mark.parametrize(
    ("given", "wanted"),
    [
        ({}, [OURS, OURS]),
        ({"NO_PROXY": "intern"}, [f"intern,{OURS}"] * 2),
        ({"no_proxy": "a", "NO_PROXY": "b"}, [f"a,{OURS}", f"b,{OURS}"]),
        ({"no_proxy": "*"}, ["*", "*"]),
    ],
)
def test_the_box_and_its_load_balancers_are_exempt_from_proxies_once(given: dict[str, str], wanted: list[str]) -> None:
    aws = AwsSpec(region="us-east-1", cluster="one", endpoint="http://10.244.255.254:4566")
    text = box.shell_text({}, box.unproxied(ClusterConfig(spec=ClusterSpec(aws=aws))))
    script = f"{text}\n{text}\nprintenv no_proxy NO_PROXY"
    assert subprocess.check_output(["/bin/sh", "-euc", script], env=given, text=True).split() == wanted
