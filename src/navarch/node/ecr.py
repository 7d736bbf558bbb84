"""Lets a node pull from ECR with its own role. In the box, ECR's names lead to the box."""

from __future__ import annotations

import sys
from pathlib import Path

from navarch.cloud.aws.spec import BOX_ACCOUNT, AwsSpec, box_registry
from navarch.host.files import write_if_changed
from navarch.kubelet.credential_providers import VERSIONS, Provider
from navarch.node.layout import MachineLayout

REGISTRIES = ("*.dkr.ecr.*.amazonaws.com", "*.dkr.ecr-fips.*.amazonaws.com", "*.dkr.ecr.*.amazonaws.com.cn")


def names_in_box(aws: AwsSpec) -> tuple[str, ...]:
    """Returns the names of the box's registry: the one that clients on its machine push to, and the one that it has on AWS."""
    return (box_registry(aws.endpoint), f"{BOX_ACCOUNT}.dkr.ecr.{aws.region}.amazonaws.com") if aws.endpoint else ()


def credential_provider(aws: AwsSpec, layout: MachineLayout) -> Provider:
    arguments = ("-P", "-m", "navarch.cloud.aws.ecr_credentials", aws.region, aws.endpoint)
    in_box = {"AWS_SHARED_CREDENTIALS_FILE": str(layout.aws_credentials), "AWS_EC2_METADATA_DISABLED": "true"}
    environment = in_box if aws.endpoint else {}
    return Provider(Path(sys.executable), VERSIONS[0], names_in_box(aws) or REGISTRIES, 0.0, arguments, environment)


def lead_to_box(aws: AwsSpec, layout: MachineLayout) -> None:
    """Tells containerd where the box's registry is. It reads that anew for each pull."""
    text = f'server = "{aws.endpoint}"\n[host]\n'  # containerd 1.6 passes over a file without that table
    for name in names_in_box(aws):
        write_if_changed(layout.registries / name / "hosts.toml", text.encode(), 0o644)
