"""Makes the box's account what a new one on AWS is: AWS's own policies, a default VPC, and its first users.

Everything here runs on moto's thread.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any

from moto.ec2.models import ec2_backends
from moto.iam import models as iam_models

from navarch.awslocal.interface import ACCOUNT
from navarch.cluster.aws.box import AccessKey

ADMINISTRATOR_ACCESS = "arn:aws:iam::aws:policy/AdministratorAccess"
MANAGED_POLICIES = re.compile(
    r"(Administrator|PowerUser|ReadOnly|ViewOnly)Access$|(Amazon|AWS)?(AutoScaling|CertificateManager|CloudWatch(Agent|Full|Logs|Read)"
    r"|DynamoDB|EBS|EC2(Container|Full|Read)|EKS|ElasticLoadBalancing|IAM|KeyManagement|Route53(Full|Read)|S3|SecretsManager"
    r"|SNS|SQS|SSM(Full|Managed|Read)|VPC(Full|Read))"
)
"""Those for the services that the box has. All of them would be megabytes to keep at each write to IAM."""


def prepare(region: str, keys: Mapping[str, AccessKey]) -> None:
    """Makes what is missing. `keys` are those of users who may do everything, by their names."""
    _ = ec2_backends[ACCOUNT][region]
    iam: Any = iam_models.iam_backends[ACCOUNT]["aws"]
    if ADMINISTRATOR_ACCESS not in iam.managed_policies:
        _add_managed_policies(iam)
    for name, wanted in keys.items():
        if name not in iam.users:
            iam.create_user(region, name)
            iam.attach_user_policy(ADMINISTRATOR_ACCESS, name)
        if wanted.id not in iam.access_keys:
            key = iam.users[name].create_access_key(prefix="AKIA")
            key.access_key_id, key.secret_access_key = wanted
            iam.access_keys[wanted.id] = key


def _add_managed_policies(iam: Any) -> None:
    models: Any = iam_models
    text: str = models.aws_managed_policies_data
    decoder = json.JSONDecoder()
    for found in re.finditer(r'^ "([\w+=,.@-]+)": ?(?=\{)', text, re.MULTILINE):  # to read all takes 30 MB
        if MANAGED_POLICIES.match(found[1]):
            data = decoder.raw_decode(text, found.end())[0]
            policy = models.AWSManagedPolicy.from_data(found[1], ACCOUNT, iam.region_name, data)
            iam.aws_managed_policies.append(policy)
            iam.managed_policies[policy.arn] = policy
